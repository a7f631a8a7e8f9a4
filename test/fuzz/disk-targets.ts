// Everything that is read from disks: the log, the rows of the store, and files written by etcd or
// other programs.

import { crc32 } from 'node:zlib';
import { AssertionError } from '../../common/runtime/assert.ts';
import { StartError } from '../../common/runtime/role.ts';
import { BoltDamaged, BoltReader } from '../../common/snapshot/bbolt/bolt-reader.ts';
import { encodeRevision } from '../../common/snapshot/etcd-schema.ts';
import { snapshotStatus } from '../../common/snapshot/snapshot-status.ts';
import { KeyValue, Role, User } from '../../common/wire/api/generated/messages.ts';
import { encode, WireError } from '../../common/wire/protobuf/codec.ts';
import { LeaseRow, MemberRow } from '../../server/commands/generated/commands.ts';
import { IndexPageWriter } from '../../server/mvcc/index-page.ts';
import { currentRevisionKey } from '../../server/mvcc/mvcc-store.ts';
import { encodePutRow, encodeTombstoneRow } from '../../server/mvcc/revision-row.ts';
import { State } from '../../server/node/state.ts';
import { decodeSnapshotFrame, encodeSnapshotFrame } from '../../server/peer/snapshot-codec.ts';
import { readSnapshotFile } from '../../server/snapshot-file/read-snapshot-file.ts';
import type { Row } from '../../server/storage/key-value-store.ts';
import {
  encodeAlarmKey,
  encodeAuthState,
  encodeAuthStateKey,
  encodeIndexPageKey,
  encodeLeaseKey,
  encodeMemberKey,
  encodeRemovedMemberKey,
  encodeRevisionKey,
  encodeRoleKey,
  encodeSafeU64,
  encodeUserKey,
} from '../../server/storage/keys.ts';
import { appliedIndexKey, appliedTermKey } from '../../server/storage/row-store.ts';
import { LogCorrupted } from '../../server/storage/wal/log-corrupted.ts';
import {
  encodeGroup,
  type LogRecord,
  recordAlignment,
  recordBytes,
  recordHeaderBytes,
} from '../../server/storage/wal/record.ts';
import { readSegment } from '../../server/storage/wal/segment-reader.ts';
import { boltFile, readBolt } from '../common/bbolt/bolt-file.ts';
import { MemorySpool } from '../harness/memory-spool.ts';
import { MemoryStore } from '../harness/memory-store.ts';
import { SimulatedClock } from '../harness/simulated-clock.ts';
import { type FuzzTarget, target } from './target.ts';

// ---- the log

function segment(): Buffer {
  const position = { index: 4, term: 1 };
  const groups: LogRecord[][] = [
    [{ type: 'header', header: { sequence: 0, base: position, metadata: Buffer.from('metadata') } }],
    [
      { type: 'hardState', hardState: { term: 2, vote: 9n, commit: 4 } },
      { type: 'entry', entry: { index: 5, term: 2, kind: 'normal', data: Buffer.alloc(700, 'e') } },
    ],
    [{ type: 'snapshot', snapshot: { index: 5, term: 2 }, discards: false }],
  ];
  const parts: Buffer[] = [];
  let offset = 0;
  for (const [group, records] of groups.entries()) {
    const part = Buffer.alloc(records.reduce((sum, record) => sum + recordBytes(record), 0));
    encodeGroup(records, part, { sequence: 0, offset, group });
    offset += part.length;
    parts.push(part);
  }
  return Buffer.concat([...parts, Buffer.alloc(1_024)]);
}

function readLog(input: Buffer): void {
  for (const isNewest of [true, false]) {
    try {
      readSegment(input, { file: '0.wal', sequence: 0, isNewest });
    } catch (error) {
      if (!(error instanceof LogCorrupted) || !isNewest) throw error;
    }
  }
}

/** Gives every record the correct checksum, so that its content is read. */
function resealed(input: Buffer): Buffer {
  const bytes = Buffer.from(input);
  for (let at = 0; at + recordHeaderBytes <= bytes.length;) {
    const end = at + recordHeaderBytes + bytes.readUInt32BE(at + 4);
    // Type 0 is not a record, but reserved space.
    if (end > bytes.length || bytes[at + 8] === 0) break;
    // In segment 0, the checksum of a record starts with its offset.
    bytes.writeUInt32BE(crc32(bytes.subarray(at + 4, end), at), at);
    at = end + (-end & (recordAlignment - 1));
  }
  return bytes;
}

// ---- the store

