// Where the answer to a read of the catalog comes from, and when it changes. The resolver says
// whether it is known: for a listing, for a service in one datacenter, or for what its policy gives.

import type { Catalog } from '../../registry/catalog/catalog.ts';
import type { Selection } from '../../registry/catalog/selection.ts';
import { type Need, type Source, singleNodesMax } from '../../registry/catalog/source.ts';
import { labelOfService } from '../../registry/records/names/dns-label.ts';
import type { Split } from '../../registry/records/routing/split.ts';
import { type Query, settled, type Unavailable } from '../../registry/resolve/resolution.ts';
import type { Resolver } from '../../registry/resolve/resolver.ts';
import { byTagName, byTest, everyInstance, type Selector, wholeService } from '../../registry/resolve/selector.ts';
import { type CatalogRead, hasTags, indexOf, needOf, subscribeTo } from './catalog-reads.ts';
import { refusalFor } from './other-datacenters.ts';
import { basesOf, type DatedRead } from './read-age.ts';
import type { ReadQuery } from './read-query.ts';

export interface RegistrySource {
  readonly resolver: Resolver;
  /** Starts reading, and waits a moment for the changes of this agent, so that its clients see them. */
  ownChanges(need: Need): Promise<void>;
  /** The catalog of our own datacenter. Rejects with a Refusal. Needs everything by default. */
  current(need?: Need): Promise<Catalog>;
  /** Their names; none if the registry cannot be read. */
  otherDatacenters(): Promise<readonly string[]>;
  /** Whether an answer that was built before is still right if the catalog has not changed. */
  readonly isCurrent: boolean;
  /** Whether the agent is starting, and the whole catalog lacks what it registers. */
  readonly lacksOwn: boolean;
}

/** What an answer is made of at this moment. */
export interface ReadState {
  readonly catalog: Catalog;
  readonly datacenter: string;
  readonly lostForMs: number;
  /** The name that the answer is about: the one in the path, or the service of an alias. */
  readonly name: string;
  /** That of the service, from the rules of our own cluster. */
  readonly split?: Split;
  /** With `?policy`: the instances that it gives, and what tells them from those of other tiers. */
  readonly chosen?: { readonly selection: Selection; readonly key: string };
}

export interface ReadSource extends DatedRead {
  /** Resolves when the answer is known, and rejects with a Refusal if it cannot be. */
  prepare(): Promise<void>;
  /** Throws a Refusal if the answer is not known. */
  state(): ReadState;
  index(): number;
  /** Calls `listener` when the index may have changed. Returns a function that ends this. */
  subscribe(listener: () => void): () => void;
  /** Its indexes are revisions of the catalog, so clients may bring those of other agents. */
  readonly hasRevisions: boolean;
  /** Whether every change of the answer will reach the catalog. */
  isWatched(): boolean;
  /** Absent unless the read is about one service. */
  readonly question?: Query;
}

export interface Asked {
  readonly read: CatalogRead;
  readonly name: string;
  readonly query: ReadQuery;
}

/** `datacenter`: undefined for what the policy of the service gives. */
export function sourceOf(registry: RegistrySource, asked: Asked, datacenter: string | undefined): ReadSource {
  const need = needOf(asked.read, asked.name);
  if (typeof need === 'string') return listSource(registry, asked, datacenter!);
  const selector = selectorOf(asked.query) ?? (datacenter === undefined ? wholeService : everyInstance);
  return serviceSource(registry, asked, { service: need.service, givenName: asked.name, selector, datacenter });
}

function listSource(registry: RegistrySource, { name, read }: Asked, datacenter: string): ReadSource {
  const { resolver } = registry;
  const need = needOf(read, name);
  let catalog: Catalog;
  return {
    hasRevisions: true,
    isWatched: () => true,
    async prepare() {
      await registry.ownChanges(datacenter === resolver.home.datacenter ? need : 'routing');
      await settled((mayWait) => resolver.list(need, datacenter, mayWait));
      this.state();
      const isOwnNode = read.wakes === 'node' && name.toLowerCase() === resolver.node.toLowerCase();
      if (isOwnNode && datacenter === resolver.home.datacenter && registry.lacksOwn) {
        throw refusalFor({ cause: 'unregistered', datacenter: undefined, problem: resolver.status.problem }, resolver);
      }
    },
    state() {
      const listing = known(resolver, resolver.list(need, datacenter, false));
      ({ catalog } = listing);
      return { catalog, datacenter, name, lostForMs: listing.source.lostForMs };
    },
    bases: () => [{ source: known(resolver, resolver.list(need, datacenter, false)).source }],
    index: () => indexOf(catalog, read, name),
    subscribe: (listener) => subscribeTo(catalog, read, name, listener),
  };
}

