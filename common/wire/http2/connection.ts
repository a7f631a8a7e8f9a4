// One HTTP/2 connection as a state machine (RFC 9113): bytes in, events and bytes out. It knows
// neither sockets nor timers (transport.ts does), nor what streams mean (grpc/ does). This file has
// the lifecycle and the streams; frame-receiver.ts checks what arrives, and sender.ts decides what
// is sent when. `receive` never throws because of a peer's error: it becomes RST_STREAM or GOAWAY.

import { TokenBucket } from '../../runtime/limits/token-bucket.ts';
import { TransientMap } from '../../runtime/transient-map.ts';
import { ByteBudget } from '../byte-budget.ts';
import { ClosedStreams } from './closed-streams.ts';
import type { ConnectionEvents } from './connection-events.ts';
import { ConnectionError, ErrorCode, errorCodeName } from './error-code.ts';
import {
  clientPreface,
  encodeFrame,
  encodeSettings,
  Flag,
  FrameType,
  Setting,
  streamIdMax,
  windowDefault,
  windowMax,
  writeUint32,
} from './frame.ts';
import { FrameReceiver } from './frame-receiver.ts';
import { FrameSplitter } from './frame-splitter.ts';
import { type HeaderField, makeField } from './header-field.ts';
import { encodeStateless, HpackEncoder, type RepeatedFields } from './hpack-encoder.ts';
import { tableBytesDefault } from './hpack-table.ts';
import type { Http2Limits } from './limits.ts';
import { PeerSettings } from './peer-settings.ts';
import { PingPolicy } from './ping-policy.ts';
import { Sender } from './sender.ts';
import { type AbortCause, Http2Stream, type StreamHost, type StreamReceiver, silentReceiver } from './stream.ts';

export interface ConnectionOptions {
  readonly role: 'server' | 'client';
  readonly limits: Http2Limits;
  readonly events: ConnectionEvents;
  readonly nowMs: () => number;
  /** Unsent data on this and other connections; by default, only this connection counts. */
  readonly unsent?: ByteBudget;
  /** Client: the id of the first stream, odd; default 1. */
  readonly firstStreamId?: number;
}

/** Opaque data of our PINGs, used to tell their acknowledgements apart. */
const keepalivePing = Buffer.from('keepaliv', 'latin1');
const drainPing = Buffer.from('draining', 'latin1');

const settingsAck = encodeFrame(FrameType.SETTINGS, Flag.ACK, 0, Buffer.alloc(0));

/** RFC 6585 section 5: request header fields too large. */
const oversizedResponse = encodeStateless([makeField(':status', '431')]);

export class Http2Connection implements StreamHost {
  readonly role: 'server' | 'client';
  readonly events: ConnectionEvents;
  readonly nowMs: () => number;
  readonly sender: Sender;
  readonly streams = new TransientMap<number, Http2Stream>();
  readonly closedStreams = new ClosedStreams();
  closed = false;
  hasServed = false;
  /**
   * The largest id that the peer has used, and the largest one that was passed to the layer above.
   */
  peerLastId = 0;
  lastProcessedId = 0;
  /** The last stream that our GOAWAY promised to process. */
  goawayLastId = streamIdMax;
  #nextId: number;
  #draining = false;
  #closedToNew = false;
  #prefaceMatched: number;
  readonly #limits: Http2Limits;
  readonly #peer = new PeerSettings();
  readonly #pings: PingPolicy;
  readonly #encoder = new HpackEncoder();
  readonly #receiver: FrameReceiver;
  readonly #splitter: FrameSplitter;
  readonly #streamErrors: TokenBucket;
  /**
   * Client: streams that were canceled but not reset yet, oldest first, and the limit for resets.
   */
  readonly #cancelled = new Set<Http2Stream>();
  readonly #cancellations: TokenBucket;

