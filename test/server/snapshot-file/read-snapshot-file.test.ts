// A snapshot file that is written can be read back as exactly the same rows. Invalid content is
// rejected: it must neither be stored nor cause a crash.

import assert from 'node:assert/strict';
import test from 'ava';
import { StartError } from '../../../common/runtime/role.ts';
import { BoltDamaged, BoltReader } from '../../../common/snapshot/bbolt/bolt-reader.ts';
import { encodeRevision } from '../../../common/snapshot/etcd-schema.ts';
import { AlarmMember, KeyValue } from '../../../common/wire/api/generated/messages.ts';
import { encode } from '../../../common/wire/protobuf/codec.ts';
import { LeaseRow } from '../../../server/commands/generated/commands.ts';
import { type ReadSnapshot, readSnapshotFile } from '../../../server/snapshot-file/read-snapshot-file.ts';
import { writeSnapshotFile } from '../../../server/snapshot-file/write-snapshot-file.ts';
import type { KeyValueStore } from '../../../server/storage/key-value-store.ts';
import { leaseRange, metaRange, revisionRange, roleRange, userRange } from '../../../server/storage/keys.ts';
import { boltFile, type Model } from '../../common/bbolt/bolt-file.ts';
import fc from '../../harness/fast-check.ts';
import { MemorySpool } from '../../harness/memory-spool.ts';
import { MemoryStore } from '../../harness/memory-store.ts';
import { TestNode } from '../../harness/test-node.ts';
import { operation } from '../model/operations.ts';
import { onSubject, subjectOf } from '../model/run-operation.ts';

async function read(file: MemorySpool, bumpRevision = 0): Promise<{ store: MemoryStore; result: ReadSnapshot }> {
  const store = new MemoryStore();
  const reader = await BoltReader.open(file);
  const write: KeyValueStore['write'] = (changes) => store.write(changes);
  return { store, result: await readSnapshotFile({ file: 'snapshot', reader, write, bumpRevision }) };
}

/** Everything that a snapshot preserves, except for the position in the log. */
async function rowsOf(store: KeyValueStore): Promise<string[]> {
  const found: string[] = [];
  for (const range of [revisionRange(), leaseRange, metaRange, userRange, roleRange]) {
    for await (const rows of store.scan({ ...range })) {
      for (const { key, value } of rows) found.push(`${key.toString('latin1')} ${value.toString('hex')}`);
    }
  }
  return found.filter((row) => !row.startsWith('mapplied')).sort();
}

test('random histories come back row for row, through a file', async (t) => {
  const property = fc.property(fc.array(operation, { maxLength: 40 }), async (steps) => {
    const node = await TestNode.open();
    for (const step of steps) await onSubject(subjectOf(node), step);
    await node.stop();
    const file = new MemorySpool();
    await writeSnapshotFile(node.store, file);
    const { store, result } = await read(file);
    const scrubbed = (rows: string[]): string[] => rows.filter((row) => !row.startsWith('mscrubbed'));
    // A revision without any change need not have a row.
    const expected = scrubbed(await rowsOf(node.store));
    const actual = scrubbed(await rowsOf(store));
    if (node.revision === 1) assert.deepEqual(result.revision, 1);
    else assert.deepEqual(actual, expected);
  });
  await t.notThrowsAsync(fc.assert(property, { numRuns: 80 }));
});

const latin1 = (bytes: Buffer): string => bytes.toString('latin1');
const kv = (fields: Partial<KeyValue>): string => latin1(encode(KeyValue, KeyValue.create(fields)));
const put = (main: number, key: string): readonly [string, string] => [
  latin1(encodeRevision(main, 0)),
  kv({ key: Buffer.from(key), createRevision: main, modRevision: main, version: 1, value: Buffer.from('v') }),
];
const snapshot = (
  parts: Partial<Record<'key' | 'lease' | 'meta' | 'alarm' | 'auth' | 'other', Model[number][1]>>,
): Model => Object.entries({ key: [], meta: [], ...parts }).sort(([a], [b]) => (a < b ? -1 : 1));

test('the revision is the newest of all rows and compactions, even if a restore has raised it', async (t) => {
  const rows = [put(2, 'a'), [latin1(encodeRevision(3, 0, true)), kv({ key: Buffer.from('a') })], put(5, 'b')] as const;
  const plain = await read(await boltFile(snapshot({ key: rows })));
  t.like(plain.result, { revision: 5, compactRevision: 0, changes: 3 });
  const bumped = await read(await boltFile(snapshot({ key: rows })), 100);
  t.like(bumped.result, { revision: 105, compactRevision: 105, changes: 3 });
  // etcdutl marks a raised revision with an empty row.
  const marked = snapshot({
    key: [...rows, [latin1(encodeRevision(900, 0)), '']],
    meta: [['scheduledCompactRev', latin1(encodeRevision(900, 0))]],
  });
  t.like((await read(await boltFile(marked))).result, { revision: 900, compactRevision: 900, changes: 3 });
  const compacted = snapshot({ key: rows, meta: [['finishedCompactRev', latin1(encodeRevision(9, 0))]] });
  t.like((await read(await boltFile(compacted))).result, { revision: 9, compactRevision: 9 });
});

test('alarms and foreign buckets are reported', async (t) => {
  const file = await boltFile(
    snapshot({
      alarm: [[latin1(encode(AlarmMember, { memberId: 0xabcn, alarm: 1 })), '']],
      other: [['k', 'v']],
    }),
  );
  const { warnings } = (await read(file)).result;
  t.is(warnings.length, 2);
  t.is(warnings[0], 'the alarm NOSPACE of member abc is not restored: the member belonged to the old cluster');
  t.is(warnings[1], 'the bucket "other" is unknown to etcd and was skipped');
});

