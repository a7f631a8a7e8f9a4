// One client's connection: routes each request to its method, or refuses it as grpc-go does, and
// holds the state that the connection's calls share. Requests that are not gRPC go to the fallback
// (HTTP on the same port), or get status 415.

import type { Duplex } from 'node:stream';
import type { Clock } from '../../runtime/clock.ts';
import type { SharedTurns } from '../../runtime/tasks/shared-turns.ts';
import { certificateName } from '../../tls/client-certificate.ts';
import { peerName } from '../api/caller-path.ts';
import type { LargeAnswers } from '../api/large-answers.ts';
import { type ApiError, Status } from '../api/status.ts';
import { ByteBudget } from '../byte-budget.ts';
import { Http2Connection } from '../http2/connection.ts';
import type { ConnectionEvents } from '../http2/connection-events.ts';
import type { ConnectionTurns } from '../http2/connection-turns.ts';
import type { RequestHead } from '../http2/header-rules.ts';
import type { Http2Limits } from '../http2/limits.ts';
import { RelayedPings } from '../http2/relayed-pings.ts';
import { type Http2Stream, type StreamReceiver, silentReceiver } from '../http2/stream.ts';
import { Http2Transport, type TransportTimes } from '../http2/transport.ts';
import type { Activity, Occupant } from '../occupant.ts';
import { Intake, type IntakeBudgets } from './intake.ts';
import { acceptedEncodings } from './message-reader.ts';
import { malformedBinary } from './metadata.ts';
import type { Route } from './route.ts';
import type { CallContext, RequestInfo } from './server-call.ts';
import { errorResponse } from './status-fields.ts';
import { StreamingCall } from './streaming-call.ts';
import { parseTimeout } from './timeout.ts';
import { UnaryCall } from './unary-call.ts';

/** Handles requests on the HTTP/2 port that are not gRPC. */
export type HttpFallback = (stream: Http2Stream, head: RequestHead, endStream: boolean) => StreamReceiver;

export interface ServerConnectionParts {
  readonly routes: ReadonlyMap<string, Route>;
  readonly services: ReadonlySet<string>;
  readonly clock: Clock;
  readonly http2: Http2Limits;
  readonly times: TransportTimes;
  readonly messageBytesMax: number;
  readonly gatherBytesMax: number;
  /** Budgets of all connections together: for incomplete requests, and for unsent responses. */
  readonly gathered: ByteBudget;
  readonly unsent: ByteBudget;
  readonly intake: IntakeBudgets;
  readonly connectionTurns: ConnectionTurns;
  readonly refusal: ((head: RequestHead) => ApiError | undefined) | undefined;
  readonly largeAnswers: LargeAnswers;
  /** The turns in which long responses are encoded. */
  readonly turns: SharedTurns;
  /** Creates the handler for the requests of one connection that are not gRPC. */
  readonly fallback: ((socket: Duplex) => HttpFallback) | undefined;
  readonly handlerFailed: (error: unknown, path: string) => void;
  readonly closed: (connection: GrpcServerConnection) => void;
}

/** The result of checking a request: a call, its refusal, or a request that is not gRPC. */
type Verdict =
  | { readonly route: Route; readonly info: RequestInfo }
  | { readonly refusal: Buffer }
  | { readonly fallback: HttpFallback };

export class GrpcServerConnection implements ConnectionEvents, Occupant {
  readonly connection: Http2Connection;
  readonly pinged: ConnectionEvents['pinged'];
  readonly #transport: Http2Transport;
  readonly #parts: ServerConnectionParts;
  readonly #context: CallContext;
  readonly #socket: Duplex;
  /** Created for the first request that is not gRPC. */
  #fallback: HttpFallback | undefined = undefined;
  /**
   * The verdict for the last request head. A client that repeats a call repeats its head: it is the
   * same object.
   */
  #lastHead: RequestHead | undefined = undefined;
  #lastVerdict: Verdict | undefined = undefined;

  constructor(socket: Duplex, parts: ServerConnectionParts) {
    this.#parts = parts;
    this.#socket = socket;
    this.#context = {
      clock: parts.clock,
      peer: peerName(socket),
      certificateName: certificateName(socket),
      messageBytesMax: parts.messageBytesMax,
      budget: new ByteBudget(parts.gatherBytesMax, parts.gathered),
      intake: new Intake(parts.intake, (isPaused) => this.#transport.setPaused(isPaused)),
      largeAnswers: parts.largeAnswers,
      turns: parts.turns,
      handlerFailed: parts.handlerFailed,
    };
    const nowMs = () => parts.clock.monotonicMs();
    const { http2: limits, unsent } = parts;
    this.connection = new Http2Connection({ role: 'server', limits, events: this, nowMs, unsent });
    this.#transport = new Http2Transport(this.connection, socket, parts.clock, parts.times, parts.connectionTurns);
    // Only a proxy has no methods of its own.
    const pings = parts.routes.size === 0 ? new RelayedPings(this.connection, parts.clock) : undefined;
    this.pinged = pings?.add.bind(pings);
  }

  start(alreadyRead?: Buffer): void {
    this.#transport.start(alreadyRead);
  }

  get activity(): Activity {
    const { hasServed, streams } = this.connection;
    if (!hasServed) return 'waiting';
    return streams.size === 0 ? 'idle' : 'serving';
  }

