// The questions that one DNS query puts to the resolver. A name may be read in several ways, so a
// query may have several. A lookup that the resolver cannot answer finds nothing, and is remembered
// here: the response then is an error or waits, unless another reading of the name finds instances.
// What ACLs hide does not exist.

import { type Access, fullAccess } from '../../access/acl/access.ts';
import { toRead } from '../../access/acl/rights.ts';
import { limitsOf, reportHidden, seenWith, toSee } from '../../access/acl/sight.ts';
import type { Catalog } from '../../registry/catalog/catalog.ts';
import { emptySelection, type Selection, versioned } from '../../registry/catalog/selection.ts';
import type { Need, Obstacle } from '../../registry/catalog/source.ts';
import { type Execution, executionOf } from '../../registry/queries/execution.ts';
import type { Instance } from '../../registry/records/instances/instance.ts';
import type { Node } from '../../registry/records/nodes/node.ts';
import type { Known, Pending, Query, Unavailable } from '../../registry/resolve/resolution.ts';
import type { Resolver } from '../../registry/resolve/resolver.ts';
import { atPort, type Selector } from '../../registry/resolve/selector.ts';
import type { Asked } from '../../registry/usage/demands.ts';
import type { HostUsage } from '../../registry/usage/host-usage.ts';
import type { UseMark } from '../../registry/usage/use-mark.ts';
import type { DnsRights } from './dns-rights.ts';

const withoutRules: Unavailable = {
  kind: 'unavailable',
  obstacle: { cause: 'unread', datacenter: undefined },
  tiers: [],
};

export class RegistryLookup {
  obstacle: Obstacle | undefined;
  until: Promise<boolean> | undefined;
  /** Something is from the last known state of another datacenter. */
  isStale = false;
  /** An address has led to a prepared query. Nothing tells the cache when its result changes. */
  hasQueryAddress = false;
  /** The name has lost its last instance lately. */
  hasDeparted = false;
  mayWait: boolean;
  readonly #resolver: Resolver;
  readonly #datacenter: string | undefined;
  readonly #rights: Pick<DnsRights, 'current'> | undefined;
  readonly #access: Access;
  /** The reading of the name that the client most likely means. */
  #meant: Asked | undefined;
  /** 0: no such service. 1: it has no such instance. 2: it has. */
  #fit = -1;
  #isFinished = false;

  /** `datacenter`: the one that the name has, if any. */
  constructor(
    resolver: Resolver,
    datacenter: string | undefined,
    mayWait: boolean,
    rights?: Pick<DnsRights, 'current'>,
  ) {
    this.#rights = rights;
    this.#access = rights?.current() ?? fullAccess;
    this.#resolver = resolver;
    this.#datacenter = datacenter;
    this.mayWait = mayWait;
  }

  /** The datacenter that the name has, if any. */
  get datacenter(): string | undefined {
    return this.#datacenter;
  }

  /** The instances of a service that the name stands for. `port`: the label of a named port. */
  select(service: string, selector: Selector, port?: string, datacenter = this.#datacenter): Selection {
    return this.#ask({ service, selector: atPort(selector, port), datacenter }, this.#access, selector.tag);
  }

