// The TCP routes that are open. A new table replaces the old one route by route: a route that stays
// keeps its socket, and a removed one stops listening, but its connections go on.

import { formatHostPort } from '../../common/config/host-port.ts';
import type { Timer } from '../../common/runtime/clock.ts';
import type { Route } from './route.ts';
import { type RouteContext, TcpRoute } from './tcp-route.ts';

/** How soon a route is tried again whose address was in use. */
const retryMs = 1_000;

export interface RouteFailure {
  readonly route: Route;
  readonly error: NodeJS.ErrnoException;
}

export class RouteTable {
  readonly context: RouteContext;
  readonly #open = new Map<string, TcpRoute>();
  /** Removed routes that still have connections. */
  readonly #leaving = new Set<TcpRoute>();
  #wanted: readonly Route[] = [];
  /** Keys of routes that could not be opened. */
  readonly #failing = new Set<string>();
  #replacing: Promise<unknown> = Promise.resolve();
  #retry: Timer | undefined;
  #isClosed = false;

  constructor(context: RouteContext) {
    this.context = context;
  }

  routes(): Iterable<TcpRoute> {
    return this.#open.values();
  }

  /**
   * Replaces the routes, and resolves with those that cannot be opened. The others work, and these
   * are tried again until they do.
   */
  replace(routes: readonly Route[]): Promise<readonly RouteFailure[]> {
    this.#wanted = routes;
    // One after the other, because opening a route takes time.
    const replaced = this.#replacing.then(() => this.#replaceNow());
    this.#replacing = replaced;
    return replaced;
  }

  async #replaceNow(): Promise<readonly RouteFailure[]> {
    if (this.#isClosed) return [];
    this.#retry?.cancel();
    const wanted = new Map(this.#wanted.map((route, index) => [keyOf(route, index), route]));
    for (const [key, open] of this.#open) {
      if (wanted.has(key)) continue;
      this.#open.delete(key);
      this.#leaving.add(open);
      void open.close().then(() => this.#leaving.delete(open));
    }
    const failures: RouteFailure[] = [];
    for (const [key, route] of wanted) {
      const open = this.#open.get(key);
      if (open !== undefined) {
        open.route = route;
        continue;
      }
      try {
        this.#open.set(key, await TcpRoute.open(route, this.context));
        if (this.#failing.delete(key)) this.context.log.info('opened a route at last', { route: key });
      } catch (error) {
        failures.push({ route, error: error as NodeJS.ErrnoException });
        this.#failing.add(key);
      }
    }
    for (const key of this.#failing) if (!wanted.has(key)) this.#failing.delete(key);
    if (failures.length > 0) this.#retry = this.context.clock.after(retryMs, () => void this.replace(this.#wanted));
    return failures;
  }

  get isBusy(): boolean {
    return [...this.#open.values(), ...this.#leaving].some((route) => route.isConnecting);
  }

  /** Accepts no more connections. */
  async dismiss(): Promise<void> {
    this.#isClosed = true;
    await this.#replacing;
    this.#retry?.cancel();
    for (const route of this.#open.values()) void route.close();
  }

  /** Gives open connections `graceMs` to end, then closes them. */
  async close(graceMs: number): Promise<void> {
    await this.dismiss();
    const all = [...this.#open.values(), ...this.#leaving];
    const timer = this.context.clock.after(graceMs, () => {
      for (const route of all) route.closeConnections();
    });
    await Promise.all(all.map((route) => route.close()));
    timer.cancel();
  }
}

/** Routes with port 0 each get a port of their own. */
function keyOf({ listen }: Route, index: number): string {
  return listen.port === 0 ? `${formatHostPort(listen)} ${index}` : formatHostPort(listen);
}
