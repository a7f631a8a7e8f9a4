// Where a node or an instance is: its region and zone, and its address for other datacenters. Pure.

export interface Locality {
  /** Only Consul's clients use it. */
  readonly region?: string;
  /** Zones are compared without regard to case. */
  readonly zone?: string;
  /** The address of its host for clients in other datacenters. */
  readonly wanAddress?: string;
}

type GivenLocality = { readonly [Field in keyof Locality]?: string | undefined };

/** Consul's clients may send any text. */
const zoneName = /^\P{Cc}{1,255}$/u;

/** The same fields in the order in which they are stored, without those that are empty. */
export function locality({ region, zone, wanAddress }: GivenLocality): Locality {
  return { ...(zone ? { zone } : {}), ...(wanAddress ? { wanAddress } : {}), ...(region ? { region } : {}) };
}

/** An instance with an address of its own is not behind the WAN address of its node. */
export function inheritedLocality(
  { region, zone, onHostAddress }: GivenLocality & { readonly onHostAddress?: boolean },
  node: GivenLocality,
): Locality {
  return locality({
    region: region ?? node.region,
    zone: zone ?? node.zone,
    wanAddress: onHostAddress ? node.wanAddress : undefined,
  });
}

/** Why a zone or a region cannot have this name, or undefined. */
export function zoneProblem(name: string, kind: 'zone' | 'region' = 'zone'): string | undefined {
  return zoneName.test(name) ? undefined : `the name of a ${kind} is one line of up to 255 characters`;
}

/** `zone` is in lower case. */
export function isInZone(place: Locality, zone: string): boolean {
  return place.zone === zone || place.zone?.toLowerCase() === zone;
}
