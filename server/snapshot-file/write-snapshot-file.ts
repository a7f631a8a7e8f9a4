// Writes our rows as an etcd backend: the file that Maintenance.Snapshot returns, and that etcdctl,
// etcdutl and rollcall can restore. The rows come from one view of the store, so the file is the
// state at one applied index. It is written as etcd 3.6 would write it, but without a cluster
// version, because etcd 3.5 refuses to start if that is newer than itself.

import { BoltWriter, type BucketWriter, type PageSink } from '../../common/snapshot/bbolt/bolt-writer.ts';
import { authKeys, buckets, encodeRevision, metaKeys } from '../../common/snapshot/etcd-schema.ts';
import { apiVersion } from '../../common/version.ts';
import { AlarmMember } from '../../common/wire/api/generated/messages.ts';
import { decode, encode } from '../../common/wire/protobuf/codec.ts';
import { MemberRow } from '../commands/generated/commands.ts';
import { etcdRow } from '../mvcc/etcd-row.ts';
import { compactRevisionKey, currentRevisionKey, raisedRevisionKey } from '../mvcc/mvcc-store.ts';
import { type KeyValueReader, type Row, type ScanOptions, StoreCorrupted } from '../storage/key-value-store.ts';
import {
  alarmRange,
  type ByteRange,
  decodeAuthState,
  decodeClusterKey,
  decodeNamedAuthKey,
  decodeRevisionKey,
  encodeAuthStateKey,
  encodeSafeU64,
  encodeU64,
  leaseRange,
  memberRange,
  readSafeU64,
  removedMemberRange,
  revisionRange,
  roleRange,
  userRange,
} from '../storage/keys.ts';
import { appliedIndexKey, appliedTermKey } from '../storage/row-store.ts';

/** Bytes of finished pages that are collected before they are written. */
const pendingBytesMax = 2 * 1024 * 1024;

export interface WrittenSnapshot {
  readonly bytes: number;
  readonly index: number;
  readonly revision: number;
}

interface Writing {
  readonly rows: KeyValueReader;
  readonly writer: BoltWriter;
  /** Throws if the file is no longer needed. */
  readonly goOn: () => void;
}

export async function writeSnapshotFile(
  rows: KeyValueReader,
  sink: PageSink,
  goOn: () => void = () => {},
): Promise<WrittenSnapshot> {
  const writer = new BoltWriter(sink);
  const writing = { rows, writer, goOn };
  const facts = await readFacts(rows);
  await writeKeys(writing, writer.bucket(buckets.key), facts);
  // A lease row is leasepb.Lease: id, TTL, remaining TTL.
  await copy(writing, leaseRange, writer.bucket(buckets.lease), ({ key, value }) => [key.subarray(1), value]);
  await writeAlarms(writing);
  const members = await writeMembers(writing);
  writer.bucket(buckets.cluster);
  await writeAuth(writing);
  writeMeta(writer.bucket(buckets.meta), facts, members);
  goOn();
  return { bytes: await writer.finish(), index: facts.index, revision: facts.revision };
}

interface Facts {
  readonly index: number;
  readonly term: number;
  readonly revision: number;
  /** 0 if nothing was compacted. */
  readonly compactRevision: number;
  readonly raisedRevision: number;
}

async function readFacts(rows: KeyValueReader): Promise<Facts> {
  const keys = [appliedIndexKey, appliedTermKey, currentRevisionKey, compactRevisionKey, raisedRevisionKey];
  const [index, term, revision, compactRevision, raisedRevision] = (await rows.getMany(keys)).map((value) =>
    value === null ? 0 : readSafeU64(value, 0),
  );
  return {
    index: index!,
    term: term!,
    revision: Math.max(1, revision!),
    compactRevision: compactRevision!,
    raisedRevision: raisedRevision!,
  };
}

async function* batches({ rows, writer, goOn }: Writing, range: ByteRange): AsyncGenerator<readonly Row[]> {
  const options: ScanOptions = { ...range };
  for await (const batch of rows.scan(options)) {
    goOn();
    yield batch;
    await writer.flush();
  }
}

async function copy(
  writing: Writing,
  range: ByteRange,
  bucket: BucketWriter,
  convert: (row: Row) => readonly [key: Buffer, value: Buffer],
): Promise<void> {
  for await (const rows of batches(writing, range)) {
    for (const row of rows) {
      bucket.put(...convert(row));
      // Rows may be large; flushing also lets other work run in between.
      if (writing.writer.pendingBytes >= pendingBytesMax) await writing.writer.flush();
    }
  }
}

