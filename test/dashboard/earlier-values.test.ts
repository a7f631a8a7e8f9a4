// The limits of earlier values, on a core node with a simulated clock: age, size, space and purges.

import test from 'ava';
import { rootAccess } from '../../access/etcd-roles/wanted-access.ts';
import { JoinStore } from '../../access/join/join-store.ts';
import { silentLogger } from '../../common/log.ts';
import { seededRandom } from '../../common/runtime/random.ts';
import { AuthEnableRequest } from '../../common/wire/api/generated/messages.ts';
import { keptLimits } from '../../registry/kv/kept-records.ts';
import { historiesBelow, purgeKeys } from '../../registry/kv/kept-store.ts';
import { changeKey } from '../../registry/kv/key-changes.ts';
import { valueAt } from '../../registry/kv/key-history.ts';
import { plainBytesMax } from '../../registry/kv/key-messages.ts';
import { readKey } from '../../registry/kv/key-reader.ts';
import {
  entryVersionRecords,
  keptPrefixesRecord,
  plainVersionRecords,
} from '../../registry/records/kv/history-records.ts';
import { dataKey } from '../../registry/records/kv/kv-records.ts';
import { Sweep } from '../../registry/sweep/sweep.ts';
import { startSweep } from '../../server/node/start-sweep.ts';
import { KvAgents, operation } from '../agent/kv/kv-agents.ts';
import { SimulatedClock } from '../harness/simulated-clock.ts';
import { TestNode, type TestNodeOptions, testCall } from '../harness/test-node.ts';

const dayMs = 86_400_000;

async function start(options: TestNodeOptions = {}) {
  const node = await TestNode.open({ budgets: { segmentBytes: 2 ** 22 }, ...options });
  /** That of the writers, so that the node need not live through a month. */
  const clock = new SimulatedClock();
  const access = { service: node.service, call: () => ({ ...testCall, certificateName: 'root' }) };
  const set = async (key: string, value?: string | Buffer) => {
    const revision = (await node.range(key)).kvs[0]?.modRevision ?? 0;
    const action =
      value === undefined ? ({ verb: 'delete' } as const) : ({ verb: 'save', value: Buffer.from(value) } as const);
    return node.answer(() =>
      changeKey(access, { key: Buffer.from(key), revision, action, by: 'alice', nowMs: clock.wallMs() }),
    );
  };
  const read = (key: string, wantsAll = true) =>
    node.answer(() =>
      readKey(access, Buffer.from(key), { sees: (each) => !each.includes('hidden'), nowMs: clock.wallMs(), wantsAll }),
    );
  const earlier = async (key: string) => (await read(key)).earlier.map(({ value }) => value);
  const whole = (key: string, readAt: number) =>
    node.answer(() => valueAt(access, Buffer.from(key), readAt, { nowMs: clock.wallMs() }));
  const kept = async (area = plainVersionRecords.prefix) => [
    ...(await node.answer(() => historiesBelow(access, area))).values(),
  ];
  const purge = (key: string) => node.answer(() => purgeKeys(access, [Buffer.from(key)], clock.wallMs()));
  return { node, clock, access, set, read, earlier, whole, kept, purge };
}

test('a copy has the revision of its change, and is listed between the revisions of the store', async (t) => {
  const { node, set, earlier } = await start();
  for (const value of ['a', 'b']) await set('k', value);
  t.like((await node.range('', plainVersionRecords.range)).kvs, {
    length: 1,
    0: { modRevision: node.revision },
  });
  await node.put('k', 'c');
  await set('k', 'd');
  t.deepEqual(await earlier('k'), ['c', 'b', 'a']);
  await node.compact(node.revision);
  t.deepEqual(await earlier('k'), ['c', 'a']);
});

