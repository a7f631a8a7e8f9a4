// Turns a recursor's reply into the response to one client: its id and letter case, TTLs reduced by
// the time in our cache, an OPT record if the client sent one, and no more records than the client
// can receive.

import { Rcode } from '../wire/protocol.ts';
import type { Reply } from './upstream-query.ts';

/** The client's query and its limits. */
export interface Asker {
  /** The header and question of its query. */
  readonly start: Buffer;
  /** The OPT record of its response; empty if its query had none. */
  readonly opt: Buffer;
  /** The same with the extended error Stale Answer (RFC 8914). */
  readonly staleOpt: Buffer;
  readonly dnssecOk: boolean;
  /** The size limit for the whole response. */
  readonly octetsMax: number;
  /** False over TCP. */
  readonly mayTruncate: boolean;
}

const responseBit = 0x80;
const truncatedBit = 0x02;
const recursionDesiredBit = 0x01;
export const recursionAvailableBit = 0x80;
const authenticatedBit = 0x20;
const checkingDisabledBit = 0x10;

/** The TTL of an answer whose own is over (RFC 8767 section 4). */
const staleTtlSeconds = 30;

/** `isStale`: the TTLs of the reply are over. */
export function foreignAnswer(
  reply: Reply,
  asker: Asker,
  { ageSeconds, isStale }: { readonly ageSeconds: number; readonly isStale: boolean },
): Buffer {
  const { start, octetsMax, mayTruncate, dnssecOk } = asker;
  const opt = isStale ? asker.staleOpt : asker.opt;
  const ttlMin = isStale ? staleTtlSeconds : 0;
  const { count, isCut } = fitting(reply, octetsMax - opt.length, dnssecOk);
  const end = count === 0 ? start.length : reply.ends[count - 1]!;
  const message = Buffer.allocUnsafe(end + opt.length);
  reply.octets.copy(message, 0, 0, end);
  start.copy(message);
  const isTruncated = mayTruncate && (isCut || reply.isTruncated);
  message[2] = responseBit | (start[2]! & recursionDesiredBit) | (isTruncated ? truncatedBit : 0);
  // RFC 6840 section 5.8: AD is only for clients that asked for it with AD or DO.
  const wantsAuthenticated = dnssecOk || (start[3]! & authenticatedBit) !== 0;
  message[3] =
    recursionAvailableBit |
    (start[3]! & checkingDisabledBit) |
    (wantsAuthenticated && !isCut ? reply.octets[3]! & authenticatedBit : 0) |
    (reply.rcode & 0x0f);
  const answers = Math.min(count, reply.answers);
  const authorities = Math.min(count - answers, reply.authorities);
  message.writeUInt16BE(answers, 6);
  message.writeUInt16BE(authorities, 8);
  message.writeUInt16BE(count - answers - authorities + (opt.length > 0 ? 1 : 0), 10);
  for (let index = 0; index < count; index++) {
    const at = reply.ttlOffsets[index]!;
    const ttl = message.readUInt32BE(at);
    message.writeUInt32BE(ttl >= 2 ** 31 ? 0 : Math.max(ttlMin, ttl - ageSeconds), at);
  }
  opt.copy(message, end);
  return message;
}

/**
 * How many records fit. ADDITIONAL may be left out, and so may AUTHORITY, unless it proves
 * something: the absence of a name, or a signature. Anything else that is missing sets TC.
 */
function fitting({ ends, answers, authorities, rcode }: Reply, octetsMax: number, dnssecOk: boolean) {
  let count = ends.length;
  while (count > 0 && ends[count - 1]! > octetsMax) count--;
  if (count === ends.length) return { count, isCut: false };
  if (count >= answers + authorities) return { count: answers + authorities, isCut: false };
  const isProof = dnssecOk || answers === 0 || rcode !== Rcode.NOERROR;
  return { count: Math.min(count, answers), isCut: isProof || count < answers };
}
