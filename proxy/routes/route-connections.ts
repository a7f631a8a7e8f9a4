// The open connections of one TCP route, and who may have another one. A `max-connections` that the
// operator has set protects the instances, so it has no reserve.

import type { Socket } from 'node:net';
import { peerNetwork } from '../../common/host/peer-network.ts';
import { FairShare, type Holder } from '../../common/runtime/limits/fair-share.ts';
import { shownName } from '../../common/runtime/limits/holder-names.ts';
import type { Limit } from '../../common/runtime/limits/limit-list.ts';
import { TransientSet } from '../../common/runtime/transient-map.ts';
import type { Route } from './route.ts';

const connectionsMaxDefault = 10_000;

interface Client {
  readonly socket: Socket;
  /** Set while it has a place. */
  holder?: Holder | undefined;
}

export class RouteConnections implements Limit {
  readonly name = 'connections of a route';
  /** How many clients have got a place. */
  total = 0;
  readonly #route: () => Route;
  readonly #ruledMax: () => number | undefined;
  readonly #clients = new TransientSet<Client>();
  #counted: { readonly route: Route; readonly share: FairShare } | undefined;

  /** The route may be replaced while connections are open. `ruledMax` only raises the default: terms.ts enforces it. */
  constructor(route: () => Route, ruledMax: () => number | undefined = () => undefined) {
    this.#ruledMax = ruledMax;
    this.#route = route;
  }

  get max(): number {
    return this.#route().settings.maxConnections ?? Math.max(connectionsMaxDefault, this.#ruledMax() ?? 0);
  }

  get used(): number {
    return this.#share().used;
  }

  largestHolder(): string {
    return `${this.#share().largestHolder()}, ${shownName('service', this.#route().service)}`;
  }

  /** All clients, also those that wait for a place. */
  sockets(): Iterable<Socket> {
    return Array.from(this.#clients, ({ socket }) => socket);
  }

  /** Returns the `takePlace` of the client's plan. A place lasts until the socket closes. */
  add(socket: Socket): () => string | undefined {
    const holder: Holder = [shownName('address', peerNetwork(socket.remoteAddress))];
    const client: Client = { socket };
    const forget = this.#clients.add(client);
    socket.on('close', () => {
      if (client.holder !== undefined) this.#share().remove(holder);
      forget();
    });
    return () => {
      if (client.holder !== undefined || socket.destroyed) return undefined;
      const share = this.#share();
      if (!share.admits(holder)) return `max-connections=${this.max}`;
      share.add(holder);
      client.holder = holder;
      this.total++;
      return undefined;
    };
  }

  #share(): FairShare {
    const route = this.#route();
    if (this.#counted?.route === route && this.#counted.share.max === this.max) return this.#counted.share;
    const reserve = route.settings.maxConnections === undefined ? connectionsMaxDefault / 2 : 0;
    const share = new FairShare({ name: this.name, max: this.max, reserve });
    for (const { holder } of this.#clients) if (holder !== undefined) share.add(holder);
    this.#counted = { route, share };
    return share;
  }
}
