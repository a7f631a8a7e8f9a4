// The sending side of a connection: writes frames into the output buffer, respects the peer's
// windows (RFC 9113 section 5.2), and serves waiting streams in turn, one frame each. Of the
// socket, it only knows whether it is blocked.

import type { ByteBudget } from '../byte-budget.ts';
import { ErrorCode } from './error-code.ts';
import { Flag, FrameType, frameHeaderBytes, windowDefault, writeFrameHead, writeUint32 } from './frame.ts';
import { encodeSizeUpdate } from './hpack-encoder.ts';
import type { Http2Limits } from './limits.ts';
import { OutputBuffer } from './output-buffer.ts';
import type { PeerSettings } from './peer-settings.ts';
import type { PingPolicy } from './ping-policy.ts';
import { type Http2Stream, SendQueue, streamLowWaterBytes } from './stream.ts';

/** Frames up to this size are written in place; it must fit into a chunk of the output buffer. */
const frameInPlaceBytesMax = 32 * 1024;

/** One TLS record. More output gains nothing by waiting. */
const gatheredBytesMax = 16 * 1024;

/**
 * Queued data is moved to the output in portions of this size, so that small responses do not wait
 * for large ones.
 */
const outputHighWaterBytes = 256 * 1024;

/**
 * Shares of `unsentBytesMax`. Above the first, a stream with unsent data may not queue more; above
 * the second, no stream may.
 */
const crowdedShare = 1 / 4;
const streamsShare = 3 / 4;

/**
 * A connection with less unsent data than this may continue even if all connections together have
 * too much.
 */
export const unsentBytesMin: number = 64 * 1024;

export interface SenderParts {
  readonly peer: PeerSettings;
  readonly pings: PingPolicy;
  readonly limits: Http2Limits;
  /** This connection's budget; part of `unsent`, the budget of all connections, if there is one. */
  readonly budget: ByteBudget;
  readonly unsent: ByteBudget | undefined;
  /** Called once when there is something to flush and no flush is expected; for output that `mayWait`, each time. */
  readonly wake: (mayWait?: boolean) => void;
}

export class Sender {
  readonly output = new OutputBuffer();
  /** The connection's send window. */
  window = windowDefault;
  /** The socket does not accept more data: only frames outside flow control are written. */
  socketBlocked = false;
  readonly #peer: PeerSettings;
  readonly #pings: PingPolicy;
  readonly #limits: Http2Limits;
  /**
   * The queued bytes of all streams, on this connection and on all connections that share a limit.
   */
  readonly #budget: ByteBudget;
  readonly #unsent: ByteBudget | undefined;
  readonly #wake: SenderParts['wake'];
  #awake = false;
  #firstReady: Http2Stream | undefined = undefined;
  #lastReady: Http2Stream | undefined = undefined;
  /** Streams that must wait although they have no unsent data themselves. */
  readonly #held = new Set<Http2Stream>();
  /** A table size update that must be at the start of the next header block. */
  #blockPrefix: Buffer | undefined = undefined;

  constructor(parts: SenderParts) {
    this.#peer = parts.peer;
    this.#pings = parts.pings;
    this.#limits = parts.limits;
    this.#budget = parts.budget;
    this.#unsent = parts.unsent;
    this.#wake = parts.wake;
  }

  /** A flush will follow anyway, so `wake` is not called until then. */
  expectFlush(): void {
    this.#awake = true;
  }

  /**
   * Returns the bytes to write now; empty if there are none (left). Call this until it is empty or
   * the socket blocks.
   */
  takeOutput(): Buffer[] {
    this.#awake = true;
    this.#pump();
    this.#awake = false;
    return this.output.take();
  }

  /** The queued bytes of all streams. */
  get queuedBytes(): number {
    return this.#budget.used;
  }

  /** There is more unread data than one peer, or all of them, may cause: do not queue more. */
  get overloaded(): boolean {
    return this.#isQueuedAbove(1);
  }

  /**
   * Much is queued: each stream may have only one waiting message, so that unread streams leave
   * room for the others.
   */
  get crowded(): boolean {
    return this.#isQueuedAbove(crowdedShare);
  }

