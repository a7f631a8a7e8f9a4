// One stream: its state, its windows, and its unsent data. The layer above sends through it;
// sender.ts decides when the bytes are sent, and connection.ts handles what arrives.

import { ErrorCode } from './error-code.ts';
import type { HeaderField } from './header-field.ts';
import type { ResponseHead } from './header-rules.ts';
import type { OutputBuffer } from './output-buffer.ts';

/**
 * With more queued bytes than this, a stream is not writable; below the lower mark it is writable
 * again.
 */
export const streamHighWaterBytes: number = 256 * 1024;
export const streamLowWaterBytes: number = 64 * 1024;

/** Receives the events of a stream. No event follows its end or `aborted`. */
export interface StreamReceiver {
  /** Client only: a final response, or an informational one (status below 200). */
  headers(head: ResponseHead, endStream: boolean): void;
  /** `source[start, end)` is the payload without padding; it may be empty when the stream ends. */
  data(source: Buffer, start: number, end: number, endStream: boolean): void;
  /** A trailer section; it always ends the stream. */
  trailers(fields: readonly HeaderField[]): void;
  /**
   * The stream has ended abnormally: reset by the peer, failed because of an error found here, or
   * lost with the connection.
   */
  aborted(cause: AbortCause): void;
  /** The queued data has been sent after `writable` had been false. */
  drained(): void;
  /**
   * The peer has read none of the queued data for a minute: end the stream. Without this method it
   * is reset.
   */
  unread?(): void;
  /** For a relay: whether its server has just shown a sign of life. If not, the relay asks for one. */
  askServer?(): boolean;
}

/** For streams whose events are no longer needed. */
export const silentReceiver: StreamReceiver = { headers() {}, data() {}, trailers() {}, aborted() {}, drained() {} };

export interface AbortCause {
  readonly code: number;
  readonly message: string;
  /**
   * `peer`: RST_STREAM arrived; `local`: we found an error of the peer; `connection`: it closed or
   * failed.
   */
  readonly source: 'peer' | 'local' | 'connection';
  /**
   * The peer has certainly not processed this stream: it was refused, or came after the last stream
   * of a GOAWAY.
   */
  readonly unprocessed: boolean;
}

/** sender.ts describes these. */
interface StreamSender {
  readonly output: OutputBuffer;
  readonly crowded: boolean;
  readonly overloaded: boolean;
  holdsBack(stream: Http2Stream): boolean;
  writeHeaders(stream: Http2Stream, block: Buffer, endStream: boolean): void;
  reserveData(stream: Http2Stream, length: number, endStream: boolean, mayWait?: boolean): number;
  queueData(stream: Http2Stream, data: Buffer, ending: 'end' | undefined): void;
  discard(stream: Http2Stream): void;
}

/** The part of the connection that a stream needs. */
export interface StreamHost {
  readonly role: 'server' | 'client';
  readonly sender: StreamSender;
  /** Server: a complete request has arrived, or a response has begun. */
  hasServed: boolean;
  /** Both sides have ended, or either has reset. */
  streamFinished(stream: Http2Stream, resetByUs: boolean): void;
  /** Sends RST_STREAM and forgets the stream. */
  resetStream(stream: Http2Stream, code: ErrorCode): void;
  /**
   * Client: the response is no longer needed. The peer is informed as soon as its limit for resets
   * allows.
   */
  cancelStream(stream: Http2Stream): void;
  /** Like `resetStream`, but also informs the receiver. */
  abandon(stream: Http2Stream, code: ErrorCode, message: string): void;
  /** The receiver accepts data again: returns the credit that was held back. */
  resumeStream(stream: Http2Stream): void;
}

/** Bytes that wait for a window or for the socket. Created only when a stream has to wait. */
export class SendQueue {
  readonly pieces: Buffer[] = [];
  /** The first piece that has not been sent completely, and how much of it has been sent. */
  head = 0;
  headOffset = 0;
  bytes = 0;
  /** Number of sweeps since any of the data was sent (unread-output.ts). */
  sweeps = 0;
  /** What ends the stream after the bytes: a trailer block, or an empty END_STREAM. */
  ending: Buffer | 'end' | undefined = undefined;

  /**
   * Removes the first piece, which has been sent. The array is compacted occasionally, so the cost
   * stays linear.
   */
  dropHead(): void {
    this.head++;
    this.headOffset = 0;
    if (this.head < 64 || this.head * 2 < this.pieces.length) return;
    this.pieces.splice(0, this.head);
    this.head = 0;
  }
}

