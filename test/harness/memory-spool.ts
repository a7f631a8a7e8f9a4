// A spool in memory that records whether it was closed, and a bbolt file that a test writes and
// reads.

import type { RandomAccess } from '../../common/snapshot/bbolt/random-access.ts';
import type { Spool } from '../../server/storage/spool.ts';

export class MemorySpool implements Spool, RandomAccess {
  readonly name = 'memory';
  bytes = Buffer.alloc(0);
  closed = false;

  static of(bytes: Buffer): MemorySpool {
    const spool = new MemorySpool();
    spool.bytes = Buffer.from(bytes);
    return spool;
  }

  get size(): number {
    return this.bytes.length;
  }

  async write(position: number, bytes: Buffer): Promise<void> {
    const end = position + bytes.length;
    if (end > this.bytes.length) this.bytes = Buffer.concat([this.bytes, Buffer.alloc(end - this.bytes.length)]);
    bytes.copy(this.bytes, position);
  }

  async read(position: number, length: number): Promise<Buffer> {
    if (position < 0 || position + length > this.bytes.length)
      throw new Error(`memory ends before byte ${position + length}`);
    return this.bytes.subarray(position, position + length);
  }

  async close(): Promise<void> {
    this.closed = true;
  }
}
