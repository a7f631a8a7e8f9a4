// What the sweep deletes, and what it must leave, on a store that the test fills.

import test from 'ava';
import { outgoingCall } from '../../../common/client/outgoing-call.ts';
import { anonymousAccessor } from '../../../common/consul/consul-api.ts';
import { silentLogger } from '../../../common/log.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import { apiError } from '../../../common/wire/api/errors.ts';
import { calendarRecord } from '../../../registry/records/keeper/keeper-keys.ts';
import { kvSweepRecord } from '../../../registry/records/kv/history-records.ts';
import { dayMs, hourMs, overwritten } from '../../../registry/records/lifetimes.ts';
import { recordKinds } from '../../../registry/records/record-kinds.ts';
import { advanced, ageOf, formatCalendar, parseCalendar } from '../../../registry/sweep/calendar.ts';
import { dueKeys, keyReader } from '../../../registry/sweep/due-keys.ts';
import { Sweep, type SweepOptions } from '../../../registry/sweep/sweep.ts';
import { ModelEtcd } from '../../harness/model-etcd.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

function store() {
  const clock = new SimulatedClock();
  const etcd = new ModelEtcd(clock);
  const start = (more: Partial<SweepOptions> = {}) =>
    new Sweep({
      ...{ clock, log: silentLogger, random: seededRandom(1), service: etcd.service },
      ...{ call: () => outgoingCall({}), role: 'core', ...more },
    });
  const put = (key: string, value: object = {}, lease = 0n) =>
    etcd.put(key.startsWith('/') ? key : `/rollcall/${key}`, JSON.stringify(value), lease);
  const keys = () =>
    [...etcd.rows.keys()].flatMap((key) =>
      key === calendarRecord.key() || key === kvSweepRecord.key() ? [] : key.replace('/rollcall/', ''),
    );
  /** The sweeps of these days, one for each. */
  const pass = async (days: number) => {
    for (let day = 0; day < days; day++) {
      clock.pause(dayMs - hourMs);
      await clock.runFor(hourMs);
    }
  };
  const jump = (ms: number) => {
    const wallMs = clock.wallMs.bind(clock);
    clock.wallMs = () => wallMs() + ms;
  };
  return { clock, etcd, jump, keys, pass, put, start };
}

test('a kind with any number of keys names what ends them, and only an operator ends data', (t) => {
  const fixed = recordKinds.filter(({ lifetime }) => lifetime.text.startsWith(overwritten.text));
  t.deepEqual(
    fixed.flatMap(({ rest }) => rest || []),
    ['INDEX', 'NN'],
  );
  for (const { lifetime: end, prefix, rest, restore } of recordKinds) {
    if (restore === 'always') t.is(end.by, 'operator', prefix);
    if (end.by === 'operator') t.is(end.sweep, undefined, prefix);
    for (const word of end.sweep?.owners?.join().match(/[A-Z]+/g) ?? []) t.true(rest.includes(word), prefix);
  }
});

test('keys whose owners are gone end within a minute, also those of an earlier release', async (t) => {
  const { clock, keys, put, start } = store();
  const kept = [
    'acl-use/tokens/a',
    `acl-use/tokens/${anonymousAccessor}`,
    'acl/tokens/a',
    'nodes/h',
    'registry/notes/h',
  ];
  for (const key of [...kept, 'registry/notes/cli-runner', 'registry/notes/the cluster']) put(key);
  for (let token = 0; token < 250; token++) put(`acl-use/tokens/deleted-${token}`);
  start();
  await clock.runFor(61_000);
  t.deepEqual(keys(), kept.sort());
});

test('an owner that appears just before the deletion keeps its key', async (t) => {
  const { clock, etcd, keys, put, start } = store();
  put('acl-use/tokens/a');
  const txn = (request, call) => {
    if (request.success[0].requestTxn) put('acl/tokens/a');
    return etcd.service.txn(request, call);
  };
  start({ service: { ...etcd.service, txn } });
  await clock.runFor(61_000);
  t.deepEqual(keys(), ['acl-use/tokens/a', 'acl/tokens/a']);
});

