// The connection of a client, from connecting to closed, and the calls that wait for it. A call
// that never left this queue, or that the peer reports as not processed, fails with `notSent`: it
// may be retried elsewhere.

import type { Duplex } from 'node:stream';
import type { Clock } from '../../runtime/clock.ts';
import { messageOf } from '../../runtime/error-text.ts';
import type { Method } from '../api/method.ts';
import { ApiError, Status } from '../api/status.ts';
import { ByteBudget } from '../byte-budget.ts';
import { Http2Connection } from '../http2/connection.ts';
import type { ConnectionEvents } from '../http2/connection-events.ts';
import { makeField } from '../http2/header-field.ts';
import { RepeatedFields } from '../http2/hpack-encoder.ts';
import type { Http2Limits } from '../http2/limits.ts';
import { clientLimits } from '../http2/limits.ts';
import type { AbortCause, StreamReceiver } from '../http2/stream.ts';
import { closedByPeer, Http2Transport, type TransportTimes } from '../http2/transport.ts';
import type { CallOptions } from './client-call.ts';
import { ClientCall, type ClientCallParts, type OpenCallStream } from './client-call.ts';
import { acceptedEncodings } from './message-reader.ts';

export type ConnectionState = 'connecting' | 'ready' | 'draining' | 'closed';

export interface GrpcClientOptions {
  /**
   * Opens the transport: `net.connect(…)`, `tls.connect(…)`; it may still be connecting when this
   * returns.
   */
  readonly connect: () => Duplex;
  /** The `:authority` of requests, for instance `127.0.0.1:2379`. */
  readonly authority: string;
  readonly clock: Clock;
  /** Default `http`. */
  readonly scheme?: 'http' | 'https';
  /** Time limit for the peer's SETTINGS to arrive; default 5 s. */
  readonly connectTimeoutMs?: number;
  /**
   * After this much silence, a PING is sent while calls are running; default 10 s, 0 disables it.
   */
  readonly keepAliveMs?: number;
  /** How long a PING may remain unanswered; default 5 s. */
  readonly keepAliveTimeoutMs?: number;
  /** Limit for calls that wait for the handshake or a free stream; default 10,000. */
  readonly waitingCallsMax?: number;
  /**
   * Largest unary request in bytes; by default the server decides. Streamed messages are limited
   * only by the peer.
   */
  readonly requestBytesMax?: number;
  /** Largest response in bytes; default 512 MiB. */
  readonly responseBytesMax?: number;
  readonly http2?: Partial<Http2Limits>;
  /**
   * A likely reason if the peer closes the connection before the handshake, for the error message.
   */
  readonly closedEarlyHint?: string;
}

const waitingCallsMaxDefault = 10_000;
const responseBytesMaxDefault = 512 * 1024 * 1024;
const userAgent = 'rollcall';

export class GrpcClientConnection implements ConnectionEvents {
  state: ConnectionState = 'connecting';
  /** Why the connection closed; undefined while it is open, or if we closed it ourselves. */
  closeError: Error | undefined = undefined;
  readonly becameReady = new Occasion();
  readonly stoppedTaking = new Occasion();
  readonly wentAway = new Occasion();
  readonly #options: GrpcClientOptions;
  readonly #connection: Http2Connection;
  readonly #transport: Http2Transport | undefined;
  readonly #budget: ByteBudget;
  /** Header fields of the methods called so far; there are at most as many as methods. */
  readonly #methodFields = new Map<string, RepeatedFields>();
  /** Calls without a stream, oldest first, each with the function that starts it. */
  readonly #waiting = new Map<ClientCall, () => void>();
  #closedByUs = false;