for (const sweeper of ['the leader', 'a host']) {
  test(`a value is hidden after 30 days, and ${sweeper} deletes it`, async (t) => {
    const { node, clock, access, set, earlier, kept } = await start();
    const key = dataKey('k');
    const environment = { clock, random: seededRandom(1), log: silentLogger };
    const sweep =
      sweeper === 'a host' ? new Sweep({ ...environment, ...access, role: 'kv' }) : startSweep(node.node, environment);
    const pass = async (ms: number) => {
      clock.pause(ms);
      await clock.runFor(0);
      await node.clock.runUntil(() => !sweep.isRunning, 10_000);
    };
    for (const value of ['old', 'new']) await set(key, value);
    await pass(keptLimits.ageMs - 1);
    await set(key);
    await node.compact(node.revision);
    t.deepEqual(await earlier(key), ['new', 'old']);
    clock.pause(1);
    t.deepEqual(await earlier(key), ['new']);
    if (sweeper === 'the leader') {
      await node.answer(() => new JoinStore(node.service, access.call).grant(rootAccess));
      await node.answer(() => node.service.authEnable(AuthEnableRequest.create(), testCall));
    }
    await pass(dayMs);
    t.is((await kept(entryVersionRecords.prefix))[0]?.values.length, 1);
  });
}

test('a key keeps its latest 100 values, of which the first answer has ten', async (t) => {
  const { node, set, read, earlier } = await start();
  for (let count = 0; count <= 110; count++) await set('k', String(count));
  await node.compact(node.revision);
  t.like(await read('k', false), { earlier: { length: 10 }, hasMore: true });
  t.deepEqual(
    await earlier('k'),
    Array.from({ length: 100 }, (_, at) => String(109 - at)),
  );
});

test('busy keys stay within the total, and leave a quiet key its values', async (t) => {
  t.timeout(120_000);
  const { node, set, earlier, kept } = await start();
  for (const value of ['a', 'b', 'c']) await set('quiet', value);
  for (let count = 0; count < 80; count++) await set(`busy-${count % 10}`, Buffer.alloc(2 ** 20, count));
  await node.compact(node.revision);
  const bytes = (await kept()).flatMap(({ values }) => values).reduce((sum, value) => sum + value.bytes, 0);
  t.is(bytes, keptLimits.bytes - 2 ** 20 + 2);
  t.deepEqual(await earlier('quiet'), ['b', 'a']);
});

for (const requestBytesMax of [plainBytesMax, 300_000]) {
  test(`the largest value is kept where a request has at most ${requestBytesMax} bytes`, async (t) => {
    const { node, set, read, whole } = await start({ requestBytesMax });
    const [first, second] = ['abcdefg', 'x'].map((text) => Buffer.alloc(requestBytesMax - 300, text));
    for (const value of [first, second]) t.is(await set('k', value), 'done');
    await node.compact(node.revision);
    t.true((await whole('k', (await read('k')).earlier[0]!.readAt)).value.equals(first!));
  });
}

test('a full store deletes a key without its copy, purges the kept values, and says what it could not do', async (t) => {
  const { node, set, kept, purge } = await start({ quotaBytes: 200_000 });
  for (const value of ['a', 'b']) await set('k', value);
  await t.throwsAsync(
    async () => {
      for (let count = 0; count < 100; count++) await node.put(`filler-${count}`, 'x'.repeat(5_000));
    },
    { message: /space exceeded/ },
  );
  t.is(await set('k'), 'unrecorded');
  t.is(await node.get('k'), undefined);
  await t.throwsAsync(purge('k'), { message: /too full to hide/ });
  t.deepEqual(await kept(), []);
});

