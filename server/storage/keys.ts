// Encodes and decodes every key of the state machine's store. A key is one byte of keyspace, then
// big-endian integers, so that bytewise order is numeric order. Pure.
//
//   k <main u64> <sub u32>     a revision row: one change of one user key (mvcc owns the value)
//   i <format> <main> <sub>    a page of the index, which ends with that change (mvcc owns it)
//   l <lease id u64>           a granted lease
//   m <name>                   single facts, such as applied index and current revision
//   c <kind> <member id u64>   cluster: p(resent) members, r(emoved) ones, a(larms)
//   a <kind> <name>            auth: u(sers), r(oles), s(tate)
//
// Worked example: revision 5, second change of its transaction (sub 1) is 6b 0000000000000005
// 00000001.

import { assert } from '../../common/runtime/assert.ts';

export interface RevisionKey {
  /** The store revision; a safe integer. */
  readonly main: number;
  /** Position within the transaction, from 0. */
  readonly sub: number;
}

/** A half-open key range: gte <= key < lt. */
export interface ByteRange {
  readonly gte: Buffer;
  readonly lt: Buffer;
}

const keyspace = {
  revision: 0x6b, // k
  indexPage: 0x69, // i
  lease: 0x6c, // l
  meta: 0x6d, // m
  cluster: 0x63, // c
  auth: 0x61, // a
} as const;

const clusterKind = { member: 0x70, removed: 0x72, alarm: 0x61 } as const;
const authKind = { user: 0x75, role: 0x72, state: 0x73, token: 0x74 } as const;
const revisionKeyBytes = 13;
const twoTo32 = 4294967296;

/**
 * Writes a safe integer as u64, big-endian. Two u32 stores are several times faster than BigInt.
 */
export function writeSafeU64(target: Buffer, value: number, offset: number): void {
  assert(Number.isSafeInteger(value) && value >= 0, `not an unsigned safe integer: ${value}`);
  target.writeUInt32BE(Math.floor(value / twoTo32), offset);
  target.writeUInt32BE(value % twoTo32, offset + 4);
}

/** Reads a u64 that must be a safe integer; this program never writes a larger one. */
export function readSafeU64(source: Buffer, offset: number): number {
  const high = source.readUInt32BE(offset);
  assert(high < 0x200000, `a stored number exceeds the safe range at byte ${offset}`);
  return high * twoTo32 + source.readUInt32BE(offset + 4);
}

/** Encodes a safe integer as an 8-byte row value. */
export function encodeSafeU64(value: number): Buffer {
  const buffer = Buffer.allocUnsafe(8);
  writeSafeU64(buffer, value, 0);
  return buffer;
}

/** Decodes an 8-byte row value; `what` names the row in the error. */
export function decodeSafeU64(value: Buffer, what: string): number {
  assert(value.length === 8, `${what} is not an 8-byte number: ${value.toString('hex')}`);
  return readSafeU64(value, 0);
}

/** An unsigned 64-bit id as 8 bytes, big-endian. */
export function encodeU64(value: bigint): Buffer {
  const buffer = Buffer.allocUnsafe(8);
  buffer.writeBigUInt64BE(value, 0);
  return buffer;
}

export function decodeU64(source: Buffer, offset = 0): bigint {
  return source.readBigUInt64BE(offset);
}

export function encodeRevisionKey(main: number, sub: number): Buffer {
  const key = Buffer.allocUnsafe(revisionKeyBytes);
  key[0] = keyspace.revision;
  writeSafeU64(key, main, 1);
  key.writeUInt32BE(sub, 9);
  return key;
}

/** Fails (assertion) on a key of another keyspace or length. */
export function decodeRevisionKey(key: Buffer): RevisionKey {
  assert(key.length === revisionKeyBytes && key[0] === keyspace.revision, `not a revision row: ${key.toString('hex')}`);
  return { main: readSafeU64(key, 1), sub: key.readUInt32BE(9) };
}

/** The range of all changes after this one. */
export function changesAfter({ main, sub }: RevisionKey): ByteRange {
  return { gte: successor(encodeRevisionKey(main, sub)), lt: revisionRange().lt };
}

/** All changes of the revisions from <= main < to; without `to`, up to the end. */
export function revisionRange(from = 0, to?: number): ByteRange {
  return {
    gte: encodeRevisionKey(from, 0),
    lt: to === undefined ? Buffer.of(keyspace.revision + 1) : encodeRevisionKey(to, 0),
  };
}

/**
 * Version of the page layout. A program that does not know a version ignores the pages that have
 * it, so a new layout needs a new number.
 */
const indexPageFormat = 1;

/** The key of the page that ends with this change. */
export function encodeIndexPageKey({ main, sub }: RevisionKey): Buffer {
  return prefixed([keyspace.indexPage, indexPageFormat], encodeRevisionKey(main, sub).subarray(1));
}

