// The value of a revision row: an encoded mvccpb.KeyValue, with exactly the bytes that range and
// watch responses carry. A tombstone has only key and mod revision (version 0).

import { KeyValue } from '../../common/wire/api/generated/messages.ts';

const blockBytes = 64 * 1024;
/**
 * Watches keep the newest rows. In Node's own pools, each would keep alive the garbage around it, so rows share
 * their memory only with each other.
 */
const block = { bytes: Buffer.alloc(0), used: 0 };

export function encodePutRow(keyValue: KeyValue): Buffer {
  const size = KeyValue.size(keyValue);
  const row = size > blockBytes / 4 ? Buffer.allocUnsafeSlow(size) : cutFromBlock(size);
  KeyValue.write(keyValue, row, 0);
  return row;
}

function cutFromBlock(size: number): Buffer {
  if (block.used + size > block.bytes.length)
    Object.assign(block, { bytes: Buffer.allocUnsafeSlow(blockBytes), used: 0 });
  block.used += size;
  return block.bytes.subarray(block.used - size, block.used);
}

export function encodeTombstoneRow(key: Buffer, modRevision: number): Buffer {
  return encodePutRow(KeyValue.create({ key, modRevision }));
}

export function decodeRow(row: Buffer): KeyValue {
  return KeyValue.read(row, 0, row.length);
}

export function isTombstone(keyValue: KeyValue): boolean {
  return keyValue.version === 0;
}
