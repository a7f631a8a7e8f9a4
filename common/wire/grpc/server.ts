// The gRPC server: its methods, limits and connections. server-connection.ts handles one
// connection; the caller listens and inspects the first bytes of each socket.

import type { Duplex } from 'node:stream';
import type { Clock, Timer } from '../../runtime/clock.ts';
import { SharedTurns } from '../../runtime/tasks/shared-turns.ts';
import { LargeAnswers } from '../api/large-answers.ts';
import type { Method } from '../api/method.ts';
import type { ApiError } from '../api/status.ts';
import { ByteBudget } from '../byte-budget.ts';
import { ConnectionTurns } from '../http2/connection-turns.ts';
import type { RequestHead } from '../http2/header-rules.ts';
import { type Http2Limits, serverLimits } from '../http2/limits.ts';
import type { TransportTimes } from '../http2/transport.ts';
import type { Occupant } from '../occupant.ts';
import { longShapeOf } from '../protobuf/long-messages.ts';
import { unreadSweepMs } from '../unread-output.ts';
import { intakeBudgets } from './intake.ts';
import { type MethodStats, unpublishedStats } from './method-stats.ts';
import type { Route, StreamHandler, UnaryHandler } from './route.ts';
import { GrpcServerConnection, type HttpFallback, type ServerConnectionParts } from './server-connection.ts';

export interface GrpcServerOptions {
  readonly methods: readonly Method[];
  /**
   * Returns a UnaryHandler if neither side of the method streams, otherwise a StreamHandler;
   * undefined: unimplemented.
   */
  readonly implement: (method: Method) => UnaryHandler | StreamHandler | undefined;
  /** Checks the head of each call before anything else; undefined accepts the call. */
  readonly refusal?: (head: RequestHead) => ApiError | undefined;
  readonly clock: Clock;
  /**
   * Largest request in bytes, before overheadBytes is added; default 1.5 MiB, as etcd's
   * --max-request-bytes.
   */
  readonly maxRequestBytes?: number;
  /**
   * Limits for the bytes of incomplete requests: per connection, default 128 MiB, and in total,
   * default 512 MiB.
   */
  readonly gatherBytesMax?: number;
  readonly gatherBytesTotalMax?: number;
  /**
   * Limit for the unsent response bytes of all connections together; default 512 MiB. Above it,
   * connections on which a lot is waiting (unsentBytesMin) may not queue more.
   * `http2.unsentBytesMax` is the limit per connection.
   */
  readonly unsentBytesTotalMax?: number;
  /**
   * May be shared with other servers for the same clients; by default, this server has its own
   * limits.
   */
  readonly largeAnswers?: LargeAnswers;
  readonly http2?: Partial<Http2Limits>;
  readonly times?: Partial<TransportTimes>;
  /**
   * Creates the handler for the requests of a connection that are not gRPC; without it, they get
   * status 415.
   */
  readonly fallback?: (socket: Duplex) => HttpFallback;
  /** Returns the statistics of a method. */
  readonly stats?: (method: Method) => MethodStats;
  /** Is told for how long input of a client has waited for its turn. */
  readonly onInputWait?: ((waitedMs: number) => void) | undefined;
  /** Receives errors from handlers that are not ApiErrors; the client gets UNKNOWN. */
  readonly handlerFailed?: (error: unknown, path: string) => void;
}

export interface GrpcServer {
  /**
   * Takes over a socket that speaks HTTP/2; `alreadyRead` are bytes that a protocol sniffer has
   * consumed.
   */
  accept(socket: Duplex, alreadyRead?: Buffer): Occupant | undefined;
  /**
   * Accepts no more calls (GOAWAY), lets running ones finish for `graceMs` (default 0), then closes
   * the rest.
   */
  close(graceMs?: number): Promise<void>;
  /**
   * Ignores calls that arrive from now on, and tells the clients, which then repeat them elsewhere.
   */
  refuseCalls(): void;
  /**
   * Ends with this error what has no end of its own, like watches and keepalives. `close` would
   * wait for them until `graceMs` have passed.
   */
  endEndless(error: Error): void;
  /** Number of open connections. */
  readonly connections: number;
}

/**
 * etcd allows a message this much more than --max-request-bytes, for the fields around the value
 * (grpcOverheadBytes).
 */
export const overheadBytes: number = 512 * 1024;

