// Writes a bbolt file from rows in key order. Pages are filled and written from the leaves up, so
// only one page per level is in memory. Buckets are written one after another and cannot be nested.
// The file has no free pages; bbolt opens it like one of its own.

import { assert } from '../../runtime/assert.ts';
import {
  bucketFlag,
  bucketHeaderBytes,
  encodeMeta,
  headerBytes,
  metaBytes,
  pageFlags,
  writePageHeader,
} from './page.ts';
import { TreeWriter } from './tree-writer.ts';

/**
 * The destination of the file. Pages are written in order, except the first two, which come last.
 */
export interface PageSink {
  write(position: number, bytes: Buffer): Promise<void>;
}

export const writtenPageSize = 4096;
/** Bytes that are collected before they are written to the sink. */
const chunkBytes = 1024 * 1024;
const firstPage = 2;

export interface BucketWriter {
  /**
   * Keys must not be empty and must be in strictly ascending order. The buffers must not change
   * afterwards.
   */
  put(key: Buffer, value: Buffer): void;
}

export class BoltWriter {
  readonly #sink: PageSink;
  #nextPage = firstPage;
  #written = firstPage * writtenPageSize;
  #chunks: Buffer[] = [];
  #chunkBytes = 0;
  readonly #buckets: { readonly name: Buffer; readonly value: Buffer }[] = [];
  #open: { readonly name: Buffer; readonly tree: TreeWriter } | undefined;

  constructor(sink: PageSink) {
    this.#sink = sink;
  }

  /** Bytes that are waiting for `flush`. */
  get pendingBytes(): number {
    return this.#chunkBytes;
  }

  /** Starts a bucket; the previous one is complete. */
  bucket(name: string): BucketWriter {
    this.#closeBucket();
    const bytes = Buffer.from(name, 'utf8');
    assert(bytes.length > 0 && !this.#buckets.some((other) => other.name.equals(bytes)), `a second bucket "${name}"`);
    const tree = new TreeWriter(writtenPageSize, (run) => this.#append(run));
    this.#open = { name: bytes, tree };
    return { put: (key, value) => tree.put({ flags: 0, key, value }) };
  }

  /** Writes complete chunks to the sink. Call it often enough to keep `pendingBytes` bounded. */
  async flush(): Promise<void> {
    if (this.#chunkBytes >= chunkBytes) await this.#writeChunks();
  }

  /** Completes the file. Returns its length in bytes. */
  async finish(): Promise<number> {
    this.#closeBucket();
    const root = new TreeWriter(writtenPageSize, (run) => this.#append(run));
    const sorted = this.#buckets.sort((a, b) => Buffer.compare(a.name, b.name));
    for (const { name, value } of sorted) root.put({ flags: bucketFlag, key: name, value });
    const rootPage = root.finish();
    const freelist = this.#append((id) => {
      const page = Buffer.alloc(writtenPageSize);
      writePageHeader(page, { id: BigInt(id), flags: pageFlags.freelist, count: 0, overflow: 0 });
      return page;
    });
    await this.#writeChunks();
    const metas = [0, 1].map((id) => this.#metaPage(id, rootPage, freelist));
    await this.#sink.write(0, Buffer.concat(metas));
    return this.#nextPage * writtenPageSize;
  }

  #closeBucket(): void {
    const open = this.#open;
    if (open === undefined) return;
    this.#open = undefined;
    // A small bucket is stored in its parent's leaf (in bbolt, up to a quarter of a page).
    const inline = open.tree.takeInline(writtenPageSize / 4);
    const header = Buffer.alloc(bucketHeaderBytes);
    if (inline === undefined) header.writeBigUInt64LE(BigInt(open.tree.finish()), 0);
    this.#buckets.push({ name: open.name, value: inline === undefined ? header : Buffer.concat([header, inline]) });
  }

  /** Appends a run of pages, created for the id that it receives. Returns the id. */
  #append(make: (id: number) => Buffer): number {
    const id = this.#nextPage;
    const run = make(id);
    assert(run.length % writtenPageSize === 0, 'pages are written whole');
    this.#nextPage += run.length / writtenPageSize;
    this.#chunks.push(run);
    this.#chunkBytes += run.length;
    return id;
  }

  async #writeChunks(): Promise<void> {
    if (this.#chunkBytes === 0) return;
    const bytes = this.#chunks.length === 1 ? this.#chunks[0]! : Buffer.concat(this.#chunks, this.#chunkBytes);
    this.#chunks = [];
    this.#chunkBytes = 0;
    const position = this.#written;
    this.#written += bytes.length;
    await this.#sink.write(position, bytes);
  }

  /**
   * Both metas refer to the same tree; bbolt writes the next transaction's meta to the page of the
   * older one.
   */
  #metaPage(id: number, root: number, freelist: number): Buffer {
    const page = Buffer.alloc(writtenPageSize);
    writePageHeader(page, { id: BigInt(id), flags: pageFlags.meta, count: 0, overflow: 0 });
    const meta = encodeMeta({
      pageSize: writtenPageSize,
      root: BigInt(root),
      freelist: BigInt(freelist),
      highWaterMark: BigInt(this.#nextPage),
      transaction: BigInt(id === 0 ? 2 : 1),
    });
    assert(meta.length === metaBytes, 'a meta has 64 bytes');
    meta.copy(page, headerBytes);
    return page;
  }
}
