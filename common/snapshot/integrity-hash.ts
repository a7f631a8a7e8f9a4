// The SHA-256 at the end of a snapshot file. Maintenance.Snapshot appends it; a file copied out of
// etcd's data directory does not have it. Like etcd, this distinguishes the two by length: pages
// are multiples of 512 bytes.

import { createHash } from 'node:crypto';
import type { RandomAccess } from './bbolt/random-access.ts';

export const hashBytes = 32;
const sectorBytes = 512;
const chunkBytes = 1024 * 1024;

export function hasHash(size: number): boolean {
  return size % sectorBytes === hashBytes;
}

/** The file's content without the hash. */
export function withoutHash(file: RandomAccess): RandomAccess {
  if (!hasHash(file.size)) return file;
  return { name: file.name, size: file.size - hashBytes, read: (position, length) => file.read(position, length) };
}

/** Rejects a file whose hash is missing or wrong, with etcd's messages. */
export async function checkHash(file: RandomAccess): Promise<void> {
  if (!hasHash(file.size)) throw new Error('snapshot missing hash but --skip-hash-check=false');
  const end = file.size - hashBytes;
  const hash = createHash('sha256');
  for (let at = 0; at < end; at += chunkBytes) hash.update(await file.read(at, Math.min(chunkBytes, end - at)));
  const actual = hash.digest();
  const expected = await file.read(end, hashBytes);
  if (!actual.equals(expected)) throw new Error(`expected sha256 ${goBytes(expected)}, got ${goBytes(actual)}`);
}

/** Formatted as Go prints a byte slice. */
function goBytes(bytes: Buffer): string {
  return `[${[...bytes].join(' ')}]`;
}
