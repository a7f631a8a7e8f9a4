// Keys and sessions through the agent's API while the cluster is restored, has no majority, or
// cannot be reached.

import test, { type ExecutionContext } from 'ava';
import { KvWaits, ofEntries, ofTree } from '../../../agent/requests/kv-waits.ts';
import { LongPolls } from '../../../agent/requests/long-polls.ts';
import { isRead } from '../../../common/client/calls/retry-policy.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import { sleep } from '../../../common/runtime/wait.ts';
import type { Call } from '../../../common/wire/api/call.ts';
import { apiError, deadlineExceeded } from '../../../common/wire/api/errors.ts';
import { TransportError } from '../../../common/wire/grpc/transport-error.ts';
import { apiEntries } from '../../../registry/kv/api-entries.ts';
import { dataKey } from '../../../registry/records/kv/kv-records.ts';
import { KvAgents, operation } from '../kv/kv-agents.ts';

function serving(t: ExecutionContext) {
  const agents = new KvAgents(t);
  const { clock, etcd } = agents;
  const kv = agents.start('host-a');
  const waits = new KvWaits(kv, new LongPolls(clock, seededRandom(1)));
  const closeListeners: (() => void)[] = [];
  /** A key that ends with a slash is a prefix. */
  const get = async (key: string, query: Record<string, string> = {}) => {
    const res = { once: (_: string, listener: () => void) => closeListeners.push(listener) };
    // A caller whose rights never change.
    const state = { caller: { indexOf: ({ index }: { index: number }) => index } };
    const context = { path: `/v1/kv/${key}`, query, req: { headers: {}, socket: {} }, res, state };
    const isTree = key.endsWith('/');
    const read = (reading) => (isTree ? kv.store.tree({ prefix: key }, reading) : kv.store.key(key, reading));
    const { ageMs, answer, index } = await waits.answer(context as never, {
      key: dataKey(key),
      isTree,
      isFiltered: isTree,
      read,
      ...(isTree ? ofTree : ofEntries),
    });
    const entries = answer.entries ?? apiEntries(String(answer.json));
    return { ageMs, index, text: entries.map(({ value }) => value).join(), entries };
  };
  /** The cluster comes back with this value, at this revision. */
  const restore = (value: string, revision: number): void => {
    etcd.cut();
    etcd.wipe();
    etcd.put(dataKey('t/a'), value);
    etcd.revision = revision;
  };
  const waiting = new Set<Call>();
  /** From now on, only serializable reads are answered. */
  const loseMajority = (): void => {
    const { range, txn } = { ...etcd.service };
    const hang = (call: Call): Promise<never> =>
      new Promise((_, reject) => {
        waiting.add(call);
        const end = (): void => void (waiting.delete(call) && reject(apiError('noLeader')));
        call.onCancel(end);
        clock.after(5_000, end);
      });
    Object.assign(etcd.service, {
      range: (request, call) => (request.serializable ? range(request, call) : hang(call)),
      txn: (request, call) =>
        request.success.every(({ requestRange }) => requestRange?.serializable) ? txn(request, call) : hang(call),
      watch: () => {
        throw apiError('noLeader');
      },
    } satisfies Partial<typeof etcd.service>);
    etcd.cut(apiError('noLeader'));
  };
  /** Nothing passes until the result is called. */
  const cutOff = (packets: 'refused' | 'lost'): (() => void) => {
    const { range } = { ...etcd.service };
    const lost = (): Promise<never> => new Promise((_, reject) => clock.after(5_000, () => reject(deadlineExceeded())));
    if (packets === 'lost') Object.assign(etcd.service, { range: lost });
    etcd.down = new TransportError('connection refused', true);
    if (packets === 'refused') etcd.cut();
    for (const stream of etcd.watchStreams) stream.silent = true;
    return () => {
      Object.assign(etcd.service, { range });
      etcd.down = undefined;
      etcd.cut();
    };
  };
  /** Like Go's lock: resolves with the time at which the holder gives up. */
  const monitor = async (key: string, retries: number): Promise<number> => {
    for (let [index, left] = [0, retries]; ;) {
      const answer = await get(key, { consistent: '', index: String(index) }).catch(() => undefined);
      if (answer === undefined ? left-- === 0 : answer.entries[0]?.holder === undefined) return clock.monotonicMs();
      if (answer === undefined) await sleep(clock, 1_000);
      else left = retries;
      index = answer?.index ?? 0;
    }
  };
  const leave = (): void => {
    for (const listener of closeListeners) listener();
  };
  etcd.revision = 100;
  etcd.put(dataKey('t/a'), 'old');
  return { agents, clock, etcd, kv, get, restore, loseMajority, cutOff, monitor, waiting, leave };
}

