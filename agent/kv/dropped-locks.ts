// Puts back the locks that an etcd client has dropped by writing a value without its first line. The
// note of such a lock still exists. Notes are ordered by session, so finding one takes a list of
// all, and only a request to lock or unlock a key pays for that.

import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { TxnRequest } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { isUnchanged, put } from '../../common/wire/api/txn.ts';
import { readKeys, readTree, repeatableCall } from '../../registry/kv/kv-reads.ts';
import { type KvEntry, storedValue } from '../../registry/records/kv/kv-entry.ts';
import { dataKey, keyBytes, lockRecords, sessionKey } from '../../registry/records/kv/kv-records.ts';
import { holderOf, readSession } from './session.ts';

/** Resolves with whether any of the entries had lost its lock, and must be read again. */
export async function restoreDroppedLocks(service: Service, entries: readonly KvEntry[]): Promise<boolean> {
  // A key that was written only once cannot have been locked before.
  const overwritten = entries.filter((it) => it.lockIndex === 0 && it.modifyIndex > it.createIndex);
  if (overwritten.length === 0) return false;
  const byKey = new Map(overwritten.map((entry) => [entry.key, entry]));
  let hasFound = false;
  for (const note of (await readTree(service, lockRecords.prefix, { keysOnly: true })).rows) {
    const end = note.key.indexOf('/', lockRecords.prefix.length);
    const entry = byKey.get(note.key.slice(end + 1));
    // An older note is that of a deleted key, and a deletion ends the lock.
    if (entry === undefined || note.modRevision < entry.createIndex) continue;
    const [session] = (await readKeys(service, [sessionKey(note.key.slice(lockRecords.prefix.length, end))])).rows;
    if (session === undefined) continue;
    const key = keyBytes(dataKey(entry.key));
    const success = [put(key, storedValue({ ...entry, lockIndex: 1, holder: holderOf(readSession(session)) }))];
    const compare = [isUnchanged(key, entry.modifyIndex)];
    await service.txn(TxnRequest.create({ compare, success }), outgoingCall(repeatableCall));
    hasFound = true;
  }
  return hasFound;
}
