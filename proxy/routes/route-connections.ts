// The open connections of one TCP route, and who may have another one. A `max-connections` that the
// operator has set protects the instances, so it has no reserve.

import type { Socket } from 'node:net';
import { peerNetwork } from '../../common/host/peer-network.ts';
import { FairShare, type Holder } from '../../common/runtime/fair-share.ts';
import { shownName } from '../../common/runtime/holder-names.ts';
import type { Limit } from '../../common/runtime/limit-list.ts';
import type { Route } from './route.ts';

const connectionsMaxDefault = 10_000;

export class RouteConnections implements Limit {
  readonly name = 'connections of a route';
  readonly #route: () => Route;
  readonly #ruledMax: () => number | undefined;
  readonly #holders = new Map<Socket, Holder>();
  #counted: { readonly route: Route; readonly share: FairShare } | undefined;

  /** The route may be replaced while connections are open. `ruledMax` only raises the default: attempts.ts enforces it. */
  constructor(route: () => Route, ruledMax: () => number | undefined = () => undefined) {
    this.#ruledMax = ruledMax;
    this.#route = route;
  }

  get max(): number {
    return this.#route().settings.maxConnections ?? Math.max(connectionsMaxDefault, this.#ruledMax() ?? 0);
  }

  get used(): number {
    return this.#holders.size;
  }

  largestHolder(): string {
    return `${this.#share().largestHolder()}, ${shownName('service', this.#route().service)}`;
  }

  sockets(): Iterable<Socket> {
    return this.#holders.keys();
  }

  /** Counts the connection until it closes. Returns false if its client may not have it. */
  admit(socket: Socket): boolean {
    const holder: Holder = [shownName('address', peerNetwork(socket.remoteAddress))];
    const share = this.#share();
    if (!share.admits(holder)) return false;
    share.add(holder);
    this.#holders.set(socket, holder);
    socket.once('close', () => {
      this.#share().remove(holder);
      this.#holders.delete(socket);
    });
    return true;
  }

  #share(): FairShare {
    const route = this.#route();
    if (this.#counted?.route === route && this.#counted.share.max === this.max) return this.#counted.share;
    const reserve = route.settings.maxConnections === undefined ? connectionsMaxDefault / 2 : 0;
    const share = new FairShare({ name: this.name, max: this.max, reserve });
    for (const holder of this.#holders.values()) share.add(holder);
    this.#counted = { route, share };
    return share;
  }
}
