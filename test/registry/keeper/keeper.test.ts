import test from 'ava';
import { type Logger, silentLogger } from '../../../common/log.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import { apiError } from '../../../common/wire/api/errors.ts';
import type { Service } from '../../../common/wire/api/generated/service.ts';
import type { ChangeBatch, Duty } from '../../../registry/keeper/duty.ts';
import { Keeper } from '../../../registry/keeper/keeper.ts';
import { keeperRecord } from '../../../registry/records/keeper/keeper-keys.ts';
import { leaseRecordKey, leaseRecords } from '../../../registry/records/leases/lease-record.ts';
import { ModelEtcd } from '../../harness/model-etcd.ts';
import { RecordingLogger } from '../../harness/recording-logger.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

const web = '/rollcall/services/web/host-a~web-1~1';

function cluster() {
  const clock = new SimulatedClock();
  const etcd = new ModelEtcd(clock);
  const seen: string[] = [];
  let candidates = 0;
  const candidate = (service = etcd.service, log: Logger = silentLogger, ...others: Duty[]) => {
    const name = `k${++candidates}`;
    const task = {
      name: 'test',
      async handle({ changes, followsGap }: ChangeBatch) {
        if (followsGap) seen.push(`${name}: gap`);
        for (const { cause, revision } of changes) seen.push(`${name}: ${cause} @${revision}`);
      },
    };
    const random = seededRandom(candidates);
    const keeper = new Keeper({ service, clock, random, log, name, duties: () => [task, ...others] });
    keeper.start();
    return keeper;
  };
  return { clock, etcd, seen, candidate };
}

test('one of many candidates is elected, and the others cost next to nothing', async (t) => {
  const { clock, etcd, candidate } = cluster();
  const keepers = Array.from({ length: 100 }, () => candidate());
  await clock.runFor(2_000);
  t.is(keepers.filter((keeper) => keeper.isKeeper).length, 1);
  etcd.calls.length = 0;
  await clock.runFor(600_000);
  t.true(etcd.calls.length < 1_500, `${etcd.calls.length} calls of 100 candidates in 10 minutes`);
  t.is(etcd.leases.size, 1);
  await Promise.all(keepers.map((keeper) => clock.outcome(keeper.close())));
  t.is(clock.pendingTimers, 0);
});

test('if a thousand candidates see a vacancy, few have begun when the winner is seen 50 ms later', async (t) => {
  const { clock, etcd, candidate } = cluster();
  const keepers = Array.from({ length: 1_000 }, () => candidate());
  while (!keepers.some((keeper) => keeper.isKeeper)) await clock.runFor(10);
  await clock.runFor(50);
  for (const keeper of keepers) keeper.see(true);
  await clock.runFor(2_000);
  t.true(etcd.calls.filter((call) => call === 'range').length < 50);
});

test('the next keeper continues where the last one stopped, and misses nothing in between', async (t) => {
  const { clock, etcd, seen, candidate } = cluster();
  const first = candidate();
  await clock.runFor(1_000);
  const registered = etcd.put(web, '10.0.0.1:80');
  await clock.runFor(1_000);
  t.deepEqual(seen, ['k1: gap', `k1: registered @${registered}`]);
  await clock.outcome(first.close());
  seen.length = 0;
  const changed = etcd.put(web, '10.0.0.1:81');
  const deleted = etcd.delete(web);
  const second = candidate();
  await clock.runFor(2_000);
  t.deepEqual(seen.slice(-2), [`k2: changed @${changed}`, `k2: deregistered @${deleted}`]);
  t.false(seen.includes('k2: gap'));
  await clock.outcome(second.close());
});

