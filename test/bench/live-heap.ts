// Measures the live heap of a Node.js process through its inspector on loopback: what all its threads
// still hold after a full garbage collection. It can also save their heap snapshots.

import { closeSync, openSync, writeSync } from 'node:fs';
import { freePorts } from '../harness/free-ports.ts';
import type { Product } from './products.ts';

/** Finalizers release further objects, so one collection is not enough. */
const collections = 3;

/** A message of the inspector's protocol (chromedevtools.github.io/devtools-protocol/v8). */
interface Message {
  readonly id?: number;
  readonly method?: string;
  readonly error?: { readonly message: string };
  readonly result?: { readonly usedSize?: number; readonly backingStorageSize?: number };
  readonly params?: {
    readonly sessionId?: string;
    readonly message?: string;
    readonly chunk?: string;
    readonly workerInfo?: { readonly title: string };
  };
}

export interface LiveBytes {
  heap: number;
  /** The contents of buffers, which V8 keeps outside its heap. */
  buffers: number;
}

export class LiveHeap {
  /** The product with its inspector. Start one process of it. */
  readonly product: Product;
  readonly #address: string;

  static async of(product: Product): Promise<LiveHeap> {
    return new LiveHeap(product, `127.0.0.1:${(await freePorts(1))[0]}`);
  }

  private constructor(product: Product, address: string) {
    this.product = { ...product, prefix: [`--inspect=${address}`, ...product.prefix] };
    this.#address = address;
  }

  /** With `snapshotPrefix`, each thread also writes a file whose path begins with it. */
  async bytes(snapshotPrefix?: string): Promise<LiveBytes> {
    const targets = (await (await fetch(`http://${this.#address}/json`)).json()) as { webSocketDebuggerUrl: string }[];
    const socket = new WebSocket(targets[0]!.webSocketDebuggerUrl);
    await new Promise((resolve, reject) => Object.assign(socket, { onopen: resolve, onerror: reject }));
    try {
      const bytes = { heap: 0, buffers: 0 };
      for (const thread of await threadsOf(socket)) {
        for (let count = 0; count < collections; count++) await thread.call('HeapProfiler.collectGarbage');
        const usage = await thread.call('Runtime.getHeapUsage');
        bytes.heap += usage!.usedSize!;
        bytes.buffers += usage!.backingStorageSize ?? 0;
        if (snapshotPrefix !== undefined) await thread.saveSnapshot(`${snapshotPrefix}-${thread.name}.heapsnapshot`);
      }
      return bytes;
    } finally {
      socket.close();
    }
  }
}

async function threadsOf(socket: WebSocket): Promise<Thread[]> {
  const main = new Thread('main', (text) => socket.send(text));
  const workers = new Map<string | undefined, Thread>();
  socket.onmessage = ({ data }) => {
    const message: Message = JSON.parse(data);
    const { method, params: { sessionId, workerInfo, message: inner } = {} } = message;
    if (method === 'NodeWorker.attachedToWorker') {
      const send = (text: string) => void main.call('NodeWorker.sendMessageToWorker', { sessionId, message: text });
      workers.set(sessionId, new Thread(workerInfo!.title.replaceAll(/\W/g, ''), send));
    } else if (method === 'NodeWorker.receivedMessageFromWorker') workers.get(sessionId)?.receive(JSON.parse(inner!));
    else main.receive(message);
  };
  await main.call('NodeWorker.enable', { waitForDebuggerOnStart: false });
  return [main, ...workers.values()];
}

class Thread {
  readonly name: string;
  readonly #send: (text: string) => void;
  readonly #waiting = new Map<number | undefined, (answer: Message) => void>();
  #lastId = 0;
  #snapshotFile = -1;

  constructor(name: string, send: (text: string) => void) {
    this.name = name;
    this.#send = send;
  }

  async call(method: string, params: object = {}): Promise<Message['result']> {
    const id = ++this.#lastId;
    const answer = new Promise<Message>((resolve) => this.#waiting.set(id, resolve));
    this.#send(JSON.stringify({ id, method, params }));
    const { error, result } = await answer;
    this.#waiting.delete(id);
    if (error !== undefined) throw new Error(`${method}: ${error.message}`);
    return result;
  }

  receive(message: Message): void {
    if (message.method === 'HeapProfiler.addHeapSnapshotChunk') writeSync(this.#snapshotFile, message.params!.chunk!);
    else this.#waiting.get(message.id)?.(message);
  }

  async saveSnapshot(path: string): Promise<void> {
    this.#snapshotFile = openSync(path, 'w');
    await this.call('HeapProfiler.takeHeapSnapshot').finally(() => closeSync(this.#snapshotFile));
  }
}
