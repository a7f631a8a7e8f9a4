// Decides what becomes of the records that give access when a backup founds a cluster. A backup cannot
// know which of them were revoked later. Pure, so members that restore the same file get the same keys.

import type { KeyValue } from '../../common/wire/api/generated/messages.ts';
import { linksPrefix, signInsPrefix } from '../../registry/records/key-kinds.ts';
import { type LinkRecord, parseJoinRecord } from '../trust/join-records.ts';

/** A restore adds this to the revision of the users, which tells the signed tokens of the lost cluster apart. */
export const authRevisionStep = 1_000_000_000;

/** Takes one revision of a key. Undefined if it is left out. */
export function afterRestore(kv: KeyValue): KeyValue | undefined {
  const key = kv.key.toString('latin1');
  if (key.startsWith(signInsPrefix)) return undefined;
  const link = key.startsWith(linksPrefix) ? parseJoinRecord<LinkRecord>(kv.value) : undefined;
  // The leader then gives the hosts a new key, before it first asks the other datacenter.
  return link === undefined ? kv : { ...kv, value: Buffer.from(JSON.stringify({ ...link, knownTo: undefined })) };
}