const requestBytesMaxDefault = 1.5 * 1024 * 1024;
const gatherBytesMaxDefault = 128 * 1024 * 1024;
const totalBytesMaxDefault = 512 * 1024 * 1024;

/** As etcd's --grpc-keepalive-interval and -timeout; a handshake takes one round trip. */
const defaultTimes: TransportTimes = {
  handshakeTimeoutMs: 10_000,
  keepAliveMs: 2 * 60 * 60 * 1000,
  keepAliveTimeoutMs: 20_000,
  keepAliveWithoutStreams: true,
};

export function createGrpcServer(options: GrpcServerOptions): GrpcServer {
  return new Server(options);
}

class Server implements GrpcServer {
  readonly #parts: ServerConnectionParts;
  readonly #connections = new Set<GrpcServerConnection>();
  /** Set while there are connections. */
  #sweeper: Timer | undefined = undefined;
  #closing: Promise<void> | undefined = undefined;
  #whenEmpty: (() => void) | undefined = undefined;

  constructor(options: GrpcServerOptions) {
    this.#parts = {
      routes: routesOf(options),
      services: new Set(options.methods.map(({ path }) => path.slice(1, path.lastIndexOf('/')))),
      clock: options.clock,
      http2: { ...serverLimits, ...options.http2 },
      times: { ...defaultTimes, ...options.times },
      messageBytesMax: (options.maxRequestBytes ?? requestBytesMaxDefault) + overheadBytes,
      gatherBytesMax: options.gatherBytesMax ?? gatherBytesMaxDefault,
      gathered: new ByteBudget(options.gatherBytesTotalMax ?? totalBytesMaxDefault),
      unsent: new ByteBudget(options.unsentBytesTotalMax ?? totalBytesMaxDefault),
      intake: intakeBudgets(),
      connectionTurns: new ConnectionTurns(options.clock, options.onInputWait),
      refusal: options.refusal,
      largeAnswers: options.largeAnswers ?? new LargeAnswers(),
      turns: new SharedTurns(options.clock),
      fallback: options.fallback,
      handlerFailed: options.handlerFailed ?? (() => {}),
      closed: (connection) => this.#closed(connection),
    };
  }

  get connections(): number {
    return this.#connections.size;
  }

  accept(socket: Duplex, alreadyRead?: Buffer): Occupant | undefined {
    if (this.#closing !== undefined) {
      socket.destroy();
      return undefined;
    }
    const connection = new GrpcServerConnection(socket, this.#parts);
    this.#connections.add(connection);
    this.#sweeper ??= this.#parts.clock.every(unreadSweepMs, () => {
      for (const each of [...this.#connections]) each.endUnread();
    });
    connection.start(alreadyRead);
    return connection;
  }

  close(graceMs = 0): Promise<void> {
    this.#closing ??= this.#drain(graceMs);
    return this.#closing;
  }

  refuseCalls(): void {
    for (const { connection } of [...this.#connections]) {
      connection.drain();
      connection.endDrain();
    }
  }

  endEndless(error: Error): void {
    for (const connection of [...this.#connections]) connection.endEndless(error);
  }

  #drain(graceMs: number): Promise<void> {
    if (this.#connections.size === 0) return Promise.resolve();
    return new Promise((resolve) => {
      const closeAll = () => {
        for (const { connection } of [...this.#connections]) connection.close();
      };
      const timer = this.#parts.clock.after(graceMs, closeAll);
      this.#whenEmpty = () => {
        timer.cancel();
        resolve();
      };
      if (graceMs > 0) for (const { connection } of this.#connections) connection.drain();
      else closeAll();
    });
  }

  #closed(connection: GrpcServerConnection): void {
    this.#connections.delete(connection);
    if (this.#connections.size > 0) return;
    this.#sweeper?.cancel();
    this.#sweeper = undefined;
    this.#whenEmpty?.();
  }
}

function routesOf(options: GrpcServerOptions): Map<string, Route> {
  const { methods, implement, stats = () => unpublishedStats(options.clock) } = options;
  const routes = new Map<string, Route>();
  for (const method of methods) {
    const handler = implement(method);
    if (handler === undefined) continue;
    const streaming = method.requestStream || method.responseStream;
    // The contract of `implement`: the method determines the kind of handler.
    routes.set(method.path, {
      method,
      streaming,
      handler,
      stats: stats(method),
      longShape: longShapeOf(method.response),
    } as Route);
  }
  return routes;
}
