// The real LogDisk: a directory, and a thread (log-worker.ts) that writes and syncs in it. Created
// by the composition root.
//
// Measured (test/server/storage/storage-bench.ts): a round trip costs 9 microseconds with
// postMessage, 7 with Atomics.wait on shared memory, and the fdatasync in between 60 to 200. So we
// use postMessage, which needs no blocked thread and no protocol of our own. Cloning is cheapest
// for small buffers, transferring for large ones.

import { open, readdir } from 'node:fs/promises';
import * as path from 'node:path';
import { Worker } from 'node:worker_threads';
import { assert } from '../../../common/runtime/assert.ts';
import { moduleBeside } from '../../../common/runtime/module-beside.ts';
import type { LogDisk, LogDiskCallback, LogDiskOperation } from './log-disk.ts';
import type { LogWorkerReply, LogWorkerRequest } from './log-worker.ts';

export interface WorkerLogDiskOptions {
  /** An existing directory. */
  readonly path: string;
  /** Receives the duration of each fdatasync. */
  readonly onSync?: (durationMs: number) => void;
  /** Receives the number of bytes of each write, when it is submitted. */
  readonly onWrite?: (bytes: number) => void;
}

/** Buffers of at least this size are transferred to the thread instead of copied. */
const transferBytesMin = 16 * 1024;

/** Resolves once the thread is running. */
export async function openWorkerLogDisk(options: WorkerLogDiskOptions): Promise<LogDisk> {
  const worker = new Worker(moduleBeside(import.meta.url, 'log-worker.ts'), {
    name: 'write-ahead log',
    workerData: { path: options.path },
    // Do not inherit the parent's options: --input-type or a preloaded module would keep the thread
    // from starting.
    execArgv: [],
  });
  await new Promise<void>((resolve, reject) => {
    worker.once('online', resolve);
    worker.once('error', reject);
  });
  return new WorkerLogDisk(worker, options);
}

class WorkerLogDisk implements LogDisk {
  readonly path: string;
  readonly #worker: Worker;
  readonly #onSync: ((durationMs: number) => void) | undefined;
  readonly #onWrite: ((bytes: number) => void) | undefined;
  /**
   * Callbacks of submitted requests, oldest first; the log has one request in progress, so this
   * stays short.
   */
  readonly #waiting: LogDiskCallback[] = [];
  #failure: Error | null = null;
  readonly #exited: Promise<void>;
  #closing = false;

  constructor(worker: Worker, options: WorkerLogDiskOptions) {
    this.path = options.path;
    this.#worker = worker;
    this.#onSync = options.onSync;
    this.#onWrite = options.onWrite;
    this.#exited = new Promise((resolve) => {
      worker.once('exit', (code) => {
        this.#fail(new Error(`the thread that writes ${this.path} ended with code ${code}`));
        resolve();
      });
    });
    worker.removeAllListeners('error');
    worker.on('error', (error: Error) => {
      this.#fail(new Error(`the thread that writes ${this.path} failed: ${error.message}`, { cause: error }));
    });
    worker.on('message', (reply: LogWorkerReply) => this.#onReply(reply));
  }

  async list(): Promise<string[]> {
    return readdir(this.path);
  }

  async read(file: string): Promise<Buffer> {
    return readWhole(path.join(this.path, file));
  }

  submit(operations: readonly LogDiskOperation[], done: LogDiskCallback): void {
    assert(!this.#closing, `${this.path} is closed`);
    const failure = this.#failure;
    if (failure !== null) {
      queueMicrotask(() => done(failure));
      return;
    }
    this.#waiting.push(done);
    const transfers: ArrayBuffer[] = [];
    for (const operation of operations) {
      if (operation.kind !== 'write') continue;
      const { buffer, byteLength } = operation.data;
      this.#onWrite?.(byteLength);
      if (buffer instanceof ArrayBuffer && buffer.byteLength === byteLength && byteLength >= transferBytesMin) {
        transfers.push(buffer);
      }
    }
    this.#worker.postMessage(operations satisfies LogWorkerRequest, transfers);
  }

  async close(): Promise<void> {
    if (!this.#closing) {
      this.#closing = true;
      this.#worker.postMessage(null satisfies LogWorkerRequest);
    }
    await this.#exited;
  }

  #onReply({ problem, syncMs }: LogWorkerReply): void {
    if (this.#onSync !== undefined) for (const durationMs of syncMs) this.#onSync(durationMs);
    const done = this.#waiting.shift();
    assert(done !== undefined, 'the log thread answered without a request');
    done(problem === null ? null : Object.assign(new Error(problem.message), { code: problem.code }));
  }

  #fail(error: Error): void {
    this.#failure ??= error;
    for (const done of this.#waiting.splice(0)) done(this.#failure);
  }
}

/**
 * Reads into one buffer: readFile collects pieces of half a mebibyte, and malloc keeps the memory
 * they used.
 */
async function readWhole(file: string): Promise<Buffer> {
  await using handle = await open(file);
  const { size } = await handle.stat();
  const bytes = Buffer.allocUnsafeSlow(size);
  let end = 0;
  while (end < size) {
    const { bytesRead } = await handle.read(bytes, end, size - end, end);
    if (bytesRead === 0) break;
    end += bytesRead;
  }
  return bytes.subarray(0, end);
}
