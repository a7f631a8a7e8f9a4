// Converts a revision row to its form in the `key` bucket of etcd's backend. Used for snapshot
// files, and for the hash with which etcd's tools check whether two stores have the same content.

import { encodeRevision } from '../../common/snapshot/etcd-schema.ts';
import { KeyValue } from '../../common/wire/api/generated/messages.ts';
import { encode } from '../../common/wire/protobuf/codec.ts';
import type { Row } from '../storage/key-value-store.ts';
import { decodeRevisionKey } from '../storage/keys.ts';
import { decodeRow, isTombstone } from './revision-row.ts';

export interface EtcdRow {
  readonly key: Buffer;
  readonly value: Buffer;
}

export function etcdRow(row: Row): EtcdRow {
  const { main, sub } = decodeRevisionKey(row.key);
  const kv = decodeRow(row.value);
  const tombstone = isTombstone(kv);
  // etcd's tombstones contain only the key.
  const value = tombstone ? encode(KeyValue, KeyValue.create({ key: kv.key })) : row.value;
  return { key: encodeRevision(main, sub, tombstone), value };
}
