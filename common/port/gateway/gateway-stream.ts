// One streaming call over HTTP or WebSocket: JSON objects in, `{"result":…}` or `{"error":…}` lines
// out, the same for both. The sink handles what differs: how a line is sent and how the peer learns
// of the end.

import type { Logger } from '../../log.ts';
import { AssertionError } from '../../runtime/assert.ts';
import type { Clock } from '../../runtime/clock.ts';
import type { Inbound, Outbound } from '../../wire/api/call.ts';
import { deadlineExceeded } from '../../wire/api/errors.ts';
import { Status } from '../../wire/api/status.ts';
import { type ErrorAnswer, errorAnswer, errorJson } from '../routes/error-answer.ts';
import type { GatewayCall } from './gateway-call.ts';
import type { GatewayStreamRoute } from './route-table.ts';

/**
 * A peer that leaves more than this unread, although the service was asked to pause, is
 * disconnected.
 */
export const unreadBytesMax = 64 * 1024 * 1024;

export interface StreamSink {
  /**
   * Sends a line. Returns false if the buffer is over its high-water mark; the stream's `drained`
   * follows.
   */
  write(line: string): boolean;
  /** Bytes written that the operating system has not accepted yet. */
  readonly unreadBytes: number;
  /** Ends the stream after the last line, with status OK or with `error`. */
  end(error?: ErrorAnswer): void;
  /** Drops the connection at once. */
  destroy(): void;
  /**
   * Pauses input while output is blocked, so that responses to a flood of requests do not pile up.
   */
  pauseInput(): void;
  resumeInput(): void;
}

export class GatewayStream implements Outbound<unknown> {
  readonly #route: GatewayStreamRoute;
  readonly #call: GatewayCall;
  readonly #sink: StreamSink;
  readonly #log: Logger;
  readonly #beganMs: number;
  #inbound: Inbound<unknown> | undefined;
  #inputEnded = false;
  #done = false;
  #writable = true;
  #drainListeners: (() => void)[] = [];

  constructor(route: GatewayStreamRoute, call: GatewayCall, sink: StreamSink, log: Logger) {
    this.#route = route;
    this.#call = call;
    this.#sink = sink;
    this.#log = log;
    this.#beganMs = route.stats.begin();
  }

  /** Starts the call. */
  open(clock: Clock): void {
    if (this.#done) return;
    this.#call.startDeadline(clock, () => this.stop(deadlineExceeded()));
    try {
      const inbound = this.#route.handler(this.#call, this);
      if (!this.#done) this.#inbound = inbound;
    } catch (error) {
      this.fail(error);
    }
  }

  get done(): boolean {
    return this.#done;
  }

  // ---- called by the service

  send(message: unknown): boolean {
    if (this.#done) return false;
    if (this.#sink.unreadBytes > unreadBytesMax) {
      this.#log.warn('disconnected a stream whose peer does not read', {
        call: this.#route.method.name,
        peer: this.#call.peer,
      });
      this.gone();
      this.#sink.destroy();
      return false;
    }
    const more = this.#sink.write(`{"result":${this.#route.response.stringify(message)}}\n`);
    if (!more && this.#writable) {
      this.#writable = false;
      this.#sink.pauseInput();
    }
    return more;
  }

  get writable(): boolean {
    return this.#writable && !this.#done;
  }

  onDrain(listener: () => void): void {
    this.#drainListeners.push(listener);
  }

  end(): void {
    if (this.#settle(Status.OK)) this.#sink.end();
  }

  fail(error: unknown): void {
    if (this.#done) return;
    const refusal = errorAnswer(error, this.#log, this.#route.method.name);
    this.#settle(refusal.status);
    this.#sink.end(refusal);
  }

  // ---- called by the transport

  /** Receives one request object. */
  receive(object: Buffer): void {
    if (this.#done) return;
    try {
      this.#inbound?.message(this.#route.request.parseBody(object));
    } catch (error) {
      if (error instanceof AssertionError) throw error;
      this.stop(error);
    }
  }

  /** The client has finished sending; responses continue. */
  finishInput(): void {
    if (this.#done || this.#inputEnded) return;
    this.#inputEnded = true;
    this.#inbound?.end();
  }

  drained(): void {
    if (this.#done || this.#writable) return;
    this.#writable = true;
    this.#sink.resumeInput();
    for (const listener of this.#drainListeners) listener();
  }

  /**
   * Ends the call with an error that did not come from the service: bad input, an expired deadline,
   * shutdown.
   */
  stop(error: unknown): void {
    const inbound = this.#inbound;
    if (this.#done) return;
    this.fail(error);
    inbound?.cancel(error instanceof Error ? error : undefined);
    this.#call.cancel();
  }

  /** The connection has closed. */
  gone(): void {
    const inbound = this.#inbound;
    if (!this.#settle(Status.CANCELLED)) return;
    inbound?.cancel();
    this.#call.cancel();
  }

  #settle(status: Status): boolean {
    if (this.#done) return false;
    this.#done = true;
    this.#route.stats.end(status, this.#beganMs);
    this.#inbound = undefined;
    this.#drainListeners = [];
    this.#call.settle();
    return true;
  }
}

/** The last line of a stream that ends with an error. */
export function errorLine(error: ErrorAnswer): string {
  return `{"error":${errorJson(error)}}\n`;
}
