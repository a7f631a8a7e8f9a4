// Where a route or a request leads, and the instances that this means at the moment: those of a
// datacenter that it names, or else those that the policy of the service gives. Pure.

import type { Catalog } from '../../registry/catalog/catalog.ts';
import type { CatalogFeed } from '../../registry/catalog/catalog-feed.ts';
import type { Selection } from '../../registry/catalog/selection.ts';
import { labelOfService } from '../../registry/follow/name-directory.ts';
import { dnsLabel } from '../../registry/model/dns-label.ts';
import { byTag, type Selector, wholeService } from '../../registry/sites/choice.ts';
import type { Sites } from '../../registry/sites/sites.ts';

export interface Destination {
  /** The name of a service, in any spelling that leads to its DNS label. */
  readonly service: string;
  /** Only instances with this tag. */
  readonly tag?: string | undefined;
  /** Only this instance: its id, or the name that SRV records have for it. */
  readonly id?: string | undefined;
  /** Only this datacenter, whatever the policy says. In lower case. */
  readonly datacenter?: string | undefined;
  /** Until the cluster has other datacenters, every name of one means this one. */
  readonly isAnyDatacenter?: boolean;
}

/** Some instances of a destination, all in one datacenter. */
export interface Found {
  /** The label of the service; in another datacenter, followed by a dot and its name. */
  readonly label: string;
  /** Equal for the same part of a service. */
  readonly key: string;
  readonly selection: Selection;
  readonly whole: Selection;
}

/** Why the catalog of a destination cannot be used. */
export type Unavailability =
  /** The catalog has not been read yet. */
  | 'loading'
  /** The cluster has been unavailable for too long (`--stale-for`). */
  | 'expired'
  | 'unknown datacenter'
  /** Another datacenter has not been read, or too long ago. */
  | 'datacenter unavailable';

export interface DestinationSources {
  readonly catalog: Catalog;
  /** Whether the catalog is too old to be used. */
  readonly isExpired: () => boolean;
  /** Absent if the catalog always has everything. */
  readonly need?: CatalogFeed['need'];
  readonly sites?: Sites;
}

export class Destinations {
  readonly #sources: DestinationSources;

  constructor(sources: DestinationSources) {
    this.#sources = sources;
  }

  /** Whether the service has been read, or a promise of that while it is being read. */
  knows(destination: Destination): boolean | Promise<boolean> {
    const { need, sites } = this.#sources;
    const remote = this.#remoteOf(destination);
    if (remote !== undefined) return sites!.link(remote)?.need(destination) ?? false;
    const isKnown = need?.(destination) ?? true;
    if (isKnown === false || !this.#hasPolicy(destination)) return isKnown;
    const placed = (): true | Promise<true> =>
      this.find(destination).some(({ selection }) => selection.serving.length > 0) ||
      (sites!.awaitFallbacks(labelOfService(destination.service)) ?? true);
    return isKnown === true ? placed() : isKnown.then((isMet) => isMet && placed());
  }

  unavailability(destination: Destination): Unavailability | undefined {
    const { catalog, isExpired, sites } = this.#sources;
    const remote = this.#remoteOf(destination);
    if (remote === undefined) return isExpired() ? 'expired' : catalog.complete ? undefined : 'loading';
    const link = sites!.link(remote);
    if (link === undefined) return catalog.complete ? 'unknown datacenter' : 'loading';
    return link.hasState && link.need(destination) === true ? undefined : 'datacenter unavailable';
  }

  /** The first has the instances that clients get. The others are for when those all fail. */
  find(destination: Destination): readonly Found[] {
    const { sites } = this.#sources;
    const label = labelOfService(destination.service);
    const selector = selectorOf(destination);
    const choice = this.#hasPolicy(destination) ? sites!.placement(label)?.choose(selector) : undefined;
    if (choice !== undefined) {
      return (choice.ranked.length > 0 ? choice.ranked : [choice.tier]).map((tier) => ({
        label: tier.datacenter === sites!.home.datacenter ? label : `${label}.${tier.datacenter}`,
        key: tier.zone === undefined ? selector.key : `zone/${selector.key}`,
        selection: tier.selection,
        whole: tier.whole,
      }));
    }
    const remote = this.#remoteOf(destination);
    const entry = this.catalogOf(remote)?.service(label);
    if (entry === undefined) return [];
    const named = remote === undefined ? label : `${label}.${remote}`;
    return [{ label: named, key: selector.key, selection: selector.select(entry), whole: entry.whole() }];
  }

  /** That of another datacenter, if it may be used; without a name, our own. */
  catalogOf(datacenter: string | undefined): Catalog | undefined {
    if (datacenter === undefined) return this.#sources.catalog;
    const link = this.#sources.sites?.links.get(datacenter);
    return link?.hasState === true ? link.catalog : undefined;
  }

  #hasPolicy({ datacenter, id }: Destination): boolean {
    return this.#sources.sites?.hasPolicies === true && datacenter === undefined && id === undefined;
  }

  #remoteOf({ datacenter, isAnyDatacenter }: Destination): string | undefined {
    const { catalog, sites } = this.#sources;
    if (datacenter === undefined || sites === undefined || datacenter === sites.home.datacenter) return undefined;
    return isAnyDatacenter === true && catalog.routing.datacenters.size === 0 ? undefined : datacenter;
  }
}

/** The way back from `Found.label`. */
export function destinationOf(label: string): Destination {
  const [service = '', datacenter] = label.split('.');
  return { service, datacenter };
}

function selectorOf({ id, tag }: Destination): Selector {
  if (id !== undefined) return { key: `id ${dnsLabel(id)}`, select: (entry) => entry.byId(dnsLabel(id)) };
  // Every tag has a name that is a single label.
  return tag === undefined ? wholeService : byTag(dnsLabel(tag));
}
