// The questions that one DNS query puts to the resolver. A name may be read in several ways, so a
// query may have several. A lookup that the resolver cannot answer finds nothing, and is remembered
// here: the response then is an error or waits, unless another reading of the name finds instances.

import type { Catalog } from '../registry/catalog/catalog.ts';
import { emptySelection, type Selection, versioned } from '../registry/catalog/selection.ts';
import type { Need, Obstacle } from '../registry/catalog/source.ts';
import type { Pending, Unavailable } from '../registry/resolve/resolution.ts';
import type { Resolver } from '../registry/resolve/resolver.ts';
import type { Selector } from '../registry/resolve/selector.ts';

export class RegistryLookup {
  obstacle: Obstacle | undefined;
  until: Promise<boolean> | undefined;
  /** Something is from the last known state of another datacenter. */
  isStale = false;
  mayWait: boolean;
  readonly #resolver: Resolver;
  readonly #datacenter: string | undefined;

  /** `datacenter`: the one that the name has, if any. */
  constructor(resolver: Resolver, datacenter: string | undefined, mayWait: boolean) {
    this.#resolver = resolver;
    this.#datacenter = datacenter;
    this.mayWait = mayWait;
  }

  /** The instances of a service that the name stands for. */
  select(service: string, selector: Selector, datacenter = this.#datacenter): Selection {
    const resolution = this.#resolver.resolve({ service, selector, datacenter }, this.mayWait);
    if (resolution.kind === 'pending' || resolution.kind === 'unavailable') {
      this.#note(resolution);
      return emptySelection;
    }
    const { dependsOn, kind, tier } = resolution;
    if (kind === 'found') this.obstacle = undefined;
    this.isStale ||= tier.isStale;
    return dependsOn === tier.selection ? tier.selection : versioned(tier.selection, dependsOn);
  }

  /** Like `select`, but without zones and failover. */
  selectHere(service: string, selector: Selector): Selection {
    return this.select(service, selector, this.#datacenter ?? this.#resolver.home.datacenter);
  }

  list(need: Need): Catalog | undefined {
    const listing = this.#resolver.list(need, this.#datacenter, this.mayWait);
    if (listing.kind === 'found') return listing.catalog;
    this.#note(listing);
    return undefined;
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
