// Where a node or an instance is: its zone, and its address for other datacenters. Pure.

export interface Locality {
  /** Zones are compared without regard to case. */
  readonly zone?: string;
  /** The address of its host for clients in other datacenters. */
  readonly wanAddress?: string;
}

/** Consul's clients may send any text. */
const zoneName = /^\P{Cc}{1,255}$/u;

/** The same fields in the order in which they are stored, without those that are empty. */
export function locality({ zone, wanAddress }: { [Field in keyof Locality]?: string | undefined }): Locality {
  return { ...(zone ? { zone } : {}), ...(wanAddress ? { wanAddress } : {}) };
}

/** An instance with an address of its own is not behind the WAN address of its node. */
export function inheritedLocality(
  { zone, onHostAddress }: { readonly zone?: string | undefined; readonly onHostAddress?: boolean },
  node: { [Field in keyof Locality]?: string | undefined },
): Locality {
  return locality({ zone: zone ?? node.zone, wanAddress: onHostAddress ? node.wanAddress : undefined });
}

/** Why a zone cannot have this name, or undefined. */
export function zoneProblem(name: string): string | undefined {
  return zoneName.test(name) ? undefined : 'the name of a zone is one line of up to 255 characters';
}

/** `zone` is in lower case. */
export function isInZone(place: Locality, zone: string): boolean {
  return place.zone === zone || place.zone?.toLowerCase() === zone;
}
