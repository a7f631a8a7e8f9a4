// Adapter: the listening socket of one TCP route, and its connections. The socket may get another
// route; the connections that are open then stay as they are.

import { createServer, type Server, type Socket } from 'node:net';
import { formatHostPort, type HostPort } from '../../common/config/host-port.ts';
import type { LogFields, Logger } from '../../common/log.ts';
import { bind, unbind } from '../../common/port/listener/bind.ts';
import type { LimitList } from '../../common/runtime/limit-list.ts';
import { ThrottledLog } from '../../common/throttled-log.ts';
import { causeOf } from './destination.ts';
import { resetSocket } from './joined-sockets.ts';
import { keepAliveMs } from './open-instance.ts';
import { proxyHeaderFor } from './proxy-protocol.ts';
import type { Route } from './route.ts';
import { limitsOf } from './route.ts';
import { RouteConnections } from './route-connections.ts';
import { Tunnel } from './tunnel.ts';
import type { AttemptsContext, Failure } from './work.ts';

export interface RouteContext extends AttemptsContext {
  readonly log: Logger;
  readonly limitList?: LimitList | undefined;
}

/** A client's bytes wait in its socket until an instance has accepted the connection. */
export const clientSocketOptions = {
  allowHalfOpen: true,
  pauseOnConnect: true,
  noDelay: true,
  keepAlive: true,
  keepAliveInitialDelay: keepAliveMs,
} as const;

export class TcpRoute {
  readonly #context: RouteContext;
  readonly #server: Server;
  readonly #fullLog: ThrottledLog;
  readonly #clients = new RouteConnections(() => this.route);
  #unlist: (() => void) | undefined;
  #closed: Promise<void> | undefined;
  /** Why the latest connection found no instance; logged when it changes. */
  #absence: string | undefined;
  route: Route;
  address: HostPort;
  /** Connections accepted, and those refused because there was no instance or no room. */
  total = 0;
  refused = 0;

  private constructor(route: Route, context: RouteContext) {
    this.route = route;
    this.address = route.listen;
    this.#context = context;
    this.#fullLog = new ThrottledLog(context.log, context.clock, { burst: 1, perSecond: 0.1 });
    this.#server = createServer(clientSocketOptions);
    this.#server.on('connection', (client) => this.#serve(client));
  }

  /** Rejects with Node's error if it cannot listen. */
  static async open(route: Route, context: RouteContext): Promise<TcpRoute> {
    const opened = new TcpRoute(route, context);
    opened.address = await bind(opened.#server, route.listen);
    opened.#server.on('error', (error) => context.log.warn('accepting a connection failed', { error: error.message }));
    opened.#unlist = context.limitList?.add(opened.#clients);
    return opened;
  }

  get connections(): number {
    return this.#clients.used;
  }

  /** Whether a client is not joined with an instance yet. */
  get isConnecting(): boolean {
    return [...this.#clients.sockets()].some((client) => !this.#context.joined?.has(client));
  }

  /** Accepts no more connections. Resolves when those that are open have ended. */
  close(): Promise<void> {
    this.#unlist?.();
    this.#closed ??= new Promise((resolve) => unbind(this.#server, this.address, resolve));
    return this.#closed;
  }

  /** Ends the open connections. */
  closeConnections(): void {
    for (const client of this.#clients.sockets()) client.destroy();
  }

  #serve(client: Socket): void {
    client.on('error', () => {});
    const { route } = this;
    if (!this.#clients.admit(client)) {
      this.#refuse(client, { kind: 'full', cause: `max-connections=${route.connectionsMax}` });
      return;
    }
    this.total++;
    // The addresses of a closed socket are unknown.
    const { remoteAddress: address, remotePort: port = 0 } = client;
    const peer = formatHostPort({ host: address ?? '', port });
    new Tunnel(this.#context, {
      client,
      address,
      target: route,
      route: formatHostPort(this.address),
      limits: limitsOf(route),
      preamble: route.proxyProtocol === 'v2' ? proxyHeaderFor(client) : undefined,
      accept: () => this.#accepted(),
      refuse: (failure) => this.#refuse(client, failure),
      record: () => ({ kind: 'tcp', listen: formatHostPort(this.address), client: peer }),
    }).start();
  }

  #accepted(): void {
    if (this.#absence !== undefined) this.#context.log.info('a route has an instance again', this.#fields());
    this.#absence = undefined;
  }

  #refuse(client: Socket, { absence, cause: limit, kind }: Failure): void {
    resetSocket(client);
    this.refused++;
    if (kind === 'full') {
      const fields = { route: formatHostPort(this.address), open: this.connections, limit };
      this.#fullLog.warn('too many connections: refused a new one', fields);
    }
    const cause = absence && causeOf(absence);
    if (cause === undefined || cause === this.#absence) return;
    this.#context.log.warn('a route has no instance: closing its connections', { ...this.#fields(), cause });
    this.#absence = cause;
  }

  #fields(): LogFields {
    return { route: formatHostPort(this.address), service: this.route.service, tag: this.route.tag };
  }
}
