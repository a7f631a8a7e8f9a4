// Decodes header blocks to header fields (RFC 7541 section 3). Any violation is a ConnectionError
// COMPRESSION_ERROR, because the tables of the two ends no longer match. A list that exceeds its
// limit is not a violation: the block is decoded to its end and reported as oversized.

import { ConnectionError, ErrorCode } from './error-code.ts';
import { type HeaderField, makeField } from './header-field.ts';
import { type Cursor, readInteger } from './hpack-integer.ts';
import { DynamicTable, staticEntries, staticTable, tableBytesDefault } from './hpack-table.ts';
import { decodeHuffman } from './huffman.ts';

/**
 * Blocks up to this size are remembered: a client that repeats a call repeats its block byte for
 * byte.
 */
const rememberedBytesMax = 128;

/** Largest expansion of a Huffman string: the shortest code has 5 bits. */
const huffmanExpansion = 8 / 5;

export interface DecoderLimits {
  /**
   * Limit for the total field size (name + value + 32) of one list: our
   * SETTINGS_MAX_HEADER_LIST_SIZE.
   */
  readonly headerListBytesMax: number;
}

/** A small buffer for each connection would keep one of Node's whole buffer pools in memory. */
const sharedScratch = Buffer.allocUnsafeSlow(4_096);

export class HpackDecoder {
  /** True if the last list exceeded its limit; then only its first fields were returned. */
  oversized = false;
  readonly #table = new DynamicTable(tableBytesDefault);
  readonly #listBytesMax: number;
  readonly #cursor: Cursor = { source: new Uint8Array(0), at: 0, end: 0 };
  readonly #remembered = new Uint8Array(rememberedBytesMax);
  #rememberedLength = -1;
  #rememberedGeneration = -1;
  #rememberedFields: readonly HeaderField[] = [];

  constructor(limits: DecoderLimits) {
    this.#listBytesMax = limits.headerListBytesMax;
  }

  /**
   * Decodes the complete block `source[start, end)`. A repeated block that leaves the tables as
   * they are returns the same array again, so callers may cache by identity and must not modify it.
   */
  decode(source: Uint8Array, start: number, end: number): readonly HeaderField[] {
    if (this.#isRemembered(source, start, end)) {
      this.oversized = false;
      return this.#rememberedFields;
    }
    const cursor = this.#cursor;
    cursor.source = source;
    cursor.at = start;
    cursor.end = end;
    const fields: HeaderField[] = [];
    let listBytes = 0;
    let repeatable = true;
    this.oversized = false;
    this.#readSizeUpdates(cursor);
    while (cursor.at < end) {
      const first = source[cursor.at]!;
      if ((first & 0xe0) === 0x20) throw compressionError('table size update after a field');
      // A field that is added to the table changes it.
      if ((first & 0xc0) === 0x40) repeatable = false;
      const field = first >= 0x80 ? this.#indexed(readInteger(cursor, 7)) : this.#literal(cursor, first);
      listBytes += field.size;
      if (listBytes <= this.#listBytesMax) fields.push(field);
      else this.oversized = true;
    }
    if (repeatable && !this.oversized) this.#remember(source, start, end, fields);
    return fields;
  }

  /**
   * RFC 7541 section 4.2: allowed only at the beginning of a block, and only up to the size that we
   * announced.
   */
  #readSizeUpdates(cursor: Cursor): void {
    while (cursor.at < cursor.end && (cursor.source[cursor.at]! & 0xe0) === 0x20) {
      const bytes = readInteger(cursor, 5);
      if (bytes > tableBytesDefault) throw compressionError('table size update above the limit');
      this.#table.resize(bytes);
    }
  }

  #indexed(index: number): HeaderField {
    const field = index <= staticEntries ? staticTable[index] : this.#table.get(index - staticEntries);
    if (field === undefined) throw compressionError(`index ${index} is not in the tables`);
    return field;
  }

  /**
   * RFC 7541 section 6.2: 01 adds the field to the table, 0000 does not, 0001 must never be
   * indexed.
   */
  #literal(cursor: Cursor, first: number): HeaderField {
    const adds = first >= 0x40;
    const nameIndex = readInteger(cursor, adds ? 6 : 4);
    const name = nameIndex === 0 ? this.#string(cursor) : this.#indexed(nameIndex).name;
    const value = this.#string(cursor);
    const field = makeField(name, value, (first & 0xf0) === 0x10);
    if (adds) this.#table.add(field);
    return field;
  }

  #string(cursor: Cursor): string {
    const huffman = cursor.at < cursor.end && cursor.source[cursor.at]! >= 0x80;
    const length = readInteger(cursor, 7);
    const start = cursor.at;
    if (length > cursor.end - start) throw compressionError('string longer than its block');
    cursor.at += length;
    if (!huffman) return latin1(cursor.source, start, cursor.at);
    const expanded = Math.ceil(length * huffmanExpansion);
    const scratch = expanded > sharedScratch.length ? Buffer.allocUnsafe(expanded) : sharedScratch;
    const written = decodeHuffman(cursor.source, start, cursor.at, scratch);
    if (written < 0) throw compressionError('malformed Huffman string');
    return scratch.toString('latin1', 0, written);
  }

  #isRemembered(source: Uint8Array, start: number, end: number): boolean {
    if (end - start !== this.#rememberedLength || this.#table.generation !== this.#rememberedGeneration) return false;
    // The block may have a token in a field that must not be indexed. So that nobody can guess it
    // byte by byte, comparing takes the same time for all blocks of this length.
    let difference = 0;
    for (let index = 0; index < this.#rememberedLength; index++) {
      difference |= source[start + index]! ^ this.#remembered[index]!;
    }
    return difference === 0;
  }

  #remember(source: Uint8Array, start: number, end: number, fields: readonly HeaderField[]): void {
    if (end - start > rememberedBytesMax) return;
    this.#rememberedLength = end - start;
    for (let index = 0; index < this.#rememberedLength; index++) this.#remembered[index] = source[start + index]!;
    this.#rememberedGeneration = this.#table.generation;
    this.#rememberedFields = fields;
  }
}

function latin1(source: Uint8Array, start: number, end: number): string {
  return Buffer.from(source.buffer, source.byteOffset + start, end - start).toString('latin1');
}

function compressionError(reason: string): ConnectionError {
  return new ConnectionError(ErrorCode.COMPRESSION_ERROR, `header block: ${reason}`);
}