for (const key of ['t/a', 't/']) {
  for (const revision of [10, 101, 500]) {
    const title = `${key} in a cluster that is restored and at revision ${revision}`;

    test(`${title} is read`, async (t) => {
      const { clock, get, restore } = serving(t);
      await clock.outcome(get(key));
      restore('restored', revision);
      t.is((await clock.outcome(get(key))).text, 'restored');
    });

    test(`${title} reaches a waiting client, who then hears of changes`, async (t) => {
      const { clock, etcd, get, restore } = serving(t);
      const { index } = await clock.outcome(get(key));
      const waiting = get(key, { index: String(index) });
      await clock.runFor(1_000);
      const startMs = clock.monotonicMs();
      restore('restored', revision);
      const restored = await clock.outcome(waiting);
      t.is(restored.text, 'restored');
      const next = get(key, { index: String(restored.index) });
      await clock.runFor(2_000);
      etcd.put(dataKey('t/a'), 'new');
      t.is((await clock.outcome(next)).text, 'new');
      t.true(clock.monotonicMs() - startMs < 5_000);
    });
  }

  for (const revision of [10, 500]) {
    test(`a client with an index from before a restore gets another for ${key} at revision ${revision}`, async (t) => {
      const { clock, get, restore } = serving(t);
      const { index } = await clock.outcome(get(key));
      restore('restored', revision);
      await clock.runFor(10_000);
      const startMs = clock.monotonicMs();
      const restored = await clock.outcome(get(key, { index: String(index) }));
      t.is(restored.text, 'restored');
      t.not(restored.index, index);
      t.true(clock.monotonicMs() - startMs < 2_000);
    });
  }
}

test('a restore that does not end the watch is noticed by the next read', async (t) => {
  const { clock, etcd, get } = serving(t);
  await clock.outcome(get('t/a'));
  etcd.wipe();
  etcd.put(dataKey('t/a'), 'restored');
  const { index } = await clock.outcome(get('t/a'));
  await clock.runFor(1_000);
  const waiting = get('t/a', { index: String(index) });
  await clock.runFor(2_000);
  const startMs = clock.monotonicMs();
  etcd.put(dataKey('t/a'), 'new');
  t.is((await clock.outcome(waiting)).text, 'new');
  t.true(clock.monotonicMs() - startMs < 1_000);
});

test('a lock is freed although the cluster has lost the lease of its delay', async (t) => {
  const { agents, etcd, kv } = serving(t);
  const session = await agents.session(kv, { TTL: '10s' });
  await agents.locks(kv, session);
  const locked = etcd.values[dataKey('lock')]!;
  etcd.leases.clear();
  t.is(await agents.holder(kv), undefined);
  etcd.wipe();
  etcd.put(dataKey('lock'), locked);
  t.is(await agents.holder(kv), undefined);
});

for (const key of ['l/k', 'l/']) {
  for (const Behavior of ['release', 'delete']) {
    test(`in a full store, a wait for ${key} ends with the session that would ${Behavior} it`, async (t) => {
      const { agents, clock, etcd, kv, get } = serving(t);
      const session = await agents.session(kv, { Behavior });
      await agents.locks(kv, session, 'l/k');
      const known = (await clock.outcome(get(key))).index;
      const { txn } = etcd.service;
      etcd.service.txn = (request, call) =>
        request.success.some(({ requestPut }) => requestPut) ? Promise.reject(apiError('noSpace')) : txn(request, call);
      const wait = (index: number): ReturnType<typeof get> => get(key, { index: String(index), wait: '20s' });
      const waiting = wait(known);
      await clock.runFor(2_000);
      await clock.outcome(kv.sessions.end((await clock.outcome(kv.sessions.get(session))).sessions[0]!));
      const endedMs = clock.monotonicMs();
      const { entries, index } = await clock.outcome(waiting);
      t.is(entries[0]?.holder, undefined);
      t.true(index > known);
      t.is((await clock.outcome(wait(known))).index, index, 'for a client that was between two waits');
      t.true(clock.monotonicMs() - endedMs < 1_000);
      t.is((await clock.outcome(wait(index))).index, index);
      t.true(clock.monotonicMs() - endedMs >= 20_000, 'the next wait lasts');
      t.regex(etcd.values[dataKey('l/k')]!, new RegExp(session));
      etcd.service.txn = txn;
      t.false(await agents.locks(kv, await agents.session(kv), 'l/k'), 'the delay');
    });
  }
}

