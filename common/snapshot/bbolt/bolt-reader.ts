// Reads a bbolt file without trusting its content: every page id, length and order is checked
// before it is used, each page is visited once, and errors name the page. Only one path from the
// root to a leaf is in memory.

import {
  type BranchElement,
  bucketFlag,
  bucketHeaderBytes,
  decodeMeta,
  elementBytes,
  headerBytes,
  type Meta,
  metaBytes,
  pageFlags,
  readPageHeader,
} from './page.ts';
import { type RandomAccess, windowed } from './random-access.ts';

/** The file contradicts itself, or is not a bbolt file. The message names the file and the page. */
export class BoltDamaged extends Error {
  override readonly name = 'BoltDamaged';
}

export interface BoltRow {
  readonly key: Buffer;
  readonly value: Buffer;
}

export interface BoltBucket {
  readonly name: Buffer;
  /** Page id of the root; 0 for an inline bucket. */
  readonly root: number;
  readonly inline: Buffer | undefined;
}

/** Limit for a run of pages, which is held in memory; etcd's largest rows are a few MiB. */
const runBytesMax = 256 * 1024 * 1024;
/** Even a tree of 2^48 rows is less deep. */
const depthMax = 24;
/** etcd has ten buckets. */
const bucketsMax = 1_024;

interface Page {
  readonly id: number;
  /** `page 17`, or the location of an inline page. */
  readonly place: string;
  readonly isLeaf: boolean;
  readonly count: number;
  readonly bytes: Buffer;
}

interface Leaf {
  readonly place: string;
  readonly rows: readonly (BoltRow & { readonly flags: number })[];
}

export class BoltReader {
  readonly #source: RandomAccess;
  readonly #meta: Meta;
  readonly #pages: number;
  /**
   * Pages that belong to a bucket; if a second bucket refers to one of them, the file is damaged.
   */
  readonly #claimed: PageSet;

  /** Throws BoltDamaged. */
  static async open(source: RandomAccess): Promise<BoltReader> {
    const access = windowed(source);
    return new BoltReader(access, await readMeta(access));
  }

