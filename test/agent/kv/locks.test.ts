// Locks and sessions of several agents on one cluster.

import test from 'ava';
import type { ConsulKv } from '../../../agent/kv/consul-kv.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import { EventEventType } from '../../../common/wire/api/generated/messages.ts';
import { readStoredValue } from '../../../registry/records/kv/kv-entry.ts';
import { dataKey, delayKey, kvRecords, sessionRecords } from '../../../registry/records/kv/kv-records.ts';
import { KvAgents, operation } from './kv-agents.ts';

test('of two sessions that lock a key through two agents at once, one gets it', async (t) => {
  const agents = new KvAgents(t);
  const [a, b] = [agents.start('host-a'), agents.start('host-b')];
  const [one, two] = [await agents.session(a), await agents.session(b, {}, 'host-b')];
  const got = await Promise.all([agents.locks(a, one), agents.locks(b, two)]);
  t.deepEqual(got.toSorted(), [false, true]);
  t.is(await agents.holder(b), got[0] ? one : two);
  t.true(await agents.locks(b, got[0] ? one : two), 'the holder may lock it again');
});

test('a session ends after twice its TTL, and its lock after that, with a delay', async (t) => {
  const agents = new KvAgents(t);
  const { clock } = agents;
  const [a, b] = [agents.start('host-a'), agents.start('host-b')];
  const one = await agents.session(a, { TTL: '10s', LockDelay: '5s' });
  const two = await agents.session(b, { TTL: '1h' }, 'host-b');
  t.true(await agents.locks(a, one));
  const [held] = (await clock.outcome(b.store.key('lock'))).entries;
  a.close();
  await clock.runFor(19_000);
  t.false(await agents.locks(b, two), 'not yet');
  await clock.runFor(1_500);
  t.false(await agents.locks(b, two), 'the delay');
  const [free] = (await clock.outcome(b.store.key('lock'))).entries;
  t.is(free!.holder, undefined);
  t.true(free!.modifyIndex > held!.modifyIndex, 'a write with the old index must fail');
  t.deepEqual([free!.lockIndex, free!.value], [1, held!.value]);
  await clock.runFor(4_000);
  t.false(await agents.locks(b, two));
  await clock.runFor(1_100);
  t.true(await agents.locks(b, two));
});

for (const witness of ['took the lock', 'has the session, and has restarted'] as const) {
  test(`a lock delay runs although nobody reads the key, if the agent lives that ${witness}`, async (t) => {
    const agents = new KvAgents(t);
    const { clock, etcd } = agents;
    const first = agents.start('host-a');
    const node = witness === 'took the lock' ? 'host-gone' : 'host-a';
    const creator = agents.start('host-b');
    const session = await agents.session(creator, { TTL: '10s' }, node);
    creator.close();
    t.true(await agents.locks(first, session));
    if (node === 'host-a') {
      first.close();
      agents.start('host-a');
    }
    await clock.runFor(20_100);
    // The model notices expired leases with the next call.
    etcd.put('/other', '');
    await clock.runFor(16_000);
    const next = agents.start('host-c');
    t.true(await agents.locks(next, await agents.session(next, {}, 'host-c')));
  });
}

test('a write that races with the end of a session does not put off its lock delay', async (t) => {
  const agents = new KvAgents(t);
  const { clock, etcd } = agents;
  const kv = agents.start('host-a');
  await agents.locks(kv, await agents.session(kv));
  await agents.holder(kv);
  etcd.leases.clear();
  etcd.put(dataKey('lock'), `${etcd.values[dataKey('lock')]} and more`);
  await clock.runFor(16_000);
  t.true(await agents.locks(kv, await agents.session(kv)));
});

test('a client that waits for a lock hears at once that its session has ended', async (t) => {
  const agents = new KvAgents(t);
  const { clock, etcd } = agents;
  const [a, b] = [agents.start('host-a'), agents.start('host-b')];
  const session = await agents.session(a, { TTL: '10s', LockDelay: '0s', Behavior: 'delete' });
  t.true(await agents.locks(a, session));
  b.changes.follow((await clock.outcome(b.store.key('lock'))).revision);
  let heard = 0;
  b.changes.subscribe({ key: `${kvRecords.prefix}lock`, isTree: false }, () => heard++);
  a.close();
  await clock.runFor(19_900);
  t.is(heard, 0);
  await clock.runFor(200);
  // The model notices expired leases with the next call.
  etcd.put('/other', '');
  await clock.runFor(20);
  t.is(heard, 1);
  t.deepEqual((await clock.outcome(b.store.key('lock'))).entries, []);
});

