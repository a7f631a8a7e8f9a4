// Queries to a recursor, and the checks that a message is the reply to one of them. Replies are
// kept in wire format, without their OPT record, which belongs to the connection between us and the
// recursor.

import { lateLibraries } from '../../common/runtime/late-libraries.ts';
import { optRecord } from '../wire/edns.ts';
import { nameOctetsMax } from '../wire/name.ts';
import { classIn, headerOctets, Rcode, RecordType } from '../wire/protocol.ts';
import { skipName } from '../wire/query-reader.ts';

/** A question of a client that the registry cannot answer. */
export interface ForeignQuestion {
  /** The question in wire format, with the letter case of the client. */
  readonly octets: Buffer;
  readonly type: number;
  readonly dnssecOk: boolean;
  readonly checkingDisabled: boolean;
}

/** A reply of a recursor, in the form in which it is cached and sent to clients. */
export interface Reply {
  /** The message without its OPT record. Id and flags are those of the recursor. */
  readonly octets: Buffer;
  readonly rcode: number;
  readonly isTruncated: boolean;
  /** The end of each record, and the offset of its TTL. */
  readonly ends: readonly number[];
  readonly ttlOffsets: readonly number[];
  /** The numbers of records in ANSWER and AUTHORITY. */
  readonly answers: number;
  readonly authorities: number;
  /** How long it may be cached; 0 if it may not be. */
  readonly ttlSeconds: number;
  /** Names other servers instead of an answer, so this server does not recurse for us. */
  readonly isReferral: boolean;
}

/** RFC 2308 section 5 suggests one to three hours. */
const negativeTtlSecondsMax = 3 * 3600;
const ttlSecondsMax = 86_400;

const responseBit = 0x80;
const opcodeMask = 0x78;
const truncatedBit = 0x02;
const recursionAvailableBit = 0x80;
const recursionDesiredBit = 0x01;
const authenticatedBit = 0x20;
const checkingDisabledBit = 0x10;

/** A question that this process asks for itself. Throws if the name or one of its labels is too long. */
export function ownQuestion(name: string, type: number): ForeignQuestion {
  const { Packet } = lateLibraries.dns2();
  const octets = new Packet.Question(name, type, Packet.CLASS.IN).toBuffer();
  return { octets, type, dnssecOk: false, checkingDisabled: false };
}

export function upstreamQuery(id: number, question: ForeignQuestion, hasEdns: boolean): Buffer {
  const header = Buffer.alloc(headerOctets);
  header.writeUInt16BE(id, 0);
  header[2] = recursionDesiredBit;
  // AD asks for the AD bit in the reply (RFC 6840 section 5.7).
  header[3] = authenticatedBit | (question.checkingDisabled ? checkingDisabledBit : 0);
  header[5] = 1;
  if (!hasEdns) return Buffer.concat([header, question.octets]);
  header[11] = 1;
  const opt = optRecord({ dnssecOk: question.dnssecOk, rcode: Rcode.NOERROR, extendedError: undefined });
  return Buffer.concat([header, question.octets, opt]);
}

/** Parses the reply to `query`; undefined if `message` is anything else or malformed. */
export function readReply(
  message: Buffer,
  query: Buffer,
  { octets: question, type }: ForeignQuestion,
): Reply | undefined {
  if (message.length < headerOctets || message[0] !== query[0] || message[1] !== query[1]) return undefined;
  if ((message[2]! & responseBit) === 0 || (message[2]! & opcodeMask) !== 0) return undefined;
  const rcode = message[3]! & 0x0f;
  const questions = message.readUInt16BE(4);
  const isTruncated = (message[2]! & truncatedBit) !== 0;
  // Servers without EDNS may return only the header, and so may those that truncate.
  const mayBeBare = isTruncated || rcode === Rcode.FORMERR || rcode === Rcode.NOTIMP;
  if (questions === 0 && mayBeBare) return withoutRecords(message, rcode, isTruncated);
  if (questions !== 1 || !isSameQuestion(message, question)) return undefined;
  const reply = new ReplyReader(message, headerOctets + question.length, type).read(rcode);
  // RFC 2181 section 9: a truncated reply may end anywhere, and still leads to TCP.
  return reply ?? (isTruncated ? withoutRecords(message, rcode, isTruncated) : undefined);
}

/** Whether it has records for the question, and does not say that there are none. */
export function isPositive({ rcode, answers }: Reply): boolean {
  return rcode === Rcode.NOERROR && answers > 0;
}

function withoutRecords(message: Buffer, rcode: number, isTruncated: boolean): Reply {
  const counts = { answers: 0, authorities: 0, ttlSeconds: 0, isReferral: false };
  const octets = Buffer.from(message.subarray(0, headerOctets));
  return { octets, rcode, isTruncated, ends: [], ttlOffsets: [], ...counts };
}

/** Servers may change the letter case of the name, but nothing else. */
function isSameQuestion(message: Buffer, question: Buffer): boolean {
  const end = headerOctets + question.length;
  if (message.length < end) return false;
  const nameOctets = question.length - 4;
  const name = message.toString('latin1', headerOctets, headerOctets + nameOctets).toLowerCase();
  return (
    name === question.toString('latin1', 0, nameOctets).toLowerCase() &&
    message.compare(question, nameOctets, question.length, headerOctets + nameOctets, end) === 0
  );
}

