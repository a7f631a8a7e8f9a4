// The virtual addresses of this machine, as commands show them.

import type { Random } from '../../common/runtime/random.ts';
import type { Setup } from './machine-setup.ts';
import { readLedger } from './network-tools.ts';
import { dayMs, nameOfKey, nameText, type VirtualName } from './virtual-name.ts';

export interface ListedAddress extends VirtualName {
  readonly address: string;
  /** Without the domain. */
  readonly name: string;
  /** UTC: `2026-03-01`. */
  readonly lastUsed: string;
  readonly isWithheld: boolean;
}

/** Sorted by name. Undefined if this user may not read the ledger. */
export async function listAddresses(setup: Setup, random: Random): Promise<ListedAddress[] | undefined> {
  const entries = await readLedger(setup, random);
  const listed = Array.from(entries ?? [], ([address, { isServed, key, usedDay }]) => ({
    address,
    name: nameText(nameOfKey(key)),
    ...nameOfKey(key),
    lastUsed: new Date(usedDay * dayMs).toISOString().slice(0, 10),
    isWithheld: !isServed,
  }));
  return entries && listed.sort((one, other) => (one.name < other.name ? -1 : 1));
}
