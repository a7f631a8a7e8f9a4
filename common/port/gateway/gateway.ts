// The JSON gateway in front of any Service: unary calls, streams over HTTP and WebSocket, and the
// routes that the role adds (health, metrics, the agent's API). POSTs of unary calls are answered
// directly on node:http's objects; koa handles everything else.

import { type IncomingMessage, type ServerResponse, STATUS_CODES } from 'node:http';
import type { Duplex } from 'node:stream';
import type { WebSocketServer } from 'ws';
import type { Logger } from '../../log.ts';
import type { Clock } from '../../runtime/clock.ts';
import type { Declaration } from '../../runtime/route-declaration.ts';
import { apiError } from '../../wire/api/errors.ts';
import type { Service } from '../../wire/api/generated/service.ts';
import { LargeAnswers } from '../../wire/api/large-answers.ts';
import type { Method } from '../../wire/api/method.ts';
import { Status } from '../../wire/api/status.ts';
import { type MethodStats, unpublishedStats } from '../../wire/grpc/method-stats.ts';
import type { BrowserPolicy } from '../routes/browser-policy.ts';
import { answer, type ErrorAnswer, errorAnswer, errorJson } from '../routes/error-answer.ts';
import { type Guards, Routes } from '../routes/routes.ts';
import { type Application, createKoa } from './create-koa.ts';
import type { GatewayStream } from './gateway-stream.ts';
import { serveHttpStream } from './http-stream.ts';
import { BodyReader } from './request-body.ts';
import { type GatewayRoute, type GatewayStreamRoute, originForm, pathOf, routeTable } from './route-table.ts';
import { sendError, UnaryEndpoint } from './unary-endpoint.ts';
import { createWebSocketServer, notAStream, serveWebSocket } from './web-socket-stream.ts';

/** etcd's default for --max-request-bytes. */
export const maxRequestBytesDefault = 1.5 * 1024 * 1024;
/**
 * What etcd's gRPC server allows in addition, for the rest of the message
 * (server/etcdserver/api/v3rpc/grpc.go).
 */
const messageOverheadBytes = 512 * 1024;

export interface GatewayOptions {
  readonly service: Service;
  readonly clock: Clock;
  readonly log: Logger;
  /** Shared with the gRPC server of the same service. Default: separate limits. */
  readonly largeAnswers?: LargeAnswers;
  /** etcd's --max-request-bytes. Default 1.5 MiB. */
  readonly maxRequestBytes?: number;
  /** Decides which requests from browsers are served. */
  readonly browsers: BrowserPolicy;
  /** Returns the counters of a method. */
  readonly stats?: (method: Method) => MethodStats;
  /** For the role's routes that need the right to read or to write. */
  readonly guards?: Guards;
  /** Adds the role's routes. */
  readonly routes?: (router: Routes) => void;
  /** Routes with guards of their own, which are tried first. */
  readonly openRoutes?: readonly Routes[];
}

/** Takes requests from a node:http server. */
export interface Gateway {
  /** The role's routes. */
  readonly declarations: readonly Declaration[];
  handle(request: IncomingMessage, response: ServerResponse): void;
  /** Takes a WebSocket handshake (`Upgrade: websocket` requests only). */
  upgrade(request: IncomingMessage, socket: Duplex, head: Buffer): void;
  /**
   * Ends every stream with `etcdserver: server stopped`; unary calls in progress are still
   * answered.
   */
  close(): void;
}

/**
 * How much JSON a message of this many bytes may need: base64 turns 3 bytes into 4, plus names and
 * punctuation.
 */
export function jsonBytesMax(maxRequestBytes: number): number {
  return Math.ceil(((maxRequestBytes + messageOverheadBytes) * 4) / 3);
}

export function createGateway(options: GatewayOptions): Gateway {
  return new ServiceGateway(options);
}

class ServiceGateway implements Gateway {
  readonly declarations: readonly Declaration[];
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #routes: ReadonlyMap<string, GatewayRoute>;
  readonly #bytesMax: number;
  readonly #bodies: BodyReader;
  readonly #unary: UnaryEndpoint;
  readonly #streams = new Set<GatewayStream>();
  readonly #browsers: BrowserPolicy;
  readonly #koa: (request: IncomingMessage, response: ServerResponse) => void;
  /** Created for the first handshake. */
  #webSockets: Pick<WebSocketServer, 'handleUpgrade'> | undefined;

