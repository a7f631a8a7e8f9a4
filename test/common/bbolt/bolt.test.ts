// Our bbolt files: what is written can be read back, and damaged files are rejected with the page
// number, without any other effect.

import test from 'ava';
import { BoltDamaged, BoltReader } from '../../../common/snapshot/bbolt/bolt-reader.ts';
import { writtenPageSize } from '../../../common/snapshot/bbolt/bolt-writer.ts';
import { decodeMeta, encodeMeta, fnv1a64, noFreelist } from '../../../common/snapshot/bbolt/page.ts';
import fc from '../../harness/fast-check.ts';
import { MemorySpool } from '../../harness/memory-spool.ts';
import { boltFile, modelArbitrary, readBolt } from './bolt-file.ts';

test('everything that is written can be read back, by bucket and in order', async (t) => {
  await fc.assert(
    fc.property(modelArbitrary, async (model) => {
      const file = await boltFile(model);
      if (file.size % writtenPageSize !== 0) throw new Error(`${file.size} bytes`);
      t.deepEqual(await readBolt(file), model);
    }),
    { numRuns: 60 },
  );
});

test('a tree of four levels, inline and empty buckets and values larger than a page come back', async (t) => {
  const key = (i: number): string => `${String(i).padStart(6, '0')}${'-'.repeat(600)}`;
  const deep = Array.from({ length: 2_000 }, (_, i) => [key(i), `v${i}`] as const);
  const large = [['a', 'x'.repeat(1_500_000)] as const, ['b', 'y'] as const];
  const model = [
    ['deep', deep],
    ['empty', []],
    ['inline', [['k', 'v']]],
    ['large', large],
  ] as const;
  t.deepEqual(await readBolt(await boltFile(model)), model);
});

test('buckets may be written in any order', async (t) => {
  const file = await boltFile([
    ['b', [['k', '1']]],
    ['a', [['k', '2']]],
  ]);
  t.deepEqual(
    (await readBolt(file)).map(([name]) => name),
    ['a', 'b'],
  );
});

test('keys out of order and a bucket twice are programming errors', async (t) => {
  const rows = [['b', ''] as const, ['a', ''] as const];
  await t.throwsAsync(boltFile([['x', rows]]), { name: 'AssertionError', message: /out of order/ });
  await t.throwsAsync(
    boltFile([
      ['x', []],
      ['x', []],
    ]),
    { name: 'AssertionError', message: /second bucket/ },
  );
});

test('a meta has the checksum that bbolt computes', (t) => {
  // Test vectors of the FNV reference code.
  t.is(fnv1a64(Buffer.from('')), 0xcbf29ce484222325n);
  t.is(fnv1a64(Buffer.from('a')), 0xaf63dc4c8601ec8cn);
  t.is(fnv1a64(Buffer.from('foobar')), 0x85944171f73967e8n);
  const meta = { pageSize: 4096, root: 4n, freelist: noFreelist, highWaterMark: 5n, transaction: 7n };
  t.deepEqual(decodeMeta(encodeMeta(meta)), meta);
});

/**
 * A file with a branch, whose pages are at known positions: the branch is the root of the bucket.
 */
async function withBranch(): Promise<{ file: MemorySpool; root: number; leaf: number }> {
  const rows = Array.from({ length: 300 }, (_, i) => [`key${String(i).padStart(4, '0')}`, 'v'.repeat(40)] as const);
  const file = await boltFile([['data', rows]]);
  const reader = await BoltReader.open(file);
  const [bucket] = await reader.buckets();
  return { file, root: bucket!.root, leaf: 2 };
}

