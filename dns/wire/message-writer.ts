// Encodes a response without its OPT record: header, question, and records with name compression
// (RFC 1035 section 4.1.4). Each record is written completely or not at all. All answers use one
// writer with one buffer, because encoding is synchronous. SRV targets are not compressed, as RFC
// 2782 requires and some versions of Go's resolver enforced (etcd-io/etcd#11376).
//
// Records in ANSWER can be reordered later (rotation.ts), because they point only to the question.
// Glue may point to them, and the writer records the positions of these pointers.

import { type Name, root } from './name.ts';
import { classIn, headerOctets, type Rcode, tcpOctetsMax } from './protocol.ts';
import type { RecordData, ResourceRecord } from './record.ts';

export type Section = 'answer' | 'authority' | 'additional';

const countOffsets = { answer: 6, authority: 8, additional: 10 } as const;

/** Pointers have 14 bits. */
const pointerOffsetMax = 0x3fff;

/**
 * The last record may start just below the limit, and has an owner, the fixed fields and up to 64
 * KiB of data after that.
 */
const bufferOctets = 2 * tcpOctetsMax + 512;

export const authoritativeBit = 0x04;
export const truncatedBit = 0x02;
const responseBit = 0x80;

export interface MessageOptions {
  readonly octetsMax: number;
  /** False if ANSWER is longer than pointers can reach; glue does not point there then either. */
  readonly pointsToAnswers: boolean;
}

export class MessageWriter {
  readonly #buffer = Buffer.alloc(bufferOctets);
  /** The name in the question. Pointers to it and to its parents are always possible. */
  #asked: Name = root;
  /** Offsets of the names after the question to which pointers are possible. */
  readonly #offsets = new Map<Name, number>();
  /** Names added by the current record; removed again if it does not fit. */
  #added: Name[] = [];
  #section: Section = 'answer';
  #questionEnd = 0;
  #answersEnd = 0;
  #pointers: number[] = [];
  #length = 0;
  #octetsMax = 0;
  #pointsToAnswers = true;