function serviceSource(registry: RegistrySource, { name, query: { index }, read }: Asked, query: Query): ReadSource {
  const { resolver } = registry;
  const { datacenter } = query;
  const target = (): string => resolver.serviceOf(query.service);
  let catalog: Catalog;
  let isWatched = true;
  return {
    hasRevisions: datacenter !== undefined,
    isWatched: () => isWatched,
    question: query,
    async prepare() {
      await registry.ownChanges(
        (datacenter ?? resolver.home.datacenter) === resolver.home.datacenter ? { service: target() } : 'routing',
      );
      // Instances are shown with their nodes and beside those that have failed, but can do without.
      const failed = settled((mayWait) => resolver.list({ service: target(), isFailed: true }, datacenter, mayWait));
      const [{ tiers }] = await Promise.all([resolver.settle(query), failed]);
      const [first, ...others] = new Set(tiers.map(({ place }) => place.source));
      // A failover must not wait for them.
      for (const source of others) void readNodes(resolver, source, target(), index === 0);
      if (first !== undefined) isWatched = await readNodes(resolver, first, target(), index === 0);
      this.state();
    },
    state() {
      const { tier } = known(resolver, resolver.resolve(query, false));
      const { source } = tier.place;
      ({ catalog } = source);
      const meant = target() === query.service ? name : target();
      const split = resolver.rules.splitOf(tier.label);
      const state = { catalog, datacenter: tier.datacenter, name: meant, lostForMs: source.lostForMs, split };
      if (datacenter !== undefined) return state;
      const { passing, selection, zone } = tier;
      return { ...state, chosen: { selection, key: `${zone} ${passing}` } };
    },
    bases() {
      const { tier, tiers } = known(resolver, resolver.resolve(query, false));
      // Our own datacenter has the policy.
      return [...(datacenter === undefined ? [{ source: resolver.status }] : []), ...basesOf(tier, tiers, target())];
    },
    index: () =>
      datacenter === undefined
        ? resolver.indexOf(query)
        : resolver.indexIn(
            datacenter,
            Math.max(...resolver.namesOf(query).map((each) => indexOf(catalog, read, each))),
          ),
    subscribe: (listener) => resolver.subscribe(query, listener),
  };
}

/**
 * Waits for the nodes of a service's instances. With `isGlance`, those that nobody has asked for lately are only
 * read. Resolves with whether all are watched.
 */
export async function readNodes(
  resolver: Resolver,
  source: Source,
  service: string,
  isGlance = false,
): Promise<boolean> {
  const { catalog, name } = source;
  const label = labelOfService(service);
  const entries = [...(catalog.service(label)?.whole().members() ?? []), ...catalog.failed.instances(label)];
  const nodes = [...new Set(entries.map(({ instance }) => instance.node))].filter((node) => node !== '');
  const read = async (needs: readonly Need[]): Promise<void> => {
    const unread = needs.filter((need) => resolver.list(need, name).kind === 'pending');
    await Promise.all(unread.map((need) => settled((mayWait) => resolver.list(need, name, mayWait))));
  };
  // Copied nodes come only with all others.
  const hasCopies = entries.some(({ instance }) => instance.sourceNode !== undefined);
  if (hasCopies || nodes.length > singleNodesMax) return read(['nodes']).then(() => true);
  const glance = isGlance ? {} : undefined;
  await read(nodes.map((node) => ({ node, glance })));
  await read(nodes.filter((node) => catalog.node(node) === undefined).map((node) => ({ node, isFailed: true })));
  return !nodes.some((node) => source.isUnwatched?.(node));
}

function known<T extends { readonly kind: 'found' | 'absent' }>(resolver: Resolver, answer: T | Unavailable): T {
  if (answer.kind === 'unavailable') throw refusalFor(answer.obstacle, resolver);
  return answer;
}

/** Tags count when the tier is chosen; other filters apply to its instances. */
function selectorOf(query: ReadQuery): Selector | undefined {
  const [tag, ...more] = query.tags;
  if (tag === undefined) return undefined;
  if (more.length === 0 && /^[a-z0-9]+$/.test(tag)) return byTagName(tag);
  return byTest((instance) => hasTags(instance, query), { key: JSON.stringify(query.tags), tag: query.tags.join() });
}