/** The change that the page ends with. */
export function decodeIndexPageKey(key: Buffer): RevisionKey {
  assert(key.length === 14 && key[0] === keyspace.indexPage, `not an index page: ${key.toString('hex')}`);
  return { main: readSafeU64(key, 2), sub: key.readUInt32BE(10) };
}

/** All pages, or only those that end after the given change. */
export function indexPageRange(after?: RevisionKey): ByteRange {
  const { gte, lt } = kindRange(keyspace.indexPage, indexPageFormat);
  return { gte: after === undefined ? gte : successor(encodeIndexPageKey(after)), lt };
}

export function encodeLeaseKey(leaseId: bigint): Buffer {
  return prefixed([keyspace.lease], encodeLeaseId(leaseId));
}

export const leaseRange: ByteRange = { gte: Buffer.of(keyspace.lease), lt: Buffer.of(keyspace.lease + 1) };

/**
 * Keys of single facts. The name is part of the disk format: the fact's owner keeps it in one
 * constant.
 */
export function encodeMetaKey(name: string): Buffer {
  return prefixed([keyspace.meta], Buffer.from(name, 'utf8'));
}

export const metaRange: ByteRange = { gte: Buffer.of(keyspace.meta), lt: Buffer.of(keyspace.meta + 1) };

export function encodeMemberKey(memberId: bigint): Buffer {
  return prefixed([keyspace.cluster, clusterKind.member], encodeU64(memberId));
}

export function encodeRemovedMemberKey(memberId: bigint): Buffer {
  return prefixed([keyspace.cluster, clusterKind.removed], encodeU64(memberId));
}

/** `alarm` is etcd's AlarmType number (1 NOSPACE, 2 CORRUPT). */
export function encodeAlarmKey(memberId: bigint, alarm: number): Buffer {
  return prefixed([keyspace.cluster, clusterKind.alarm], Buffer.concat([encodeU64(memberId), Buffer.of(alarm)]));
}

export const memberRange: ByteRange = kindRange(keyspace.cluster, clusterKind.member);
export const removedMemberRange: ByteRange = kindRange(keyspace.cluster, clusterKind.removed);
export const alarmRange: ByteRange = kindRange(keyspace.cluster, clusterKind.alarm);

/** The member id of a member, removed-member or alarm row. */
export function decodeClusterKey(key: Buffer): { memberId: bigint; alarm?: number } {
  const isAlarm = key[1] === clusterKind.alarm;
  const bytes = isAlarm ? 11 : 10;
  assert(key.length === bytes && key[0] === keyspace.cluster, `not a cluster row: ${key.toString('hex')}`);
  const memberId = decodeU64(key, 2);
  return isAlarm ? { memberId, alarm: key.readUInt8(10) } : { memberId };
}

export function encodeUserKey(name: string): Buffer {
  return prefixed([keyspace.auth, authKind.user], Buffer.from(name, 'utf8'));
}

export function encodeRoleKey(name: string): Buffer {
  return prefixed([keyspace.auth, authKind.role], Buffer.from(name, 'utf8'));
}

/** `digest` is binary, as a latin1 string. */
export function encodeTokenKey(digest: string): Buffer {
  return prefixed([keyspace.auth, authKind.token], Buffer.from(digest, 'latin1'));
}

export function encodeAuthStateKey(): Buffer {
  return Buffer.of(keyspace.auth, authKind.state);
}

/** The name of the user or role, or the digest of the token, as bytes. */
export function decodeNamedAuthKey(key: Buffer): Buffer {
  assert(key.length > 2 && key[0] === keyspace.auth, `not a user or role row: ${key.toString('hex')}`);
  return key.subarray(2);
}

export interface AuthState {
  readonly enabled: boolean;
  readonly revision: bigint;
}

export function encodeAuthState({ enabled, revision }: AuthState): Buffer {
  return prefixed([enabled ? 1 : 0], encodeU64(revision));
}

export function decodeAuthState(value: Buffer): AuthState {
  assert(value.length === 9, `not an auth state: ${value.toString('hex')}`);
  return { enabled: value[0] === 1, revision: decodeU64(value, 1) };
}

export const userRange: ByteRange = kindRange(keyspace.auth, authKind.user);
export const roleRange: ByteRange = kindRange(keyspace.auth, authKind.role);
export const tokenRange: ByteRange = kindRange(keyspace.auth, authKind.token);

/** The range of the whole store, for snapshot transfers. */
export const everyRow: ByteRange = { gte: Buffer.of(0x00), lt: Buffer.of(0xff) };

function encodeLeaseId(leaseId: bigint): Buffer {
  return encodeU64(BigInt.asUintN(64, leaseId));
}

function prefixed(prefix: readonly number[], rest: Buffer): Buffer {
  return Buffer.concat([Buffer.from(prefix), rest]);
}

/** The lowest key that is greater than `key`. */
function successor(key: Buffer): Buffer {
  return Buffer.concat([key, Buffer.of(0)]);
}

function kindRange(space: number, kind: number): ByteRange {
  return { gte: Buffer.of(space, kind), lt: Buffer.of(space, kind + 1) };
}
