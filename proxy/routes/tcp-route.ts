// One TCP route: its listener and its connections. The listener may get another route; the connections
// that are open then stay as they are.

import type { Socket } from 'node:net';
import { formatHostPort, type HostPort } from '../../common/config/host-port.ts';
import type { LogFields, Logger } from '../../common/log.ts';
import type { LimitList } from '../../common/runtime/limits/limit-list.ts';
import { ThrottledLog } from '../../common/throttled-log.ts';
import type { Limits } from '../attempts/limits.ts';
import type { Failure } from '../attempts/work.ts';
import { causeOf } from '../balance/destination.ts';
import type { Vacancies } from '../balance/vacancies.ts';
import { cutSocket, resetSocket } from '../sockets/endings.ts';
import { hasUnjoined } from '../tunnel/joined-sockets.ts';
import { Tunnel, type TunnelContext } from '../tunnel/tunnel.ts';
import { limitsOf, type Route } from './route.ts';
import { RouteConnections } from './route-connections.ts';
import { RouteListener } from './route-listener.ts';

export interface RouteContext extends TunnelContext {
  readonly log: Logger;
  readonly limitList?: LimitList | undefined;
  /** Without them, a client for which there is no instance is accepted and reset. */
  readonly vacancies?: Vacancies | undefined;
  /** Decides about each client first. It calls `serve` for one that it leaves to the route. */
  readonly divert?: (client: Socket, serve: () => void) => void;
}

export class TcpRoute {
  readonly #context: RouteContext;
  readonly #listener: RouteListener;
  readonly #fullLog: ThrottledLog;
  readonly #clients = new RouteConnections(
    () => this.route,
    () => this.#context.balancer.rulesOf(this.route).maxConnections,
  );
  #route: Route;
  #limits: Limits;
  #unlist: (() => void) | undefined;
  #unwatch: (() => void) | undefined;
  #closed: Promise<void> | undefined;
  /** Why the route has no instance; logged when it changes. */
  #absence: string | undefined;
  /** Connections that were reset because there was no instance or no room. */
  refused = 0;

  private constructor(route: Route, context: RouteContext) {
    const { clock, divert, log } = context;
    this.#route = route;
    this.#limits = limitsOf(route);
    this.#context = context;
    this.#fullLog = new ThrottledLog(log, clock, { burst: 1, perSecond: 0.1 });
    const serve = (client: Socket): void => {
      client.on('error', () => {});
      if (divert === undefined) this.#serve(client);
      else divert(client, () => this.#serve(client));
    };
    this.#listener = new RouteListener(route.listen, { clock, log, serve });
  }

  /** Rejects with Node's error if it cannot listen. */
  static async open(route: Route, context: RouteContext): Promise<TcpRoute> {
    const opened = new TcpRoute(route, context);
    await opened.#listener.listen();
    opened.#unlist = context.limitList?.add(opened.#clients);
    opened.route = route;
    return opened;
  }

  get route(): Route {
    return this.#route;
  }

  set route(route: Route) {
    this.#route = route;
    this.#limits = limitsOf(route);
    this.#unwatch?.();
    this.#listener.refuse(false);
    this.#unwatch = this.#context.vacancies?.watch(route, (cause) => {
      this.#listener.refuse(cause !== undefined);
      this.#report(cause);
    });
  }

  get address(): HostPort {
    return this.#listener.address;
  }

  get total(): number {
    return this.#clients.total;
  }

  get connections(): number {
    return this.#clients.used;
  }

  /** Whether a client is not joined with an instance yet. */
  get isConnecting(): boolean {
    return hasUnjoined(this.#clients.sockets(), this.#context.joined);
  }

  /** Accepts no more connections. Resolves when those that are open have ended. */
  close(): Promise<void> {
    this.#unlist?.();
    this.#unwatch?.();
    this.#closed ??= this.#listener.close().then(async () => {
      await Promise.all(Array.from(this.#clients.sockets(), (it) => new Promise((ended) => it.once('close', ended))));
    });
    return this.#closed;
  }

  /** Ends the open connections. */
  closeConnections(): void {
    for (const client of this.#clients.sockets()) cutSocket(client);
  }

  #serve(client: Socket): void {
    const { route } = this;
    // The addresses of a closed socket are unknown.
    const { remoteAddress: address, remotePort: port = 0 } = client;
    const listen = formatHostPort(this.address);
    new Tunnel(this.#context, {
      client,
      address,
      target: route,
      route: listen,
      limits: this.#limits,
      takePlace: this.#clients.add(client),
      isPassable: true,
      accept: () => this.#report(undefined),
      refuse: (failure) => this.#refuse(client, failure),
      record: () => ({ kind: 'tcp', listen, client: formatHostPort({ host: address ?? '', port }) }),
    }).start();
  }

  #refuse(client: Socket, { absence, cause: limit, kind }: Failure): void {
    resetSocket(client);
    this.refused++;
    if (kind === 'full') {
      const fields = { route: formatHostPort(this.address), open: this.connections, limit };
      this.#fullLog.warn('too many connections: refused a new one', fields);
    }
    if (absence !== undefined) this.#report(causeOf(absence));
  }

  #report(cause: string | undefined): void {
    if (cause === this.#absence) return;
    this.#absence = cause;
    if (cause === undefined) this.#context.log.info('a route has an instance again', this.#fields());
    else this.#context.log.warn('a route has no instance: closing its connections', { ...this.#fields(), cause });
  }

  #fields(): LogFields {
    return { route: formatHostPort(this.address), service: this.route.service, tag: this.route.tag };
  }
}