test('a session without a TTL does not outlive a quick reboot of its machine', async (t) => {
  const agents = new KvAgents(t);
  const before = agents.start('host-a');
  const old = await agents.session(before);
  before.close();
  const after = agents.start('host-a', 'second');
  const young = await agents.session(after);
  await agents.clock.runFor(35_000);
  t.deepEqual([...(await agents.clock.outcome(after.sessions.existing([old, young])))], [young]);
});

test('a session without a TTL lives with the agent of its node, and outlives its restart', async (t) => {
  const agents = new KvAgents(t);
  const { clock } = agents;
  const other = agents.start('host-b');
  const session = await agents.session(other);
  const exists = async (): Promise<boolean> => (await clock.outcome(other.sessions.get(session))).sessions.length === 1;
  let own = agents.start('host-a');
  for (let restart = 0; restart < 3; restart++) {
    await clock.runFor(100_000);
    t.true(await exists());
    own.close();
    await clock.runFor(15_000);
    own = agents.start('host-a');
    await clock.runFor(100);
  }
  own.close();
  await clock.runFor(19_000);
  t.true(await exists());
  await clock.runFor(12_000);
  t.false(await exists());
});

test('a session ends when its check fails, but not because its agent starts again', async (t) => {
  const agents = new KvAgents(t);
  const { checks, clock } = agents;
  checks.set('alive', 'passing');
  const first = agents.start('host-a');
  const session = await agents.session(first, { ServiceChecks: [{ ID: 'alive' }], LockDelay: '0s' });
  t.true(await agents.locks(first, session));
  first.close();
  checks.set('alive', 'critical');
  const second = agents.start('host-a');
  await clock.runFor(1_000);
  t.is(await agents.holder(second), session, 'a check that has not run yet is critical');
  checks.set('alive', 'warning');
  second.keeper.checksChanged();
  checks.delete('alive');
  second.keeper.checksChanged();
  await clock.runFor(100);
  t.is(await agents.holder(second), undefined);
  t.deepEqual((await clock.outcome(second.sessions.all())).sessions, []);
});

test('a check that fails after a start, before the agent has read the sessions, ends its session', async (t) => {
  const agents = new KvAgents(t);
  const { checks, clock } = agents;
  checks.set('alive', 'passing');
  const first = agents.start('host-a');
  await agents.session(first, { ServiceChecks: [{ ID: 'alive' }] });
  first.close();
  checks.clear();
  const second = agents.start('host-a');
  for (const status of ['passing', 'critical'] as const) {
    checks.set('alive', status);
    second.keeper.checksChanged();
  }
  await clock.runFor(1_000);
  t.deepEqual((await clock.outcome(second.sessions.all())).sessions, []);
});

test('a check that fails while the cluster is away ends its session later', async (t) => {
  const agents = new KvAgents(t);
  const { checks, clock, etcd } = agents;
  checks.set('alive', 'passing');
  const kv = agents.start('host-a');
  await agents.session(kv, { TTL: '1h', ServiceChecks: [{ ID: 'alive' }] });
  await clock.runFor(1_000);
  etcd.down = new Error('away');
  checks.set('alive', 'critical');
  kv.keeper.checksChanged();
  await clock.runFor(3_000);
  etcd.down = undefined;
  await clock.runFor(10_000);
  t.deepEqual((await clock.outcome(kv.sessions.all())).sessions, []);
});

test('a writer that is always faster does not keep another from setting, locking or deleting a key', async (t) => {
  for (const text of ['near', 'very near']) {
    const agents = new KvAgents(t);
    const [near, far] = [agents.start('host-a'), agents.start('host-b')];
    const session = await agents.session(far, {}, 'host-b');
    let count = 0;
    agents.race(() => near.store.run([operation({ verb: 'set', key: 'k', value: Buffer.from(`${text} ${count++}`) })]));
    for (const verb of ['set', 'lock', 'set', 'unlock'] as const) {
      const { revision } = await agents.run(far, { verb, key: 'k', session, value: Buffer.from(verb) });
      const [entry] = (await agents.clock.outcome(near.store.key('k'))).entries;
      t.like(entry, { value: Buffer.from(verb), modifyIndex: revision });
    }
    await agents.run(far, { verb: 'delete', key: 'k' });
    t.false(agents.etcd.rows.has(dataKey('k')));
    t.is(count, 10, 'two attempts each');
  }
});

