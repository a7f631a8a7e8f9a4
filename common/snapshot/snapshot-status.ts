// The information that `snapshot status` prints about a snapshot file (etcd etcdutl/snapshot:
// Status): a hash of its content, the newest revision, the number of live keys, and the size.
// Reads, and so validates, every page in use.

import { crc32c } from 'node:zlib';
import { KeyValue } from '../wire/api/generated/messages.ts';
import { decode } from '../wire/protobuf/codec.ts';
import { BoltReader } from './bbolt/bolt-reader.ts';
import type { RandomAccess } from './bbolt/random-access.ts';
import { buckets, decodeRevision, metaKeys } from './etcd-schema.ts';

export interface SnapshotStatus {
  readonly hash: number;
  readonly revision: bigint;
  readonly totalKeys: number;
  readonly totalBytes: number;
  /** The storage version; empty if written by etcd before 3.6. */
  readonly version: string;
}

/** Throws BoltDamaged, and Error for rows that are not etcd's. */
export async function snapshotStatus(file: RandomAccess): Promise<SnapshotStatus> {
  const reader = await BoltReader.open(file);
  // Count each live key once, as etcdutl does.
  const live = new Set<string>();
  let hash = 0;
  let revision = 0n;
  let version = '';
  for (const bucket of await reader.buckets()) {
    const name = bucket.name.toString('latin1');
    hash = crc32c(bucket.name, hash);
    for await (const rows of reader.rows(bucket)) {
      for (const { key, value } of rows) {
        hash = crc32c(value, crc32c(key, hash));
        if (name === buckets.meta && key.toString('latin1') === metaKeys.storageVersion)
          version = value.toString('utf8');
        if (name !== buckets.key) continue;
        const decoded = decodeRevision(key);
        if (decoded === undefined) throw new Error(`${file.name}: cannot parse revision key: ${key.toString('hex')}`);
        revision = decoded.main;
        const userKey = keyOf(value, file.name, decoded.main);
        if (decoded.tombstone) live.delete(userKey);
        else live.add(userKey);
      }
    }
  }
  return { hash, revision, totalKeys: live.size, totalBytes: reader.size, version };
}

function keyOf(row: Buffer, file: string, revision: bigint): string {
  try {
    return decode(KeyValue, row).key.toString('latin1');
  } catch (error) {
    const reason = (error as Error).message;
    throw new Error(`${file}: cannot unmarshal value of revision ${revision}: ${reason}`, { cause: error });
  }
}
