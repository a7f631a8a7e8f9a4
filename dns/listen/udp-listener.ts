// DNS over UDP. Node reports the first waiting datagram; the others are answered in the same turn,
// many with one system call, where datagram-batches.ts can do that.

import { createSocket, type RemoteInfo, type Socket } from 'node:dgram';
import { isIPv6 } from 'node:net';
import { openKept } from '../../common/port/listener/kept-sockets.ts';
import { realClock } from '../../common/runtime/real-clock.ts';
import { toldTo, waitUntil } from '../../common/runtime/wait.ts';
import type { Responder } from '../respond/responder.ts';
import type { DnsStats } from '../stats.ts';
import type { DatagramBatches } from './datagram-batches.ts';

/** Buffer for bursts while the event loop is busy; the kernel limits it to net.core.rmem_max. */
const receiveBufferOctets = 4 * 1024 * 1024;

/** How many batches follow one datagram from Node, which reports up to 32 of them in one turn. */
const batchesMax = 4;

/** How many batches a stopping listener answers at most: what a socket holds by default. */
const lastBatchesMax = 20;

/** The stop of a process must be quick. */
const usualLateMsMax = 500;

export interface UdpListenerOptions {
  readonly host: string;
  readonly responder: Pick<Responder, 'respond'>;
  readonly stats: DnsStats;
  readonly batches?: DatagramBatches | undefined;
  /** Whether other threads listen on the same address. That needs `batches`. */
  readonly isShared?: boolean;
  /** Whether other sockets take over at its stop, so that the next process must not inherit it. */
  readonly isTemporary?: boolean;
  /** How long its stop waits for the responses of recursors. */
  readonly lateMsMax?: number;
}

interface LateResponse {
  readonly response: Buffer;
  readonly port: number;
  readonly address: string;
}

export class UdpListener {
  readonly #host: string;
  readonly #responder: Pick<Responder, 'respond'>;
  readonly #stats: DnsStats;
  readonly #batches: DatagramBatches | undefined;
  readonly #isShared: boolean;
  readonly #isTemporary: boolean;
  readonly #lateMsMax: number;
  readonly #socket: Socket;
  /** Known only with `batches`. */
  #fd: number | undefined;
  /** Queries whose responses follow: from a recursor, from the main thread, or after a read. */
  #late = 0;
  /** Those of them that have become ready together. */
  #ready: LateResponse[] = [];
  readonly #stopping = new Set<() => void>();
  /** Answers datagrams that wait in the socket. */
  #answerWaiting = (): void => {};
  #isStopped = false;

  constructor(options: UdpListenerOptions) {
    const { host, responder, stats, batches, isShared = false, isTemporary = false } = options;
    this.#lateMsMax = options.lateMsMax ?? usualLateMsMax;
    this.#host = host;
    this.#responder = responder;
    this.#stats = stats;
    this.#batches = batches;
    this.#isShared = isShared;
    this.#isTemporary = isTemporary;
    this.#socket = createSocket({
      type: isIPv6(host) ? 'udp6' : 'udp4',
      // Clients have addresses, not names. Node's own lookup would delay each response by a tick.
      lookup: (address, _, found) => found(null, address, 0),
    });
  }

  /** Resolves when the socket is bound. */
  async open(port: number): Promise<void> {
    if (this.#isTemporary) {
      await this.#bind(port, undefined);
      return;
    }
    await openKept({ transport: 'udp', host: this.#host, port }, (inherited) => this.#bind(port, inherited));
  }

  /** Resolves with the descriptor, if it is known. */
  #bind(port: number, inherited: number | undefined): Promise<number | undefined> {
    const socket = this.#socket;
    return new Promise((resolve, reject) => {
      socket.once('error', reject);
      const bound = (): void => {
        socket.off('error', reject);
        // A datagram socket stays usable after an error, which concerns only a single message.
        socket.on('error', () => this.#stats.udpSendErrors++);
        try {
          socket.setRecvBufferSize(receiveBufferOctets);
        } catch {
          // Use the default size.
        }
        resolve(this.#fd);
      };
      if (this.#batches === undefined) {
        socket.on('message', (packet, { port, address }: RemoteInfo) => this.#answerAlone(packet, port, address));
        socket.bind({ port, address: this.#host, exclusive: true }, bound);
      } else {
        const fd = this.#batches.bind({ host: this.#host, port, isShared: this.#isShared, inherited });
        this.#fd = fd;
        this.#answerInBatches(this.#batches, fd);
        socket.bind({ fd, exclusive: true }, bound);
      }
    });
  }

  /** Resolves when the socket is closed. Queries are answered until no response is outstanding. */
  async stop(): Promise<void> {
    // Otherwise queries that arrive before the socket closes would be lost.
    if (this.#isTemporary && this.#fd !== undefined) this.#batches!.divert(this.#fd, this.#host);
    if (this.#isTemporary) this.#answerWaiting();
    const isMet = (): boolean => this.#late === 0;
    if (!isMet()) await waitUntil(realClock, { isMet, changes: toldTo(this.#stopping), timeoutMs: this.#lateMsMax });
    this.#answerWaiting();
    this.#isStopped = true;
    await new Promise<void>((resolve) => void this.#socket.close(resolve));
  }

  #answerInBatches(batches: DatagramBatches, fd: number): void {
    const respond = (packet: Buffer, port: number, address: string) => this.#respond(packet, port, address);
    this.#answerWaiting = () => {
      for (let batch = 0; batch < lastBatchesMax && batches.exchange(fd, respond, this.#send); batch++);
    };
    this.#socket.on('message', (packet, { port, address }: RemoteInfo) => {
      const response = this.#respond(packet, port, address);
      if (response !== undefined && !batches.hold(response, port, address)) {
        // A copy, because Node may send it after the next response has taken its memory.
        this.#send(Buffer.from(response), port, address);
      }
      for (let batch = 0; batch < batchesMax && batches.exchange(fd, respond, this.#send); batch++);
    });
  }

  #answerAlone(packet: Buffer, port: number, address: string): void {
    const response = this.#respond(packet, port, address);
    if (response !== undefined) this.#send(response, port, address);
  }

  /** The response, unless there is none or it takes time. */
  #respond(packet: Buffer, port: number, address: string): Buffer | undefined {
    // There is no way to respond to port 0, and dgram throws for it.
    if (port === 0) {
      this.#stats.dropped++;
      return undefined;
    }
    const response = this.#responder.respond(packet, { transport: 'udp', address }, this.#batches?.allocate);
    if (!(response instanceof Promise)) return response;
    this.#late++;
    void response.then((late) => {
      if (this.#ready.push({ response: late, port, address }) === 1) queueMicrotask(this.#sendReady);
    });
    return undefined;
  }

  readonly #sendReady = (): void => {
    const ready = this.#ready;
    this.#ready = [];
    // After the stop, the descriptor may belong to another socket.
    const batches = this.#isStopped ? undefined : this.#batches;
    for (const { response, port, address } of ready) {
      if (batches?.isFull) batches.flush(this.#fd!, this.#send);
      if (!batches?.hold(response, port, address)) this.#send(response, port, address);
    }
    batches?.flush(this.#fd!, this.#send);
    this.#late -= ready.length;
    if (this.#late === 0) for (const look of this.#stopping) look();
  };

  readonly #send = (response: Buffer, port: number, address: string): void => {
    if (!this.#isStopped) this.#socket.send(response, 0, response.length, port, address, this.#sent);
  };

  /** Errors about clients that are gone or unreachable are only counted. */
  readonly #sent = (error: Error | null): void => {
    if (error !== null) this.#stats.udpSendErrors++;
  };
}