  /** Starts a message with id 0, QR and AA set, and one question. */
  begin(question: { readonly name: Name; readonly type: number }, rcode: Rcode, options: MessageOptions): void {
    // Clearing allocates a table, even for an empty map.
    if (this.#offsets.size > 0) this.#offsets.clear();
    this.#asked = question.name;
    this.#octetsMax = options.octetsMax;
    this.#pointsToAnswers = options.pointsToAnswers;
    this.#section = 'answer';
    this.#pointers = [];
    this.#buffer.fill(0, 0, headerOctets);
    this.#buffer[2] = responseBit | authoritativeBit;
    this.#buffer[3] = rcode & 0x0f;
    this.#buffer[5] = 1;
    this.#length = headerOctets;
    for (let at = 0; at < question.name.length;) at = this.#label(question.name, at);
    this.#buffer[this.#length++] = 0;
    this.#uint16(question.type);
    this.#uint16(classIn);
    this.#questionEnd = this.#length;
    this.#answersEnd = this.#length;
  }

  get length(): number {
    return this.#length;
  }

  /** The positions of pointers into ANSWER. */
  get pointers(): readonly number[] {
    return this.#pointers;
  }

  /**
   * Appends the record. If the message would become too long, leaves it unchanged and returns
   * false. `octetsOwed` must stay free after the record.
   */
  append(section: Section, { name, type, ttl, data }: ResourceRecord, octetsOwed = 0): boolean {
    const start = this.#length;
    const pointers = this.#pointers.length;
    this.#section = section;
    this.#added = [];
    this.#name(name);
    this.#uint16(type);
    this.#uint16(classIn);
    this.#uint32(ttl);
    const lengthAt = this.#length;
    this.#length += 2;
    this.#data(data);
    if (this.#length + octetsOwed > this.#octetsMax) {
      for (const added of this.#added) this.#offsets.delete(added);
      this.#pointers.length = pointers;
      this.#length = start;
      return false;
    }
    this.#buffer.writeUInt16BE(this.#length - lengthAt - 2, lengthAt);
    const countAt = countOffsets[section];
    this.#buffer.writeUInt16BE(this.#buffer.readUInt16BE(countAt) + 1, countAt);
    if (section === 'answer') this.#answersEnd = this.#length;
    return true;
  }

  /** The size of an address record in ADDITIONAL whose owner is a name in ANSWER. */
  glueOctets({ name, data }: ResourceRecord): number {
    const owner = this.#pointsToAnswers ? 2 : this.#octetsOf(name);
    return owner + 10 + (data.kind === 'octets' ? data.octets.length : 0);
  }

  setTruncated(): void {
    this.#buffer[2]! |= truncatedBit;
  }

  /** Returns the current message as latin1 text. */
  finish(): string {
    return this.#buffer.toString('latin1', 0, this.#length);
  }

  #data(data: RecordData): void {
    switch (data.kind) {
      case 'octets':
        data.octets.copy(this.#buffer, this.#length);
        this.#length += data.octets.length;
        return;
      case 'name':
        this.#name(data.target);
        return;
      case 'srv':
        this.#uint16(data.priority);
        this.#uint16(data.weight);
        this.#uint16(data.port);
        this.#nameInFull(data.target);
        return;
      case 'soa':
        this.#name(data.primary);
        this.#name(data.mailbox);
        this.#uint32(data.serial);
        this.#uint32(data.refresh);
        this.#uint32(data.retry);
        this.#uint32(data.expire);
        this.#uint32(data.minimum);
    }
  }

  /** Writes the name, with a pointer for its longest known suffix. */
  #name(name: Name): void {
    const start = this.#length;
    for (let at = 0; at < name.length; at = this.#label(name, at)) {
      const offset = this.#target(name, at);
      if (offset === undefined) continue;
      if (offset >= this.#questionEnd && offset < this.#answersEnd) this.#pointers.push(this.#length);
      this.#uint16(0xc000 | offset);
      if (at > 0) this.#remember(name, start);
      return;
    }
    this.#buffer[this.#length++] = 0;
    this.#remember(name, start);
  }

  #nameInFull(name: Name): void {
    this.#remember(name, this.#length);
    for (let at = 0; at < name.length;) at = this.#label(name, at);
    this.#buffer[this.#length++] = 0;
  }

  /** The offset to which the current record may point for the end of `name` from `at` on. */
  #target(name: Name, at: number): number | undefined {
    const offset = this.#inQuestion(name, at);
    if (offset !== undefined || this.#section === 'answer' || this.#offsets.size === 0) return offset;
    return this.#offsets.get(name.slice(at));
  }

  /** The offset of the end of `name` from `at` on, if that is the question or a parent of it. */
  #inQuestion(name: Name, at: number): number | undefined {
    const asked = this.#asked;
    const cut = asked.length - (name.length - at);
    let start = 0;
    while (start < cut) start += 1 + asked.charCodeAt(start);
    if (start !== cut) return undefined;
    for (let index = at; index < name.length; index++) {
      if (name.charCodeAt(index) !== asked.charCodeAt(start++)) return undefined;
    }
    return headerOctets + cut;
  }

  #remember(name: Name, offset: number): void {
    // Nothing points to the names in an SOA record.
    if (this.#section === 'authority' || (this.#section === 'answer' && !this.#pointsToAnswers)) return;
    if (offset > pointerOffsetMax || name === root || this.#offsets.has(name)) return;
    this.#offsets.set(name, offset);
    this.#added.push(name);
  }

  #octetsOf(name: Name): number {
    for (let at = 0; at < name.length; at += 1 + name.charCodeAt(at)) {
      if (this.#inQuestion(name, at) !== undefined || this.#offsets.has(name.slice(at))) return at + 2;
    }
    return name.length + 1;
  }

  /** Writes the label that starts at `at` and returns the position of the next one. */
  #label(name: Name, at: number): number {
    const end = at + 1 + name.charCodeAt(at);
    for (let index = at; index < end; index++) this.#buffer[this.#length++] = name.charCodeAt(index);
    return end;
  }

  #uint16(value: number): void {
    this.#buffer[this.#length++] = value >>> 8;
    this.#buffer[this.#length++] = value;
  }

  #uint32(value: number): void {
    this.#uint16(value >>> 16);
    this.#uint16(value & 0xffff);
  }
}