  constructor(options: GrpcClientOptions, times: TransportTimes) {
    this.#options = options;
    this.#budget = new ByteBudget(options.responseBytesMax ?? responseBytesMaxDefault);
    this.#connection = new Http2Connection({
      role: 'client',
      limits: { ...clientLimits, ...options.http2 },
      events: this,
      nowMs: () => options.clock.monotonicMs(),
    });
    let socket: Duplex;
    try {
      socket = options.connect();
    } catch (error) {
      this.#transport = undefined;
      this.#connection.transportLost(messageOf(error));
      return;
    }
    this.#transport = new Http2Transport(this.#connection, socket, options.clock, times);
    this.#transport.start();
  }

  get calls(): number {
    return this.#connection.streams.size + this.#waiting.size;
  }

  makeCall(
    method: Method,
    options: CallOptions,
    hooks: Pick<ClientCallParts, 'message' | 'outcome' | 'drained'>,
  ): ClientCall {
    const limits = { messageBytesMax: this.#budget.bytesMax, budget: this.#budget };
    const { clock } = this.#options;
    const fields = this.#fieldsOf(method);
    // A call that ends while it is waiting leaves the queue.
    const outcome = (error: ApiError | undefined) => {
      this.#waiting.delete(call);
      hooks.outcome(error);
    };
    const call: ClientCall = new ClientCall({ method, fields, options, limits, clock, ...hooks, outcome });
    return call;
  }

  callUnary(call: ClientCall, request: unknown, size: number): void {
    const { requestBytesMax: max = Number.POSITIVE_INFINITY } = this.#options;
    if (size > max) {
      // The message of grpc-go, which its users know.
      const message = `trying to send message larger than max (${size} vs. ${max})`;
      call.cancelWith(new ApiError(Status.RESOURCE_EXHAUSTED, message));
      return;
    }
    this.#whenPossible(call, () => call.beginWith(this.#open, request, size));
  }

  callStreaming(call: ClientCall): void {
    this.#whenPossible(call, () => call.begin(this.#open));
  }

  close(): void {
    this.#closedByUs = true;
    this.#connection.close();
  }

  readonly #open: OpenCallStream = (call, extra, endStream) =>
    this.#connection.openStream(call, call.parts.fields, extra, endStream);

  #whenPossible(call: ClientCall, begin: () => void): void {
    const signal = call.parts.options.signal;
    if (signal?.aborted === true) {
      call.cancelWith(new ApiError(Status.CANCELLED, 'context canceled'));
    } else if (this.state === 'closed' || this.#connection.exhausted) {
      call.refuse(this.closeError?.message ?? 'the connection takes no more calls');
    } else if (this.state === 'ready' && this.#waiting.size === 0 && this.#connection.mayOpen) {
      begin();
    } else if (this.#waiting.size >= (this.#options.waitingCallsMax ?? waitingCallsMaxDefault)) {
      call.refuse('too many calls wait for the connection');
    } else {
      this.#waiting.set(call, begin);
    }
  }

  #beginWaiting(): void {
    if (this.state !== 'ready') return;
    for (const [call, begin] of this.#waiting) {
      if (!this.#connection.mayOpen) return;
      this.#waiting.delete(call);
      begin();
    }
  }

  #refuseWaiting(message: string): void {
    for (const call of [...this.#waiting.keys()]) call.refuse(message);
  }

  #fieldsOf(method: Method): RepeatedFields {
    let fields = this.#methodFields.get(method.path);
    if (fields === undefined) {
      const { authority, scheme = 'http' } = this.#options;
      fields = new RepeatedFields([
        makeField(':method', 'POST'),
        makeField(':scheme', scheme),
        makeField(':path', method.path),
        makeField(':authority', authority),
        makeField('te', 'trailers'),
        makeField('content-type', 'application/grpc'),
        makeField('user-agent', userAgent),
        acceptedEncodings,
      ]);
      this.#methodFields.set(method.path, fields);
    }
    return fields;
  }

  // Called by the connection.

  request(): StreamReceiver {
    throw new Error('a client is sent no requests');
  }

  ready(): void {
    this.state = 'ready';
    this.#transport?.handshakeDone();
    this.becameReady.happen();
  }

  streamsFreed(): void {
    if (this.#waiting.size === 0) return;
    if (this.#connection.exhausted) this.#refuseWaiting('the connection takes no more calls');
    else this.#beginWaiting();
  }

  exhausted(_code: number, message: string): void {
    this.state = 'draining';
    this.#refuseWaiting(message === '' ? 'peer is going away' : `peer is going away: ${message}`);
    this.stoppedTaking.happen();
  }

  flushWanted(): void {
    this.#transport?.flushLater();
  }

  closed(cause: AbortCause): void {
    const reason = this.#reason(cause);
    this.state = 'closed';
    if (!this.#closedByUs) this.closeError = new Error(reason);
    this.#refuseWaiting(reason);
    this.#transport?.closed();
    this.stoppedTaking.happen();
    this.wentAway.happen();
  }

  #reason({ message }: AbortCause): string {
    const hint = this.state === 'connecting' && message === closedByPeer ? this.#options.closedEarlyHint : undefined;
    return hint === undefined ? message : `${message}: ${hint}`;
  }
}

/** An event that happens once. Listeners that are added later are called at once, so no caller has to check first. */
class Occasion {
  #listeners: (() => void)[] | undefined = [];

  add(listener: () => void): void {
    if (this.#listeners === undefined) listener();
    else this.#listeners.push(listener);
  }

  happen(): void {
    const listeners = this.#listeners;
    this.#listeners = undefined;
    if (listeners !== undefined) for (const listener of listeners) listener();
  }
}