test('each key with an age ends on its day', async (t) => {
  const { clock, keys, pass, put, start } = store();
  start();
  const nowMs = clock.wallMs();
  const days = {
    'usage/traffic/h~host': 1,
    [`journal/0${nowMs}`]: 7,
    '/rollcall-join/tokens/revoked': 7,
    '/rollcall-join/tokens/used': 8,
    '/rollcall-join/tokens/expiring': 17,
    [`/rollcall-kv/versions/6b/${nowMs}-5-1-2-replaced-0`]: 30,
    'usage/callers/h~host': 35,
    'usage/vacant/db': 35,
    'usage/retired/db': 35,
    'acl-use/denied/h~host': 36,
    'registry/agents/h': 92,
  };
  const values = {
    revoked: { kind: 'host', revokedMs: nowMs, sync: 'prod' },
    used: { kind: 'host', usesMax: 1, usedBy: [{ from: '10.0.0.5' }] },
    expiring: { kind: 'core', createdMs: nowMs, expiresMs: nowMs + 10 * dayMs },
  };
  for (const key of Object.keys(days))
    put(key, values[key.split('/').at(-1)!] ?? { writtenMs: nowMs, sinceMs: nowMs, atMs: nowMs });
  put(`journal/0${nowMs + 1}`);
  const ended = {};
  for (let day = 1; day <= 95; day++) {
    await pass(1);
    for (const key of Object.keys(days)) if (!keys().includes(key)) ended[key] ??= day;
  }
  t.deepEqual(ended, days);
  t.deepEqual(keys(), [`journal/0${nowMs + 1}`]);
});

test('years end nothing that is in use, that is data, or that has an unknown form', async (t) => {
  const { clock, etcd, keys, put, start } = store();
  etcd.grant(5n, 1e9);
  const old = { writtenMs: 1, sinceMs: 1, atMs: 1, createdMs: 1 };
  for (const key of ['nodes/h', 'registry/agents/h', 'usage/callers/h~host', 'acl-use/denied/h~host']) put(key, old);
  for (const key of ['answering/dns-on-d~1', 'usage/callers/d~dns', 'registry/labels/db', 'usage/retired/db'])
    put(key, old);
  for (const key of ['/app/key', '/rollcall-kv/data/k', 'later/kind', 'services/web/one', 'routing/rules/web'])
    put(key, old);
  for (const key of ['usage/callers/h', 'registry/notes/a/b', 'journal/0', 'journal/1', '/rollcall-versions/6b/x'])
    put(key, old);
  put('registry/notes/leased', old, 5n);
  put('usage/vacant/web', { ...old, alarmMs: 1 });
  put('/rollcall-join/tokens/endless', { ...old, kind: 'host' });
  put('/rollcall-join/tokens/sync', { ...old, kind: 'host', expiresMs: 2, sync: 'prod' });
  const before = keys();
  start();
  for (let year = 0; year < 4; year++) {
    clock.pause(365 * dayMs);
    await clock.runFor(2 * hourMs);
  }
  t.deepEqual(keys(), before);
});

for (const years of [1, -1]) {
  test(`a wall clock that is wrong by ${years} year moves no end by more than a sweep`, async (t) => {
    const { clock, jump, keys, pass, put, start } = store();
    start();
    put('usage/callers/h~host', { writtenMs: clock.wallMs() });
    jump(years * 365 * dayMs);
    await pass(34);
    t.is(keys().length, 1);
    await pass(2);
    t.is(keys().length, 0);
  });
}

test('time is counted once by many sweeps, lasts beyond them, and stands still without one', async (t) => {
  const { clock, keys, put, start } = store();
  put('usage/callers/h~host', { writtenMs: clock.wallMs() });
  const run = async (days: number) => {
    const sweeps = [];
    for (const role of ['core', 'keeper', 'keeper'] as const) {
      sweeps.push(start({ role }));
      await clock.runFor(1_000_000);
    }
    await clock.runFor(days * dayMs);
    for (const sweep of sweeps) sweep.close();
  };
  for (let week = 0; week < 4; week++) await run(7);
  clock.pause(400 * dayMs);
  await run(6);
  t.is(keys().length, 1);
  await run(2);
  t.is(keys().length, 0);
});

test('nothing is written to a store without our keys, by a follower, or with a newer format', async (t) => {
  for (const [key, isInCharge] of [
    ['/app/key', true],
    ['registry/notes/gone', false],
    ['registry/format', true],
  ] as const) {
    const { etcd, pass, put, start } = store();
    if (key === 'registry/format') put('registry/notes/gone');
    const revision = put(key);
    start({ isInCharge: () => isInCharge });
    await pass(3);
    t.is(etcd.revision, revision, key);
  }
});