  private constructor(source: RandomAccess, meta: Meta) {
    this.#source = source;
    this.#meta = meta;
    const { pageSize, highWaterMark } = meta;
    if (highWaterMark * BigInt(pageSize) > BigInt(source.size)) {
      throw this.#damaged(
        'the file',
        `has ${source.size} bytes, but its pages reach to byte ${highWaterMark * BigInt(pageSize)}: it is cut short`,
      );
    }
    this.#pages = Number(highWaterMark);
    this.#claimed = new PageSet(this.#pages);
  }

  /** Bytes up to the high-water mark; this is what etcd's snapshots contain. */
  get size(): number {
    return this.#pages * this.#meta.pageSize;
  }

  /** Reads the top-level buckets, and forgets which pages were visited. Throws BoltDamaged. */
  async buckets(): Promise<readonly BoltBucket[]> {
    this.#claimed.clear();
    const buckets: BoltBucket[] = [];
    for await (const { place, rows } of this.#leaves(this.#pageId(this.#meta.root, 'the root bucket'))) {
      for (const { key, value, flags } of rows) {
        if ((flags & bucketFlag) === 0) throw this.#damaged(place, `has a key outside of any bucket`);
        buckets.push(this.#bucket(key, value, place));
        if (buckets.length > bucketsMax) throw this.#damaged(place, `more than ${bucketsMax} buckets`);
      }
    }
    return buckets;
  }

  /**
   * The rows of a bucket in key order, one leaf at a time. Read each bucket only once after
   * `buckets`. Throws BoltDamaged.
   */
  async *rows(bucket: BoltBucket): AsyncGenerator<readonly BoltRow[]> {
    const leaves = bucket.inline === undefined ? this.#leaves(bucket.root) : [this.#inlineLeaf(bucket)];
    for await (const { place, rows } of leaves) {
      const nested = rows.find(({ flags }) => flags !== 0);
      if (nested !== undefined) throw this.#damaged(place, `has a nested bucket in the bucket "${bucket.name}"`);
      if (rows.length > 0) yield rows;
    }
  }

  /**
   * Visits leaves from left to right. Uses an explicit path, so that a tree that is too deep causes
   * an error, not a stack overflow.
   */
  async *#leaves(root: number): AsyncGenerator<Leaf> {
    let lastKey: Buffer | undefined;
    const path: { readonly place: string; readonly children: readonly BranchElement[]; next: number }[] = [];
    let page: Page | undefined = await this.#page(root, 'a bucket');
    while (page !== undefined) {
      if (page.isLeaf) {
        const leaf = this.#leaf(page);
        lastKey = this.#checkOrder(leaf, path.at(-1), lastKey);
        yield leaf;
      } else {
        if (path.length >= depthMax) throw this.#damaged(page.place, `is deeper than ${depthMax} levels`);
        path.push({ place: page.place, children: this.#children(page), next: 0 });
      }
      while (path.length > 0 && path.at(-1)!.next === path.at(-1)!.children.length) path.pop();
      const branch = path.at(-1);
      page = branch === undefined ? undefined : await this.#page(branch.children[branch.next++]!.child, branch.place);
    }
  }

  /**
   * Checks that keys ascend within and across leaves, and are not less than the branch says.
   * Returns the last key.
   */
  #checkOrder(
    { place, rows }: Leaf,
    branch: { readonly children: readonly BranchElement[]; readonly next: number } | undefined,
    lastKey: Buffer | undefined,
  ): Buffer | undefined {
    let last = lastKey;
    for (const { key } of rows) {
      if (last !== undefined && Buffer.compare(last, key) >= 0) {
        throw this.#damaged(place, `key ${shown(key)} does not follow ${shown(last)}`);
      }
      last = key;
    }
    const first = rows[0]?.key;
    const least = branch?.children[branch.next - 1]?.key;
    if (first !== undefined && least !== undefined && Buffer.compare(first, least) < 0) {
      throw this.#damaged(
        place,
        `key ${shown(first)} is below ${shown(least)}, the lowest key according to its branch`,
      );
    }
    // Copy the key: the leaf's memory may be a window that will be reused.
    return last === undefined ? undefined : Buffer.from(last);
  }

  #pageId(id: bigint, referrer: string): number {
    if (id < 2n || id >= this.#meta.highWaterMark) {
      throw this.#damaged(referrer, `refers to page ${id}, of ${this.#meta.highWaterMark} pages`);
    }
    return Number(id);
  }

  async #page(id: number, referrer: string): Promise<Page> {
    const { pageSize } = this.#meta;
    const place = `page ${id}`;
    const head = await this.#source.read(id * pageSize, pageSize);
    const header = readPageHeader(head);
    if (header.id !== BigInt(id)) throw this.#damaged(place, `claims to be page ${header.id}`);
    if (header.flags !== pageFlags.branch && header.flags !== pageFlags.leaf) {
      throw this.#damaged(
        place,
        `is neither branch nor leaf (flags ${header.flags.toString(16)}), but ${referrer} refers to it`,
      );
    }
    const run = header.overflow + 1;
    if (id + run > this.#pages) throw this.#damaged(place, `extends to page ${id + run - 1}, of ${this.#pages} pages`);
    if (run * pageSize > runBytesMax) throw this.#damaged(place, `has ${run} pages, more than ${runBytesMax} bytes`);
    if (!this.#claimed.add(id, run)) throw this.#damaged(place, `is referenced twice, the second time by ${referrer}`);
    const bytes = run === 1 ? head : await this.#source.read(id * pageSize, run * pageSize);
    return { id, place, isLeaf: header.flags === pageFlags.leaf, count: header.count, bytes };
  }

  #children({ id, place, count, bytes }: Page): readonly BranchElement[] {
    if (count === 0) throw this.#damaged(place, 'is a branch without children');
    const children: BranchElement[] = [];
    for (let i = 0; i < count; i++) {
      const at = this.#elementAt(bytes, i, place);
      const key = this.#part(bytes, at + bytes.readUInt32LE(at), bytes.readUInt32LE(at + 4), { place, element: i });
      const child = this.#pageId(bytes.readBigUInt64LE(at + 8), place);
      if (child === id) throw this.#damaged(place, 'refers to itself');
      children.push({ key, child });
    }
    return children;
  }

  #leaf({ place, count, bytes }: Page): Leaf {
    const rows: (BoltRow & { flags: number })[] = [];
    for (let i = 0; i < count; i++) {
      const at = this.#elementAt(bytes, i, place);
      const keyAt = at + bytes.readUInt32LE(at + 4);
      const keyBytes = bytes.readUInt32LE(at + 8);
      const key = this.#part(bytes, keyAt, keyBytes, { place, element: i });
      const value = this.#part(bytes, keyAt + keyBytes, bytes.readUInt32LE(at + 12), { place, element: i });
      if (keyBytes === 0) throw this.#damaged(place, `element ${i} has no key`);
      rows.push({ flags: bytes.readUInt32LE(at), key, value });
    }
    return { place, rows };
  }

  #elementAt(bytes: Buffer, index: number, place: string): number {
    const at = headerBytes + index * elementBytes;
    if (at + elementBytes > bytes.length) throw this.#damaged(place, `has no room for its element ${index}`);
    return at;
  }

  #part(bytes: Buffer, from: number, length: number, { place, element }: { place: string; element: number }): Buffer {
    if (from + length > bytes.length) throw this.#damaged(place, `element ${element} reaches beyond the page`);
    return bytes.subarray(from, from + length);
  }

  /** Copies names and inline pages, because they are kept while other pages are read. */
  #bucket(key: Buffer, value: Buffer, place: string): BoltBucket {
    const name = Buffer.from(key);
    if (value.length < bucketHeaderBytes) throw this.#damaged(place, `the bucket "${name}" has no header`);
    const root = value.readBigUInt64LE(0);
    if (root !== 0n) return { name, root: this.#pageId(root, `the bucket "${name}"`), inline: undefined };
    if (value.length < bucketHeaderBytes + headerBytes) {
      throw this.#damaged(place, `the bucket "${name}" has neither page nor rows`);
    }
    return { name, root: 0, inline: Buffer.from(value.subarray(bucketHeaderBytes)) };
  }

  #inlineLeaf({ name, inline }: BoltBucket): Leaf {
    const place = `the inline page of the bucket "${name}"`;
    const { flags, count } = readPageHeader(inline!);
    if (flags !== pageFlags.leaf) throw this.#damaged(place, `is not a leaf (flags ${flags.toString(16)})`);
    const leaf = this.#leaf({ id: 0, place, isLeaf: true, count, bytes: inline! });
    this.#checkOrder(leaf, undefined, undefined);
    return leaf;
  }

  #damaged(place: string, problem: string): BoltDamaged {
    return new BoltDamaged(`${this.#source.name}: ${place} ${problem}`);
  }
}