test('a write that has lost a race keeps a lock that is taken or passed on during its next attempts', async (t) => {
  for (const value of [Buffer.from('a'), Buffer.from('z')]) {
    const agents = new KvAgents(t);
    const [near, far] = [agents.start('host-a'), agents.start('host-b')];
    const [one, two] = [await agents.session(near), await agents.session(near)];
    const steps = [
      [operation({ verb: 'set', key: 'lock', value })],
      [operation({ verb: 'lock', key: 'lock', session: one, value })],
      [
        operation({ verb: 'unlock', key: 'lock', session: one }),
        operation({ verb: 'lock', key: 'lock', session: two }),
      ],
    ];
    agents.race(() => near.store.run(steps.shift() ?? []));
    await agents.run(far, { verb: 'set', key: 'lock', value: Buffer.from('far') });
    const [entry] = (await agents.clock.outcome(near.store.key('lock'))).entries;
    t.like(entry, { value: Buffer.from('far'), lockIndex: 2, holder: { session: two } });
  }
});

test('a change that loses every race delays no change of another key', async (t) => {
  const agents = new KvAgents(t);
  const { clock, etcd } = agents;
  const kv = agents.start('host-a');
  let count = 0;
  const { txn } = etcd.service;
  etcd.service.txn = (request, call) => {
    const key = request.compare[0]?.key.toString();
    if (key === dataKey('hot')) etcd.put(key, String(etcd.revision));
    if (key === dataKey('calm') && count < 3) etcd.put(key, String(count++));
    return txn(request, call);
  };
  const change = (key: string): Promise<unknown> =>
    kv.store.run([operation({ verb: 'get-or-empty', key }), operation({ verb: 'set', key })]);
  const ended: string[] = [];
  const hot = change('hot').catch(() => ended.push('hot'));
  await clock.runFor(50);
  await clock.outcome(Promise.all([hot, change('calm').then(() => ended.push('calm'))]));
  t.deepEqual(ended, ['calm', 'hot']);
});

const numbered = (prefix: string, count: number): string[] => Array.from({ length: count }, (_, at) => prefix + at);

test('a transaction replaces a large tree, with a key that is added to it meanwhile', async (t) => {
  for (const count of [1, 125]) {
    const agents = new KvAgents(t);
    const { etcd } = agents;
    for (const key of [...numbered('t/', 300), 't', 't/', 't0']) etcd.put(dataKey(key), 'old');
    agents.race(() => etcd.put(dataKey('t/1-late'), ''));
    const keys = numbered('t/', count);
    const sets = keys.map((key) => ({ verb: 'set', key }) as const);
    await agents.run(agents.start('host-a'), { verb: 'delete-tree', key: 't/' }, ...sets);
    t.deepEqual([...etcd.rows.keys()], [...keys, 't', 't0'].map(dataKey).sort());
  }
});

test('a transaction of 128 operations replaces a small tree', async (t) => {
  const agents = new KvAgents(t);
  agents.etcd.put(dataKey('t/old'), '');
  const sets = numbered('t/', 127).map((key) => ({ verb: 'set', key }) as const);
  await agents.run(agents.start('host-a'), { verb: 'delete-tree', key: 't/' }, ...sets);
  t.is(agents.etcd.rows.size, 127);
});

test('a transaction that writes shows a large tree as it is at that revision', async (t) => {
  const agents = new KvAgents(t);
  const { etcd } = agents;
  for (const key of numbered('t/', 200)) etcd.put(dataKey(key), 'old');
  const steps = [() => etcd.put(dataKey('t/0'), 'new'), () => etcd.delete(dataKey('t/1'))];
  agents.race(() => steps.shift()?.());
  const { results } = await agents.run(
    agents.start('host-a'),
    { verb: 'get-tree', key: 't/' },
    { verb: 'set', key: 'u' },
  );
  t.is(results.length, 200);
  t.like(results, [{ entry: { key: 't/0', value: Buffer.from('new') } }, { entry: { key: 't/10' } }]);
});

test('a transaction takes 125 locks, but none if a delay begins for one of them meanwhile', async (t) => {
  const agents = new KvAgents(t);
  const { etcd } = agents;
  const kv = agents.start('host-a');
  const session = await agents.session(kv);
  const all = async (verb: 'lock' | 'unlock', prefix: string): Promise<number> =>
    (await agents.run(kv, ...numbered(prefix, 125).map((key) => ({ verb, key, session })))).failures.length;
  t.is(await all('lock', 'a/'), 0);
  t.is(await agents.holder(kv, 'a/124'), session);
  t.is(await all('unlock', 'a/'), 0);
  for (const last of ['0', '50', '99']) {
    let isDue = true;
    agents.race(() => {
      if (isDue) etcd.put(delayKey(`${last}/${last}`), '');
      isDue = false;
    });
    t.is(await all('lock', `${last}/`), 1);
    t.is(await agents.holder(kv, `${last}/1`), undefined);
  }
});

