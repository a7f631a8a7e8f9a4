// A route table on real sockets, with servers as instances and clients that record what happens to
// them.

import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import type { Clock } from '../../../common/runtime/clock.ts';
import { realClock } from '../../../common/runtime/real-clock.ts';
import { TransientSet } from '../../../common/runtime/transient-map.ts';
import { parseRoute, type Route } from '../../../proxy/routes/route.ts';
import { RouteTable } from '../../../proxy/routes/route-table.ts';
import type { JoinedTable } from '../../../proxy/tunnel/joined-sockets.ts';
import { inTime, nextEvent } from '../../harness/next-event.ts';
import type { Scope } from '../../harness/rollcall.ts';
import { type Registered, Registry } from './registry.ts';

/** The pause after a failure does not end during a test, however busy the machine is. */
const balancerClock: Clock = { ...realClock, monotonicMs: () => realClock.monotonicMs() / 100 };

export class Routed {
  readonly registry = new Registry(1, balancerClock);
  readonly joined: JoinedTable = new TransientSet();
  readonly table: RouteTable;

  private constructor(clock: Clock) {
    const { balancer, log } = this.registry;
    this.table = new RouteTable({ balancer, clock, log, accessLog: undefined, joined: this.joined });
  }

  /** `spec` is a route to `web` on any port, with these settings: `idle-timeout=1s`. */
  static async start(
    t: Scope,
    ports: readonly (number | Registered)[],
    settings = '',
    clock: Clock = realClock,
  ): Promise<Routed> {
    const routed = new Routed(clock);
    t.teardown(() => routed.table.close(0));
    routed.serve(ports);
    await routed.table.replace([routeOf(`0=web?${settings}`)]);
    return routed;
  }

  /** The instances `web/0`, `web/1`, … on these ports. */
  serve(ports: readonly (number | Registered)[]): void {
    const fields = ports.map((port) => (typeof port === 'number' ? { port } : port));
    this.registry.set(
      Object.fromEntries(fields.map((each, index) => [`web/${index}`, { address: '127.0.0.1', ...each }])),
    );
  }

  get port(): number {
    const [route] = this.table.routes();
    return route!.address.port;
  }
}

export function routeOf(text: string): Route {
  const parsed = parseRoute(text);
  if ('problem' in parsed) throw new Error(parsed.problem);
  return parsed.route;
}

/** A server whose connections are half-open; resolves with its port. */
export async function startServer(t: Scope, serve: (socket: Socket) => void): Promise<number> {
  const sockets = new Set<Socket>();
  const server: Server = createServer({ allowHalfOpen: true }, (socket) => {
    sockets.add(socket);
    socket.on('error', () => {}).on('close', () => sockets.delete(socket));
    serve(socket);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.teardown(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  return (server.address() as AddressInfo).port;
}

/** Answers with `name:` and everything that the client has sent, once the client has ended. */
export function echoAs(name: string): (socket: Socket) => void {
  return (socket) => {
    const chunks: Buffer[] = [];
    socket.on('data', (chunk) => chunks.push(chunk));
    socket.on('end', () => socket.end(Buffer.concat([Buffer.from(`${name}:`), ...chunks])));
  };
}

export interface Exchange {
  readonly text: string;
  /** The code of the error that ended the connection. */
  readonly error: string | undefined;
}

/** Sends `text`, ends, and resolves with the answer when the connection is closed. */
export function exchange(port: number, text: string): Promise<Exchange> {
  const answer = new Promise<Exchange>((resolve) => {
    const chunks: Buffer[] = [];
    let error: string | undefined;
    const socket = connect({ port, host: '127.0.0.1', allowHalfOpen: true });
    socket.on('data', (chunk) => chunks.push(chunk));
    socket.on('error', (failure: NodeJS.ErrnoException) => {
      error = failure.code;
    });
    socket.on('close', () => resolve({ text: Buffer.concat(chunks).toString(), error }));
    socket.end(text);
  });
  return inTime(`the end of an exchange with port ${port}`, answer);
}

/** An open connection that a test uses step by step. */
export async function openClient(t: Scope, port: number): Promise<Socket> {
  const socket = connect({ port, host: '127.0.0.1', allowHalfOpen: true });
  socket.on('error', () => {});
  t.teardown(() => void socket.destroy());
  await nextEvent(socket, 'connect');
  return socket;
}
