import assert from 'node:assert/strict';
import test from 'ava';
import { type IndexedChange, IndexPageReader, IndexPageWriter } from '../../../server/mvcc/index-page.ts';
import { everyKey } from '../../../server/mvcc/key-range.ts';
import {
  decodeIndexPageKey,
  encodeIndexPageKey,
  indexPageRange,
  type RevisionKey,
  revisionRange,
} from '../../../server/storage/keys.ts';
import fc from '../../harness/fast-check.ts';
import { TestNode, type TestNodeOptions } from '../../harness/test-node.ts';

const smallPages = { indexPageBytes: 60 };

/** The content of the index without values. */
function indexOf({ node }: TestNode): object {
  const { keys, liveKeys, size, currentRevision, compactRevision } = node.store;
  const records: object[] = [];
  keys.visit(everyKey, (record) => {
    const { key, createRevision, modRevision, modSub, version, lease, rowBytes } = record;
    records.push({
      key,
      createRevision,
      modRevision,
      modSub,
      version,
      lease,
      rowBytes,
      changes: [...record.changes()],
    });
    return true;
  });
  return { records, liveKeys, bytes: size.bytes, currentRevision, compactRevision };
}

/** The last revisions of the store's pages, and the keys of the changes in them. */
async function pagesOf(node: TestNode): Promise<{ ends: RevisionKey[]; keys: string[] }> {
  const found = { ends: [] as RevisionKey[], keys: [] as string[] };
  for await (const rows of node.store.scan(indexPageRange())) {
    for (const row of rows) {
      found.ends.push(decodeIndexPageKey(row.key));
      for (const page = new IndexPageReader(row.value); page.next();) found.keys.push(page.key);
    }
  }
  return found;
}

test('a page returns the changes that were written to it', async (t) => {
  const key = fc.uint8Array({ maxLength: 300 }).map((bytes) => Buffer.from(bytes).toString('latin1'));
  const revision = fc.oneof(fc.nat(200), fc.maxSafeNat());
  const change = fc.record({
    key,
    modRevision: revision,
    modSub: fc.nat(),
    version: fc.maxSafeNat(),
    lease: fc.bigInt({ min: 0n, max: 2n ** 63n - 1n }),
    rowBytes: fc.nat(),
    createRevision: revision,
  });
  const property = fc.property(fc.array(change, { maxLength: 40 }), (drawn) => {
    const changes = drawn
      .sort((a, b) => a.modRevision - b.modRevision)
      .map((each): IndexedChange => {
        if (each.version === 0) return { ...each, createRevision: 0, lease: 0n };
        return { ...each, createRevision: Math.min(each.createRevision, each.modRevision) };
      });
    const writer = new IndexPageWriter();
    // The second round shows that the writer forgets the first page.
    for (let round = 0; round < 2; round++) {
      for (const each of changes) writer.add(each);
      const found: IndexedChange[] = [];
      for (const page = new IndexPageReader(writer.take()); page.next();) {
        const { key, createRevision, modRevision, modSub, version, lease, rowBytes } = page;
        found.push({ key, createRevision, modRevision, modSub, version, lease, rowBytes });
      }
      assert.deepEqual(found, changes);
    }
  });
  await t.notThrowsAsync(fc.assert(property));
});

test('after any writes, compactions and crashes, a restart restores the same index', async (t) => {
  const key = fc.constantFrom('a', 'b', 'c', 'd');
  const step = fc.oneof(
    { weight: 6, arbitrary: fc.record({ kind: fc.constant('put' as const), key }) },
    { weight: 3, arbitrary: fc.record({ kind: fc.constant('delete' as const), key }) },
    { weight: 2, arbitrary: fc.record({ kind: fc.constant('compact' as const), back: fc.nat(4) }) },
    { weight: 1, arbitrary: fc.record({ kind: fc.constantFrom('crash' as const, 'kill' as const, 'stop' as const) }) },
  );
  const property = fc.property(fc.array(step, { maxLength: 40 }), fc.nat(), async (steps, seed) => {
    const node = await TestNode.open({ seed, budgets: { ...smallPages, releaseBytes: 200 } });
    for (const each of [...steps, { kind: 'crash' } as const]) {
      if (each.kind === 'put') await node.put(each.key, 'v'.repeat(node.revision % 7));
      else if (each.kind === 'delete') await node.deleteRange(each.key, { rangeEnd: Buffer.from('c') });
      else if (each.kind === 'compact') {
        const revision = node.revision - each.back;
        if (revision > node.node.store.compactRevision) await node.compact(revision, seed % 2 === 0);
      } else {
        await node.clock.outcome(node.node.compactor.scrub());
        const before = indexOf(node);
        if (each.kind === 'stop') await node.restart();
        else {
          node[each.kind]();
          await node.reopen();
        }
        await node.clock.outcome(node.node.compactor.scrub());
        assert.deepEqual(indexOf(node), before);
      }
    }
    await node.stop();
  });
  await t.notThrowsAsync(fc.assert(property, { numRuns: 150 }));
});

