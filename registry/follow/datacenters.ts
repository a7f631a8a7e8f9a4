// The datacenters of one process: its own, and a link to each other one that a policy or a client
// names. The routing table of our own says which there are.

import type { Timer } from '../../common/runtime/clock.ts';
import type { Sources } from '../catalog/source.ts';
import type { Datacenter } from './datacenter.ts';
import { RemoteLink, type RemoteLinkOptions } from './remote-link.ts';

/** How often the files of links are read again. */
const filesMs = 10_000;

export class Datacenters implements Sources {
  readonly home: Datacenter;
  readonly remotes = new Map<string, Datacenter>();
  readonly links = new Map<string, RemoteLink>();
  readonly #options: Omit<RemoteLinkOptions, 'layout'>;
  #routingVersion = 0;
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(home: Datacenter, options: Omit<RemoteLinkOptions, 'layout'>) {
    this.home = home;
    this.#options = options;
  }

  remote(name: string): Datacenter | undefined {
    const { catalog } = this.home;
    const known = this.remotes.get(name);
    const record = catalog.routing.datacenters.get(name);
    if (known !== undefined || record === undefined || name === this.home.name || this.#isClosed) return known;
    const link = new RemoteLink(record, { ...this.#options, layout: catalog.layouts[0]! });
    this.links.set(name, link);
    this.remotes.set(name, link.datacenter);
    this.#timer ??= this.#options.clock.every(filesMs, () => this.#followRecords());
    link.follow(record);
    return link.datacenter;
  }

  /** Call this after each change of our own catalog. */
  update(): void {
    const { version } = this.home.catalog.routing;
    if (version === this.#routingVersion || this.#isClosed) return;
    this.#routingVersion = version;
    this.#followRecords();
  }

  async saveLast(): Promise<void> {
    await Promise.all([this.home, ...this.remotes.values()].map((each) => each.saveLast()));
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    for (const link of this.links.values()) link.close();
    this.home.close();
  }

  #followRecords(): void {
    for (const [name, link] of [...this.links]) {
      const record = this.home.catalog.routing.datacenters.get(name);
      // What is known of one cluster says nothing about another.
      const isOther = record?.clusterId !== '' && link.clusterId !== '' && record?.clusterId !== link.clusterId;
      if (record !== undefined && !isOther) {
        link.follow(record);
        continue;
      }
      this.links.delete(name);
      this.remotes.delete(name);
      link.close();
      void link.datacenter.discardCopy();
    }
  }
}
