// Parses a query from wire format. Every request uses this code, so it allocates nothing and reuses
// one object. It accepts any input: every sequence of octets leads to a verdict in one pass,
// whatever its counts and pointers claim. It enforces RFC 1035 section 4.1, RFC 6891 and RFC 9619
// (exactly one question).

import { type Name, nameOctetsMax } from './name.ts';
import { classIn, headerOctets, RecordType } from './protocol.ts';

/**
 * `drop`: send no response (the message is a response, or too short to have an id). `formerr`,
 * `notimp`, `refused`, `badvers`: respond with only that code. `ok`: a question for the resolver.
 */
export type Verdict = 'ok' | 'drop' | 'formerr' | 'notimp' | 'refused' | 'badvers';

/** How many records may follow the question. A query has an OPT and possibly a signature. */
const recordsMax = 16;

const opcodeMask = 0x78;
const responseBit = 0x80;
/** Query types that we never support: TKEY, TSIG, MAILB, MAILA, and OPT, which is not data. */
const unaskable = new Set<number>([0, RecordType.OPT, 249, 250, 253, 254]);

export class Query {
  /** The message that was parsed. */
  packet: Buffer = Buffer.alloc(0);
  /** The offset after the question; `headerOctets` if there is no valid question. */
  questionEnd = headerOctets;
  type = 0;
  /** A 32-bit hash of the question. */
  hash = 0;
  hasEdns = false;
  /** How much the client can receive over UDP (RFC 6891 section 6.2.3), at least 512. */
  udpOctets = 512;
  dnssecOk = false;
  /** The question: the name in wire format and lower case, and the two octets of the type. */
  readonly #question = Buffer.alloc(256);
  #questionOctets = 0;
  #key: string | undefined;

  /** The question as one string, with one character per octet. */
  get key(): string {
    this.#key ??= this.#question.toString('latin1', 0, this.#questionOctets);
    return this.#key;
  }

  /** The name in the question. Each use makes a new string. */
  get name(): Name {
    return this.#question.toString('latin1', 0, this.#questionOctets - 2);
  }

  /** Whether `key` is the question. This is faster than making the string `this.key`. */
  asks(key: string): boolean {
    const octets = this.#questionOctets;
    if (key.length !== octets) return false;
    const question = this.#question;
    for (let at = 0; at < octets; at++) if (key.charCodeAt(at) !== question[at]) return false;
    return true;
  }

  /**
   * Parses `packet` and returns what to do with it; the fields contain everything that could be
   * parsed.
   */
  read(packet: Buffer): Verdict {
    this.packet = packet;
    this.questionEnd = headerOctets;
    this.hasEdns = false;
    this.udpOctets = 512;
    this.dnssecOk = false;
    const { length } = packet;
    if (length < 2) return 'drop';
    if (length > 2 && (packet[2]! & responseBit) !== 0) return 'drop';
    if (length < headerOctets) return 'formerr';
    if ((packet[2]! & opcodeMask) !== 0) return 'notimp';
    if (packet[4] !== 0 || packet[5] !== 1) return 'formerr';
    const questionEnd = this.#readQuestion(packet);
    if (questionEnd === -1) return 'formerr';
    const records = packet.readUInt16BE(6) + packet.readUInt16BE(8) + packet.readUInt16BE(10);
    if (records > recordsMax) return 'formerr';
    const optVersion = this.#readRecords(packet, questionEnd, records);
    if (optVersion === -1) return 'formerr';
    this.questionEnd = questionEnd;
    if (optVersion > 0) return 'badvers';
    if (packet.readUInt16BE(questionEnd - 2) !== classIn) return 'refused';
    if (this.type === RecordType.AXFR || this.type === RecordType.IXFR) return 'refused';
    return unaskable.has(this.type) ? 'notimp' : 'ok';
  }

  /**
   * Returns the offset after the question, or -1. The name may not be compressed, because there is
   * no earlier name to point to.
   */
  #readQuestion(packet: Buffer): number {
    // Read once, because V8 does not optimize this well.
    const packetOctets = packet.length;
    let at = headerOctets;
    let filled = 0;
    let hash = 0x811c9dc5;
    const question = this.#question;
    for (;;) {
      if (at >= packetOctets) return -1;
      const length = packet[at]!;
      if (length === 0) break;
      const end = at + 1 + length;
      // 254 octets of labels and one for the root make the 255 of RFC 1035.
      if (length > 63 || filled + 1 + length > nameOctetsMax || end >= packetOctets) return -1;
      question[filled++] = length;
      for (at++; at < end; at++) {
        const octet = lowerCase[packet[at]!]!;
        question[filled++] = octet;
        hash = Math.imul(hash ^ octet, 0x01000193);
      }
    }
    if (at + 5 > packetOctets) return -1;
    question[filled] = packet[at + 1]!;
    question[filled + 1] = packet[at + 2]!;
    this.type = packet.readUInt16BE(at + 1);
    this.hash = hash ^ this.type;
    this.#questionOctets = filled + 2;
    this.#key = undefined;
    return at + 5;
  }

  /**
   * Checks the records after the question, up to the end of the message. Returns the EDNS version,
   * 0 without EDNS, or -1 if anything is malformed: missing or extra octets, or an OPT that has an
   * owner, is outside ADDITIONAL, or is the second one.
   */
  #readRecords(packet: Buffer, start: number, count: number): number {
    const firstAdditional = count - packet.readUInt16BE(10);
    let at = start;
    let version = 0;
    for (let index = 0; index < count; index++) {
      const owner = at;
      at = skipName(packet, at);
      if (at === -1 || at + 10 > packet.length) return -1;
      const end = at + 10 + packet.readUInt16BE(at + 8);
      if (end > packet.length) return -1;
      if (packet.readUInt16BE(at) === RecordType.OPT) {
        if (this.hasEdns || index < firstAdditional || packet[owner] !== 0) return -1;
        if (!areOptionsWhole(packet, at + 10, end)) return -1;
        this.hasEdns = true;
        this.udpOctets = Math.max(512, packet.readUInt16BE(at + 2));
        version = packet[at + 5]!;
        this.dnssecOk = (packet[at + 6]! & 0x80) !== 0;
      }
      at = end;
    }
    return at === packet.length ? version : -1;
  }
}

/**
 * Returns the offset after a name that may be compressed, or -1. Pointers are not followed, so they
 * cannot loop.
 */
export function skipName(packet: Buffer, start: number): number {
  let at = start;
  while (at < packet.length) {
    const length = packet[at]!;
    if (length === 0) return at + 1;
    if (length >= 0xc0) return at + 2;
    // The values 01 and 10 of the two highest bits are reserved (RFC 1035 section 4.1.4).
    if (length > 63) return -1;
    at += 1 + length;
    if (at - start > nameOctetsMax) return -1;
  }
  return -1;
}

/**
 * Whether the options of an OPT record fill it exactly (RFC 6891 section 6.1.2). Their contents do
 * not matter.
 */
function areOptionsWhole(packet: Buffer, start: number, end: number): boolean {
  let at = start;
  while (at < end) {
    if (at + 4 > end) return false;
    at += 4 + packet.readUInt16BE(at + 2);
  }
  return at === end;
}

/** RFC 4343: only ASCII letters are converted. */
const lowerCase = Uint8Array.from({ length: 256 }, (_, octet) => (octet >= 65 && octet <= 90 ? octet + 32 : octet));
