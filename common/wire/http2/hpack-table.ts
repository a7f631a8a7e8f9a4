// The tables that HPACK refers to (RFC 7541 section 2.3): the static one of appendix A, and the
// dynamic one of each direction of a connection. Encoder and decoder share this code.

import { type HeaderField, makeField } from './header-field.ts';

/** Names of the entries 17-61, whose values are empty. */
const namesWithoutValue = `
  accept-language accept-ranges accept access-control-allow-origin age allow authorization
  cache-control content-disposition content-encoding content-language content-length
  content-location content-range content-type cookie date etag expect expires from host if-match
  if-modified-since if-none-match if-range if-unmodified-since last-modified link location
  max-forwards proxy-authenticate proxy-authorization range referer refresh retry-after server
  set-cookie strict-transport-security transfer-encoding user-agent vary via www-authenticate
`
  .trim()
  .split(/\s+/);

const statics: readonly (readonly [string, string])[] = [
  [':authority', ''],
  [':method', 'GET'],
  [':method', 'POST'],
  [':path', '/'],
  [':path', '/index.html'],
  [':scheme', 'http'],
  [':scheme', 'https'],
  ...['200', '204', '206', '304', '400', '404', '500'].map((status) => [':status', status] as const),
  ['accept-charset', ''],
  ['accept-encoding', 'gzip, deflate'],
  ...namesWithoutValue.map((name) => [name, ''] as const),
];

/** Entries 1-61 of RFC 7541 appendix A; index 0 is not used. */
export const staticTable: readonly (HeaderField | undefined)[] = [
  undefined,
  ...statics.map(([name, value]) => makeField(name, value)),
];
export const staticEntries = 61;

/** Default of SETTINGS_HEADER_TABLE_SIZE (RFC 9113 section 6.5.2). */
export const tableBytesDefault = 4096;

/** Most connections have only a few entries, and a server may have thousands of connections. */
const slotsMin = 16;

/**
 * First in, first out, with a size limit. Entry 1 is the newest. Example: after adding `a: 1` and
 * then `b: 2`, `get(1)` is `b: 2` and `get(2)` is `a: 1`; if the table is reduced to 40 bytes, only
 * `b: 2` (34 bytes) remains.
 */
export class DynamicTable {
  /**
   * Number of entries ever added; entry number n (counted from 1) has the index `inserted - n + 1`.
   */
  inserted = 0;
  /** Changes whenever the table does: references to entries are valid within one generation. */
  generation = 0;
  /** Current number of entries. */
  count = 0;
  bytes = 0;
  bytesMax: number;
  /** A ring whose length is a power of two; it doubles when it is full, so `bytesMax` bounds it. */
  #ring = new Array<HeaderField | undefined>(slotsMin).fill(undefined);
  #mask = slotsMin - 1;

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax;
  }

  get(index: number): HeaderField | undefined {
    if (index < 1 || index > this.count) return undefined;
    return this.#ring[(this.inserted - index) & this.#mask];
  }

  /**
   * RFC 7541 section 4.4: evicts entries first; a field larger than the whole table empties it,
   * which is not an error.
   */
  add(field: HeaderField): void {
    this.generation++;
    this.#evictTo(this.bytesMax - field.size);
    if (field.size > this.bytesMax) return;
    if (this.count === this.#ring.length) this.#grow();
    this.inserted++;
    this.#ring[(this.inserted - 1) & this.#mask] = field;
    this.count++;
    this.bytes += field.size;
  }

  /** RFC 7541 section 4.3. `bytesMax` must not exceed the size that the table was created with. */
  resize(bytesMax: number): void {
    this.generation++;
    this.bytesMax = bytesMax;
    this.#evictTo(bytesMax);
  }

  #grow(): void {
    const ring = new Array<HeaderField | undefined>(this.#ring.length * 2).fill(undefined);
    const mask = ring.length - 1;
    for (let at = this.inserted - this.count; at < this.inserted; at++) ring[at & mask] = this.#ring[at & this.#mask];
    this.#ring = ring;
    this.#mask = mask;
  }

  #evictTo(bytes: number): void {
    while (this.count > 0 && this.bytes > bytes) {
      const slot = (this.inserted - this.count) & this.#mask;
      this.bytes -= this.#ring[slot]!.size;
      this.#ring[slot] = undefined;
      this.count--;
    }
  }
}
