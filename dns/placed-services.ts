// The services of one query as their policies give them: each selection is that of the nearest tier
// with enough instances (registry/sites). Instances keep their own names, which have no policy.

import type { Catalog } from '../registry/catalog/catalog.ts';
import { emptySelection, type Selection, versioned } from '../registry/catalog/selection.ts';
import { labelOfService } from '../registry/follow/name-directory.ts';
import { byTag, type Selector, wholeService } from '../registry/sites/choice.ts';
import type { Sites } from '../registry/sites/sites.ts';
import type { ServiceLookup, ServiceView } from './owner.ts';

export class PlacedServices implements ServiceLookup {
  /** A selection is from the last known state of another datacenter. */
  isStale = false;
  readonly #catalog: Catalog;
  readonly #sites: Sites;
  /** The first service of which a lookup has found nothing that passes. */
  #missed: string | undefined;

  constructor(catalog: Catalog, sites: Sites) {
    this.#catalog = catalog;
    this.#sites = sites;
  }

  service(name: string): ServiceView | undefined {
    const entry = this.#catalog.service(name);
    const label = entry?.label ?? labelOfService(name);
    const placement = this.#sites.placement(label);
    if (placement === undefined) {
      if (entry === undefined) this.#missed ??= label;
      return entry;
    }
    const select = (selector: Selector): Selection => {
      const { tier } = placement.choose(selector);
      if (tier.passing === 0) this.#missed ??= label;
      this.isStale ||= tier.isStale;
      return versioned(tier.selection, placement);
    };
    return {
      get version() {
        return placement.version;
      },
      whole: () => select(wholeService),
      byTag: (tag) => select(byTag(tag)),
      hasTagBelow: (tag) => select(byTag(`.${tag}`)).size > 0,
      byTransport: (transport) => select({ key: `_${transport}`, select: (each) => each.byTransport(transport) }),
      bySpoken: (spoken, transport) =>
        select({ key: `_${spoken}._${transport}`, select: (each) => each.bySpoken(spoken, transport) }),
      byId: (id) => entry?.byId(id) ?? emptySelection,
    };
  }

  /** Whether what was not found may be in a datacenter that cannot be read. */
  get isUncertain(): boolean {
    return this.#missed !== undefined && !this.#sites.knowsFallbacks(this.#missed);
  }

  /** Undefined unless the answer is empty, and another datacenter may soon have a better one. */
  awaitFallbacks(): Promise<boolean> | undefined {
    return this.#missed === undefined ? undefined : this.#sites.awaitFallbacks(this.#missed);
  }
}
