// An HTTP/2 connection to an instance, shared by the gRPC calls of all clients.

import { type LinkState, lossMsMax } from '../../common/port/listener/kernel-tcp.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { Http2Connection } from '../../common/wire/http2/connection.ts';
import type { ConnectionEvents } from '../../common/wire/http2/connection-events.ts';
import { encodeSettings } from '../../common/wire/http2/frame.ts';
import type { HeaderField } from '../../common/wire/http2/header-field.ts';
import type { RequestHead } from '../../common/wire/http2/header-rules.ts';
import { RepeatedFields } from '../../common/wire/http2/hpack-encoder.ts';
import { clientLimits } from '../../common/wire/http2/limits.ts';
import type { AbortCause, Http2Stream, StreamReceiver } from '../../common/wire/http2/stream.ts';
import { Http2Transport } from '../../common/wire/http2/transport.ts';
import type { Link } from '../attempts/attempt.ts';
import { type Endpoint, type InstanceSocket, openInstance } from '../sockets/open-instance.ts';

/** grpc-go's servers close connections on which PINGs come more often than every 5 minutes. */
const keepAliveMs = 6 * 60_000;
const keepAliveTimeoutMs = lossMsMax;
/** A server must acknowledge SETTINGS (RFC 9113 section 6.5.3), and its limit for PINGs does not apply to them. */
const question = encodeSettings([]);
/** A sign of life counts for this long, so an instance gets at most one question in this time. */
const aliveMs = 1_000;
/** A client that does not read leaves one window in the proxy. */
const limits = { ...clientLimits, streamWindow: 1024 * 1024 };

export interface Http2UpstreamOptions {
  /** How long connecting may take, including the HTTP/2 handshake. */
  readonly connectMs: number;
  /** How long the instance may leave data unread. */
  readonly unreadMs: number;
  /** What the instance gets before HTTP/2 begins. */
  readonly preamble: Buffer | undefined;
}

export interface Http2UpstreamEvents {
  /** The instance speaks HTTP/2, and streams may be opened. */
  ready(): void;
  /** No new streams from now on. The error says why. */
  gone(error: Error): void;
}

/** The latest question for a sign of life. */
interface Asked {
  /** When the last bytes before it arrived. */
  readonly afterMs: number;
  /** The bytes that were written before it, how many the instance has accepted, and when that number last grew. */
  readonly bytesBefore: number;
  bytesAccepted: number;
  movedAtMs: number;
}

export class Http2Upstream implements ConnectionEvents, Link {
  isReady = false;
  readonly #connection: Http2Connection;
  readonly #transport: Http2Transport;
  readonly #socket: InstanceSocket;
  readonly #events: Http2UpstreamEvents;
  /** The fields that were sent for a head. A client that repeats a call repeats its head. */
  readonly #sent = new WeakMap<RequestHead, RepeatedFields>();
  #asked: Asked | undefined;

  constructor(
    place: Endpoint,
    { connectMs, unreadMs, preamble }: Http2UpstreamOptions,
    clock: Clock,
    events: Http2UpstreamEvents,
  ) {
    this.#events = events;
    const nowMs = () => clock.monotonicMs();
    this.#connection = new Http2Connection({ role: 'client', limits, events: this, nowMs });
    const times = { handshakeTimeoutMs: connectMs, keepAliveMs, keepAliveTimeoutMs, keepAliveWithoutStreams: false };
    // Calls wait for the SETTINGS of the instance, which are not read before the socket is open.
    const socket = openInstance(place, {});
    this.#socket = socket;
    if (preamble !== undefined) socket.write(preamble);
    this.#transport = new Http2Transport(this.#connection, socket, clock, { ...times, unreadMs });
    this.#transport.start();
  }

  get streams(): number {
    return this.#connection.streams.size;
  }

  get localAddress(): string | undefined {
    return this.#socket.localAddress;
  }

  get isConnecting(): boolean {
    return this.#socket.connecting;
  }

  /** Whether a stream may be opened now. */
  get hasRoom(): boolean {
    return this.isReady && this.#connection.mayOpen;
  }

  linkState(): LinkState | undefined {
    const state = this.#socket.linkState();
    return state && { ...state, bytesAccepted: undefined };
  }

  get isAsked(): boolean {
    return this.#asked?.afterMs === this.#transport.receivedAtMs;
  }

  askServer(): boolean {
    const [nowMs, afterMs] = [this.#connection.nowMs(), this.#transport.receivedAtMs];
    if (nowMs - afterMs < aliveMs) return true;
    const bytesAccepted = this.#socket.linkState()?.bytesAccepted ?? 0;
    if (this.#asked?.afterMs !== afterMs) {
      this.#asked = { afterMs, bytesBefore: this.#socket.bytesWritten, bytesAccepted, movedAtMs: afterMs };
      this.#connection.sender.writeFrame(question);
    }
    const asked = this.#asked;
    // The question may wait behind the uploads of all clients, so their progress counts as an answer.
    if (asked.bytesAccepted < Math.min(bytesAccepted, asked.bytesBefore)) asked.movedAtMs = nowMs;
    asked.bytesAccepted = bytesAccepted;
    return nowMs - asked.movedAtMs < aliveMs;
  }

  /** `fieldsOf` is called once for each head. */
  open(
    receiver: StreamReceiver,
    head: RequestHead,
    fieldsOf: () => readonly HeaderField[],
    endStream: boolean,
  ): Http2Stream {
    const fields = this.#sent.getOrInsertComputed(head, () => new RepeatedFields(fieldsOf()));
    const stream = this.#connection.openStream(receiver, fields, [], endStream);
    stream.isHead = head.method === 'HEAD';
    return stream;
  }

  /** Called in each sweep (unread-output.ts). */
  endUnread(): void {
    this.#transport.endUnread();
  }

  close(): void {
    this.#connection.close();
  }

  // Called by the connection.

  request(): StreamReceiver {
    throw new Error('a client is sent no requests');
  }

  ready(): void {
    this.isReady = true;
    this.#transport.handshakeDone();
    this.#events.ready();
  }

  streamsFreed(): void {}

  exhausted(_code: number, message: string): void {
    this.#events.gone(new Error(message));
  }

  flushWanted(): void {
    this.#transport.flushLater();
  }

  closed({ message }: AbortCause): void {
    this.#transport.closed();
    this.#events.gone(new Error(message, { cause: this.#socket.errored }));
  }
}
