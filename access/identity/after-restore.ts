// Decides what becomes of the records that give access when a backup founds a cluster. A backup cannot
// know which of them were revoked later. Pure, so members that restore the same file get the same keys.

import type { KeyValue } from '../../common/wire/api/generated/messages.ts';
import { linkRecords } from '../../registry/records/access/join-records.ts';
import { signInRecords } from '../../registry/records/access/sign-in-records.ts';

/** A restore adds this to the revision of the users, which tells the signed tokens of the lost cluster apart. */
export const authRevisionStep = 1_000_000_000;

/** Takes one revision of a key. Undefined if it is left out. */
export function afterRestore(kv: KeyValue): KeyValue | undefined {
  const key = kv.key.toString('latin1');
  if (key.startsWith(signInRecords.prefix)) return undefined;
  const link = key.startsWith(linkRecords.prefix) ? linkRecords.parse(kv.value) : undefined;
  // The leader then gives the hosts a new key, before it first asks the other datacenter.
  return link === undefined ? kv : { ...kv, value: Buffer.from(JSON.stringify({ ...link, knownTo: undefined })) };
}
