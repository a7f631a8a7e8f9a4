// A deletion of many keys takes many turns, and is one revision for readers, watchers and a crash.

import test from 'ava';
import * as m from '../../../common/wire/api/generated/messages.ts';
import { put, remove } from '../../../common/wire/api/txn.ts';
import { prefixEnd, TestNode, testCall } from '../../harness/test-node.ts';
import { TestStream } from '../../harness/test-stream.ts';

const keyCount = 300;
const all = { key: Buffer.from('k'), rangeEnd: prefixEnd('k') };

async function filled(seed = 1) {
  const node = await TestNode.open({ seed, budgets: { manyKeys: 8, sliceMs: 0 } });
  const { id: lease } = await node.grant(600);
  for (let first = 0; first < keyCount; first += 100)
    await node.txn({ success: Array.from({ length: 100 }, (_, i) => put(`k${first + i}`, 'v', lease)) });
  return { node, lease, before: node.revision };
}

async function untilInterrupted({ clock, node }: TestNode): Promise<void> {
  for (let turn = 0; node.store.whenWhole === undefined; turn++) {
    if (turn === 50) throw new Error('the deletion is never interrupted');
    await clock.turn();
  }
}

const ways: Record<string, (node: TestNode, lease: bigint) => unknown> = {
  'a range': ({ service }) => service.deleteRange(m.DeleteRangeRequest.create(all), testCall),
  'a transaction': ({ service }) =>
    service.txn(m.TxnRequest.create({ success: [put('other', 'v'), remove(all)] }), testCall),
  'a lease': ({ service }, id) => service.leaseRevoke(m.LeaseRevokeRequest.create({ id }), testCall),
};

for (const [way, begin] of Object.entries(ways)) {
  test(`${way}: readers see all keys or none, and watchers one revision`, async (t) => {
    const { node, lease, before } = await filled();
    const early = node.watch('k', { ...all, prevKv: true });
    const deleted = begin(node, lease);
    await untilInterrupted(node);
    const late = node.watch('k', all);
    const reads = [];
    let turns = 0;
    for (; node.node.store.whenWhole !== undefined; turns++) {
      for (const rest of [{}, { countOnly: true }, { limit: 1 }, { serializable: false }])
        reads.push(node.service.range(m.RangeRequest.create({ ...all, serializable: true, ...rest }), testCall));
      await node.clock.turn();
    }
    const seen = await node.clock.outcome(
      Promise.all([...reads, node.answer(async () => deleted).then(() => node.range('k', all))]),
    );
    t.true(turns > 30, `${turns} turns`);
    t.deepEqual(
      new Set(seen.map(({ count, header }) => `${count} at ${header!.revision}`)),
      new Set([`${keyCount} at ${before}`, `0 at ${before + 1}`]),
    );
    await node.clock.runFor(100);
    for (const { received } of [early, late]) {
      const events = received.flatMap((response) => response.events);
      t.is(received.filter((response) => response.events.length > 0).length, 1);
      t.is(new Set(events.map(({ kv }) => `${kv!.key}`)).size, keyCount);
      t.true(events.every(({ kv }) => kv!.modRevision === before + 1));
    }
    t.true(early.received.at(-1)!.events.every(({ prevKv }) => `${prevKv?.value}` === 'v'));
  });
}

test('another lease is renewed meanwhile, but not the one that ends', async (t) => {
  const { node, lease } = await filled();
  const other = await node.grant(60);
  const streams = [other.id, lease].map(
    () =>
      new TestStream<m.LeaseKeepAliveRequest, m.LeaseKeepAliveResponse>((...args) =>
        node.service.leaseKeepAlive(...args),
      ),
  );
  ways['a lease']!(node, lease);
  await untilInterrupted(node);
  streams[0]!.request({ id: other.id });
  streams[1]!.request({ id: lease });
  for (let turn = 0; turn < 10; turn++) await node.clock.turn();
  const ttls = () => streams.map(({ received }) => received[0]?.ttl);
  t.deepEqual([node.node.store.whenWhole === undefined, ttls()], [false, [60, undefined]]);
  await node.clock.runFor(100);
  t.deepEqual(ttls(), [60, 0]);
});

test('a crash after any write of its rows leaves one whole revision', async (t) => {
  for (let writes = 0; writes < 14; writes++) {
    const { node, before } = await filled(writes);
    await node.clock.runFor(100);
    node.gates.hold('write');
    await node.deleteRange('k', all);
    for (let each = 0; each < writes; each++) {
      await node.clock.settle();
      node.gates.letOne('write');
    }
    await node.clock.settle();
    if (writes < 8) t.is(node.gates.waiting('write'), 1, 'the rows are written in parts');
    if (writes % 2 === 0) node.kill();
    else node.crash();
    await node.reopen();
    const history = node.watch('k', { ...all, startRevision: before + 1 });
    await node.clock.runFor(100);
    const counts = [(await node.range('k', all)).count, (await node.range('k', { ...all, revision: before })).count];
    t.deepEqual([node.revision, counts], [before + 1, [0, keyCount]]);
    t.is(history.received.flatMap(({ events }) => events).length, keyCount);
  }
});
