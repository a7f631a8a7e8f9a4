// Where the answer to a read of the catalog comes from, and when it changes: from our own
// datacenter, from the one that the client names, or from the tier that a policy gives.

import type { Catalog, Need } from '../../registry/catalog/catalog.ts';
import { partOf } from '../../registry/catalog/selection.ts';
import { labelOfService } from '../../registry/follow/name-directory.ts';
import { byTag, type Selector, wholeService } from '../../registry/sites/choice.ts';
import type { Link } from '../../registry/sites/link.ts';
import type { Sites } from '../../registry/sites/sites.ts';
import { type CatalogRead, hasTags, indexOf, needOf, subscribeTo } from './catalog-reads.ts';
import { noPathTo, unreachable } from './other-datacenters.ts';
import type { ReadQuery } from './read-query.ts';

export interface RegistrySource {
  /** Rejects with a Refusal if the registry cannot be read. Needs everything by default. */
  current(need?: Need): Promise<Catalog>;
  /** Their names; none if the registry cannot be read. */
  otherDatacenters(): Promise<readonly string[]>;
  readonly sites: Sites;
  /** For how long the cluster has been unavailable; 0 while it is not. */
  readonly lostForMs: number;
  /** Whether an answer that was built before is still right if the catalog has not changed. */
  readonly isCurrent: boolean;
}

/** What an answer is made of at this moment. */
export interface ReadState {
  readonly catalog: Catalog;
  readonly datacenter: string;
  /** Only the instances in this zone. */
  readonly zone?: string | undefined;
  readonly lostForMs: number;
  readonly index: number;
}

export interface ReadSource {
  /** Resolves when `state` may be called. Rejects with a Refusal. */
  prepare(): Promise<void>;
  state(): ReadState;
  /** Calls `listener` when the index may have changed. Returns a function that ends this. */
  subscribe(listener: () => void): () => void;
  /** Its indexes are revisions of the catalog, so clients may bring those of other agents. */
  readonly hasRevisions: boolean;
}

export interface Asked {
  readonly read: CatalogRead;
  readonly name: string;
  readonly query: ReadQuery;
}

export function ownSource(registry: RegistrySource, { name, read }: Asked): ReadSource {
  let catalog: Catalog;
  const { datacenter } = registry.sites.home;
  return {
    hasRevisions: true,
    async prepare() {
      catalog = await registry.current(needOf(read, name));
    },
    state: () => ({ catalog, datacenter, lostForMs: registry.lostForMs, index: indexOf(catalog, read, name) }),
    subscribe: (listener) => subscribeTo(catalog, read, name, listener),
  };
}

export function remoteSource(registry: RegistrySource, { name, read }: Asked, datacenter: string): ReadSource {
  let link: Link;
  return {
    hasRevisions: true,
    async prepare() {
      const { sites } = registry;
      if (!sites.has(datacenter)) await registry.current('routing');
      const found = sites.link(datacenter);
      if (found === undefined) throw noPathTo(datacenter, [sites.home.datacenter, ...sites.others]);
      link = found;
      // Instances are shown with their nodes, but can do without.
      const [isMet] = await Promise.all([link.need(needOf(read, name)), link.need('nodes')]);
      if (!isMet) throw unreachable(datacenter, link.problem);
    },
    state() {
      const { catalog, lostForMs } = link;
      return { catalog, datacenter, lostForMs, index: indexOf(catalog, read, name) };
    },
    subscribe: (listener) => subscribeTo(link.catalog, read, name, listener),
  };
}

/** The revisions of several clusters have no order, so the index is the placement's version. */
export function policySource(registry: RegistrySource, asked: Asked): ReadSource {
  const { sites } = registry;
  const own = ownSource(registry, asked);
  const label = labelOfService(asked.name.replaceAll('/', '-'));
  const selector = selectorOf(asked.query);
  return {
    hasRevisions: false,
    async prepare() {
      await own.prepare();
      const tier = sites.placement(label)?.choose(selector).tier;
      if ((tier?.passing ?? 0) === 0) await sites.awaitFallbacks(label);
      for (const link of sites.placement(label)?.options.links ?? []) void link.need('nodes');
    },
    state() {
      const placement = sites.placement(label);
      if (placement === undefined) {
        const state = own.state();
        return { ...state, index: Math.max(state.index, state.catalog.routing.revision) };
      }
      const { catalog, datacenter, zone } = placement.choose(selector).tier;
      const { lostForMs } = sites.links.get(datacenter) ?? registry;
      return { catalog, datacenter, zone, lostForMs, index: placement.version };
    },
    subscribe(listener) {
      const ends = [own.subscribe(listener), sites.subscribe(label, listener)];
      return () => {
        for (const end of ends) end();
      };
    },
  };
}

/** Tags count when the tier is chosen; other filters apply to its instances. */
function selectorOf(query: ReadQuery): Selector {
  const [tag, ...more] = query.tags;
  if (tag === undefined) return wholeService;
  if (more.length === 0 && /^[a-z0-9]+$/.test(tag)) return byTag(tag);
  return {
    key: JSON.stringify(query.tags),
    tag: query.tags.join(),
    select: (entry) =>
      partOf(
        entry,
        [...entry.whole().members()].filter(({ instance }) => hasTags(instance, query)),
      ),
  };
}