test('a purge hides copies and revisions until they are compacted, but no later value', async (t) => {
  const { node, clock, access, set, read, earlier, whole, kept, purge } = await start();
  for (const key of ['k', 'k2']) for (const value of ['secret', 'public']) await set(key, value);
  const { readAt, revision } = (await read('k')).earlier[0]!;
  const [copy] = (await node.range('', plainVersionRecords.range)).kvs;
  t.is(await purge('k'), 1);
  for (const at of [readAt, revision]) await t.throwsAsync(whole('k', at), { message: /not have this value/ });
  await t.throwsAsync(whole(String(copy!.key), copy!.modRevision), { message: /not have this value/ });
  await set('k');
  t.deepEqual([await earlier('k'), await earlier('k2')], [['public'], ['secret']]);
  const task = new Sweep({ ...access, clock, random: seededRandom(1), log: silentLogger, role: 'core' });
  const sweep = async () => {
    clock.pause(keptLimits.ageMs + dayMs);
    await clock.runFor(0);
    await node.clock.runUntil(() => !task.isRunning, 10_000);
  };
  await sweep();
  t.deepEqual(await earlier('k'), ['public']);
  await node.compact(node.revision);
  await sweep();
  t.deepEqual(await kept(), []);
});

test('a value that is written just before the deletion of its tree is kept too', async (t) => {
  const agents = new KvAgents(t);
  const { clock, etcd } = agents;
  etcd.put(keptPrefixesRecord.key(), '{"prefixes":["a/"]}');
  etcd.put(dataKey('a/early'), 'x');
  const { txn } = etcd.service;
  etcd.service.txn = (request, call) => {
    if (request.success[0]?.requestDeleteRange) etcd.put(dataKey('a/late'), 'y');
    return txn(request, call);
  };
  await clock.outcome(agents.start('host-a').store.run([operation({ verb: 'delete-tree', key: '' })]));
  t.is(
    (await clock.outcome(historiesBelow({ service: etcd.service, call: () => testCall }, entryVersionRecords.prefix)))
      .size,
    2,
  );
});

test('a write that has lost a race keeps the value that it replaces, not the one that it has read', async (t) => {
  const agents = new KvAgents(t);
  const { etcd } = agents;
  etcd.put(keptPrefixesRecord.key(), '{"prefixes":["a/"]}');
  let count = 0;
  agents.race(() => etcd.put(dataKey('a/k'), `near ${++count}`));
  await agents.run(agents.start('host-a'), { verb: 'set', key: 'a/k', value: Buffer.from('far') });
  const copies = Object.entries(etcd.values).filter(([key]) => key.startsWith(entryVersionRecords.prefix));
  t.deepEqual(
    copies.map(([, value]) => value),
    ['near 2'],
  );
});

test('the lease of a key names and counts only the keys that the reader sees', async (t) => {
  const { node, read } = await start();
  const { id } = await node.grant(60);
  for (const key of ['k', 'hidden']) await node.put(key, '', { lease: id });
  t.like((await read('k')).current?.lease, { keys: ['k'], keysTotal: 1 });
});

test('a restored copy is not taken for another value with the same revision and size', async (t) => {
  const [lost, { node, clock, set, earlier }] = [await start(), await start()];
  for (const value of ['a', 'b']) await lost.set('k', value);
  await set('k', 'c');
  const [copy] = (await lost.node.range('', plainVersionRecords.range)).kvs;
  await node.put(String(copy!.key), String(copy!.value));
  t.deepEqual(await earlier('k'), ['a']);
  clock.advance(1_000);
  await set('k', 'd');
  await node.compact(node.revision);
  t.deepEqual(await earlier('k'), ['c', 'a']);
});

test('a writer whose clock is a year ahead deletes no value', async (t) => {
  const { clock, set, kept } = await start();
  for (const value of ['a', 'b', 'c']) await set('k', value);
  clock.advance(365 * dayMs);
  await set('k', 'd');
  t.is((await kept())[0]?.values.length, 3);
});

test('a copy from another cluster is listed by its time, whatever revision it had there', async (t) => {
  const { node, clock, set, earlier } = await start();
  await set('k', 'b');
  await node.put(`${plainVersionRecords.prefix}6b/${clock.wallMs() - 1}-${node.revision + 1}-1-1-replaced-0`, 'a');
  await set('k', 'c');
  t.deepEqual(await earlier('k'), ['b', 'a']);
});