test('a stale read is current while the cluster works, and says its age without a majority', async (t) => {
  const { clock, get, loseMajority, waiting } = serving(t);
  t.like(await clock.outcome(get('t/a', { stale: '' })), { text: 'old', ageMs: 0 });
  loseMajority();
  await clock.runFor(60_000);
  for (const key of ['t/a', 't/']) {
    const { ageMs, text } = await clock.outcome(get(key, { stale: '' }));
    t.is(text, 'old');
    t.true(ageMs > 60_000 && ageMs < 62_000, `${ageMs} ms`);
  }
  t.is(waiting.size, 0);
  t.is((await clock.outcome(get('t/a', { max_stale: '2m' }))).text, 'old');
  await t.throwsAsync(clock.outcome(get('t/a', { max_stale: '10s' })), { message: /no leader/ });
  await t.throwsAsync(clock.outcome(get('t/a')), { message: /no leader/ });
});

test('a stale read shows the locks of living sessions only, and writes nothing', async (t) => {
  const { agents, clock, etcd, kv, get, loseMajority } = serving(t);
  const ended = await agents.session(kv, { TTL: '10s' });
  await agents.locks(kv, ended, 'l/ended');
  const [lease] = etcd.leases.keys();
  const living = await agents.session(kv, { TTL: '60s' });
  await agents.locks(kv, living, 'l/living');
  loseMajority();
  etcd.leases.delete(lease!);
  const { entries } = await clock.outcome(get('l/', { stale: '' }));
  t.deepEqual(
    entries.map(({ holder }) => holder?.session),
    [undefined, living],
  );
});

test('the calls of a read end when its last client leaves', async (t) => {
  const { clock, kv, get, leave, loseMajority, waiting } = serving(t);
  loseMajority();
  const other = new AbortController();
  const reads = Promise.allSettled([get('t/a'), kv.store.key('t/a', { signal: other.signal })]);
  await clock.runFor(100);
  leave();
  t.is(waiting.size, 1);
  other.abort();
  t.is(waiting.size, 0);
  await reads;
});

test('a change that meets others is not tried again for a client that has left', async (t) => {
  const { clock, etcd, kv } = serving(t);
  const { txn } = { ...etcd.service };
  const client = new AbortController();
  let writes = 0;
  Object.assign(etcd.service, {
    txn: (request, call) => {
      if (isRead('txn', request)) return txn(request, call);
      etcd.put(dataKey('t/a'), `other ${++writes}`);
      if (writes === 3) client.abort();
      return txn(request, call);
    },
  } satisfies Partial<typeof etcd.service>);
  const change = operation({ verb: 'set', key: 't/a', value: Buffer.from('mine') });
  await t.throwsAsync(
    clock.outcome(kv.store.run([operation({ verb: 'get', key: 't/a' }), change], { signal: client.signal })),
    { any: true },
  );
  t.is(writes, 3);
});

test('the age of a stale read is that of the member that answers', async (t) => {
  const { clock, etcd, get, loseMajority } = serving(t);
  await clock.outcome(get('t/a'));
  const lagging = etcd.revision;
  await clock.runFor(5_000);
  etcd.put(dataKey('t/a'), 'new');
  await clock.runFor(25_000);
  await clock.outcome(get('t/a'));
  loseMajority();
  const { txn } = { ...etcd.service };
  const answerAt = (revision: number): void => {
    etcd.service.txn = async (request, call) => ({
      ...(await txn(request, call)),
      header: { ...etcd.header(), revision },
    });
  };
  answerAt(lagging);
  t.true((await clock.outcome(get('t/a', { stale: '' }))).ageMs >= 30_000);
  for (const query of [{ max_stale: '10s' }, { max_stale: '10s', stale: '' }])
    await t.throwsAsync(clock.outcome(get('t/a', query)), { message: /older data/ });
  answerAt(lagging - 1);
  t.is((await clock.outcome(get('t/a', { stale: '' }))).ageMs, Number.POSITIVE_INFINITY);
});

