// A whole node whose store is full: what discovery can still write, how history makes room, and what
// operators are told.

import test from 'ava';
import { spaceFindings } from '../../../cli/doctor/space-findings.ts';
import { outgoingCall } from '../../../common/client/outgoing-call.ts';
import { LimitList } from '../../../common/runtime/limits/limit-list.ts';
import { grantDiscoveryLease } from '../../../common/wire/api/discovery-lease.ts';
import { LeaseGrantRequest, StatusRequest } from '../../../common/wire/api/generated/messages.ts';
import { spaceReportIn, spaceReportName } from '../../../common/wire/api/space-report.ts';
import { put } from '../../../common/wire/api/txn.ts';
import { ownerOfKey } from '../../../registry/records/key-owner.ts';
import { recordKinds } from '../../../registry/records/record-kinds.ts';
import { HeavyPrefixes } from '../../../server/mvcc/heavy-prefixes.ts';
import { prefixEnd, TestNode, testCall } from '../../harness/test-node.ts';

const noSpace = { message: 'etcdserver: mvcc: database space exceeded' };
const quotaBytes = 200_000;
const reserveBytes = 1_000_000;
const large = 'v'.repeat(10_000);
const instance = (service, node, id = 0) => `/rollcall/services/${service}/${node}~${id}~mark`;

const open = (options = {}) =>
  TestNode.open({ quotaBytes, compactsEarly: true, budgets: { reserveBytesMin: reserveBytes }, ...options });

/** Returns the number of writes before the first refusal. */
async function fill(node, keyOf, value = large) {
  for (let count = 0; ; count++) {
    const error = await node.put(keyOf(count), value).then(
      () => undefined,
      (error) => error,
    );
    if (error?.message === noSpace.message) return count;
    if (error) throw error;
  }
}

async function fullNode(options = {}) {
  const node = await open(options);
  await node.put(instance('web', 'a'), 'passing');
  await fill(node, (at) => `/app/uploads/${at}`);
  return node;
}

async function findings(node) {
  const call = outgoingCall({ metadata: new Map([[spaceReportName, 'true']]) });
  const status = await node.answer(() => node.service.status(StatusRequest.create(), call));
  return spaceFindings(spaceReportIn(status)).map(({ state, text }) => `${state}: ${text}`);
}

test('in a full store, discovery writes and gets leases, and applications do not', async (t) => {
  const node = await fullNode();
  const own = [instance('web', 'a'), instance('new', 'b'), '/rollcall/registry/progress', '/rollcall-join/hosts/b'];
  for (const key of own) await node.put(key, large);
  await node.txn({ success: own.map((key) => put(key, 'x')) });
  await node.answer(() => grantDiscoveryLease(node.service, LeaseGrantRequest.create({ ttl: 15 }), testCall));

  for (const key of ['a', '/rollcall-kv/data/a', '/rollcall/events/1', '/rollcall/v2/a', '/rollcall/mine'])
    await t.throwsAsync(node.put(key, 'x'), noSpace, key);
  await t.throwsAsync(node.txn({ success: [put(own[0], 'x')], failure: [put('a', 'x')] }), noSpace);
  await t.throwsAsync(node.grant(15), noSpace);
});

for (const [how, keyOf] of [
  ['one service', (at) => instance('leak', 'a', at)],
  ['many services', (at) => instance(`leak-${at}`, 'a')],
]) {
  test(`a host that leaks instances of ${how} leaves the reserve to others, also after a restart`, async (t) => {
    const node = await fullNode();
    const count = await fill(node, keyOf);
    t.true(count > 30);
    await node.restart();
    await t.throwsAsync(node.put(keyOf(count), large), noSpace);
    t.true(node.node.quota.usedBytes < quotaBytes + reserveBytes / 2);
    await node.put(instance('web', 'a'), 'critical, with a reason');
    await node.put(instance('web', 'b'), large);
    if (how === 'one service') await node.put(instance('other', 'a'), large);
  });
}

for (const hosts of [1, 3, 20]) {
  test(`a service that leaks on ${hosts} hosts stops neither their other services nor drains, and is reported`, async (t) => {
    const limitList = new LimitList();
    const node = await fullNode({ limitList });
    for (let host = 0; host < hosts; host++)
      await fill(node, (at) => instance('leak', `h${host}`, at), 'v'.repeat(2_000));
    const [near] = limitList.near().filter(({ name }) => name === 'reserved bytes');
    t.is(near.holder, 'host h0');
    t.true(near.used > 0.99 * near.max);

    for (const key of ['notes/h0', 'drained/leak/h0~1~mark', 'drained-nodes/h0', 'leases/h0~1f'])
      await node.put(`/rollcall/registry/${key}`, 'x');
    await node.put('/rollcall-join/sign-ins/1f', 'x');
    if (hosts < 20) await node.put(instance('other', 'h0'), 'passing');
  });
}

