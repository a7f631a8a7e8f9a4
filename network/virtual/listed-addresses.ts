// The virtual addresses of this machine, as commands show them.

import * as v from 'valibot';
import type * as field from '../../common/records/fields.ts';
import type { Random } from '../../common/runtime/random.ts';
import type { Setup } from './machine-setup.ts';
import { readLedger } from './network-tools.ts';
import { dayMs, nameOfKey, nameText, virtualNameSchema } from './virtual-name.ts';

export const listedAddressSchema = v.object({
  ...virtualNameSchema.entries,
  address: v.string(),
  /** Without the domain. */
  name: v.string(),
  /** UTC: `2026-03-01`. */
  lastUsed: v.string(),
  isWithheld: v.boolean(),
});
export type ListedAddress = field.Value<typeof listedAddressSchema>;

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