  constructor(options: GatewayOptions) {
    const { clock, log, service } = options;
    this.#clock = clock;
    this.#log = log;
    this.#routes = routeTable(service, options.stats ?? (() => unpublishedStats(clock)));
    this.#bytesMax = jsonBytesMax(options.maxRequestBytes ?? maxRequestBytesDefault);
    this.#bodies = new BodyReader(clock, this.#bytesMax);
    this.#browsers = options.browsers;
    this.#unary = new UnaryEndpoint({
      clock,
      log,
      bodies: this.#bodies,
      largeAnswers: options.largeAnswers ?? new LargeAnswers(),
    });
    const router = new Routes(options.guards);
    options.routes?.(router);
    this.declarations = router.declarations;
    this.#koa = this.#createKoa([...(options.openRoutes ?? []), router]).callback();
  }

  handle(request: IncomingMessage, response: ServerResponse): void {
    const refusal = this.#browsers.judge(request, response);
    if (refusal !== undefined) {
      request.resume();
      sendError(response, refusal);
      return;
    }
    request.url = originForm(request.url ?? '/');
    if (request.method === 'POST') {
      const route = this.#routes.get(pathOf(request.url));
      if (route !== undefined && !route.streams) {
        this.#unary.serve(route, request, response);
        return;
      }
    }
    this.#koa(request, response);
  }

  upgrade(request: IncomingMessage, socket: Duplex, head: Buffer): void {
    const refusal = this.#browsers.refusal(request);
    if (refusal !== undefined) {
      refuseUpgrade(socket, refusal);
      return;
    }
    const route = this.#routes.get(pathOf(originForm(request.url ?? '/')));
    if (route === undefined) {
      refuseUpgrade(socket, answer(Status.NOT_FOUND, 'Not Found'));
      return;
    }
    if (!route.streams) {
      refuseUpgrade(socket, notAStream);
      return;
    }
    this.#webSockets ??= createWebSocketServer(this.#bytesMax);
    this.#webSockets.handleUpgrade(request, socket, head, (webSocket) => {
      serveWebSocket(route, request, webSocket, {
        bytesMax: this.#bytesMax,
        clock: this.#clock,
        log: this.#log,
        streams: this.#streams,
      });
    });
  }

  close(): void {
    for (const stream of this.#streams) stream.stop(apiError('stopped'));
    this.#bodies.close();
  }

  #createKoa(routers: readonly Routes[]): Application {
    const app = createKoa(this.#log);
    app.use(async (context, next) => {
      if (context.method === 'OPTIONS') {
        context.status = 200;
        return;
      }
      const route = this.#routes.get(context.path);
      if (route?.streams && context.method === 'POST') {
        context.respond = false;
        this.#serveStream(route, context.req, context.res);
        return;
      }
      let refusal: ErrorAnswer | undefined;
      // Code 12, and therefore 501 instead of 405: grpc-gateway reports a wrong method as an
      // unimplemented call.
      if (route !== undefined) refusal = answer(Status.UNIMPLEMENTED, 'Method Not Allowed');
      else {
        try {
          await next();
          if (context.status === 404 && context.body == null) refusal = answer(Status.NOT_FOUND, 'Not Found');
        } catch (error) {
          refusal = errorAnswer(error, this.#log, context.path);
        }
      }
      if (refusal === undefined) return;
      context.respond = false;
      context.req.resume();
      sendError(context.res, refusal);
    });
    for (const router of routers) app.use(router.middleware());
    return app;
  }

  #serveStream(route: GatewayStreamRoute, request: IncomingMessage, response: ServerResponse): void {
    serveHttpStream(route, request, response, {
      bodies: this.#bodies,
      bytesMax: this.#bytesMax,
      clock: this.#clock,
      log: this.#log,
      streams: this.#streams,
    });
  }
}

/** Refuses a handshake with a plain HTTP response. */
function refuseUpgrade(socket: Duplex, error: ErrorAnswer): void {
  const body = errorJson(error);
  socket.on('error', () => socket.destroy());
  socket.end(
    `HTTP/1.1 ${error.httpStatus} ${STATUS_CODES[error.httpStatus]}\r\nConnection: close\r\n` +
      `Content-Type: application/json\r\nContent-Length: ${Buffer.byteLength(body)}\r\n\r\n${body}`,
  );
}
