// The context of a call, and the interfaces of streams. They use plain callbacks instead of
// promises and iterators, so that hot paths can answer in the same turn and a simulator can drive
// them deterministically.

/** One call in progress, unary or streaming, over any transport. */
export interface Call {
  /** Request metadata: lower-case names (`token`, `authorization`, `hasleader`, …). */
  readonly metadata: ReadonlyMap<string, string>;
  /** Milliseconds left when the call arrived (`grpc-timeout`), or undefined without a deadline. */
  readonly timeoutMs: number | undefined;
  /** `address:port` of the caller, for logs. */
  readonly peer: string;
  /** The same object for all calls of one gRPC connection, also on a Unix socket; undefined for other transports. */
  readonly connection?: object | undefined;
  /** `host:port` as the caller has dialed it: its own claim, and undefined within the process. */
  readonly authority?: string | undefined;
  /** The common name in the caller's verified client certificate; undefined without one. */
  readonly certificateName?: string | undefined;
  /** The user for whom a core node makes this call to itself. No transport sets it. */
  readonly localUser?: string | undefined;
  /** Who has asked the dashboard for such a call, for limits and the audit log. */
  readonly person?:
    | { readonly name: string; readonly isLink: true | undefined; readonly subject?: string | undefined }
    | undefined;
  /** How many unary calls its connection has in progress; undefined if that is not known. */
  readonly concurrentCalls?: number | undefined;
  /** Whether a client may repeat the call, if the caller knows better than the client's rule for its method. */
  readonly isRepeatable?: boolean | undefined;
  /** True once the caller has disconnected or canceled, or its deadline has passed. */
  readonly cancelled: boolean;
  /** Runs `listener` once when the call is canceled (at once if it already is). */
  onCancel(listener: () => void): void;
  /**
   * For a response that takes more than one turn of the event loop: counts the `bytes` that it
   * holds, and resolves when the work may continue (large-answers.ts). The bytes are released when
   * the call is over. Calls from within the process have no such limit.
   */
  holdBytes?(bytes: number): MaybePromise<void>;
}

/** The sending side of a message stream. */
export interface Outbound<T> {
  /**
   * Queues a message. Returns false when the buffer is over its high-water mark: stop until
   * `onDrain`.
   */
  send(message: T): boolean;
  /** True while `send` may be called without growing the buffer past its high-water mark. */
  readonly writable: boolean;
  /**
   * Runs `listener` each time the buffer has drained below its low-water mark after having been
   * full.
   */
  onDrain(listener: () => void): void;
  /** Ends the stream with status OK. */
  end(): void;
  /** Ends the stream with an error (an ApiError keeps its code; anything else is UNKNOWN). */
  fail(error: Error): void;
}

/**
 * The receiving side of a stream: the transport calls these methods, and none of them after
 * `cancel`.
 */
export interface Inbound<T> {
  message(message: T): void;
  /** The other side will send no more messages (half-close). */
  end(): void;
  /**
   * The stream has ended abnormally: reset, connection lost, deadline, or failure. On the client
   * side, `error` says which.
   */
  cancel(error?: Error): void;
}

/** Replaces the `send` of a stream, for a relay that changes or drops messages. */
export function withSend<T>(out: Outbound<T>, send: (message: T) => boolean): Outbound<T> {
  return {
    send,
    get writable() {
      return out.writable;
    },
    onDrain: (listener) => out.onDrain(listener),
    end: () => out.end(),
    fail: (error) => out.fail(error),
  };
}

/** Passes each message through `change` on its way into a stream. */
export function withChange<T>(inbound: Inbound<T>, change: (message: T) => T): Inbound<T> {
  return {
    message: (message) => inbound.message(change(message)),
    end: () => inbound.end(),
    cancel: (error) => inbound.cancel(error),
  };
}

/** A value that is available now or later. On hot paths, it is available now. */
export type MaybePromise<T> = T | Promise<T>;

/**
 * Passes the value to `next`, in this turn if it is available. (Not called `then`: a module that
 * exports a `then` cannot be imported dynamically.)
 */
export function when<A, B>(value: MaybePromise<A>, next: (value: A) => MaybePromise<B>): MaybePromise<B> {
  return value instanceof Promise ? value.then(next) : next(value);
}

/** Like `when`, for a list of values. */
export function whenAll<A, B>(values: MaybePromise<A>[], next: (values: A[]) => B): MaybePromise<B> {
  return values.some((value) => value instanceof Promise) ? Promise.all(values).then(next) : next(values as A[]);
}

/** Fails a stream that was never opened. What its client still sends is ignored. */
export function failedStream(out: Pick<Outbound<unknown>, 'fail'>, error: Error): Inbound<unknown> {
  out.fail(error);
  return { message: () => {}, end: () => {}, cancel: () => {} };
}