  constructor({ role, limits, events, nowMs, unsent, firstStreamId = 1 }: ConnectionOptions) {
    this.role = role;
    this.events = events;
    this.nowMs = nowMs;
    this.#limits = limits;
    this.#nextId = firstStreamId;
    this.#pings = new PingPolicy(limits);
    const wake = (mayWait?: boolean) => events.flushWanted(mayWait);
    const budget = new ByteBudget(limits.unsentBytesMax, unsent);
    this.sender = new Sender({ peer: this.#peer, pings: this.#pings, limits, budget, unsent, wake });
    this.#receiver = new FrameReceiver(this, limits, nowMs());
    this.#splitter = new FrameSplitter(this.#receiver);
    this.#streamErrors = new TokenBucket(limits.streamErrors, nowMs());
    this.#cancellations = new TokenBucket(limits.resets, nowMs());
    this.#prefaceMatched = role === 'server' ? 0 : clientPreface.length;
  }

  /** Sends the preface and our settings. Call this once, before anything else. */
  start(): void {
    const { streamWindow, connectionWindow, concurrentStreamsMax, headerListBytesMax } = this.#limits;
    const isClient = this.role === 'client';
    if (isClient) this.sender.writeFrame(clientPreface);
    this.sender.writeFrame(
      encodeSettings([
        isClient ? [Setting.ENABLE_PUSH, 0] : [Setting.MAX_CONCURRENT_STREAMS, concurrentStreamsMax],
        [Setting.INITIAL_WINDOW_SIZE, streamWindow],
        [Setting.MAX_HEADER_LIST_SIZE, headerListBytesMax],
      ]),
    );
    if (connectionWindow > windowDefault) this.sender.writeWindowUpdate(0, connectionWindow - windowDefault);
  }

  /** Processes bytes read from the socket. The caller flushes afterwards. */
  receive(chunk: Buffer): void {
    if (this.closed) return;
    this.sender.expectFlush();
    try {
      const start = this.#prefaceMatched < clientPreface.length ? this.#matchPreface(chunk) : 0;
      if (start < chunk.length) this.#splitter.push(chunk, start);
      if (this.#cancelled.size > 0) this.#resetCancelled();
    } catch (error) {
      if (!(error instanceof ConnectionError)) throw error;
      this.fail(error.code, error.message);
    }
  }

  #matchPreface(chunk: Buffer): number {
    const length = Math.min(chunk.length, clientPreface.length - this.#prefaceMatched);
    if (chunk.compare(clientPreface, this.#prefaceMatched, this.#prefaceMatched + length, 0, length) !== 0) {
      throw new ConnectionError(ErrorCode.PROTOCOL_ERROR, 'not the HTTP/2 preface');
    }
    this.#prefaceMatched += length;
    return length;
  }

  /**
   * Client: whether a stream may be opened now (SETTINGS_MAX_CONCURRENT_STREAMS, GOAWAY, remaining
   * ids).
   */
  get mayOpen(): boolean {
    return !this.closed && !this.exhausted && this.streams.size < this.#peer.concurrentStreamsMax;
  }

  /** Client: no more streams can ever be opened on this connection. */
  get exhausted(): boolean {
    return this.#closedToNew || this.#draining;
  }

  /** Client: sends a request's header fields. Call this only if `mayOpen` is true. */
  openStream(
    receiver: StreamReceiver,
    repeated: RepeatedFields,
    extra: readonly HeaderField[],
    endStream: boolean,
  ): Http2Stream {
    const stream = this.addStream(this.#nextId);
    this.#nextId += 2;
    stream.receiver = receiver;
    stream.sendHeaders(this.#encoder.encode(repeated, extra), endStream);
    // RFC 9113 section 5.1.1: ids are never reused. A busy connection runs out of them within
    // hours.
    if (this.#nextId > streamIdMax) this.#takeNoMore(ErrorCode.NO_ERROR, 'stream identifiers are used up');
    return stream;
  }

  ping(): void {
    this.sender.writeFrame(encodeFrame(FrameType.PING, 0, 0, keepalivePing));
  }

  /**
   * Server: lets running streams finish and accepts no new ones. As in RFC 9113 section 6.8, it
   * first sends a GOAWAY that still allows every stream and, after a round trip (a PING), the one
   * that names the last stream. The connection closes when it is idle.
   */
  drain(): void {
    if (this.closed || this.#draining) return;
    this.#draining = true;
    this.#writeGoaway(streamIdMax, ErrorCode.NO_ERROR, 'closing');
    this.sender.writeFrame(encodeFrame(FrameType.PING, 0, 0, drainPing));
  }

  /**
   * Server: sends that second GOAWAY without waiting for the round trip. The client may repeat
   * streams that it opens later elsewhere, because this side ignores them.
   */
  endDrain(): void {
    if (this.closed || !this.#draining || this.goawayLastId !== streamIdMax) return;
    this.goawayLastId = this.lastProcessedId;
    this.#writeGoaway(this.lastProcessedId, ErrorCode.NO_ERROR, 'closing');
    this.#closeIfDrained();
  }

  /**
   * Client: accepts a little data on streams whose reader is slow, so that the server does not end
   * them.
   */
  creditPaused(): void {
    for (const stream of this.streams.values()) this.#receiver.creditPaused(stream);
  }

  /**
   * Ends streams whose peer reads nothing. Called in each sweep in which the socket accepts data.
   */
  endUnread(sweepsMax: number): void {
    for (const stream of this.streams.values()) {
      const { queue } = stream;
      if (queue === undefined || queue.bytes === 0 || ++queue.sweeps < sweepsMax) continue;
      if (stream.receiver.unread === undefined) this.abandon(stream, ErrorCode.CANCEL, 'the peer does not read');
      else stream.receiver.unread();
    }
  }

  /** Closes the connection properly, but at once: running streams are aborted. */
  close(): void {
    this.fail(ErrorCode.NO_ERROR, 'closed');
  }

  /** Closes the connection with an error, which is sent in a GOAWAY. */
  fail(code: ErrorCode, message: string): void {
    if (this.closed) return;
    this.#writeGoaway(this.lastProcessedId, code, message);
    this.#finish({ code, message, source: 'connection', unprocessed: false });
  }

  /** The socket has closed. */
  transportLost(message: string): void {
    if (this.closed) return;
    this.#finish({ code: ErrorCode.NO_ERROR, message, source: 'connection', unprocessed: false });
  }

  #finish(cause: AbortCause): void {
    this.closed = true;
    for (const stream of this.streams.values()) this.#end(stream, cause);
    this.streams.clear();
    this.#cancelled.clear();
    this.events.closed(cause);
  }

  #end(stream: Http2Stream, cause: AbortCause): void {
    const wasOver = stream.remoteEnded && stream.localEnded;
    stream.closed = true;
    this.sender.discard(stream);
    if (!wasOver) stream.receiver.aborted(cause);
  }

  #writeGoaway(lastId: number, code: ErrorCode, message: string): void {
    const payload = Buffer.alloc(8 + message.length);
    writeUint32(payload, writeUint32(payload, 0, lastId), code);
    payload.write(message, 8, 'latin1');
    this.sender.writeFrame(encodeFrame(FrameType.GOAWAY, 0, 0, payload));
  }

  // The rest is used by other parts of the engine: frame-receiver.ts and stream.ts.

  /** Whether a stream has not been used yet (RFC 9113 section 5.1). */
  isIdle(id: number): boolean {
    if (this.role === 'server') return id % 2 === 0 || id > this.peerLastId;
    return id % 2 === 0 || id >= this.#nextId;
  }

  addStream(id: number): Http2Stream {
    const stream = new Http2Stream(this, id, this.#peer.initialWindow, this.#limits.streamWindow);
    this.streams.set(id, stream);
    return stream;
  }

  streamFinished(stream: Http2Stream, resetByUs: boolean): void {
    stream.closed = true;
    this.sender.discard(stream);
    this.streams.delete(stream.id);
    if (this.#cancelled.size > 0) this.#cancelled.delete(stream);
    this.closedStreams.add(stream.id, resetByUs);
    if (this.role === 'client') this.events.streamsFreed();
    this.#closeIfDrained();
  }

  #closeIfDrained(): void {
    if (this.streams.size > 0 || this.closed) return;
    if (this.#closedToNew || (this.#draining && this.goawayLastId !== streamIdMax)) this.close();
  }

  resetStream(stream: Http2Stream, code: ErrorCode): void {
    this.sender.writeReset(stream.id, code);
    this.streamFinished(stream, true);
  }

  /**
   * Servers close a connection with too many resets, which also ends the calls of other clients if
   * a proxy shares the connection. So above `limits.resets`, a reset waits until something is
   * received, if only the answer to a keepalive PING. It is not needed at all if the call's
   * response arrives first.
   */
  cancelStream(stream: Http2Stream): void {
    stream.receiver = silentReceiver;
    stream.pause();
    this.sender.discard(stream);
    this.#cancelled.add(stream);
    this.#resetCancelled();
  }

  #resetCancelled(): void {
    for (const stream of this.#cancelled) {
      if (!this.#cancellations.take(this.nowMs())) return;
      this.resetStream(stream, ErrorCode.CANCEL);
    }
  }

  resumeStream(stream: Http2Stream): void {
    this.#receiver.creditStream(stream);
  }

  /** A stream error (section 5.4.2): resets the stream and informs the layer above. */
  abort(stream: Http2Stream, code: ErrorCode, message: string): void {
    this.#countStreamError();
    this.abandon(stream, code, message);
  }

  abandon(stream: Http2Stream, code: ErrorCode, message: string): void {
    this.resetStream(stream, code);
    stream.receiver.aborted({ code, message, source: 'local', unprocessed: false });
  }

  /** A stream error on a stream that does not exist here. */
  refuse(id: number, code: ErrorCode): void {
    this.#countStreamError();
    this.sender.writeReset(id, code);
    this.closedStreams.add(id, true);
  }

  rejectOversized(id: number, endStream: boolean): void {
    this.#countStreamError();
    const stream = this.addStream(id);
    stream.remoteEnded = endStream;
    stream.sendHeaders(oversizedResponse, true);
  }

  #countStreamError(): void {
    if (this.#streamErrors.take(this.nowMs())) return;
    throw new ConnectionError(ErrorCode.ENHANCE_YOUR_CALM, 'too many stream errors');
  }

  resetByPeer(stream: Http2Stream, code: number): void {
    this.streamFinished(stream, false);
    const unprocessed = code === ErrorCode.REFUSED_STREAM;
    stream.receiver.aborted({ code, message: `reset by peer: ${errorCodeName(code)}`, source: 'peer', unprocessed });
  }

  applySettings(source: Buffer, start: number, end: number, isFirst: boolean): void {
    const windowBefore = this.#peer.initialWindow;
    this.#peer.apply(source, start, end, this.role === 'client');
    this.#changeWindows(this.#peer.initialWindow - windowBefore);
    if (this.role === 'client') {
      this.#encoder.setTableBytesMax(this.#peer.headerTableLow);
      this.#encoder.setTableBytesMax(this.#peer.headerTableBytes);
    } else if (this.#peer.headerTableLow < tableBytesDefault) {
      this.sender.announceEmptyTable();
    }
    this.sender.writeFrame(settingsAck);
    if (isFirst) this.events.ready();
    if (this.role === 'client') this.events.streamsFreed();
  }

  /**
   * Section 6.9.2: a new initial window changes the windows of all streams, possibly to less than
   * zero.
   */
  #changeWindows(delta: number): void {
    if (delta === 0) return;
    for (const stream of this.streams.values()) {
      stream.sendWindow += delta;
      if (stream.sendWindow > windowMax) {
        throw new ConnectionError(
          ErrorCode.FLOW_CONTROL_ERROR,
          'SETTINGS_INITIAL_WINDOW_SIZE: window above its maximum',
        );
      }
      this.sender.makeReady(stream);
    }
  }

  answerPing(payload: Buffer): void {
    const isKeepalive = !this.#pings.sentSincePing;
    if (!this.#pings.allows(this.nowMs(), this.streams.size)) {
      // gRPC clients recognize this message and then send fewer PINGs.
      throw new ConnectionError(ErrorCode.ENHANCE_YOUR_CALM, 'too_many_pings');
    }
    const answer = encodeFrame(FrameType.PING, Flag.ACK, 0, payload);
    if (this.events.pinged === undefined) this.sender.writeFrame(answer);
    else this.events.pinged(() => this.sender.writeFrame(answer), isKeepalive);
  }

  pingAcknowledged(payload: Buffer): void {
    if (payload.equals(drainPing)) this.endDrain();
  }

  goawayByPeer(lastId: number, code: number, message: string): void {
    const excluded = this.role === 'client' ? this.streams.values().filter(({ id }) => id > lastId) : [];
    // Do this first; otherwise waiting calls would start on the streams that are about to become
    // free.
    this.#takeNoMore(code, message);
    const text = `peer is going away: ${errorCodeName(code)}${message === '' ? '' : ` (${message})`}`;
    for (const stream of excluded) {
      if (stream.closed) continue;
      this.streamFinished(stream, false);
      stream.receiver.aborted({ code, message: text, source: 'connection', unprocessed: true });
    }
    this.#closeIfDrained();
  }

  #takeNoMore(code: number, message: string): void {
    this.#closedToNew = true;
    this.events.exhausted(code, message);
  }
}