test('a key that was deleted and compacted away does not come back with the page that has it', async (t) => {
  const node = await TestNode.open({ budgets: smallPages });
  await node.put('gone', 'v');
  // Writes up to the end of a page, so that no page has the deletion yet. All these keys remain, so
  // the pages are not merged.
  for (let i = 0, end = 0; end !== node.revision; i++) {
    await node.put(`k${i}`, 'v');
    await node.clock.settle();
    end = (await pagesOf(node)).ends.at(-1)?.main ?? 0;
  }
  await node.deleteRange('gone');
  await node.put('last', 'v');
  t.is((await pagesOf(node)).keys.filter((key) => key === 'gone').length, 1);
  await node.compact(node.revision, true);
  await node.clock.settle();
  // Killed, not crashed: the store has everything that was applied, so nothing is replayed from the
  // log.
  node.kill();
  await node.reopen();
  t.is(await node.get('gone'), undefined);
  t.is(await node.get('last'), 'v');
});

test('pages take at most twice the size of the index, however often keys change', async (t) => {
  const node = await TestNode.open({ budgets: smallPages });
  for (let key = 0; key < 20; key++) await node.put(`still-${key}`, 'v');
  for (let round = 0; round < 20; round++) {
    for (let i = 0; i < 30; i++) await node.put('busy', 'v');
    await node.compact(node.revision, true);
    t.true((await pagesOf(node)).keys.length <= 2 * 21 + 30);
  }
  t.is((await pagesOf(node)).ends.at(-1)?.main, node.revision);
});

test('the changes of a large transaction are spread over pages, because every row must fit into a message to another member', async (t) => {
  const node = await TestNode.open({ budgets: smallPages });
  for (let i = 0; i < 50; i++) await node.put(`k${i}`, 'v');
  await node.deleteRange('k', { rangeEnd: Buffer.from('l') });
  await node.clock.settle();
  const before = indexOf(node);
  const { revision } = node;
  const sizes: number[] = [];
  for await (const rows of node.store.scan(indexPageRange())) sizes.push(...rows.map(({ value }) => value.length));
  t.true(Math.max(...sizes) < 80);
  t.true((await pagesOf(node)).ends.filter(({ main }) => main === revision).length > 5);
  node.kill();
  await node.reopen();
  t.deepEqual(indexOf(node), before);
});

test('a store whose pages end before its compaction is read from its rows, and has pages afterwards', async (t) => {
  const options: TestNodeOptions = { budgets: smallPages };
  const node = await TestNode.open(options);
  for (let i = 0; i < 20; i++) await node.put(`k${i % 7}`, 'v');
  await node.deleteRange('k3');
  await node.compact(node.revision, true);
  await node.clock.settle();
  const before = indexOf(node);
  const { ends } = await pagesOf(node);
  node.kill();
  // The state that a version without pages leaves: it compacted, but wrote no pages.
  const deletions = ends.map((end) => ({ kind: 'delete', key: encodeIndexPageKey(end) }) as const);
  await node.store.write([
    ...deletions,
    { kind: 'put', key: encodeIndexPageKey({ main: 2, sub: 0 }), value: Buffer.from('of no use') },
  ]);
  await node.store.flush();
  await node.reopen();
  t.deepEqual(indexOf(node), before);
  const after = await pagesOf(node);
  // The deletion of k3 happened at the compaction's own revision, so it stays.
  t.deepEqual(after.keys.sort(), ['k0', 'k1', 'k2', 'k3', 'k4', 'k5', 'k6']);
  node.kill();
  await node.reopen();
  t.deepEqual(indexOf(node), before);
});

test('a start reads only the rows after the last page, and values on demand', async (t) => {
  const node = await TestNode.open({ budgets: smallPages });
  for (let i = 0; i < 30; i++) await node.put(`k${i}`, `v${i}`);
  const { ends } = await pagesOf(node);
  node.kill();
  await node.reopen();
  const { keys } = node.node.store;
  const cached: number[] = [];
  keys.visit(everyKey, (record) => {
    if (record.value !== null) cached.push(record.modRevision);
    return true;
  });
  t.true(ends.length > 2);
  t.deepEqual(
    cached.filter((revision) => revision <= ends.at(-1)!.main),
    [],
  );
  t.is(await node.get('k3'), 'v3');
  t.is(keys.get('k3')?.value?.toString(), 'v3');
  const rows: Buffer[] = [];
  for await (const some of node.store.scan(revisionRange())) rows.push(...some.map(({ value }) => value));
  t.is(rows.length, 30);
});