test('a successor does not read a bulk write again, although it has few revisions', async (t) => {
  const { clock, etcd, seen, candidate } = cluster();
  const first = candidate();
  await clock.runFor(1_000);
  for (let call = 0; call < 60; call++) {
    etcd.putAll(
      Array.from({ length: 100 }, (_, slot) => [`/rollcall/services/s${call}/${slot}`, '10.0.0.1:80'] as const),
    );
  }
  await clock.runFor(1_000);
  t.is(seen.filter((line) => line.startsWith('k1: registered')).length, 6_000);
  await clock.outcome(first.close());
  const second = candidate();
  await clock.runFor(2_000);
  t.true(seen.filter((line) => line.startsWith('k2: registered')).length <= 1_000);
  await clock.outcome(second.close());
});

test('an expired lease is dealt with once: its revision is saved', async (t) => {
  const { clock, etcd, seen, candidate } = cluster();
  const keeper = candidate();
  await clock.runFor(1_000);
  etcd.grant(5n, 15);
  const record = leaseRecords.format({ node: 'host-a', holder: 'agent', ttlSeconds: 15, since: 1 });
  etcd.put(leaseRecordKey('host-a', 5n), record, 5n);
  etcd.put(web, '10.0.0.1:80', 5n);
  await clock.runFor(20_000);
  etcd.put('other', 'a call lets the model notice the time');
  await clock.runFor(1_000);
  const expired = etcd.history.find(({ kv, type }) => type === 1 && kv?.key.toString() === web)?.kv?.modRevision;
  t.is(seen.at(-1), `k1: expired @${expired}`);
  t.is(etcd.values['/rollcall/registry/progress'], String(expired));
  await clock.outcome(keeper.close());
});

test('a process whose lease is lost is no longer the keeper, and another one is elected', async (t) => {
  const { clock, etcd, candidate } = cluster();
  const first = candidate();
  await clock.runFor(1_000);
  const second = candidate();
  await clock.runFor(1_000);
  t.deepEqual([first.isKeeper, second.isKeeper], [true, false]);
  etcd.leases.clear();
  await clock.runFor(1_500);
  t.false(first.isKeeper);
  second.see(false);
  await clock.runFor(3_000);
  t.is([first, second].filter((keeper) => keeper.isKeeper).length, 1);
  await Promise.all([clock.outcome(first.close()), clock.outcome(second.close())]);
});

test('a process that was killed is the keeper again as soon as its old lease has expired', async (t) => {
  const { clock, etcd, candidate } = cluster();
  etcd.grant(5n, 3);
  etcd.put(keeperRecord.key(), '{}', 5n);
  const restarted = candidate();
  await clock.runFor(6_000);
  t.true(restarted.isKeeper);
  await clock.outcome(restarted.close());
});

test('a candidate without permission leaves it to others', async (t) => {
  const { clock, etcd, candidate } = cluster();
  const log = new RecordingLogger();
  const txn = async (): Promise<never> => {
    throw apiError('permissionDenied');
  };
  const denied = candidate({ ...etcd.service, txn }, log);
  await clock.runFor(5_000);
  t.false(denied.isKeeper);
  t.is(etcd.leases.size, 0);
  const calls = etcd.calls.length;
  await clock.runFor(60_000);
  t.true(etcd.calls.length - calls < 10);
  // There are no others.
  await clock.runFor(600_000);
  t.is(log.lines.filter(({ level, message }) => level === 'warn' && /no process keeps/.test(message)).length, 1);
  await clock.outcome(denied.close());
});