function rows(): Row[] {
  const kv = KeyValue.create({ key: Buffer.from('k'), createRevision: 2, modRevision: 2, version: 1, lease: 7n });
  return [
    { key: encodeRevisionKey(2, 0), value: encodePutRow({ ...kv, value: Buffer.from('v') }) },
    { key: encodeRevisionKey(3, 1), value: encodeTombstoneRow(Buffer.from('k'), 3) },
    { key: encodeIndexPageKey({ main: 3, sub: 1 }), value: indexPage() },
    { key: encodeLeaseKey(7n), value: encode(LeaseRow, LeaseRow.create({ id: 7n, ttl: 60 })) },
    { key: encodeMemberKey(5n), value: encode(MemberRow, MemberRow.create({ id: 5n, peerUrls: ['http://a:1'] })) },
    { key: encodeRemovedMemberKey(6n), value: Buffer.of(1) },
    { key: encodeAlarmKey(5n, 1), value: Buffer.of(1) },
    { key: encodeUserKey('root'), value: encode(User, User.create({ name: Buffer.from('root'), roles: ['root'] })) },
    { key: encodeRoleKey('root'), value: encode(Role, Role.create({ name: Buffer.from('root') })) },
    { key: encodeAuthStateKey(), value: encodeAuthState({ enabled: true, revision: 3n }) },
    { key: currentRevisionKey, value: encodeSafeU64(3) },
    { key: appliedIndexKey, value: encodeSafeU64(9) },
    { key: appliedTermKey, value: encodeSafeU64(2) },
  ];
}

function indexPage(): Buffer {
  const page = new IndexPageWriter();
  const change = { key: 'k', createRevision: 2, modRevision: 2, modSub: 0, version: 1, lease: 7n, rowBytes: 30 };
  page.add(change);
  page.add({ ...change, createRevision: 0, modRevision: 3, modSub: 1, version: 0, lease: 0n });
  return page.take();
}

async function loadState(unsorted: readonly Row[]): Promise<void> {
  const sorted = [...unsorted].sort((a, b) => Buffer.compare(a.key, b.key));
  await State.load(new MemoryStore(queueMicrotask, sorted), {
    clock: new SimulatedClock(),
    valueCacheBytesMax: 1_000,
    indexPageBytes: 100,
    unwrittenBytesMax: 1_000,
    gatherMs: 0,
    manyKeys: 1,
    leaseCheckpointMs: 1_000,
    onFailure: () => undefined,
  });
}

/** A row as one input: the length of its key, the key, the value. */
const oneRow = ({ key, value }: Row): Buffer => Buffer.concat([Buffer.of(key.length), key, value]);

function loadRow(input: Buffer): Promise<void> {
  const end = 1 + (input[0] ?? 0);
  return loadState([{ key: input.subarray(1, end), value: input.subarray(end) }]);
}

/** Rows as another member would send them. */
async function loadSentRows(input: Buffer): Promise<void> {
  const frame = Buffer.concat([Buffer.alloc(4), input]);
  frame.writeUInt32BE(crc32(input), 0);
  const decoded = decodeSnapshotFrame(frame);
  if (decoded.kind === 'rows') await loadState(decoded.rows);
}

// ---- etcd's files

async function boltFiles(): Promise<Buffer[]> {
  const kv = (fields: Partial<KeyValue>): string => encode(KeyValue, KeyValue.create(fields)).toString('latin1');
  const row = (main: number, value: string): [string, string] => [
    encodeRevision(main, 0).toString('latin1'),
    kv({ key: Buffer.from('k'), createRevision: 2, modRevision: main, version: main - 1, value: Buffer.from(value) }),
  ];
  const small = await boltFile([
    ['key', [row(2, 'a'), row(3, 'b')]],
    ['lease', [['\0\0\0\0\0\0\0\x07', encode(LeaseRow, LeaseRow.create({ id: 7n, ttl: 60 })).toString('latin1')]]],
    ['meta', [['scheduledCompactRev', encodeRevision(2, 0).toString('latin1')]]],
  ]);
  const large = await boltFile([
    ['key', Array.from({ length: 300 }, (_, i) => row(i + 2, 'v'.repeat(i)))],
    ['meta', []],
  ]);
  return [small.bytes, large.bytes];
}

async function importFile(input: Buffer): Promise<void> {
  const reader = await BoltReader.open(MemorySpool.of(input));
  await readSnapshotFile({ file: 'memory', reader, write: async () => undefined, bumpRevision: 0 });
}

export const diskTargets: readonly FuzzTarget[] = [
  target('log segments', () => [segment()], readLog, LogCorrupted),
  target(
    'log records',
    () => [segment()],
    (input) => readLog(resealed(input)),
    LogCorrupted,
  ),
  target('store rows', () => rows().map(oneRow), loadRow, WireError, AssertionError),
  target(
    'sent rows',
    () => [encodeSnapshotFrame({ kind: 'rows', rows: rows() }).subarray(4)],
    loadSentRows,
    WireError,
    AssertionError,
  ),
  target('bbolt files', boltFiles, (input) => readBolt(MemorySpool.of(input)), BoltDamaged),
  target('snapshot status', boltFiles, (input) => snapshotStatus(MemorySpool.of(input)), BoltDamaged, Error),
  target('snapshot import', boltFiles, importFile, BoltDamaged, StartError),
];