test('a service that leaks on all hosts at once leaves room for the other services of each', async (t) => {
  const node = await fullNode();
  await fill(node, (at) => instance('leak', `h${at % 20}`, at), 'v'.repeat(2_000));
  for (let host = 0; host < 20; host++) await t.notThrowsAsync(node.put(instance('other', `h${host}`), 'passing'));
});

test('a host that leaks marks leaves room for the changes of others, also after a restart', async (t) => {
  const node = await fullNode();
  const mark = (at) => `/rollcall/registry/drained/leak-${at}/b~1~mark`;
  const count = await fill(node, mark, 'v'.repeat(4_000));
  await node.restart();
  await t.throwsAsync(node.put(mark(count), 'v'.repeat(8_000)), noSpace);
  await node.put(instance('web', 'a'), 'critical, with a reason');
  await node.put(instance('web', 'c'), large);
});

for (const filler of ['applications', 'the host'] as const) {
  test(`a host that writes all kinds of keys leaves room for registrations, if ${filler} filled the quota`, async (t) => {
    const node = await (filler === 'the host' ? open() : fullNode());
    const small = 'v'.repeat(4_000);
    for (const service of ['one', 'two']) await fill(node, (at) => instance(service, 'thief', at));
    for (const service of ['one', 'two'])
      await fill(node, (at) => `/rollcall/registry/drained/${service}/thief~${at}~mark`, small);
    for (const value of [large, small])
      await fill(node, (at) => `/rollcall/acl-use/tokens/${value.length}-${at}`, value);
    await t.notThrowsAsync(node.put(instance('web', 'b'), large));
    await node.restart();
    await fill(node, (at) => `/rollcall/registry/leases/thief~${at}`, small);
    await t.notThrowsAsync(node.put(instance('web', 'c'), large));
  });
}

test('registrations of any number of hosts leave room for changes of health and for the keeper', async (t) => {
  const limitList = new LimitList();
  const node = await fullNode({ limitList });
  await fill(node, (at) => instance('leak', `host-${at}`));
  await node.put(instance('web', 'a'), 'critical, with a reason');
  t.true((await fill(node, (at) => `/rollcall/registry/held/web/${at}`)) > 15);
  t.true(node.node.quota.usedBytes <= quotaBytes + reserveBytes);
  t.deepEqual(
    limitList.near().map(({ name }) => name),
    ['stored bytes', 'reserved bytes'],
  );
});

test('a host that flaps cannot use up the reserve with history that the operator keeps', async (t) => {
  const node = await fullNode({ compactsEarly: false });
  await fill(node, () => instance('flap', 'b'));
  t.true(node.node.quota.usedBytes < quotaBytes + 0.51 * reserveBytes);
  await node.put(instance('web', 'a'), 'critical');
});

test('changes of health go on for ever in a full store, because their history is compacted', async (t) => {
  const node = await fullNode();
  for (let written = 0; written < 1.2 * reserveBytes; written += large.length) {
    await node.put(instance('flap', 'b'), large);
    await node.clock.runFor(300);
  }
  t.true(node.node.alarms.noSpace);
});

test('discovery has its reserve if the quota is lowered far below the size of the store', async (t) => {
  const node = await open({ quotaBytes: undefined });
  for (let at = 0; at < 15; at++) await node.put(`/app/${at}`, 'v'.repeat(100_000));
  await node.stop();
  const smaller = await open({ disk: node.disk.afterKill(), store: node.store });
  await t.throwsAsync(smaller.put('a', 'x'), noSpace);
  await t.notThrowsAsync(smaller.put(instance('web', 'a'), 'passing'));
});

test('deleting keys heals a full store without a compaction or a disarm', async (t) => {
  const node = await fullNode();
  await node.deleteRange('/app/uploads/1', { rangeEnd: prefixEnd('/app/uploads/1') });
  await node.clock.runFor(8_000);
  t.false(node.node.alarms.noSpace);
  await node.put('a', large);
});