test('a follow-up that fails delays no decision, and the next keeper makes up for it', async (t) => {
  const { clock, etcd, seen, candidate } = cluster();
  const followed: string[] = [];
  const followUp = (isBroken: boolean): Duty => ({
    name: 'follow-up',
    isFollowUp: true,
    async handle({ changes }) {
      if (isBroken && changes.length > 0) throw apiError('tooManyRequests');
      followed.push(...changes.map(({ cause }) => cause));
    },
  });
  const first = candidate(etcd.service, silentLogger, followUp(true));
  await clock.runFor(1_000);
  etcd.grant(5n, 15);
  const record = leaseRecords.format({ node: 'host-a', holder: 'agent', ttlSeconds: 15, since: 1 });
  etcd.put(leaseRecordKey('host-a', 5n), record, 5n);
  etcd.put(web, '10.0.0.1:80', 5n);
  etcd.leases.delete(5n);
  const expired = etcd.delete('nothing');
  await clock.runFor(500);
  t.is(etcd.values['/rollcall/registry/progress'], String(expired));
  await clock.outcome(first.close());
  seen.length = 0;
  const second = candidate(etcd.service, silentLogger, followUp(false));
  await clock.runFor(2_000);
  t.deepEqual(followed, ['registered', 'expired']);
  t.deepEqual(seen, [], 'nothing is decided twice');
  t.false('/rollcall/registry/backlog' in etcd.values);
  await clock.outcome(second.close());
});

for (const latencyMs of [100, 1_000]) {
  test(`if calls take ${latencyMs} ms, only a few of a thousand candidates campaign`, async (t) => {
    const { clock, etcd, candidate } = cluster();
    const delay = () => new Promise<void>((resolve) => clock.after(latencyMs, resolve));
    const slow: Service = {
      ...etcd.service,
      range: (request, call) => delay().then(() => etcd.service.range(request, call)),
      txn: (request, call) => delay().then(() => etcd.service.txn(request, call)),
      leaseGrant: (request, call) => delay().then(() => etcd.service.leaseGrant(request, call)),
    };
    const keepers = Array.from({ length: 1_000 }, () => candidate(slow));
    await clock.runFor(20 * latencyMs);
    t.is(keepers.filter((keeper) => keeper.isKeeper).length, 1);
    const campaigns = etcd.calls.filter((call) => call === 'leaseGrant').length;
    t.true(campaigns <= 30, `${campaigns} campaigns`);
  });
}

test('one slow read does not keep a candidate waiting after the cluster has recovered', async (t) => {
  const { clock, etcd, candidate } = cluster();
  const delays = [2_900];
  const delay = () => new Promise<void>((resolve) => clock.after(delays.shift() ?? 1, resolve));
  const keeper = candidate({
    ...etcd.service,
    range: (request, call) => delay().then(() => etcd.service.range(request, call)),
  });
  await clock.runFor(14_000);
  t.true(keeper.isKeeper);
  await clock.outcome(keeper.close());
});

test('a candidate whose watch shows a keeper reads nothing, and takes over soon after a vacancy', async (t) => {
  const { clock, etcd, candidate } = cluster();
  etcd.put(keeperRecord.key(), '{}');
  const keeper = candidate();
  keeper.see(true);
  await clock.runFor(600_000);
  t.deepEqual(etcd.calls, []);
  etcd.delete(keeperRecord.key());
  keeper.see(false);
  await clock.runFor(400);
  t.true(keeper.isKeeper);
  await clock.outcome(keeper.close());
});

for (const isSeen of [true, false]) {
  test(`a keeper whose key is deleted gives way, ${isSeen ? 'each time' : 'also if its watch is silent'}`, async (t) => {
    const { clock, etcd, candidate, seen } = cluster();
    const keeper = candidate();
    for (let round = 0; round < 3; round++) {
      await clock.runFor(10_000);
      etcd.grant(1n, 1_000);
      etcd.put(web, '{}', 1n);
      // The keeper saves its progress a moment after such a deletion.
      if (!isSeen) etcd.delete(web);
      await clock.runFor(100);
      for (const stream of etcd.watchStreams) stream.silent = !isSeen;
      etcd.delete(keeperRecord.key());
      await clock.runFor(10_000);
      t.true(keeper.isKeeper && etcd.rows.has(keeperRecord.key()));
    }
    const revision = etcd.put(`${web}2`, '{}');
    await clock.runFor(1_000);
    t.regex(seen.at(-1)!, new RegExp(`@${revision}$`));
  });
}
