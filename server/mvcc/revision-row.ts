// The value of a revision row: an encoded mvccpb.KeyValue, with exactly the bytes that range and
// watch responses carry. A tombstone has only key and mod revision (version 0).

import { KeyValue } from '../../common/wire/api/generated/messages.ts';
import { encode } from '../../common/wire/protobuf/codec.ts';

export function encodePutRow(keyValue: KeyValue): Buffer {
  return encode(KeyValue, keyValue);
}

export function encodeTombstoneRow(key: Buffer, modRevision: number): Buffer {
  return encode(KeyValue, KeyValue.create({ key, modRevision }));
}

export function decodeRow(row: Buffer): KeyValue {
  return KeyValue.read(row, 0, row.length);
}

export function isTombstone(keyValue: KeyValue): boolean {
  return keyValue.version === 0;
}