  /** Undefined if the name means no prepared query. */
  execute(name: string): { readonly execution: Execution; readonly selection: Selection } | undefined {
    const [catalog, datacenter] = [this.list('routing'), this.#datacenter ?? this.#resolver.home.datacenter];
    const execution = catalog && executionOf(this.#resolver, { catalog, datacenter, name });
    if (execution === undefined) return undefined;
    const selection = this.#ask(
      execution.question,
      this.#rights?.current(execution.query.Token) ?? fullAccess,
      undefined,
    );
    // As in Consul, a query exists only while it finds something.
    this.hasDeparted = false;
    return { execution, selection };
  }

  /** Like `select`, but without zones and failover. */
  selectHere(service: string, selector: Selector, port?: string): Selection {
    return this.select(service, selector, port, this.#datacenter ?? this.#resolver.home.datacenter);
  }

  list(need: Need): Catalog | undefined {
    const listing = this.#access.isRefused ? withoutRules : this.#resolver.list(need, this.#datacenter, this.mayWait);
    if (listing.kind === 'found') return listing.catalog;
    this.#note(listing);
    return undefined;
  }

  sees(instance: Instance): boolean {
    return this.#access === fullAccess || !this.#access.lack(...toSee(instance, this.#datacenter));
  }

  /** The same node, unless it is hidden. */
  seenNode(node: Node | undefined): Node | undefined {
    return node && this.#access.lack(toRead('node', node.name, this.#datacenter)) ? undefined : node;
  }

  /** Further lookups are about the names above that of the query. */
  finish(): void {
    this.mayWait = false;
    this.#isFinished = true;
  }

  /** What counts the clients that ask this. Undefined if it is about no service, or will be asked again. */
  useIn(usage: HostUsage): UseMark | undefined {
    if (this.#meant === undefined || this.until !== undefined) return undefined;
    if (this.#fit === 0 && usage.dropsMissing(this.#meant.query.service)) return undefined;
    const demands = usage.demands(this.#meant);
    const { missing } = demands;
    return missing !== undefined && isSearched(missing.name, missing.tag) ? undefined : usage.mark(demands);
  }

  #consider(query: Query, resolution: Known | Unavailable, tag: string | undefined): void {
    let fit = 0;
    for (const { selection, whole } of resolution.tiers)
      fit = Math.max(fit, selection.size > 0 ? 2 : Math.sign(whole.size));
    if (fit <= this.#fit) return;
    // Resolvers that minimize their queries ask for the names above a tag.
    const isTag = tag !== undefined && !/^(\.|_$|_tcp$|_udp$)/.test(tag);
    this.#meant = { how: 'dns', query, resolution, tag: isTag ? tag : undefined };
    this.#fit = fit;
  }

  #ask(query: Query & { readonly selector: Selector }, access: Access, tag: string | undefined): Selection {
    const { isRefused, rules } = access;
    const limits = limitsOf(access, this.#resolver.status.catalog);
    const seen = limits === undefined ? query : { ...query, selector: seenWith(query.selector, limits) };
    const resolution = isRefused ? withoutRules : this.#resolver.resolve(seen, this.mayWait);
    if (resolution.kind !== 'pending' && !this.#isFinished) this.#consider(query, resolution, tag);
    if (resolution.kind === 'pending' || resolution.kind === 'unavailable') {
      this.#note(resolution);
      return emptySelection;
    }
    const { dependsOn, kind, tier } = resolution;
    if (kind === 'found') this.obstacle = undefined;
    else if (!seen.selector.isPinned) this.hasDeparted ||= hasDeparted(seen.selector, tier);
    this.isStale ||= tier.isStale;
    if (rules?.showsAll(tier.datacenter) === false) reportHidden(tier.whole, access, tier.datacenter);
    return dependsOn === tier.selection ? tier.selection : versioned(tier.selection, dependsOn);
  }

  #note(blocked: Pending | Unavailable): void {
    if (blocked.kind === 'unavailable') {
      this.obstacle ??= blocked.obstacle;
    } else {
      this.until = blocked.until;
      // The query is asked again after this wait.
      this.mayWait = false;
    }
  }
}

function hasDeparted(selector: Selector, { datacenter, label, place }: Known['tier']): boolean {
  const { catalog } = place.source;
  return catalog.departures.services(label).some((entry) => selector.select(entry, catalog, datacenter).size > 0);
}

/** Common top-level domains, and the last labels of private names. */
const lastLabels = new Set(
  `com net org edu gov mil int arpa info biz io co ai app dev cloud tech xyz me tv cc sh gg so to ly run site online
  aws goog google microsoft azure us uk eu de fr nl be ch at it es pt se no dk fi pl cz ru ua tr il in cn jp kr tw hk
  sg au nz ca br ar mx za ie internal local localdomain localhost lan home corp intranet private test example invalid
  consul rollcall service node query instance svc cluster default`.split(/\s+/),
);

/** Systems look these up by themselves. */
const probedNames = new Set(['localhost', 'wpad', 'isatap', 'metadata', 'instance-data']);

/**
 * Recognizes the names that a search domain has produced. With `search service.rollcall.internal`, a lookup of
 * `github.com` asks for the tag `github` of the service `com`, which nobody has meant. For a name that has no
 * instance.
 */
function isSearched(service: string, tag: string | undefined): boolean {
  if (tag === undefined) return probedNames.has(service);
  return tag.includes('.') || lastLabels.has(service);
}