  /** Called in each sweep (unread-output.ts). */
  endUnread(): void {
    this.#transport.endUnread();
  }

  endEndless(error: Error): void {
    for (const { receiver } of [...this.connection.streams.values()]) {
      if (receiver instanceof StreamingCall) receiver.endEndless(error);
    }
  }

  close(): void {
    // GOAWAY tells a client that a call in transit was not processed. A client that never called
    // does not need it.
    if (this.connection.hasServed) this.connection.close();
    else this.#socket.destroy();
  }

  request(stream: Http2Stream, head: RequestHead, endStream: boolean): StreamReceiver {
    const verdict = this.#verdict(head);
    if (!('route' in verdict)) {
      if ('fallback' in verdict) return verdict.fallback(stream, head, endStream);
      stream.sendHeaders(verdict.refusal, true);
      return silentReceiver;
    }
    const { route, info } = verdict;
    // The requests of a watch or a keepalive never end.
    if (route.streaming) this.connection.hasServed = true;
    const call = route.streaming
      ? new StreamingCall(stream, info, this.#context, route)
      : new UnaryCall(stream, info, this.#context, route);
    if (endStream) call.data(Buffer.alloc(0), 0, 0, true);
    return call;
  }

  ready(): void {
    this.#transport.handshakeDone();
  }

  streamsFreed(): void {}

  exhausted(): void {}

  flushWanted(mayWait = false): void {
    if (mayWait) this.#transport.flushGathered();
    else this.#transport.flushLater();
  }

  closed(): void {
    this.#transport.closed();
    this.#parts.closed(this);
  }

  #verdict(head: RequestHead): Verdict {
    if (head === this.#lastHead) return this.#lastVerdict!;
    this.#lastHead = head;
    this.#lastVerdict = this.#judge(head);
    return this.#lastVerdict;
  }

  /** The same checks as in grpc-go's server, in the same order and with the same messages. */
  #judge(head: RequestHead): Verdict {
    const { fallback, routes } = this.#parts;
    // A proxy has no methods of its own and forwards gRPC calls as well.
    if (!isGrpc(head) || (routes.size === 0 && fallback !== undefined)) {
      if (fallback !== undefined) {
        this.#fallback ??= fallback(this.#socket);
        return { fallback: this.#fallback };
      }
      const text = `invalid gRPC request content-type ${JSON.stringify(contentType(head))}`;
      return { refusal: errorResponse(Status.INVALID_ARGUMENT, text, 415) };
    }
    const refusal = this.#parts.refusal?.(head);
    if (refusal !== undefined) return { refusal: errorResponse(refusal.status, refusal.message) };
    if (head.method !== 'POST') {
      const text = `http2Server.operateHeaders parsed a :method field: ${JSON.stringify(head.method)} which should be POST`;
      return { refusal: errorResponse(Status.INTERNAL, text, 405) };
    }
    const timeout = fieldValue(head, 'grpc-timeout');
    const timeoutMs = timeout === undefined ? undefined : parseTimeout(timeout);
    if (timeout !== undefined && timeoutMs === undefined) {
      return { refusal: errorResponse(Status.INTERNAL, `malformed grpc-timeout: ${JSON.stringify(timeout)}`, 400) };
    }
    const malformed = malformedBinary(head.fields);
    if (malformed !== undefined) {
      const text = `malformed binary metadata ${JSON.stringify(malformed.value)} in header ${JSON.stringify(malformed.name)}`;
      return { refusal: errorResponse(Status.INTERNAL, text, 400) };
    }
    const route = this.#parts.routes.get(head.path);
    if (route === undefined) return { refusal: errorResponse(Status.UNIMPLEMENTED, this.#unknownPath(head.path)) };
    const encoding = fieldValue(head, 'grpc-encoding');
    if (encoding !== undefined && encoding !== 'identity' && encoding !== 'gzip') {
      const text = `grpc: Decompressor is not installed for grpc-encoding ${JSON.stringify(encoding)}`;
      // As in grpc's compression.md, the response lists the encodings that the client may use.
      return { refusal: errorResponse(Status.UNIMPLEMENTED, text, 200, [acceptedEncodings]) };
    }
    return { route, info: { head, timeoutMs, encoding, metadata: undefined } };
  }

  #unknownPath(path: string): string {
    const name = path.startsWith('/') ? path.slice(1) : path;
    const slash = name.lastIndexOf('/');
    if (slash < 0) return `malformed method name: ${JSON.stringify(path)}`;
    const service = name.slice(0, slash);
    if (!this.#parts.services.has(service)) return `unknown service ${service}`;
    return `unknown method ${name.slice(slash + 1)} for service ${service}`;
  }
}

function fieldValue(head: RequestHead, name: string): string | undefined {
  for (const field of head.fields) if (field.name === name) return field.value;
  return undefined;
}

function contentType(head: RequestHead): string {
  return fieldValue(head, 'content-type') ?? '';
}

/** `application/grpc`, optionally followed by a subtype or parameters. */
export function isGrpc(head: RequestHead): boolean {
  const type = contentType(head);
  if (type === 'application/grpc') return true;
  return /^application\/grpc[+;]/i.test(type) || type.toLowerCase() === 'application/grpc';
}
