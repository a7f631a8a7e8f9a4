// The HTTP port of a proxy in this process, on a catalog that the test sets, in front of servers
// that the test writes.

import {
  createServer as createHttpServer,
  type IncomingMessage,
  type RequestListener,
  type RequestOptions,
  request,
} from 'node:http';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { MetricsRegistry } from '../../../common/metrics/metrics.ts';
import { urlOf } from '../../../common/port/serve/client-port.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import { realClock } from '../../../common/runtime/real-clock.ts';
import type { AccessRecord } from '../../../proxy/access-log.ts';
import { Balancer } from '../../../proxy/balance/balancer.ts';
import { type HttpPortValues, openHttpPort } from '../../../proxy/http/http-port.ts';
import { HttpSides, type HttpValues } from '../../../proxy/http/http-sides.ts';
import { nextEvent } from '../../harness/next-event.ts';
import { RecordingLogger } from '../../harness/recording-logger.ts';
import type { Scope } from '../../harness/rollcall.ts';
import { type Registered, Registry } from '../routes/registry.ts';

export const web = 'web.service.rollcall.internal';

export interface Port {
  readonly port: number;
  readonly url: string;
  readonly registry: Registry;
  readonly balancer: Balancer;
  /** The access log. */
  readonly lines: readonly AccessRecord[];
  /** Replaces the instances of `web`. */
  serve(...instances: readonly (number | Registered)[]): void;
}

/** The sockets are real, so turns must end even while a simulated time stands still. */
function withRealTurns(clock: Clock): Clock {
  return {
    monotonicMs: () => clock.monotonicMs(),
    wallMs: () => clock.wallMs(),
    after: (delayMs, task) => clock.after(delayMs, task),
    every: (periodMs, task) => clock.every(periodMs, task),
    atTurnEnd: realClock.atTurnEnd,
  };
}

export async function startPort(
  t: Scope,
  values: Partial<HttpPortValues & HttpValues> = {},
  clock: Clock = realClock,
): Promise<Port> {
  const registry = new Registry();
  const log = new RecordingLogger();
  const random = seededRandom(1);
  const balancer = new Balancer({
    resolver: registry.resolver,
    resolve: () => undefined,
    clock,
    random,
    log,
  });
  const defaults: HttpPortValues & HttpValues = {
    httpListen: { host: '127.0.0.1', port: 0 },
    domain: ['rollcall.internal'],
    httpAllowHost: [],
    httpForwarded: false,
    httpConnectTimeout: 5_000,
    httpProxyProtocol: 'off',
    httpTls: false,
    certFile: '',
    keyFile: '',
    trustedCaFile: '',
    clientCertAuth: false,
    httpHedgeAfter: 0,
    httpResponseTimeout: 60_000,
    httpIdleTimeout: 0,
  };
  const lines: AccessRecord[] = [];
  const accessLog = { write: (line: AccessRecord) => void lines.push(line) };
  const parts = { values: { ...defaults, ...values }, balancer, accessLog, metrics: new MetricsRegistry() };
  const environment = { clock: withRealTurns(clock), random, log };
  const sides = new HttpSides(parts, environment);
  t.teardown(() => sides.close(0));
  const opened = await openHttpPort(sides, parts.values, environment);
  t.teardown(() => opened.close());
  return {
    port: opened.address.port,
    url: urlOf(opened.address),
    registry,
    balancer,
    lines,
    serve(...instances) {
      const entries = instances.map((instance, index) => {
        const fields = typeof instance === 'number' ? { port: instance } : instance;
        return [`web/${String.fromCharCode(97 + index)}`, { address: '127.0.0.1', ...fields }] as const;
      });
      registry.set(Object.fromEntries(entries));
    },
  };
}

/** Listens on a free port until the test ends. */
export async function listening(t: Scope, server: Server): Promise<number> {
  const sockets = new Set<Socket>();
  server.on('connection', (socket: Socket) => {
    sockets.add(socket);
    socket.on('error', () => {});
    socket.once('close', () => sockets.delete(socket));
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.teardown(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  return (server.address() as AddressInfo).port;
}

/** A web server as an instance. */
export function httpInstance(t: Scope, listener: RequestListener): Promise<number> {
  return listening(t, createHttpServer(listener));
}

/** An instance that handles the bytes itself. */
export function rawInstance(t: Scope, handle: (socket: Socket) => void): Promise<number> {
  return listening(t, createServer(handle));
}

interface Answer {
  readonly status: number;
  readonly headers: IncomingMessage['headers'];
  readonly trailers: IncomingMessage['trailers'];
  readonly body: string;
}

/** A request for `web`, on a connection of its own unless there is an agent. */
export async function ask(
  port: number,
  options: RequestOptions & { readonly body?: string | Buffer } = {},
): Promise<Answer> {
  const headers = { host: web, ...(options.headers as Record<string, string>) };
  const sent = request({ agent: false, ...options, host: '127.0.0.1', port, headers });
  sent.end(options.body);
  const [response] = (await nextEvent(sent, 'response')) as [IncomingMessage];
  const chunks: Buffer[] = [];
  for await (const chunk of response) chunks.push(chunk as Buffer);
  const { statusCode, trailers } = response;
  return { status: statusCode!, headers: response.headers, trailers, body: Buffer.concat(chunks).toString() };
}

/** Sends these bytes, and resolves with everything that comes back before the connection closes. */
export function exchangeBytes(port: number, bytes: string): Promise<string> {
  return new Promise((resolve) => {
    let text = '';
    const socket = connect(port, '127.0.0.1', () => socket.write(bytes, 'latin1'));
    socket.setEncoding('latin1').on('data', (chunk) => {
      text += chunk;
    });
    socket.on('error', () => {});
    socket.on('close', () => resolve(text));
  });
}