/** Fails if a lock ever passed from one session to another, or to one that did not exist. */
function checkHolders(t: { readonly fail: (message: string) => unknown }, agents: KvAgents): number {
  const sessions = new Set<string>();
  const holders = new Map<string, string>();
  let locks = 0;
  for (const events of agents.etcd.model.events) {
    // All of a revision happens at once.
    const order = events.toSorted((a, b) => Number(isSession(b)) - Number(isSession(a)));
    for (const { type, kv } of order) {
      const key = kv!.key.toString();
      const isDeleted = type === EventEventType.DELETE;
      if (key.startsWith(sessionRecords.prefix)) {
        if (isDeleted) sessions.delete(sessionRecords.nameOf(key));
        else sessions.add(sessionRecords.nameOf(key));
      } else if (key.startsWith(kvRecords.prefix)) {
        const next = isDeleted ? undefined : readStoredValue(kv!.value).holder?.session;
        const before = holders.get(key);
        if (next !== undefined && before !== next) {
          locks++;
          if (before !== undefined) t.fail(`${key} passed from ${before} to ${next} at ${kv!.modRevision}`);
          if (!sessions.has(next)) t.fail(`${key} was locked by ${next}, which had ended, at ${kv!.modRevision}`);
        }
        if (next === undefined) holders.delete(key);
        else holders.set(key, next);
      }
    }
  }
  return locks;
  function isSession({ kv }: { readonly kv: { readonly key: Buffer } | undefined }): boolean {
    return kv!.key.toString().startsWith(sessionRecords.prefix);
  }
}

test('a lock never has two holders, whatever clients and agents do', async (t) => {
  let locks = 0;
  for (let seed = 1; seed <= 12; seed++) {
    const agents = new KvAgents(t, seed * 100);
    const random = seededRandom(seed);
    const some = <T>(list: readonly T[]): T => list[random.below(list.length)]!;
    const running = [agents.start('host-a'), agents.start('host-b'), agents.start('host-c')];
    const sessions = ['none'];
    const step = async (kv: ConsulKv): Promise<void> => {
      const session = some(sessions);
      const key = some(['x', 'y']);
      const verb = some([
        'lock',
        'lock',
        'lock',
        'unlock',
        'set',
        'delete',
        'both',
        'create',
        'create',
        'end',
      ] as const);
      if (verb === 'create') {
        const body = { TTL: '10s', LockDelay: some(['0s', '1s', '5s']), Behavior: some(['release', 'delete']) };
        sessions.push(await agents.session(kv, body));
        if (sessions.length > 6) sessions.shift();
      } else if (verb === 'end') {
        const [found] = (await agents.clock.outcome(kv.sessions.get(session))).sessions;
        if (found !== undefined) await agents.clock.outcome(kv.sessions.end(found));
      } else if (verb === 'both') {
        await agents.run(kv, { verb: 'lock', key: 'x', session }, { verb: 'lock', key: 'y', session });
      } else {
        await agents.run(kv, { verb, key, session, value: Buffer.from(String(random.below(3))) });
      }
    };
    for (let round = 0; round < 60; round++) {
      await Promise.all(Array.from({ length: 4 }, () => step(some(running))));
      await agents.clock.runFor(some([0, 10, 500, 8_000]));
    }
    locks += checkHolders(t, agents);
    for (const kv of running) kv.close();
  }
  t.true(locks > 100, `only ${locks} locks were taken`);
});

for (const end of ['a release', 'the end of its session'] as const) {
  test(`a lock outlasts the put of an etcd client, until ${end}`, async (t) => {
    const agents = new KvAgents(t);
    const kv = agents.start('host-a');
    const [one, two] = [await agents.session(kv, { LockDelay: '0s' }), await agents.session(kv)];
    t.true(await agents.locks(kv, one));
    agents.etcd.put(dataKey('lock'), 'bare');
    t.false(await agents.locks(kv, two));
    t.is(await agents.holder(kv), one);

    agents.etcd.put(dataKey('lock'), 'bare');
    if (end === 'a release')
      t.like(await agents.run(kv, { verb: 'unlock', key: 'lock', session: one }), { failures: [] });
    else await agents.clock.outcome(kv.sessions.end((await agents.clock.outcome(kv.sessions.get(one))).sessions[0]!));
    t.true(await agents.locks(kv, two));
  });
}

test('a deletion ends a lock, although its note stays', async (t) => {
  const agents = new KvAgents(t);
  const kv = agents.start('host-a');
  t.true(await agents.locks(kv, await agents.session(kv)));
  await agents.run(kv, { verb: 'delete-tree', key: '' });
  for (const value of ['new', 'newer']) agents.etcd.put(dataKey('lock'), value);
  t.true(await agents.locks(kv, await agents.session(kv)));
});