test('a full store is swept, and a kind that is denied does not keep the others', async (t) => {
  const { clock, etcd, keys, pass, put, start } = store();
  for (const key of ['acl-use/tokens/a', 'usage/callers/h~host']) put(key, { writtenMs: clock.wallMs() });
  const txn = (request, call) => {
    const [{ requestPut, requestTxn }] = request.success;
    if (requestPut) throw apiError('noSpace');
    if (requestTxn?.compare[0].key.includes('acl-use')) throw apiError('permissionDenied');
    return etcd.service.txn(request, call);
  };
  start({ service: { ...etcd.service, txn } });
  await pass(36);
  t.deepEqual(keys(), ['acl-use/tokens/a']);
});

test('a session without a TTL ends when its node has been in no list for 72 hours', async (t) => {
  const { etcd, pass, put, start } = store();
  const nodes = ['up', 'failed', 'renewed', 'back', 'gone'];
  for (const [at, node] of nodes.entries()) {
    etcd.grant(BigInt(at + 1), 1e9);
    put(`/rollcall-kv/nodes/${node}/id`, { ttlMs: node === 'renewed' ? 10_000 : 0 }, BigInt(at + 1));
  }
  for (const key of ['nodes/up', 'registry/failed-nodes/failed']) put(key);
  const left = () => [...etcd.leases.keys()].map((lease) => nodes[Number(lease) - 1]);
  start();
  await pass(2);
  put('nodes/back');
  await pass(1);
  etcd.delete('/rollcall/nodes/back');
  t.deepEqual(left(), nodes);
  await pass(2);
  t.deepEqual(left(), nodes.slice(0, -1));
});

test('hosts sweep the KV only while nobody else does', async (t) => {
  const { clock, etcd, keys, pass, put, start } = store();
  put(`/rollcall-kv/versions/6b/${clock.wallMs()}-5-1-2-replaced-0`);
  const core = start();
  let reads = 0;
  const range = (request, call) => {
    reads++;
    return etcd.service.range(request, call);
  };
  start({ role: 'kv', service: { ...etcd.service, range } });
  await clock.runFor(3 * dayMs);
  t.is(reads, 0);
  core.close();
  await pass(33);
  t.deepEqual(keys(), []);
});

test('above their limit, reports end early, but not the latest use of a service', (t) => {
  const kind = recordKinds.find(({ prefix }) => prefix.endsWith('usage/callers/'))!;
  const read = keyReader(kind, kind.prefix, '/rollcall/');
  const keys = Object.entries({ monthly: ['db', 5], a: ['web', 6], b: ['web', 7], c: ['web', 8], d: ['db', 1] }).map(
    ([node, [name, lastMs]], at) => {
      const value = Buffer.from(JSON.stringify({ writtenMs: 9, uses: [{ name, how: 'dns', lastMs }] }));
      return read({ key: Buffer.from(`${kind.prefix}${node}~host`), value, lease: 0n, modRevision: at + 1 } as never)!;
    },
  );
  const due = dueKeys(keys, { ...kind.lifetime.sweep, countMax: 3 }, parseCalendar(undefined), 10);
  t.deepEqual(
    due.map(({ key }) => String(key).slice(kind.prefix.length)),
    ['a~host', 'b~host'],
  );
});

test('the calendar bounds the age of a revision, stays small, and is not taken from another store', (t) => {
  const example = advanced(advanced(parseCalendar(undefined), hourMs, 40), hourMs, 90);
  t.deepEqual(
    [
      ageOf(example, 41),
      ageOf(example, 41, 5),
      ageOf(example, 41, dayMs),
      ageOf(example, 40),
      ageOf(example, 91, dayMs),
    ],
    [0, 5, hourMs, hourMs, 0],
  );
  const value = Buffer.from(formatCalendar(example));
  t.deepEqual(parseCalendar({ value, modRevision: 91 }), example);
  t.deepEqual(parseCalendar({ value, modRevision: 90 }), parseCalendar(undefined));
  let calendar = parseCalendar(undefined);
  const hours = 3 * 365 * 24;
  for (let hour = 1; hour <= hours; hour++) calendar = advanced(calendar, hourMs, hour);
  t.true(calendar.length < 500, `${calendar.length} marks`);
  for (const age of [24, 35 * 24, 365 * 24]) {
    const [least, greatest] = [0, Number.POSITIVE_INFINITY].map(
      (claim) => ageOf(calendar, hours - age, claim) / hourMs,
    );
    t.true(least <= age && age <= greatest && greatest - least <= 1 + age / 32, `${least} ${age} ${greatest}`);
  }
});