for (const packets of ['refused', 'lost'] as const) {
  test(`a holder with three retries has stopped 11.4 s after its host's packets are ${packets}`, async (t) => {
    for (let phaseMs = 100; phaseMs < 4_200; phaseMs += 450) {
      const { agents, clock, cutOff, kv, monitor } = serving(t);
      await agents.locks(kv, await agents.session(kv, { TTL: '1h' }));
      const stopped = monitor('lock', 3);
      await clock.runFor(phaseMs);
      const cutMs = clock.monotonicMs();
      cutOff(packets);
      t.true((await clock.outcome(stopped)) - cutMs <= 11_400, `cut after ${phaseMs} ms`);
    }
  });

  test(`a holder without retries goes on if packets are ${packets} for 4 s, again and again`, async (t) => {
    const { agents, clock, cutOff, kv, monitor } = serving(t);
    await agents.locks(kv, await agents.session(kv, { TTL: '1h' }));
    let hasStopped = false;
    void monitor('lock', 0).then(() => (hasStopped = true));
    for (let round = 0; round < 10; round++) {
      await clock.runFor(10_300);
      const heal = cutOff(packets);
      await clock.runFor(4_000);
      heal();
    }
    t.false(hasStopped);
  });

  test(`when packets are ${packets}, a wait for a plain key fails within 15 s, unless it is stale`, async (t) => {
    const { clock, cutOff, get } = serving(t);
    const index = String((await clock.outcome(get('t/a'))).index);
    let isStaleOver = false;
    const waiting = get('t/a', { index }).catch(() => clock.monotonicMs());
    void get('t/a', { index, stale: '' }).finally(() => (isStaleOver = true));
    await clock.runFor(20_000);
    const cutMs = clock.monotonicMs();
    const heal = cutOff(packets);
    t.true(Number(await clock.outcome(waiting)) - cutMs < 15_000);
    t.false(isStaleOver);
    heal();
    t.is((await clock.outcome(get('t/a'))).text, 'old');
  });
}

test('a holder whose watch has fallen silent still hears within 4 s that its session has ended', async (t) => {
  const { agents, clock, etcd, kv, monitor } = serving(t);
  await agents.locks(kv, await agents.session(kv, { TTL: '1h' }));
  const stopped = monitor('lock', 0);
  await clock.runFor(1_000);
  for (const stream of etcd.watchStreams) stream.silent = true;
  etcd.leases.clear();
  etcd.put('/other', '');
  const endedMs = clock.monotonicMs();
  t.true((await clock.outcome(stopped)) - endedMs < 4_000);
});

test('all waits for locks share one confirmation, and none ends early', async (t) => {
  const { agents, clock, etcd, get, kv } = serving(t);
  await agents.locks(kv, await agents.session(kv, { TTL: '1h' }));
  const index = String((await clock.outcome(get('lock'))).index);
  let [ended, reads] = [0, 0];
  for (let client = 0; client < 100; client++) {
    void get('lock', { index }).finally(() => ended++);
    await clock.runFor(37);
  }
  const { range } = { ...etcd.service };
  etcd.service.range = (request, call) => {
    reads++;
    etcd.put('/other', '');
    return range(request, call);
  };
  await clock.runFor(60_000);
  t.deepEqual([ended, reads], [0, 60]);
});

test('a wait for a lock ends on time during an election, and says how old its answer is', async (t) => {
  const { agents, clock, cutOff, get, kv } = serving(t);
  const session = await agents.session(kv, { TTL: '1h' });
  await agents.locks(kv, session);
  const { index } = await clock.outcome(get('lock'));
  const startMs = clock.monotonicMs();
  const waiting = get('lock', { index: String(index), wait: '15s' });
  await clock.runFor(14_900);
  cutOff('lost');
  t.like(await clock.outcome(waiting), { index, ageMs: 15_500, text: session });
  t.true(clock.monotonicMs() - startMs < 15_600);
});