  #isQueuedAbove(share: number): boolean {
    if (this.#budget.used > share * this.#budget.bytesMax) return true;
    return this.#unsent?.isExceeded === true && this.#budget.used >= unsentBytesMin;
  }

  /**
   * Whether a stream without unsent data must wait because the others have too much; it is notified
   * when that changes. The rest of the limit is reserved for the responses of unary calls, which
   * cannot wait.
   */
  holdsBack(stream: Http2Stream): boolean {
    if (!this.#isQueuedAbove(streamsShare)) return false;
    this.#held.add(stream);
    return true;
  }

  #release(): void {
    for (const stream of this.#held) {
      if (this.#isQueuedAbove(streamsShare)) return;
      this.#held.delete(stream);
      if (!stream.closed) stream.receiver.drained();
    }
  }

  /** Whether frames outside flow control have accumulated because the peer does not read. */
  get flooded(): boolean {
    return this.socketBlocked && this.output.bytes > this.#limits.controlBytesMax + outputHighWaterBytes;
  }

  /**
   * Our stateless blocks never use the table, so announcing size 0 satisfies any reduction (RFC
   * 7541 section 4.2).
   */
  announceEmptyTable(): void {
    this.#blockPrefix = encodeSizeUpdate(0);
  }

  writeHeaders(stream: Http2Stream, block: Buffer, endStream: boolean): void {
    this.#pings.sentSincePing = true;
    const whole = this.#blockPrefix === undefined ? block : Buffer.concat([this.#blockPrefix, block]);
    this.#blockPrefix = undefined;
    const endFlag = endStream ? Flag.END_STREAM : 0;
    const output = this.output;
    if (whole.length <= this.#peer.frameBytesMax) {
      const offset = output.reserve(frameHeaderBytes);
      writeFrameHead(output.chunk, offset, whole.length, FrameType.HEADERS, Flag.END_HEADERS | endFlag, stream.id);
      output.append(whole);
    } else {
      this.#writeSplit(stream, whole, endFlag);
    }
    this.touch();
  }

  #writeSplit(stream: Http2Stream, block: Buffer, endFlag: number): void {
    const max = this.#peer.frameBytesMax;
    for (let at = 0; at < block.length; at += max) {
      const piece = block.subarray(at, at + max);
      const type = at === 0 ? FrameType.HEADERS : FrameType.CONTINUATION;
      const flags = (at === 0 ? endFlag : 0) | (at + max >= block.length ? Flag.END_HEADERS : 0);
      const offset = this.output.reserve(frameHeaderBytes);
      writeFrameHead(this.output.chunk, offset, piece.length, type, flags, stream.id);
      this.output.append(piece);
    }
  }

