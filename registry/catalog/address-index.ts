// Finds what is registered at an IP address, for reverse lookups. The catalog creates it at the
// first lookup; from then on it follows every change.

import { addressOctets } from '../../common/host/address-octets.ts';
import type { Node } from '../records/nodes/node.ts';
import type { InstanceEntry } from './selection.ts';

/** A node or an instance at an address. */
export type Occupant =
  { readonly kind: 'instance'; readonly member: InstanceEntry } | { readonly kind: 'node'; readonly node: Node };

export class AddressIndex {
  /** By the octets of the address. Most addresses have a single occupant, which needs no set. */
  readonly #places = new Map<string, Occupant | Set<Occupant>>();

  at(address: Buffer): Iterable<Occupant> {
    const place = this.#places.get(address.toString('latin1'));
    if (place === undefined) return [];
    return place instanceof Set ? place : [place];
  }

  add(occupant: Occupant): void {
    const key = keyOf(occupant);
    if (key === undefined) return;
    const place = this.#places.get(key);
    if (place === undefined) this.#places.set(key, occupant);
    else if (place instanceof Set) place.add(occupant);
    else this.#places.set(key, new Set([place, occupant]));
  }

  remove(occupant: Occupant): void {
    const key = keyOf(occupant);
    if (key === undefined) return;
    const place = this.#places.get(key);
    if (place instanceof Set) place.delete(occupant);
    if (place === occupant || (place instanceof Set && place.size === 0)) this.#places.delete(key);
  }
}

/** Undefined for host names. An IPv6 address may be written in several ways. */
function keyOf(occupant: Occupant): string | undefined {
  const { address } = occupant.kind === 'node' ? occupant.node : occupant.member.instance;
  return addressOctets(address)?.toString('latin1');
}
