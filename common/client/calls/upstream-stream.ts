// One streaming call of the client: waits for a connection if necessary, then connects both
// directions of the caller's stream to the gRPC stream. It never moves to another connection by
// itself, because only its user knows what the loss of a stream means.

import type { Call, Inbound, Outbound } from '../../wire/api/call.ts';
import { apiError } from '../../wire/api/errors.ts';
import type { Method } from '../../wire/api/method.ts';
import { ApiError, Status } from '../../wire/api/status.ts';
import type { ClientStream } from '../../wire/grpc/client.ts';
import type { Acquirer, Connection } from '../endpoints/endpoint-pool.ts';
import type { AwaitedAnswer, SilenceCheck } from '../endpoints/silence-check.ts';
import { movedAway } from './retry-policy.ts';

/**
 * How many requests to hold while there is no connection or it is full; beyond that, the stream
 * fails.
 */
const heldRequestsMax = 131_072;

export interface UpstreamStreamOptions {
  readonly method: Method;
  readonly call: Call;
  readonly metadata: ReadonlyMap<string, string>;
  readonly out: Outbound<unknown>;
  readonly acquire: (acquirer: Acquirer) => void;
  /**
   * Each request gets an answer and may be repeated. The stream then fails if its member keeps one
   * waiting while another member is ready.
   */
  readonly isMovable?: boolean;
  /** Called when the stream has its connection; the result is called when the stream is over. */
  readonly onOpen?: ((connection: Connection) => () => void) | undefined;
  /** Called for each request, when it is sent. */
  readonly onSent?: (() => void) | undefined;
  readonly onMessage?: ((connection: Connection, message: unknown) => void) | undefined;
  /** The stream failed; returns the error for the caller. */
  readonly failed: (connection: Connection, error: Error) => Error;
}

export class UpstreamStream implements Inbound<unknown> {
  readonly #options: UpstreamStreamOptions;
  #stream: ClientStream<unknown> | undefined;
  #held: unknown[] = [];
  /** Set if the stream is movable. */
  #silence: SilenceCheck | undefined;
  /** The first request after the last answer. */
  #awaited: AwaitedAnswer | undefined;
  #ended = false;
  #over = false;
  #onOver: (() => void) | undefined;

  constructor(options: UpstreamStreamOptions) {
    this.#options = options;
  }

  start(): void {
    this.#options.call.onCancel(() => this.cancel());
    this.#options.acquire({
      acquired: (connection) => this.#connected(connection),
      unavailable: (error) => this.#fail(error),
    });
  }

  #connected(connection: Connection): void {
    if (this.#over) return;
    const { method, metadata, call, out } = this.#options;
    const options = call.timeoutMs === undefined ? { metadata } : { metadata, timeoutMs: call.timeoutMs };
    const stream = connection.client.open(method, options, {
      message: (message) => {
        this.#stopAwaiting(true);
        this.#options.onMessage?.(connection, message);
        // Pass the back-pressure on, so that messages for a slow caller stay at the server.
        if (!this.#over && !out.send(message)) this.#stream?.pause();
      },
      end: () => {
        if (this.#over) return;
        this.#finish(true);
        out.end();
      },
      cancel: (error) => {
        this.#fail(error === undefined ? apiError('requestCancelled') : this.#options.failed(connection, error));
      },
    });
    if (this.#over) return;
    this.#stream = stream;
    this.#onOver = this.#options.onOpen?.(connection);
    if (this.#options.isMovable) this.#silence = connection.endpoint.silence;
    stream.onDrain(() => this.#flush());
    out.onDrain(() => stream.resume());
    if (!out.writable) stream.pause();
    this.#flush();
  }

  #flush(): void {
    const stream = this.#stream;
    if (stream === undefined || this.#over) return;
    let sent = 0;
    while (sent < this.#held.length && stream.writable) this.#send(stream, this.#held[sent++]);
    this.#held = this.#held.slice(sent);
    if (this.#ended && this.#held.length === 0) stream.end();
  }

  #send(stream: ClientStream<unknown>, message: unknown): void {
    this.#awaited ??= this.#silence?.sent(() => {
      stream.cancel();
      this.#fail(movedAway());
    });
    this.#options.onSent?.();
    stream.send(message);
  }

  #stopAwaiting(isAnswered: boolean): void {
    if (this.#awaited !== undefined) this.#silence?.ended(this.#awaited, isAnswered);
    this.#awaited = undefined;
  }

  message(message: unknown): void {
    if (this.#over || this.#ended) return;
    if (this.#stream?.writable && this.#held.length === 0) {
      this.#send(this.#stream, message);
    } else if (this.#held.length < heldRequestsMax) {
      this.#held.push(message);
    } else {
      this.#stream?.cancel();
      this.#fail(new ApiError(Status.RESOURCE_EXHAUSTED, 'too many requests wait to be sent on this stream'));
    }
  }

  end(): void {
    if (this.#over || this.#ended) return;
    this.#ended = true;
    this.#flush();
  }

  cancel(): void {
    if (this.#over) return;
    this.#finish(false);
    this.#stream?.cancel();
  }

  #finish(isAnswered: boolean): void {
    this.#over = true;
    this.#held = [];
    this.#stopAwaiting(isAnswered);
    this.#onOver?.();
  }

  #fail(error: Error): void {
    if (this.#over) return;
    this.#finish(false);
    this.#options.out.fail(error);
  }
}
