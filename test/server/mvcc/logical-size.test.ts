import assert from 'node:assert/strict';
import test from 'ava';
import { LogicalSize } from '../../../server/mvcc/logical-size.ts';
import { revisionRange } from '../../../server/storage/keys.ts';
import fc from '../../harness/fast-check.ts';
import { TestNode } from '../../harness/test-node.ts';

test('a compaction at the successor’s revision deletes a superseded row; a tombstone needs a later one', (t) => {
  const size = new LogicalSize();
  const put2 = () => size.add(10);
  const put4 = () => {
    size.doom(4, 10);
    size.add(10);
  };
  const delete5 = () => {
    size.doom(5, 10);
    size.add(10);
    size.doom(6, 10);
  };
  for (const change of [put2, put4, delete5]) change();
  t.is(size.bytes, 30);
  const after = [3, 4, 5, 6].map((revision) => {
    size.compact(revision);
    return size.bytes;
  });
  t.deepEqual(after, [30, 20, 10, 0]);
});

test('it equals a simple sum, over many more revisions than one chunk has', async (t) => {
  const property = fc.property(
    fc.array(fc.record({ bytes: fc.nat({ max: 100 }), ahead: fc.boolean(), compact: fc.nat({ max: 400 }) }), {
      minLength: 1,
      maxLength: 30,
    }),
    (plan) => {
      const size = new LogicalSize();
      let doomed: { revision: number; bytes: number }[] = [];
      let held = 0;
      let compacted = 0;
      let revision = 1;
      for (const { bytes, ahead, compact } of plan) {
        for (let i = 0; i < 700; i++) {
          revision++;
          size.add(2 * bytes);
          held += 2 * bytes;
          // A transaction makes a tombstone, a row and another tombstone obsolete.
          const dooms = ahead ? [revision + 1, revision, revision + 1] : [revision];
          for (const at of dooms) {
            size.doom(at, bytes);
            doomed.push({ revision: at, bytes });
          }
        }
        compacted = Math.min(revision, compacted + compact * 7);
        size.compact(compacted);
        held -= doomed.filter((each) => each.revision <= compacted).reduce((sum, each) => sum + each.bytes, 0);
        doomed = doomed.filter((each) => each.revision > compacted);
        assert.equal(size.bytes, held);
      }
    },
  );
  await t.notThrowsAsync(fc.assert(property, { numRuns: 40 }));
});

/** Bytes of the revision rows in the store. */
async function storedBytes(node: TestNode): Promise<number> {
  await node.clock.settle();
  let bytes = 0;
  for await (const rows of node.store.scan(revisionRange())) {
    for (const row of rows) bytes += row.key.length + row.value.length;
  }
  return bytes;
}

test('once compaction has deleted its rows, the rows in the store are the size, and a restart finds the same', async (t) => {
  const step = fc.record({
    kind: fc.constantFrom('put', 'put', 'delete', 'revoke', 'compact'),
    key: fc.constantFrom('a', 'b', 'cc'),
    length: fc.nat({ max: 300 }),
    at: fc.nat(),
  });
  const property = fc.property(fc.array(step, { minLength: 1, maxLength: 25 }), async (steps) => {
    const node = await TestNode.open();
    for (const { kind, key, length, at } of steps) {
      if (kind === 'put') await node.put(key, 'v'.repeat(length));
      else if (kind === 'delete') await node.deleteRange(key);
      else if (kind === 'revoke') {
        await node.grant(60, 7n);
        await node.put(key, 'leased', { lease: 7n });
        await node.put('d', 'leased', { lease: 7n });
        await node.revoke(7n);
      } else {
        const compacted = node.node.store.compactRevision;
        if (node.revision > compacted) await node.compact(compacted + 1 + (at % (node.revision - compacted)));
      }
    }
    await node.clock.settle();
    assert.equal(node.node.store.size.bytes, await storedBytes(node));
    const before = node.node.store.size.bytes;
    node.kill();
    await node.reopen();
    assert.equal(node.node.store.size.bytes, before);
    await node.stop();
  });
  await t.notThrowsAsync(fc.assert(property, { numRuns: 60 }));
});

test('compacted rows that a crash left in the store do not count', async (t) => {
  const node = await TestNode.open();
  for (const value of ['1', '22', '333']) await node.put('a', value);
  node.gates.hold('getMany');
  // A read in progress keeps the rows of its revision in the store.
  void node.range('a', { revision: 2 }).catch(() => {});
  await node.compact(4);
  const compacted = node.node.store.size.bytes;
  node.kill();
  t.true((await storedBytes(node)) >= compacted);
  await node.reopen();
  t.is(node.node.store.size.bytes, compacted);
});