export class Http2Stream {
  readonly id: number;
  readonly host: StreamHost;
  receiver: StreamReceiver = silentReceiver;
  sendWindow: number;
  receiveWindow: number;
  /** Received bytes that have not been credited to the peer yet. */
  uncredited = 0;
  /** Bytes that are still missing according to content-length; -1 if there was none. */
  bytesExpected = -1;
  localEnded = false;
  remoteEnded = false;
  closed = false;
  /** Client: the final response's fields have arrived, so the next HEADERS are trailers. */
  headReceived = false;
  /** Client: the request is HEAD, so the response has no body, whatever length it names. */
  isHead = false;
  paused = false;
  queue: SendQueue | undefined = undefined;
  /** Links of the sender's round-robin list. */
  ready = false;
  nextReady: Http2Stream | undefined = undefined;
  wasFull = false;

  constructor(host: StreamHost, id: number, sendWindow: number, receiveWindow: number) {
    this.host = host;
    this.id = id;
    this.sendWindow = sendWindow;
    this.receiveWindow = receiveWindow;
  }

  /**
   * Sends the encoded fields of a request or response; never waits for windows. With `endStream`,
   * nothing may follow.
   */
  sendHeaders(block: Buffer, endStream: boolean): void {
    if (this.closed || this.localEnded) return;
    this.host.hasServed = true;
    this.host.sender.writeHeaders(this, block, endStream);
    if (!endStream) return;
    this.discardQueued();
    this.endLocal();
  }

  /**
   * Reserves room in `sender.output.chunk` for a DATA frame with `length` payload bytes. Returns
   * the offset where the caller must write exactly that many bytes at once, or -1 if the data has
   * to wait and `sendData` must be used. With `mayWait`, the write may be shared with later ones.
   */
  reserveData(length: number, endStream: boolean, mayWait = false): number {
    if (this.closed || this.localEnded || this.queue !== undefined) return -1;
    const offset = this.host.sender.reserveData(this, length, endStream, mayWait);
    if (offset >= 0 && endStream) this.endLocal();
    return offset;
  }

  /** Queues data, which must not be modified afterwards. Returns `writable`. */
  sendData(data: Buffer, endStream: boolean): boolean {
    if (this.closed || this.localEnded || this.queue?.ending !== undefined) return false;
    this.host.sender.queueData(this, data, endStream ? 'end' : undefined);
    return this.writable;
  }

  /** Ends the stream with an encoded trailer section, after all data. */
  sendTrailers(block: Buffer): void {
    if (this.closed || this.localEnded || this.queue?.ending !== undefined) return;
    if (this.queue !== undefined) {
      this.queue.ending = block;
      return;
    }
    this.host.sender.writeHeaders(this, block, true);
    this.endLocal();
  }

  /**
   * True while `sendData` may be called without exceeding the queue's high-water mark. If false,
   * `drained` will follow.
   */
  get writable(): boolean {
    if (this.closed || this.localEnded) return false;
    const { sender } = this.host;
    if (this.queuedBytes === 0) return !sender.holdsBack(this);
    if (this.queuedBytes < streamHighWaterBytes && !sender.crowded) return true;
    this.wasFull = true;
    return false;
  }

  /** Bytes passed to `sendData` that have not reached the socket. */
  get queuedBytes(): number {
    return this.queue?.bytes ?? 0;
  }

  reset(code: ErrorCode): void {
    if (!this.closed) this.host.resetStream(this, code);
  }

  /** Client: cancels the stream; its receiver gets no more events. */
  cancel(): void {
    if (!this.closed) this.host.cancelStream(this);
  }

  /** Drops the unsent data, so that the end of the stream need not wait for windows. */
  discardQueued(): void {
    this.host.sender.discard(this);
  }

  /** Stops returning credit to the peer; at most one more window of data arrives. */
  pause(): void {
    this.paused = true;
  }

  resume(): void {
    if (!this.paused) return;
    this.paused = false;
    if (!this.closed && !this.remoteEnded) this.host.resumeStream(this);
  }

  endLocal(): void {
    this.localEnded = true;
    if (this.closed) return;
    if (this.remoteEnded) this.host.streamFinished(this, false);
    // RFC 9113 section 8.1: tells a client that is still sending that the rest is not needed.
    else if (this.host.role === 'server') this.host.resetStream(this, ErrorCode.NO_ERROR);
  }

  endRemote(): void {
    this.remoteEnded = true;
    this.host.hasServed = true;
    if (this.localEnded && !this.closed) this.host.streamFinished(this, false);
  }
}
