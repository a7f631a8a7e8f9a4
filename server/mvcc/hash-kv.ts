// A hash of the keys and their history up to a revision (Maintenance.HashKV). It is equal on all
// members with the same data, no matter how many compacted rows each has already deleted, and equal
// to that of an etcd with the same data (etcd mvcc/hash.go): `endpoint hashkv` on both sides shows
// that a migration lost nothing. It covers the changes at or before the compact revision that are
// still live at the hashed one, and all later changes. If no key is live there, it covers those
// that were live at the compact revision, as etcd's does.

import { crc32c } from 'node:zlib';
import { buckets } from '../../common/snapshot/etcd-schema.ts';
import { apiError } from '../../common/wire/api/errors.ts';
import type { Row } from '../storage/key-value-store.ts';
import { decodeRevisionKey, type RevisionKey, revisionRange } from '../storage/keys.ts';
import { etcdRow } from './etcd-row.ts';
import { everyKey, keyString } from './key-range.ts';
import type { MvccStore } from './mvcc-store.ts';
import { decodeRow } from './revision-row.ts';

export interface KvHash {
  readonly hash: number;
  readonly hashRevision: number;
  readonly compactRevision: number;
  /** The store's revision when the hash was requested. */
  readonly currentRevision: number;
}

/** A compaction during the scan restarts it; this is the most attempts. */
const attemptsMax = 5;

/** etcd's hash starts with the name of the bucket. */
const emptyHash = crc32c(Buffer.from(buckets.key));

/** `revision` 0 means the current one. Throws `compacted` and `futureRevision`. */
export async function hashKv(store: MvccStore, revision: number): Promise<KvHash> {
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    const { compactRevision, currentRevision } = store;
    if (revision > currentRevision) throw apiError('futureRevision');
    if (revision !== 0 && revision < compactRevision) throw apiError('compacted');
    const hashRevision = revision === 0 ? currentRevision : revision;
    const hash = await hashRows(store, hashRevision, compactRevision);
    if (store.compactRevision === compactRevision) return { hash, hashRevision, compactRevision, currentRevision };
  }
  throw apiError('timeout');
}

async function hashRows(store: MvccStore, hashRevision: number, compactRevision: number): Promise<number> {
  await store.rows.settled();
  const snapshot = store.rows.store.snapshot();
  const liveRevision = hasKeys(store, hashRevision) ? hashRevision : compactRevision;
  let hash = emptyHash;
  try {
    for await (const rows of snapshot.scan({ ...revisionRange(0, hashRevision + 1) })) {
      for (const row of rows) {
        const at = decodeRevisionKey(row.key);
        if (at.main <= compactRevision && !isLive(store, row, at, liveRevision)) continue;
        const { key, value } = etcdRow(row);
        hash = crc32c(value, crc32c(key, hash));
      }
    }
  } finally {
    await snapshot.release();
  }
  return hash;
}

function hasKeys(store: MvccStore, revision: number): boolean {
  let isFound = false;
  store.keys.visit(everyKey, (record) => {
    isFound = record.at(revision) !== null;
    return !isFound;
  });
  return isFound;
}

/** Whether the row is its key's live value at the given revision. */
function isLive(store: MvccStore, { value }: Row, { main, sub }: RevisionKey, revision: number): boolean {
  const live = store.keys.get(keyString(decodeRow(value).key))?.at(revision);
  return live?.main === main && live.sub === sub;
}