const refused: readonly (readonly [
  title: string,
  damage: (bytes: Buffer, at: { root: number; leaf: number }) => void,
  RegExp,
])[] = [
  ['both metas', (bytes) => bytes.fill(0, 0, 8192), /page 0: no bbolt magic \(found 00000000\).*not a bbolt file/],
  [
    'a page that calls itself otherwise',
    (b, { leaf }) => b.writeBigUInt64LE(99n, leaf * 4096),
    /page 2 claims to be page 99/,
  ],
  [
    'a page of a kind that cannot be there',
    (b, { leaf }) => b.writeUInt16LE(4, leaf * 4096 + 8),
    /page 2 is neither branch nor leaf \(flags 4\), but page \d+ refers to it/,
  ],
  [
    'a run beyond the end',
    (b, { leaf }) => b.writeUInt32LE(70_000, leaf * 4096 + 12),
    /page 2 extends to page 70002, of \d+ pages/,
  ],
  [
    'more elements than fit',
    (b, { leaf }) => b.writeUInt16LE(60_000, leaf * 4096 + 10),
    /page 2 (has no room for its element|element \d+)/,
  ],
  [
    'an element beyond its page',
    (b, { leaf }) => b.writeUInt32LE(5_000, leaf * 4096 + 16 + 12),
    /page 2 element 0 reaches beyond the page/,
  ],
  [
    'a key out of order',
    (b, { leaf }) => b.write('zzz', leaf * 4096 + b.readUInt32LE(leaf * 4096 + 20) + 16),
    /page 2 key .* does not follow|is below/,
  ],
  [
    'a child twice',
    (b, { root }) => b.writeBigUInt64LE(b.readBigUInt64LE(root * 4096 + 24), root * 4096 + 24 + 16),
    /page 2 is referenced twice, the second time by page \d+/,
  ],
  [
    'a child that is the branch itself',
    (b, { root }) => b.writeBigUInt64LE(BigInt(root), root * 4096 + 24),
    /page \d+ refers to itself/,
  ],
  [
    'a child that does not exist',
    (b, { root }) => b.writeBigUInt64LE(2n ** 63n, root * 4096 + 24),
    /page \d+ refers to page 9223372036854775808, of \d+ pages/,
  ],
  [
    'a branch without children',
    (b, { root }) => b.writeUInt16LE(0, root * 4096 + 10),
    /page \d+ is a branch without children/,
  ],
];

for (const [title, damage, message] of refused) {
  test(`refused with the page: ${title}`, async (t) => {
    const { file, ...at } = await withBranch();
    const bytes = Buffer.from(file.bytes);
    damage(bytes, at);
    await t.throwsAsync(readBolt(MemorySpool.of(bytes)), { instanceOf: BoltDamaged, message });
  });
}

test('a file that is cut short is refused', async (t) => {
  const { file } = await withBranch();
  await t.throwsAsync(readBolt(MemorySpool.of(file.bytes.subarray(0, file.size - 4096))), {
    instanceOf: BoltDamaged,
    message: /has \d+ bytes, but its pages reach to byte \d+: it is cut short/,
  });
  await t.throwsAsync(readBolt(MemorySpool.of(Buffer.alloc(0))), { instanceOf: BoltDamaged, message: /too short/ });
});

test('if one of the two meta pages is damaged, the other one is used', async (t) => {
  const { file } = await withBranch();
  const whole = await readBolt(file);
  for (const page of [0, 1]) {
    const bytes = Buffer.from(file.bytes);
    bytes.fill(0xff, page * 4096, page * 4096 + 100);
    t.deepEqual(await readBolt(MemorySpool.of(bytes)), whole);
  }
});

test('the meta page of the later transaction is used', async (t) => {
  const { file } = await withBranch();
  const bytes = Buffer.from(file.bytes);
  const first = decodeMeta(bytes.subarray(16, 80));
  if (typeof first === 'string') return t.fail(first);
  // A later transaction that deleted all buckets: its root is the free page, turned into an empty
  // leaf.
  const root = Number(first.freelist);
  bytes.writeUInt16LE(2, root * 4096 + 8);
  encodeMeta({ ...first, root: first.freelist, transaction: 9n }).copy(bytes, 4096 + 16);
  t.deepEqual(await readBolt(MemorySpool.of(bytes)), []);
});

test('no change of bytes makes the reader crash, hang or run out of memory', async (t) => {
  const { file } = await withBranch();
  const changes = fc.array(fc.tuple(fc.nat(file.size - 1), fc.integer({ min: 0, max: 255 })), {
    minLength: 1,
    maxLength: 6,
  });
  // Page headers and element tables matter more than the bytes of values.
  const structure = fc.array(
    fc.tuple(
      fc.tuple(fc.nat(file.size / 4096 - 1), fc.nat(79)).map(([page, at]) => page * 4096 + at),
      fc.integer({ min: 0, max: 255 }),
    ),
    { minLength: 1, maxLength: 6 },
  );
  let read = 0;
  let damaged = 0;
  await fc.assert(
    fc.property(fc.oneof(changes, structure), async (writes) => {
      const bytes = Buffer.from(file.bytes);
      for (const [at, byte] of writes) bytes[at] = byte;
      try {
        await readBolt(MemorySpool.of(bytes));
        read++;
      } catch (error) {
        if (!(error instanceof BoltDamaged)) throw error;
        damaged++;
      }
    }),
    { numRuns: 3_000 },
  );
  // Both outcomes must occur, otherwise the test proves nothing.
  t.true(read > 100 && damaged > 100, `${read} read, ${damaged} damaged`);
});

test('random bytes are not a bbolt file', async (t) => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 20_000 }), async (bytes) => {
      await t.throwsAsync(readBolt(MemorySpool.of(Buffer.from(bytes))), { instanceOf: BoltDamaged });
    }),
    { numRuns: 100 },
  );
});
