// Builds one B+tree bottom-up from elements in key order. A leaf is written when the next element
// does not fit, and its first key goes to the branch above, which works in the same way. Elements
// larger than a page get their own run of pages.

import { assert } from '../../runtime/assert.ts';
import {
  type BranchElement,
  branchBytes,
  headerBytes,
  type LeafElement,
  leafBytes,
  writeBranch,
  writeLeaf,
} from './page.ts';

/** Appends a run of whole pages, created for the id of its first page. Returns that id. */
export type AppendPages = (make: (id: number) => Buffer) => number;

/** bbolt's limits (MaxKeySize, MaxValueSize). */
const keyBytesMax = 32_768;
const valueBytesMax = 2 ** 31 - 2;

interface Level {
  elements: BranchElement[];
  bytes: number;
}

export class TreeWriter {
  readonly #pageSize: number;
  readonly #append: AppendPages;
  #leaf: LeafElement[] = [];
  #leafBytes = headerBytes;
  #lastKey: Buffer | undefined;
  /** Branches, lowest level first. */
  readonly #levels: Level[] = [];

  constructor(pageSize: number, append: AppendPages) {
    this.#pageSize = pageSize;
    this.#append = append;
  }

  put(element: LeafElement): void {
    const { key, value } = element;
    assert(key.length > 0 && key.length <= keyBytesMax, `a bbolt key of ${key.length} bytes`);
    assert(value.length <= valueBytesMax, `a bbolt value of ${value.length} bytes`);
    const ascends = this.#lastKey === undefined || Buffer.compare(this.#lastKey, key) < 0;
    assert(ascends, `bbolt keys out of order: ${key.toString('hex')} after ${this.#lastKey?.toString('hex')}`);
    this.#lastKey = key;
    const bytes = leafBytes(element);
    if (this.#leaf.length > 0 && this.#leafBytes + bytes > this.#pageSize) this.#writeLeaf();
    this.#leaf.push(element);
    this.#leafBytes += bytes;
  }

  /**
   * Returns everything as one page to be stored inside a bucket's value, or undefined if it is too
   * large. If it succeeds, the tree is finished.
   */
  takeInline(bytesMax: number): Buffer | undefined {
    if (this.#levels.length > 0 || this.#leafBytes > bytesMax) return undefined;
    const page = Buffer.alloc(this.#leafBytes);
    writeLeaf(page, { id: 0n, overflow: 0 }, this.#leaf);
    return page;
  }

  /** Writes the remaining pages. Returns the root's page id. */
  finish(): number {
    if (this.#levels.length === 0) return this.#appendLeaf(this.#leaf);
    if (this.#leaf.length > 0) this.#writeLeaf();
    for (let depth = 0; ; depth++) {
      const { elements } = this.#levels[depth]!;
      const isTop = depth === this.#levels.length - 1;
      if (isTop && elements.length === 1) return elements[0]!.child;
      this.#writeBranch(depth, elements.length);
    }
  }

  #writeLeaf(): void {
    const elements = this.#leaf;
    this.#leaf = [];
    this.#leafBytes = headerBytes;
    this.#addChild(0, { key: elements[0]!.key, child: this.#appendLeaf(elements) });
  }

  #addChild(depth: number, element: BranchElement): void {
    this.#levels[depth] ??= { elements: [], bytes: headerBytes };
    const level = this.#levels[depth];
    level.elements.push(element);
    level.bytes += branchBytes(element);
    // Keep the last two, so that the last branch of a level never has a single child. A branch with
    // a few long keys may exceed a page.
    if (level.bytes > this.#pageSize && level.elements.length > 3) this.#writeBranch(depth, level.elements.length - 2);
  }

  #writeBranch(depth: number, count: number): void {
    const level = this.#levels[depth]!;
    const elements = level.elements.slice(0, count);
    level.elements = level.elements.slice(count);
    level.bytes = level.elements.reduce((sum, element) => sum + branchBytes(element), headerBytes);
    const child = this.#appendRun(
      elements.reduce((sum, element) => sum + branchBytes(element), headerBytes),
      (page, header) => writeBranch(page, header, elements),
    );
    this.#addChild(depth + 1, { key: elements[0]!.key, child });
  }

  #appendLeaf(elements: readonly LeafElement[]): number {
    return this.#appendRun(
      elements.reduce((sum, element) => sum + leafBytes(element), headerBytes),
      (page, header) => writeLeaf(page, header, elements),
    );
  }

  #appendRun(bytes: number, write: (page: Buffer, header: { id: bigint; overflow: number }) => void): number {
    const pages = Math.ceil(bytes / this.#pageSize);
    return this.#append((id) => {
      const run = Buffer.alloc(pages * this.#pageSize);
      write(run, { id: BigInt(id), overflow: pages - 1 });
      return run;
    });
  }
}
