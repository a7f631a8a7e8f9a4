// The changes of keys that a snapshot file records.

import { messageOf } from '../runtime/error-text.ts';
import { KeyValue } from '../wire/api/generated/messages.ts';
import { decode } from '../wire/protobuf/codec.ts';
import { BoltReader, type BoltRow } from './bbolt/bolt-reader.ts';
import type { RandomAccess } from './bbolt/random-access.ts';
import { buckets, decodeRevision } from './etcd-schema.ts';
import { withoutHash } from './integrity-hash.ts';

export interface KeyChange {
  /** In latin1. */
  readonly key: string;
  readonly kv: KeyValue;
  readonly isDeletion: boolean;
  readonly position: number;
}

/** All puts and deletions, the oldest first. */
export async function* keyChangesOf(file: RandomAccess): AsyncGenerator<KeyChange> {
  const reader = await BoltReader.open(withoutHash(file));
  const bucket = (await reader.buckets()).find(({ name }) => name.toString('latin1') === buckets.key);
  if (bucket === undefined) throw new Error(`${file.name} is not an etcd snapshot: it has no bucket "${buckets.key}"`);
  let position = 0;
  for await (const rows of reader.rows(bucket)) {
    for (const row of rows) {
      // etcdutl's --bump-revision records the new revision as a row without a key.
      if (row.value.length > 0) yield changeOf(file.name, row, ++position);
    }
  }
}

function changeOf(file: string, row: BoltRow, position: number): KeyChange {
  const revision = decodeRevision(row.key);
  if (revision === undefined) throw new Error(`${file}: bucket "key": ${row.key.toString('hex')} is not a revision`);
  let kv: KeyValue;
  try {
    kv = decode(KeyValue, row.value);
  } catch (error) {
    throw new Error(`${file}: revision ${revision.main}: ${messageOf(error)}`, { cause: error });
  }
  if (kv.key.length === 0) throw new Error(`${file}: revision ${revision.main} changes a key without a name`);
  return { key: kv.key.toString('latin1'), kv, isDeletion: revision.tombstone, position };
}
