// The bytes of a bbolt file's pages (go.etcd.io/bbolt, file format version 2), little-endian. Pure;
// tree-writer.ts and bolt-reader.ts turn pages into trees.
//
//   page    id u64, flags u16, count u16, overflow u32 (further pages of the same run), elements
//   branch  elements {pos u32, key bytes u32, child page u64}, then the keys
//   leaf    elements {flags u32, pos u32, key bytes u32, value bytes u32}, then keys and values;
//           `pos` counts from the element itself. Flag 1 marks a bucket, whose value is
//           {root page u64, sequence u64}, followed by a leaf page if the root is 0
//   meta    pages 0 and 1: magic, version, page size, flags (u32), root bucket {u64, u64}, free
//           list, high-water mark, transaction (u64), FNV-1a of the 56 bytes before it (u64).
//           If both are valid, the one with the later transaction counts

import { assert } from '../../runtime/assert.ts';

export const pageFlags = { branch: 0x01, leaf: 0x02, meta: 0x04, freelist: 0x10 } as const;
export const bucketFlag = 0x01;

export const headerBytes = 16;
/** Size of a branch element and of a leaf element. */
export const elementBytes = 16;
export const bucketHeaderBytes = 16;
export const metaBytes = 64;
const checksumOffset = 56;

export const magic = 0xed0cdaed;
export const formatVersion = 2;
/**
 * The free list was not written; a program that opens the file finds the free pages by walking the
 * tree.
 */
export const noFreelist = 0xffffffffffffffffn;

export interface PageHeader {
  readonly id: bigint;
  readonly flags: number;
  readonly count: number;
  readonly overflow: number;
}

export function writePageHeader(target: Buffer, { id, flags, count, overflow }: PageHeader): void {
  target.writeBigUInt64LE(id, 0);
  target.writeUInt16LE(flags, 8);
  target.writeUInt16LE(count, 10);
  target.writeUInt32LE(overflow, 12);
}

export function readPageHeader(source: Buffer): PageHeader {
  return {
    id: source.readBigUInt64LE(0),
    flags: source.readUInt16LE(8),
    count: source.readUInt16LE(10),
    overflow: source.readUInt32LE(12),
  };
}

export interface Meta {
  readonly pageSize: number;
  readonly root: bigint;
  readonly freelist: bigint;
  /** The lowest page id that is not in use. */
  readonly highWaterMark: bigint;
  readonly transaction: bigint;
}

export function encodeMeta({ pageSize, root, freelist, highWaterMark, transaction }: Meta): Buffer {
  const bytes = Buffer.alloc(metaBytes);
  bytes.writeUInt32LE(magic, 0);
  bytes.writeUInt32LE(formatVersion, 4);
  bytes.writeUInt32LE(pageSize, 8);
  bytes.writeBigUInt64LE(root, 16);
  bytes.writeBigUInt64LE(freelist, 32);
  bytes.writeBigUInt64LE(highWaterMark, 40);
  bytes.writeBigUInt64LE(transaction, 48);
  bytes.writeBigUInt64LE(fnv1a64(bytes.subarray(0, checksumOffset)), checksumOffset);
  return bytes;
}

/** Decodes the meta in these 64 bytes, or returns what is wrong with it. */
export function decodeMeta(bytes: Buffer): Meta | string {
  const found = bytes.readUInt32LE(0);
  if (bytes.readUInt32BE(0) === magic) return 'written on a big-endian machine, which is not supported';
  if (found !== magic) return `no bbolt magic (found ${found.toString(16).padStart(8, '0')})`;
  const version = bytes.readUInt32LE(4);
  if (version !== formatVersion) return `bbolt format version ${version} is not supported`;
  if (bytes.readBigUInt64LE(checksumOffset) !== fnv1a64(bytes.subarray(0, checksumOffset))) return 'wrong checksum';
  const pageSize = bytes.readUInt32LE(8);
  if (pageSize < 512 || pageSize > 65_536 || (pageSize & (pageSize - 1)) !== 0) return `a page size of ${pageSize}`;
  return {
    pageSize,
    root: bytes.readBigUInt64LE(16),
    freelist: bytes.readBigUInt64LE(32),
    highWaterMark: bytes.readBigUInt64LE(40),
    transaction: bytes.readBigUInt64LE(48),
  };
}

/** FNV-1a, 64 bits (draft-eastlake-fnv); only ever over a few bytes. */
export function fnv1a64(bytes: Buffer): bigint {
  let hash = 0xcbf29ce484222325n;
  for (const byte of bytes) hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n);
  return hash;
}

export interface LeafElement {
  readonly flags: number;
  readonly key: Buffer;
  readonly value: Buffer;
}

export interface BranchElement {
  readonly key: Buffer;
  readonly child: number;
}

/** Includes the element, but not the page header. */
export function leafBytes({ key, value }: LeafElement): number {
  return elementBytes + key.length + value.length;
}

export function branchBytes({ key }: BranchElement): number {
  return elementBytes + key.length;
}

/** Writes a leaf page into `target`, which is zeroed and large enough. */
export function writeLeaf(
  target: Buffer,
  header: Omit<PageHeader, 'flags' | 'count'>,
  elements: readonly LeafElement[],
) {
  writePageHeader(target, { ...header, flags: pageFlags.leaf, count: elements.length });
  let at = headerBytes;
  let data = headerBytes + elementBytes * elements.length;
  for (const { flags, key, value } of elements) {
    target.writeUInt32LE(flags, at);
    target.writeUInt32LE(data - at, at + 4);
    target.writeUInt32LE(key.length, at + 8);
    target.writeUInt32LE(value.length, at + 12);
    at += elementBytes;
    data += key.copy(target, data);
    data += value.copy(target, data);
  }
  assert(data <= target.length, 'a leaf page exceeds its buffer');
}

/** Writes a branch page into `target`, which is zeroed and large enough. */
export function writeBranch(
  target: Buffer,
  header: Omit<PageHeader, 'flags' | 'count'>,
  elements: readonly BranchElement[],
) {
  writePageHeader(target, { ...header, flags: pageFlags.branch, count: elements.length });
  let at = headerBytes;
  let data = headerBytes + elementBytes * elements.length;
  for (const { key, child } of elements) {
    target.writeUInt32LE(data - at, at);
    target.writeUInt32LE(key.length, at + 4);
    target.writeBigUInt64LE(BigInt(child), at + 8);
    at += elementBytes;
    data += key.copy(target, data);
  }
  assert(data <= target.length, 'a branch page exceeds its buffer');
}