test('a busy key never fills the store, its watcher misses nothing, and the last seconds stay readable', async (t) => {
  const node = await open();
  const stream = node.watch('vault/entry');
  for (let at = 0; at < 60; at++) {
    await node.put('vault/entry', large);
    await node.clock.runFor(500);
    if (at > 10) await node.range('vault/entry', { revision: node.revision - 9 });
  }
  t.is(stream.received.flatMap(({ events }) => events).length, 60);
  t.true(node.log.lines.some(({ message }) => message.startsWith('compacted history early')));
  t.regex(
    (await findings(node)).join('\n'),
    /^warning: the cluster has compacted early, .* by vault\/entry \(\d+ KiB\)$/,
  );
});

test('a retention that the operator has set is kept, and doctor names the history', async (t) => {
  const node = await open({ compactsEarly: false });
  await fill(node, () => 'vault/entry');
  await node.clock.runFor(10_000);
  t.is(node.node.store.compactRevision, 0);
  t.regex((await findings(node))[0], /^warning: the store uses 9\d% .* by old revisions of vault\/entry \(\d+ KiB\)/);
});

test('doctor names the prefixes that take the room, and how long the rest will last', async (t) => {
  const node = await open();
  for (let at = 0; at < 60; at++) {
    await node.put(at % 4 === 0 ? `cache:${at}` : `/app/uploads/${at}`, 'v'.repeat(1_960));
    await node.clock.runFor(4_000);
  }
  t.deepEqual(await findings(node), [
    'warning: the store uses 60% of its quota, and at the present rate the rest will last 3m; ' +
      'most room is taken by /app/uploads/ (88 KiB), cache: (30 KiB)',
  ]);
  await node.clock.runFor(400_000);
  t.regex((await findings(node))[0], /^ok: the store uses 60% of its quota, and does not grow;/);
});

test('a prefix is named without the heavy prefixes below it', (t) => {
  const prefixes = new HeavyPrefixes(40);
  for (const [key, weight] of Object.entries({ 'a/x/1': 30, 'a/x/2': 30, 'a/y': 5, b: 50 })) prefixes.add(key, weight);
  t.deepEqual(prefixes.finish(), [
    { prefix: 'a/x/', weight: 60 },
    { prefix: 'b', weight: 50 },
  ]);
});

test('the notes of all commands have one share', (t) => {
  for (const name of ['cli-a', 'cli-b'])
    t.like(ownerOfKey(`/rollcall/registry/notes/${name}`), { writer: 'writers of /rollcall/registry/notes/' });
});

test('every kind of key that has a node in its name is charged to that host', (t) => {
  for (const { prefix, rest, writers } of recordKinds.filter(({ rest }) => rest.includes('NODE'))) {
    const owner = ownerOfKey(prefix + rest.replace(/[A-Z]+/g, (word) => (word === 'NODE' ? 'n-on-1' : 'x')));
    if (writers.includes('kv')) t.is(owner, undefined, prefix);
    else if (owner !== 'cluster') t.is(owner.writer, 'host n-on-1', prefix);
  }
  t.deepEqual(ownerOfKey('/rollcall/services/web/1'), {
    writer: 'writers of /rollcall/services/',
    service: 'web',
    isRegistration: true,
  });
});

test('a change whose earlier value does not fit raises no alarm, so it works without the copy', async (t) => {
  const node = await open();
  const change = put('/rollcall-kv/data/a', 'small');
  const copy = put('/rollcall-kv/versions/61/1', 'v'.repeat(quotaBytes));
  await t.throwsAsync(node.txn({ success: [change, copy] }), noSpace);
  t.like(await node.txn({ success: [change] }), { succeeded: true });
});

test('the keys that a viewer may write are few and small, and leave room for other viewers', async (t) => {
  const node = await open({ quotaBytes: 100 * quotaBytes });
  const { id } = await node.grant(3_600);
  const look = (at, value = '{}', lease = id) => put(`/rollcall/usage/looks/${at}`, value, lease);
  const send = (...success) => node.txn({ success });
  await t.throwsAsync(send(look(0, large)), { message: /too large/ });
  await t.throwsAsync(node.put('/rollcall/usage/looks/0', '{}'), { message: /lease not found/ });
  await t.throwsAsync(node.txn({ success: [look(0)], failure: [look(1)] }), { message: /too many operations/ });
  for (let at = 0; at < 1_000; at++) await send(look(at));
  await t.throwsAsync(send(look('more')), { message: /too many requests/ });
  await send(look(0));
  const other = { ...testCall, peer: '127.0.0.2:1' };
  await node.answer(() => node.service.put(look('of another client').requestPut, other));
  await node.revoke(id);
  await send(look('more', '{}', (await node.grant(3_600)).id));
  await node.put('/rollcall/usage/looks0', large);
});
