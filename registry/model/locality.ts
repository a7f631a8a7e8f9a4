// Where a node or an instance is: its zone, and its address for other datacenters. Pure.

import { quoted } from './dns-label.ts';

export interface Locality {
  /** Zones are compared without regard to case. */
  readonly zone?: string;
  /** The address of its host for clients in other datacenters. */
  readonly wanAddress?: string;
}

const zoneCharsMax = 63;
const zoneName = /^[A-Za-z0-9][A-Za-z0-9._-]*$/;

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
  if (zoneName.test(name) && name.length <= zoneCharsMax) return undefined;
  return `${quoted(name)} is not the name of a zone: letters, digits, ".", "-" and "_", at most ${zoneCharsMax} long`;
}

/** `zone` is in lower case. */
export function isInZone(place: Locality, zone: string): boolean {
  return place.zone === zone || place.zone?.toLowerCase() === zone;
}
