// The gRPC client: one connection, its calls, and a bounded queue of calls that wait for the
// handshake or for a free stream. It neither reconnects nor retries: common/client does, based on
// which failures are safe to retry.

import type { Inbound, Outbound } from '../api/call.ts';
import type { Method } from '../api/method.ts';
import { ApiError, Status } from '../api/status.ts';
import type { TransportTimes } from '../http2/transport.ts';
import type { CallOptions } from './client-call.ts';
import { type ConnectionState, GrpcClientConnection, type GrpcClientOptions } from './client-connection.ts';

/** The sending side of an open stream on the client. */
export interface ClientStream<Request> extends Outbound<Request> {
  /** Resets the stream; the receiving side is not called any more. */
  cancel(): void;
  /**
   * Stops the peer from sending by not renewing its window; data that it has already sent still
   * arrives.
   */
  pause(): void;
  resume(): void;
}

/**
 * One connection. The caller is responsible for reconnecting and retrying: a closed client stays
 * closed.
 */
export interface GrpcClient {
  readonly state: ConnectionState;
  /** Number of running and waiting calls. */
  readonly calls: number;
  /**
   * Runs `listener` once, when the peer's first SETTINGS have arrived (at once if they already
   * have).
   */
  onReady(listener: () => void): void;
  /**
   * Runs `listener` once, when no new calls are accepted any more: GOAWAY received, or closed (at
   * once if so).
   */
  onDrain(listener: () => void): void;
  /**
   * Runs `listener` once, when the connection is closed (at once if it is); `error` is undefined
   * after `close()`.
   */
  onClose(listener: (error: Error | undefined) => void): void;
  /**
   * Rejects with an ApiError: the peer's code and message, or a TransportError
   * (transport-error.ts).
   */
  unary<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    options?: CallOptions,
  ): Promise<Response>;
  /**
   * `inbound.end` is called for the outcome OK, `inbound.cancel(error)` for any other; exactly one
   * of them, and last.
   */
  open<Request, Response>(
    method: Method<Request, Response>,
    options: CallOptions,
    inbound: Inbound<Response>,
  ): ClientStream<Request>;
  /** Cancels running calls and closes the connection. */
  close(): void;
}

const defaultTimes = { handshakeTimeoutMs: 5000, keepAliveMs: 10_000, keepAliveTimeoutMs: 5000 } as const;

export function createGrpcClient(options: GrpcClientOptions): GrpcClient {
  return new Client(options);
}

class Client implements GrpcClient {
  readonly #connection: GrpcClientConnection;

  constructor(options: GrpcClientOptions) {
    const times: TransportTimes = {
      handshakeTimeoutMs: options.connectTimeoutMs ?? defaultTimes.handshakeTimeoutMs,
      keepAliveMs: options.keepAliveMs ?? defaultTimes.keepAliveMs,
      keepAliveTimeoutMs: options.keepAliveTimeoutMs ?? defaultTimes.keepAliveTimeoutMs,
      // Servers punish PINGs without running calls (too_many_pings).
      keepAliveWithoutStreams: false,
    };
    this.#connection = new GrpcClientConnection(options, times);
  }

  get state(): ConnectionState {
    return this.#connection.state;
  }

  get calls(): number {
    return this.#connection.calls;
  }

  onReady(listener: () => void): void {
    this.#connection.becameReady.add(listener);
  }

  onDrain(listener: () => void): void {
    this.#connection.stoppedTaking.add(listener);
  }

  onClose(listener: (error: Error | undefined) => void): void {
    this.#connection.wentAway.add(() => listener(this.#connection.closeError));
  }

  unary<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    options: CallOptions = {},
  ): Promise<Response> {
    return new Promise((resolve, reject) => {
      // Compute the size first, because it throws if the request cannot be encoded.
      const size = method.request.size(request);
      let response: Response | undefined;
      let responses = 0;
      const message = (value: unknown) => {
        response = value as Response;
        responses++;
      };
      const outcome = (error: ApiError | undefined) => {
        if (error !== undefined) reject(error);
        else if (responses === 1) resolve(response as Response);
        else reject(new ApiError(Status.INTERNAL, `cardinality violation: ${responses} answers to a unary call`));
      };
      this.#connection.callUnary(this.#connection.makeCall(method, options, { message, outcome }), request, size);
    });
  }

  open<Request, Response>(
    method: Method<Request, Response>,
    options: CallOptions,
    inbound: Inbound<Response>,
  ): ClientStream<Request> {
    let cancelled = false;
    const drainListeners: (() => void)[] = [];
    const call = this.#connection.makeCall(method, options, {
      message: (value) => inbound.message(value as Response),
      outcome: (error) => {
        if (cancelled) return;
        if (error === undefined) inbound.end();
        else inbound.cancel(error);
      },
      drained: () => {
        for (const listener of drainListeners) listener();
      },
    });
    const cancel = (reason: string) => {
      cancelled = true;
      call.cancelWith(new ApiError(Status.CANCELLED, reason));
    };
    this.#connection.callStreaming(call);
    return {
      send: (request) => call.send(request),
      get writable() {
        return call.writable;
      },
      onDrain: (listener) => void drainListeners.push(listener),
      end: () => call.end(),
      fail: (error) => cancel(error.message),
      cancel: () => cancel('context canceled'),
      pause: () => call.pause(),
      resume: () => call.resume(),
    };
  }

  close(): void {
    this.#connection.close();
  }
}