  /** See Http2Stream.reserveData. */
  reserveData(stream: Http2Stream, length: number, endStream: boolean, mayWait = false): number {
    if (length > this.window || length > stream.sendWindow || length > this.#peer.frameBytesMax) return -1;
    if (this.socketBlocked || this.output.bytes > outputHighWaterBytes || length > frameInPlaceBytesMax) return -1;
    this.#pings.sentSincePing = true;
    this.window -= length;
    stream.sendWindow -= length;
    const offset = this.output.reserve(frameHeaderBytes + length);
    if (!mayWait || this.output.bytes > gatheredBytesMax) this.touch();
    else if (!this.#awake) this.#wake(true);
    const flags = endStream ? Flag.END_STREAM : 0;
    return writeFrameHead(this.output.chunk, offset, length, FrameType.DATA, flags, stream.id);
  }

  queueData(stream: Http2Stream, data: Buffer, ending: 'end' | undefined): void {
    if (this.overloaded) {
      stream.host.abandon(stream, ErrorCode.ENHANCE_YOUR_CALM, 'too many unread bytes');
      return;
    }
    const queue = stream.queue ?? new SendQueue();
    stream.queue = queue;
    if (data.length > 0) queue.pieces.push(data);
    queue.bytes += data.length;
    queue.ending = ending;
    this.#budget.force(data.length);
    this.makeReady(stream);
    this.touch();
  }

  /** Adds a stream to the ones to be served, if it has something to send and a window for it. */
  makeReady(stream: Http2Stream): void {
    const queue = stream.queue;
    if (stream.ready || queue === undefined || (stream.sendWindow <= 0 && queue.bytes > 0)) return;
    stream.ready = true;
    if (this.#lastReady === undefined) this.#firstReady = stream;
    else this.#lastReady.nextReady = stream;
    this.#lastReady = stream;
  }

  /** Discards the unsent data of a closed stream. */
  discard(stream: Http2Stream): void {
    this.#held.delete(stream);
    if (stream.queue === undefined) return;
    this.#budget.give(stream.queue.bytes);
    stream.queue = undefined;
    if (this.#held.size > 0) this.touch();
  }

  writeWindowUpdate(streamId: number, increment: number): void {
    const offset = this.output.reserve(frameHeaderBytes + 4);
    writeUint32(
      this.output.chunk,
      writeFrameHead(this.output.chunk, offset, 4, FrameType.WINDOW_UPDATE, 0, streamId),
      increment,
    );
    this.touch();
  }

  writeReset(streamId: number, code: ErrorCode): void {
    const offset = this.output.reserve(frameHeaderBytes + 4);
    writeUint32(
      this.output.chunk,
      writeFrameHead(this.output.chunk, offset, 4, FrameType.RST_STREAM, 0, streamId),
      code,
    );
    this.touch();
  }

  /** Sends any other frame, already encoded. */
  writeFrame(frame: Buffer): void {
    this.output.append(frame);
    this.touch();
  }

  touch(): void {
    if (this.#awake) return;
    this.#awake = true;
    this.#wake();
  }

  #pump(): void {
    while (!this.socketBlocked && this.output.bytes < outputHighWaterBytes) {
      if (this.#held.size > 0) this.#release();
      const stream = this.#firstReady;
      if (stream === undefined) return;
      const queue = stream.queue;
      if (queue !== undefined && queue.bytes > 0 && stream.sendWindow > 0 && this.window <= 0) return;
      this.#firstReady = stream.nextReady;
      if (this.#firstReady === undefined) this.#lastReady = undefined;
      stream.nextReady = undefined;
      stream.ready = false;
      if (stream.closed || queue === undefined) continue;
      if (queue.bytes > 0 && stream.sendWindow <= 0) continue;
      this.#sendFrame(stream, queue);
      if (stream.wasFull && queue.bytes < (this.crowded ? 1 : streamLowWaterBytes) && !stream.closed) {
        stream.wasFull = false;
        stream.receiver.drained();
      }
    }
  }

  /** Sends one DATA frame, and the end of the stream if that was all. */
  #sendFrame(stream: Http2Stream, queue: SendQueue): void {
    const length = Math.min(queue.bytes, this.#peer.frameBytesMax, this.window, stream.sendWindow);
    const isLast = length === queue.bytes;
    const endsHere = isLast && queue.ending === 'end';
    this.#pings.sentSincePing = true;
    if (length > 0 || endsHere) {
      const offset = this.output.reserve(frameHeaderBytes);
      writeFrameHead(this.output.chunk, offset, length, FrameType.DATA, endsHere ? Flag.END_STREAM : 0, stream.id);
      this.#movePieces(queue, length);
      this.window -= length;
      stream.sendWindow -= length;
      queue.bytes -= length;
      queue.sweeps = 0;
      this.#budget.give(length);
    }
    if (!isLast) {
      this.makeReady(stream);
      return;
    }
    stream.queue = undefined;
    if (queue.ending instanceof Buffer) stream.sendTrailers(queue.ending);
    else if (endsHere) stream.endLocal();
  }

  #movePieces(queue: SendQueue, length: number): void {
    let left = length;
    while (left > 0) {
      const piece = queue.pieces[queue.head]!;
      const available = piece.length - queue.headOffset;
      const take = Math.min(available, left);
      this.output.append(take === piece.length ? piece : piece.subarray(queue.headOffset, queue.headOffset + take));
      left -= take;
      if (take === available) queue.dropHead();
      else queue.headOffset += take;
    }
  }
}
