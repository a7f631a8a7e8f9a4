// The questions that one DNS query puts to the resolver. A name may be read in several ways, so a
// query may have several. A lookup that the resolver cannot answer finds nothing, and is remembered
// here: the response then is an error or waits, unless another reading of the name finds instances.
// What ACLs hide does not exist.

import { type Need as AclNeed, toRead } from '../registry/acl/rights.ts';
import { lackFor, seenWith } from '../registry/acl/sight.ts';
import type { Catalog } from '../registry/catalog/catalog.ts';
import { emptySelection, type Selection, versioned } from '../registry/catalog/selection.ts';
import type { Need, Obstacle } from '../registry/catalog/source.ts';
import type { Instance } from '../registry/model/instance.ts';
import type { Node } from '../registry/model/node.ts';
import type { Pending, Unavailable } from '../registry/resolve/resolution.ts';
import type { Resolver } from '../registry/resolve/resolver.ts';
import type { Selector } from '../registry/resolve/selector.ts';
import type { Limits } from './dns-rights.ts';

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
  mayWait: boolean;
  readonly #resolver: Resolver;
  readonly #datacenter: string | undefined;
  readonly #limits: Limits | 'unknown' | undefined;

  /** `datacenter`: the one that the name has, if any. */
  constructor(resolver: Resolver, datacenter: string | undefined, mayWait: boolean, limits?: Limits | 'unknown') {
    this.#limits = limits;
    this.#resolver = resolver;
    this.#datacenter = datacenter;
    this.mayWait = mayWait;
  }

  /** The instances of a service that the name stands for. */
  select(service: string, selector: Selector, datacenter = this.#datacenter): Selection {
    const limits = this.#limits;
    const seen = typeof limits === 'object' && limits.isEnforced ? seenWith(selector, limits.rights) : selector;
    const query = { service, selector: seen, datacenter };
    const resolution = limits === 'unknown' ? withoutRules : this.#resolver.resolve(query, this.mayWait);
    if (resolution.kind === 'pending' || resolution.kind === 'unavailable') {
      this.#note(resolution);
      return emptySelection;
    }
    const { dependsOn, kind, tier } = resolution;
    if (kind === 'found') this.obstacle = undefined;
    this.isStale ||= tier.isStale;
    if (limits !== undefined) this.#reportHidden(tier.whole);
    return dependsOn === tier.selection ? tier.selection : versioned(tier.selection, dependsOn);
  }

  /** Like `select`, but without zones and failover. */
  selectHere(service: string, selector: Selector): Selection {
    return this.select(service, selector, this.#datacenter ?? this.#resolver.home.datacenter);
  }

  list(need: Need): Catalog | undefined {
    const listing =
      this.#limits === 'unknown' ? withoutRules : this.#resolver.list(need, this.#datacenter, this.mayWait);
    if (listing.kind === 'found') return listing.catalog;
    this.#note(listing);
    return undefined;
  }

  sees(instance: Instance): boolean {
    return typeof this.#limits !== 'object' || this.#passes(lackFor(this.#limits.rights, instance));
  }

  /** The same node, unless it is hidden. */
  seenNode(node: Node | undefined): Node | undefined {
    if (node === undefined || typeof this.#limits !== 'object') return node;
    const need = toRead('node', node.name);
    return this.#limits.rights.decide(need).isAllowed || this.#passes(need) ? node : undefined;
  }

  #passes(lack: AclNeed | undefined): boolean {
    if (lack === undefined || typeof this.#limits !== 'object') return true;
    this.#limits.report(lack);
    return !this.#limits.isEnforced;
  }

  #reportHidden(all: Selection): void {
    const { rights } = this.#limits as Limits;
    for (const { instance } of all.members()) {
      const lack = lackFor(rights, instance);
      if (lack !== undefined) return void this.#passes(lack);
    }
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
