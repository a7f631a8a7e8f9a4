// Adapter: writes to a socket, and knows the bytes that the kernel may not have taken yet, so that the next
// process can send them (../handover).
//
// A write through Node's stream costs half as much again as its system call. So while nothing waits in the
// stream, bytes go straight to the descriptor, and only what the kernel does not take is copied and queued.

import { writeSync, writevSync } from 'node:fs';
import type { Socket } from 'node:net';
import { inputOf, resetOnClose } from '../../common/port/listener/kernel-tcp.ts';
import { descriptorOf } from '../../common/port/listener/socket-facts.ts';
import { codeOf } from '../../common/runtime/error-text.ts';
import { InstanceSocket, readBuffer } from './open-instance.ts';

/** A shorter chunk gets a buffer of its own size, so that it does not keep a long one in memory. */
const sparedBytesMin = 32 * 1024;
const sparesMax = 16;
/** Longer pieces are cheaper to write as buffers than to collect as text. */
const collectedBytesMax = 8 * 1024;

/** Collecting a buffer for each queued chunk would cost more than relaying it. A slow client keeps two at most. */
const spares: Buffer[] = [];

export class SocketWriter {
  readonly socket: Socket;
  /** Our side has opened the connection. */
  readonly isDialed: boolean;
  readonly isTls: boolean;
  /** Node closes a socket whose write has failed, and drops its unread input. This gets the descriptor first. */
  onBroken: ((fd: number) => void) | undefined;
  /** What has not passed the stream of this process: bytes of earlier processes, and direct writes. */
  #bytesBeside: number;
  /** The queued chunks whose writes have not been confirmed, the oldest first. */
  readonly #held: Buffer[] = [];
  /** What `add` has collected, with one character for each byte. */
  #text = '';
  #resetsOnClose = false;

  constructor(socket: Socket, { bytesBefore = 0, isDialed = false } = {}) {
    this.socket = socket;
    this.isDialed = isDialed;
    this.#bytesBeside = bytesBefore;
    this.isTls = 'encrypted' in socket;
  }

  /** From now on, the peer gets a reset if the socket closes before its `end` has reached the kernel. */
  resetUnlessEnded(): void {
    // TLS has an end of its own.
    if (this.#resetsOnClose || this.isTls || this.socket.writableFinished) return;
    this.#resetsOnClose = true;
    resetOnClose(descriptorOf(this.socket), true);
    this.socket.prependListener('finish', () => this.allowOrderlyClose());
  }

  allowOrderlyClose(): this {
    if (this.#resetsOnClose) resetOnClose(descriptorOf(this.socket), false);
    this.#resetsOnClose = false;
    return this;
  }

  /** Since the connection began, including what is queued. */
  get bytesWritten(): number {
    return this.#bytesBeside + this.socket.bytesWritten;
  }

  /** Whether bytes are collected or queued. */
  get isWriting(): boolean {
    return this.#text !== '' || this.socket.writableLength > 0;
  }

  /** Collects a short piece until the next `flush` or `write`, so that a message is one packet. A long one is written now. */
  add(piece: Buffer | string): void {
    if (typeof piece === 'string') this.#text += piece;
    else if (piece.length <= collectedBytesMax) this.#text += piece.toString('latin1');
    else this.write(piece);
  }

  /** Writes what was collected. Returns false if the caller should wait for the socket's `drain`. */
  flush(): boolean {
    const text = this.#text;
    this.#text = '';
    const taken = text === '' ? 0 : this.#writeDirectly(text);
    if (taken < text.length) this.#queue(Buffer.from(text.slice(taken), 'latin1'));
    return !this.socket.writableNeedDrain;
  }

  /** Like `flush`, followed by the chunk. That need only be valid during this call. */
  write(chunk: Buffer): boolean {
    const head = this.#text === '' ? undefined : Buffer.from(this.#text, 'latin1');
    this.#text = '';
    const taken = this.#writeDirectly(head === undefined ? chunk : [head, chunk]) - (head?.length ?? 0);
    if (taken < 0) this.#queue(head!.subarray(taken));
    if (taken === chunk.length) return true;
    // After a part, Node tries the rest and drops the error, which may have been the one report of a reset.
    if (taken > 0 && this.socket instanceof InstanceSocket)
      this.socket.hasFailedByReset ||= inputOf(this.socket)?.isClosed === true;
    const rest = chunk.subarray(Math.max(0, taken));
    const isSpared = rest.length >= sparedBytesMin && rest.length <= readBuffer.length;
    if (!isSpared || this.socket.writableLength > sparedBytesMin) this.#queue(Buffer.from(rest));
    else {
      const spare = spares.pop() ?? Buffer.allocUnsafeSlow(readBuffer.length);
      this.#queue(spare.subarray(0, rest.copy(spare)), spare);
    }
    return !this.socket.writableNeedDrain;
  }

  /** What follows the first `bytesTaken` bytes of the connection. Undefined if this writer does not have it. */
  after(bytesTaken: number): Buffer | undefined {
    const length = this.bytesWritten - bytesTaken;
    const held = Buffer.concat(this.#held);
    const isPlausible = length >= 0 && length <= Math.min(held.length, this.socket.writableLength);
    return isPlausible ? held.subarray(held.length - length) : undefined;
  }

  /** Returns how many bytes the kernel has taken. After an error, the write of the rest fails too, and Node reports that. */
  #writeDirectly(data: string | Buffer | Buffer[]): number {
    const { socket } = this;
    const fd = this.isTls || socket.writableLength > 0 || !socket.writable ? undefined : descriptorOf(socket);
    if (fd === undefined) return 0;
    try {
      const isText = typeof data === 'string';
      const taken = isText
        ? writeSync(fd, data, null, 'latin1')
        : Array.isArray(data)
          ? writevSync(fd, data)
          : writeSync(fd, data);
      this.#bytesBeside += taken;
      return taken;
    } catch (error) {
      // The kernel reports a reset only once, so reading would end as if the instance had closed in order.
      if (socket instanceof InstanceSocket) socket.hasFailedByReset ||= codeOf(error) === 'ECONNRESET';
      if (codeOf(error) !== 'EAGAIN') this.onBroken?.(fd);
      return 0;
    }
  }

  #queue(chunk: Buffer, spare?: Buffer): void {
    this.#held.push(chunk);
    this.socket.write(chunk, (error) => {
      this.#held.shift();
      if (spare !== undefined && !error && spares.length < sparesMax) spares.push(spare);
    });
  }
}