function shown(key: Buffer): string {
  return key.length > 40 ? `${key.toString('hex', 0, 40)}…` : key.toString('hex');
}

/**
 * The newer of the two valid metas. If the first one is invalid, the page size is unknown, and so
 * is the second one's position.
 */
async function readMeta(source: RandomAccess): Promise<Meta> {
  const first = await metaAt(source, 0);
  const metas: Meta[] = typeof first === 'string' ? [] : [first];
  const sizes = typeof first === 'string' ? [512, 1024, 2048, 4096, 8192, 16_384, 32_768, 65_536] : [first.pageSize];
  for (const size of sizes) {
    const second = await metaAt(source, size);
    if (typeof second !== 'string' && second.pageSize === size) metas.push(second);
  }
  const newest = metas.reduce<Meta | undefined>(
    (best, meta) => (best === undefined || meta.transaction > best.transaction ? meta : best),
    undefined,
  );
  if (newest === undefined) {
    throw new BoltDamaged(
      `${source.name}: page 0: ${first}, and page 1 is not valid either: not a bbolt file, or a damaged one`,
    );
  }
  return newest;
}

async function metaAt(source: RandomAccess, position: number): Promise<Meta | string> {
  if (position + headerBytes + metaBytes > source.size) return 'the file is too short';
  return decodeMeta((await source.read(position, headerBytes + metaBytes)).subarray(headerBytes));
}

/** The visited pages, with one bit per page. */
class PageSet {
  readonly #bits: Uint8Array;

  constructor(pages: number) {
    this.#bits = new Uint8Array(Math.ceil(pages / 8));
  }

  /** Returns false if one of the pages is already in the set. */
  add(first: number, count: number): boolean {
    for (let id = first; id < first + count; id++) {
      const bit = 1 << (id & 7);
      if ((this.#bits[id >> 3]! & bit) !== 0) return false;
      this.#bits[id >> 3]! |= bit;
    }
    return true;
  }

  clear(): void {
    this.#bits.fill(0);
  }
}