async function writeKeys(writing: Writing, bucket: BucketWriter, facts: Facts): Promise<void> {
  const { compactRevision, raisedRevision, revision } = facts;
  let newest = 0;
  await copy(writing, revisionRange(), bucket, (row) => {
    newest = decodeRevisionKey(row.key).main;
    const { key, value } = etcdRow(row);
    return [key, value];
  });
  if (newest === revision || revision === 1) return;
  if (newest > revision || Math.max(compactRevision, raisedRevision) !== revision) {
    throw new StoreCorrupted(`the state store is at revision ${revision}, but its newest row is of revision ${newest}`);
  }
  // A restore had raised the revision. etcd reads its revision from the newest row, so add one, as
  // etcdutl does.
  bucket.put(encodeRevision(revision, 0), Buffer.alloc(0));
}

async function writeAlarms(writing: Writing): Promise<void> {
  const keys: Buffer[] = [];
  for await (const rows of batches(writing, alarmRange)) {
    for (const row of rows) {
      const { memberId, alarm = 0 } = decodeClusterKey(row.key);
      keys.push(encode(AlarmMember, { memberId, alarm }));
    }
  }
  const bucket = writing.writer.bucket(buckets.alarm);
  for (const key of keys.sort(Buffer.compare)) bucket.put(key, Buffer.alloc(0));
}

async function writeMembers(writing: Writing): Promise<readonly MemberRow[]> {
  const members: MemberRow[] = [];
  const removed: bigint[] = [];
  for await (const rows of batches(writing, memberRange)) {
    for (const { value } of rows) members.push(decode(MemberRow, value));
  }
  for await (const rows of batches(writing, removedMemberRange)) {
    for (const { key } of rows) removed.push(decodeClusterKey(key).memberId);
  }
  const byKey = <T>(items: readonly T[], id: (item: T) => bigint): (readonly [Buffer, T])[] =>
    items.map((item) => [Buffer.from(id(item).toString(16)), item] as const).sort(([a], [b]) => Buffer.compare(a, b));
  const present = writing.writer.bucket(buckets.members);
  for (const [key, member] of byKey(members, ({ id }) => id)) present.put(key, Buffer.from(memberJson(member)));
  const gone = writing.writer.bucket(buckets.membersRemoved);
  for (const [key] of byKey(removed, (id) => id)) gone.put(key, Buffer.from('removed'));
  return members;
}

/** etcd's membership.Member. */
function memberJson({ id, name, peerUrls, clientUrls, isLearner }: MemberRow): string {
  const fields = [
    `"id":${id}`,
    `"peerURLs":${JSON.stringify(peerUrls)}`,
    ...(isLearner ? ['"isLearner":true'] : []),
    ...(name === '' ? [] : [`"name":${JSON.stringify(name)}`]),
    ...(clientUrls.length === 0 ? [] : [`"clientURLs":${JSON.stringify(clientUrls)}`]),
  ];
  return `{${fields.join(',')}}`;
}

/** Our rows of users and roles already have etcd's encoding. */
async function writeAuth(writing: Writing): Promise<void> {
  const { rows, writer } = writing;
  const named = ({ key, value }: Row): readonly [Buffer, Buffer] => [decodeNamedAuthKey(key), value];
  await copy(writing, userRange, writer.bucket(buckets.authUsers), named);
  await copy(writing, roleRange, writer.bucket(buckets.authRoles), named);
  const bucket = writer.bucket(buckets.auth);
  const [state] = await rows.getMany([encodeAuthStateKey()]);
  if (state === null || state === undefined) return;
  const { enabled, revision } = decodeAuthState(state);
  bucket.put(Buffer.from(authKeys.enabled), Buffer.of(enabled ? 1 : 0));
  bucket.put(Buffer.from(authKeys.revision), encodeU64(revision));
}

function writeMeta(bucket: BucketWriter, facts: Facts, members: readonly MemberRow[]): void {
  const { index, term, compactRevision } = facts;
  bucket.put(Buffer.from(metaKeys.confState), Buffer.from(confStateJson(members)));
  bucket.put(Buffer.from(metaKeys.consistentIndex), encodeSafeU64(index));
  if (compactRevision > 0) {
    // The file may still have rows that our compaction has not deleted yet, which is harmless. If
    // the compaction were only scheduled, etcd before 3.4.33 would lose track of the revision.
    bucket.put(Buffer.from(metaKeys.finishedCompact), encodeRevision(compactRevision, 0));
    bucket.put(Buffer.from(metaKeys.scheduledCompact), encodeRevision(compactRevision, 0));
  }
  bucket.put(Buffer.from(metaKeys.storageVersion), Buffer.from(apiVersion));
  bucket.put(Buffer.from(metaKeys.term), encodeSafeU64(term));
}

/** raftpb.ConfState. */
function confStateJson(members: readonly MemberRow[]): string {
  const ids = (list: readonly MemberRow[]): string => `[${list.map(({ id }) => id).join(',')}]`;
  const learners = members.filter(({ isLearner }) => isLearner);
  const voters = members.filter(({ isLearner }) => !isLearner);
  return `{"voters":${ids(voters)},${learners.length === 0 ? '' : `"learners":${ids(learners)},`}"auto_leave":false}`;
}
