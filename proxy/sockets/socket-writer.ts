// Writes to a socket, and knows the bytes that the kernel may not have taken yet, so that the next
// process can send them (../handover).
//
// Node allocates a buffer for each read, and collecting those costs more than relaying them. So all
// connections to instances read into one buffer, and what a client's socket must keep is copied
// into one of a few that are used again.

import type { Socket } from 'node:net';
import { resetOnClose } from '../../common/port/listener/kernel-tcp.ts';
import { descriptorOf } from '../../common/port/listener/socket-facts.ts';

/** A slow client keeps two of these in memory at most. */
const readBytesMax = 256 * 1024;
/** A shorter chunk gets a buffer of its own size, so that it does not keep a long one in memory. */
const sparedBytesMin = 32 * 1024;
const sparesMax = 16;

/** A read and its callback are one step of the event loop, so connections can share it. */
export const readBuffer = Buffer.allocUnsafeSlow(readBytesMax);
const spares: Buffer[] = [];

export class SocketWriter {
  readonly socket: Socket;
  /** Our side has opened the connection. */
  readonly isDialed: boolean;
  /** What earlier processes have written to the socket. */
  readonly #bytesBefore: number;
  /** The chunks whose writes have not been confirmed, the oldest first. */
  readonly #held: (Buffer | string)[] = [];
  #resetsOnClose = false;

  constructor(socket: Socket, { bytesBefore = 0, isDialed = false } = {}) {
    this.socket = socket;
    this.isDialed = isDialed;
    this.#bytesBefore = bytesBefore;
  }

  /** From now on, the peer gets a reset if the socket closes before its `end` has reached the kernel. */
  resetUnlessEnded(): void {
    // TLS has an end of its own.
    if (this.#resetsOnClose || this.socket.writableFinished || 'encrypted' in this.socket) return;
    this.#resetsOnClose = true;
    resetOnClose(descriptorOf(this.socket), true);
    this.socket.prependOnceListener('finish', () => this.allowOrderlyClose());
  }

  allowOrderlyClose(): this {
    if (this.#resetsOnClose) resetOnClose(descriptorOf(this.socket), false);
    this.#resetsOnClose = false;
    return this;
  }

  /** Since the connection began, including what still waits. */
  get bytesWritten(): number {
    return this.#bytesBefore + this.socket.bytesWritten;
  }

  /** Like `socket.write`. A text has one byte for each character. */
  write(chunk: Buffer | string): boolean {
    this.#held.push(chunk);
    return this.socket.write(chunk, 'latin1', this.#confirm);
  }

  /** The same for a chunk that is valid only during this call. */
  writeBorrowed(chunk: Buffer): boolean {
    if (chunk.length < sparedBytesMin || this.socket.writableLength > sparedBytesMin) {
      return this.write(Buffer.from(chunk));
    }
    const spare = spares.pop() ?? Buffer.allocUnsafeSlow(readBytesMax);
    const copy = spare.subarray(0, chunk.copy(spare));
    this.#held.push(copy);
    return this.socket.write(copy, (error) => {
      this.#confirm();
      if (!error && spares.length < sparesMax) spares.push(spare);
    });
  }

  /** What follows the first `bytesTaken` bytes of the connection. Undefined if this writer does not have it. */
  after(bytesTaken: number): Buffer | undefined {
    const length = this.bytesWritten - bytesTaken;
    const held = Buffer.concat(this.#held.map((it) => (typeof it === 'string' ? Buffer.from(it, 'latin1') : it)));
    const isPlausible = length >= 0 && length <= Math.min(held.length, this.socket.writableLength);
    return isPlausible ? held.subarray(held.length - length) : undefined;
  }

  readonly #confirm = (): void => void this.#held.shift();
}