/** Where the data of a record has a name that may be compressed, by type (RFC 3597 section 4). */
const nameOffsets: Readonly<Record<number, number>> = {
  [RecordType.NS]: 0,
  [RecordType.CNAME]: 0,
  [RecordType.SOA]: 0,
  [RecordType.PTR]: 0,
  [RecordType.MX]: 2,
  [RecordType.SRV]: 6,
};

/** Clients discard a whole message if one of its names is broken. `fixed`: the end of the owner. */
function areNamesWhole(message: Buffer, owner: number, fixed: number): boolean {
  const offset = nameOffsets[message.readUInt16BE(fixed)];
  return isWholeName(message, owner) && (offset === undefined || isWholeName(message, fixed + 10 + offset));
}

/** Each pointer must lead further back (RFC 1035 section 4.1.4), so there are no loops. */
function isWholeName(message: Buffer, start: number): boolean {
  let octets = 0;
  for (let at = start, before = start; ;) {
    const length = message[at];
    if (length === 0) return true;
    if (length === undefined) return false;
    if (length >= 0xc0) {
      at = ((length & 0x3f) << 8) | (message[at + 1] ?? 0);
      if (at < headerOctets || at >= before) return false;
      before = at;
      continue;
    }
    octets += 1 + length;
    if (length > 63 || octets > nameOctetsMax) return false;
    at += 1 + length;
  }
}

class ReplyReader {
  readonly #message: Buffer;
  readonly #type: number;
  readonly #start: number;
  readonly #answers: number;
  readonly #authorities: number;
  readonly #ends: number[] = [];
  readonly #ttlOffsets: number[] = [];
  #leastTtl = ttlSecondsMax;
  #hasAnswer = false;
  #hasSoa = false;
  #hasNs = false;
  #extendedRcode = 0;

  constructor(message: Buffer, start: number, type: number) {
    this.#message = message;
    this.#start = start;
    this.#type = type;
    this.#answers = message.readUInt16BE(6);
    this.#authorities = message.readUInt16BE(8);
  }

  read(rcode: number): Reply | undefined {
    const message = this.#message;
    const count = this.#answers + this.#authorities + message.readUInt16BE(10);
    let at = this.#start;
    for (let index = 0; index < count; index++) {
      const fixed = skipName(message, at);
      if (fixed === -1 || fixed + 10 > message.length) return undefined;
      const end = fixed + 10 + message.readUInt16BE(fixed + 8);
      if (end > message.length || !areNamesWhole(message, at, fixed)) return undefined;
      if (message.readUInt16BE(fixed) === RecordType.OPT) {
        if (index < this.#answers + this.#authorities) return undefined;
        this.#extendedRcode = message[fixed + 4]!;
        // OPT comes last as a rule. Records after it are additional, so they can be left out.
        break;
      }
      this.#add(index, fixed, end);
      at = end;
    }
    return this.#reply(at, rcode | (this.#extendedRcode << 4));
  }

  #add(index: number, fixed: number, end: number): void {
    const message = this.#message;
    this.#ends.push(end);
    this.#ttlOffsets.push(fixed + 4);
    if (index >= this.#answers + this.#authorities) return;
    const ttl = message.readUInt32BE(fixed + 4);
    // RFC 2181 section 8: with the highest bit set, it counts as 0.
    this.#leastTtl = Math.min(this.#leastTtl, ttl >= 2 ** 31 ? 0 : ttl);
    const type = message.readUInt16BE(fixed);
    const klass = message.readUInt16BE(fixed + 2);
    if (index < this.#answers) {
      this.#hasAnswer ||= klass === classIn && (type === this.#type || this.#type === RecordType.ANY);
    } else if (type === RecordType.SOA && end - fixed >= 10 + 22) {
      this.#hasSoa = true;
      // RFC 2308 section 5: the last field, MINIMUM, limits how long an absence is cached.
      this.#leastTtl = Math.min(this.#leastTtl, message.readUInt32BE(end - 4), negativeTtlSecondsMax);
    } else if (type === RecordType.NS) {
      this.#hasNs = true;
    }
  }

  #reply(end: number, rcode: number): Reply {
    const isTruncated = (this.#message[2]! & truncatedBit) !== 0;
    const isAnswered = rcode === Rcode.NOERROR || rcode === Rcode.NXDOMAIN;
    const isCacheable = isAnswered && !isTruncated && (this.#hasAnswer || this.#hasSoa);
    const recurses = (this.#message[3]! & recursionAvailableBit) !== 0;
    return {
      // A copy, because a small message may be part of a large buffer.
      octets: Buffer.from(this.#message.subarray(0, end)),
      rcode,
      isTruncated,
      ends: this.#ends,
      ttlOffsets: this.#ttlOffsets,
      answers: this.#answers,
      authorities: this.#authorities,
      ttlSeconds: isCacheable ? this.#leastTtl : 0,
      isReferral: rcode === Rcode.NOERROR && !recurses && this.#answers === 0 && this.#hasNs && !this.#hasSoa,
    };
  }
}