const lease = (id: bigint, fields: { id?: bigint; ttl?: number; remaining?: number }): readonly [string, string] => {
  const key = Buffer.alloc(8);
  key.writeBigInt64BE(id);
  return [latin1(key), latin1(encode(LeaseRow, { id, ttl: 10, remaining: 0, ...fields }))];
};

const refusals: readonly (readonly [title: string, model: Model, message: RegExp])[] = [
  [
    'a newer storage version',
    snapshot({ meta: [['storageVersion', '3.8.0']] }),
    /has the storage version "3.8.0", but/,
  ],
  ['no bucket of keys', [['meta', []]], /^snapshot is not an etcd snapshot: it has no bucket "key"$/],
  ['a key that is no revision', snapshot({ key: [['x', 'y']] }), /^snapshot: bucket "key": 78 is not a revision$/],
  [
    'a row that is no message',
    snapshot({ key: [[latin1(encodeRevision(2, 0)), '\u000a\u00ff']] }),
    /^snapshot: revision 2: .*KeyValue/,
  ],
  [
    'a row of another revision',
    snapshot({ key: [[latin1(encodeRevision(3, 0)), put(2, 'a')[1]]] }),
    /^snapshot: revision 3 has a change that claims to be of revision 2$/,
  ],
  [
    'a key created in the future',
    snapshot({
      key: [
        [latin1(encodeRevision(2, 0)), kv({ key: Buffer.from('a'), createRevision: 9, modRevision: 2, version: 1 })],
      ],
    }),
    /^snapshot: revision 2 has a key created at 9, version 1$/,
  ],
  [
    'a revision beyond what is counted',
    snapshot({ key: [[`\u007f${'\u00ff'.repeat(7)}_${'\0'.repeat(8)}`, 'x']] }),
    /^snapshot: revision 9223372036854775807 is larger than rollcall supports$/,
  ],
  [
    'a lease under another id',
    snapshot({ lease: [lease(7n, { id: 8n })] }),
    /^snapshot: bucket "lease": 0000000000000007 holds the lease 8$/,
  ],
  [
    'a lease without time',
    snapshot({ lease: [lease(7n, { ttl: 0 })] }),
    /^snapshot: lease 0000000000000007 has a TTL of 0, 0 left$/,
  ],
  [
    'a compact revision that is none',
    snapshot({ meta: [['finishedCompactRev', 'x']] }),
    /^snapshot: bucket "meta": 78 is not a compact revision$/,
  ],
];

for (const [title, model, message] of refusals) {
  test(`refused: ${title}`, async (t) => {
    await t.throwsAsync(read(await boltFile(model)), { instanceOf: StartError, message });
  });
}

test('rows of any bytes are read or refused', async (t) => {
  const bytes = fc.uint8Array({ maxLength: 24 }).map((array) => latin1(Buffer.from(array)));
  const revision = fc.tuple(fc.nat(6), fc.nat(2), fc.boolean()).map((parts) => latin1(encodeRevision(...parts)));
  const message = fc
    .record({
      key: bytes.map((text) => Buffer.from(text, 'latin1')),
      createRevision: fc.nat(7),
      modRevision: fc.nat(7),
      version: fc.nat(7),
      value: bytes.map((text) => Buffer.from(text, 'latin1')),
      lease: fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }),
    })
    .map((fields) => kv(fields));
  const rows = (key: fc.Arbitrary<string>, value: fc.Arbitrary<string>) =>
    fc
      .uniqueArray(
        fc.tuple(
          fc.oneof(
            bytes.filter((text) => text !== ''),
            key,
          ),
          fc.oneof(bytes, value),
        ),
        {
          selector: ([text]) => text,
          maxLength: 8,
        },
      )
      .map((list) =>
        list
          .filter(([text]) => text !== '')
          .sort(([a], [b]) => Buffer.compare(Buffer.from(a, 'latin1'), Buffer.from(b, 'latin1'))),
      );
  const good = fc
    .uniqueArray(fc.integer({ min: 1, max: 50 }), { maxLength: 8 })
    .map((list) => list.sort((a, b) => a - b).map((main) => put(main, `k${main % 3}`)));
  const anything = fc.record({
    key: fc.oneof(good, rows(revision, message)),
    lease: fc.oneof(fc.constant([lease(1n, {})]), rows(bytes, message)),
    meta: fc.oneof(
      fc.constant([]),
      rows(fc.constantFrom('scheduledCompactRev', 'finishedCompactRev', 'storageVersion'), revision),
    ),
    alarm: fc.oneof(fc.constant([]), rows(bytes, bytes)),
    auth: fc.oneof(fc.constant([]), rows(fc.constantFrom('authEnabled', 'authRevision'), bytes)),
    authUsers: fc.oneof(fc.constant([]), rows(bytes, bytes)),
  });
  let kept = 0;
  const property = fc.property(anything, async (parts) => {
    const file = await boltFile(snapshot(parts));
    try {
      await read(file);
      kept++;
    } catch (error) {
      if (!(error instanceof StartError || error instanceof BoltDamaged)) throw error;
    }
  });
  await t.notThrowsAsync(fc.assert(property, { numRuns: 1_000 }));
  t.true(kept > 10, `${kept} were read`);
});

test('a revision cannot be raised close to the end of the safe range', async (t) => {
  const file = snapshot({ key: [[latin1(encodeRevision(2, 0)), put(2, 'a')[1]]] });
  const raised = async (by: number): Promise<number> => (await read(await boltFile(file), by)).result.revision;
  t.is(await raised(2 ** 52 - 2), 2 ** 52);
  await t.throwsAsync(raised(2 ** 52 - 1), { message: 'snapshot: revision 2 is larger than rollcall supports' });
});
