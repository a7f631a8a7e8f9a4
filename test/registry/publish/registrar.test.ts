import test from 'ava';
import { outgoingCall } from '../../../common/client/outgoing-call.ts';
import { type LogFields, type Logger, silentLogger } from '../../../common/log.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import { apiError } from '../../../common/wire/api/errors.ts';
import { PutRequest } from '../../../common/wire/api/generated/messages.ts';
import type { Service } from '../../../common/wire/api/generated/service.ts';
import type { DesiredRecord } from '../../../registry/publish/desired-record.ts';
import { NameClaim } from '../../../registry/publish/name-claim.ts';
import { type LeaseHolder, ownLeaseRecord } from '../../../registry/publish/own-lease-record.ts';
import { Registrar } from '../../../registry/publish/registrar.ts';
import type { RegistrarOptions } from '../../../registry/publish/registrar-options.ts';
import type { LeaseEntry, LeaseJournal } from '../../../registry/publish/retired-leases.ts';
import { instanceSlot } from '../../../registry/records/layouts/instance-slot.ts';
import { DistantCluster } from '../../agent/publish/distant-cluster.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

/** `essence` or `essence|wording`. */
function records(values: Readonly<Record<string, string>>): ReadonlyMap<string, DesiredRecord> {
  return new Map(Object.entries(values).map(([key, value]) => [key, { value, essence: value.split('|')[0]! }]));
}

function world() {
  const clock = new SimulatedClock();
  const cluster = new DistantCluster(clock);
  const warnings: string[] = [];
  let seed = 1;
  const note = (message: string, fields: LogFields = {}): void => {
    warnings.push([message, fields.key ?? fields.keys].filter((each) => each !== undefined).join(': '));
  };
  const log: Logger = { ...silentLogger, warn: note, error: note };
  const start = (journal?: LeaseJournal, holder?: LeaseHolder, claim?: NameClaim, more?: Partial<RegistrarOptions>) =>
    new Registrar({
      ...more,
      ...{ service: cluster.service, clock, random: seededRandom(seed++), log, leaseTtlSeconds: 15 },
      ...(holder === undefined ? {} : { holder }),
      ...(journal === undefined ? {} : { journal }),
      ...(claim === undefined ? {} : { claim }),
    });
  return { clock, cluster, warnings, start };
}

/** Stops the registrar while simulated time goes on. */
async function stopped(clock: SimulatedClock, registrar: Registrar): Promise<void> {
  const stopping = registrar.stop(1_000);
  await clock.runFor(100);
  await stopping;
}

function memoryJournal(last?: LeaseEntry): LeaseJournal & { saved: LeaseEntry | undefined } {
  return {
    last,
    saved: undefined,
    async save(entry) {
      this.saved = entry;
    },
  };
}

test('what is desired is put under one lease and stays for as long as the process lives', async (t) => {
  const { clock, cluster, start } = world();
  const registrar = start();
  registrar.setDesired(records({ '/a': '1', '/b': '2' }));
  await clock.runFor(100);
  t.deepEqual(cluster.contents(), ['/a=1', '/b=2']);
  t.is(cluster.leaseOf('/a'), registrar.leaseId);
  t.is(cluster.leaseOf('/b'), registrar.leaseId);
  await clock.runFor(3_600_000);
  t.deepEqual(cluster.contents(), ['/a=1', '/b=2']);
  t.is(cluster.leases.size, 1);
  t.deepEqual(
    cluster.calls.filter((call) => call.startsWith('put')),
    ['put /a /b'],
    'nothing is written without need',
  );
});

test('the cluster knows who holds a lease before it gets anything else under it', async (t) => {
  const { clock, cluster, start } = world();
  const registrar = start(undefined, { node: 'host-a', name: 'agent', dropExpired: false });
  registrar.setDesired(records({ '/a': '1', '/b': '2' }));
  const steps = new Set<number>();
  for (let ms = 0; ms < 100; ms++) {
    await clock.runFor(1);
    const contents = cluster.contents();
    steps.add(contents.length);
    if (contents.length === 1) t.regex(contents[0]!, /host-a/);
  }
  t.deepEqual([...steps], [0, 1, 3]);
  await stopped(clock, registrar);
});

test('nothing is put before it has been said what is desired', async (t) => {
  const { clock, cluster, start } = world();
  const registrar = start();
  await clock.runFor(60_000);
  t.deepEqual(cluster.calls, ['grant']);
  registrar.setDesired(records({ '/a': '1' }));
  await clock.runFor(100);
  t.deepEqual(cluster.contents(), ['/a=1']);
});

test('only what changed is written, and what is no longer desired is deleted', async (t) => {
  const { clock, cluster, start } = world();
  const registrar = start();
  registrar.setDesired(records({ '/a': '1', '/b': '1', '/c': '1' }));
  await clock.runFor(100);
  cluster.calls.length = 0;
  registrar.setDesired(records({ '/a': '1', '/b': '2' }));
  await clock.runFor(100);
  t.deepEqual(cluster.calls, ['txn', 'put /b']);
  t.deepEqual(cluster.contents(), ['/a=1', '/b=2']);
});

test('single changes are added to what is desired, also while the cluster refuses others', async (t) => {
  const { clock, cluster, start } = world();
  const registrar = start();
  registrar.change(records({ '/early': '1' }));
  await clock.runFor(100);
  t.deepEqual(cluster.contents(), [], 'a part is never taken for the whole');
  registrar.setDesired(records({ '/a': '1', '/b': '1' }));
  await clock.runFor(100);
  registrar.change(new Map([...records({ '/c': '1' }), ['/a', undefined]]));
  await clock.runFor(100);
  t.deepEqual(cluster.contents(), ['/b=1', '/c=1']);
  cluster.away = true;
  registrar.change(records({ '/b': '2' }));
  await clock.runFor(6_000);
  cluster.away = false;
  registrar.change(records({ '/c': '2' }));
  await clock.runFor(1_000);
  t.deepEqual(cluster.contents(), ['/b=2', '/c=2'], 'what failed is tried again');
  t.is(cluster.leases.size, 1);
});

test('a change of wording alone is written once a minute at most', async (t) => {
  const { clock, cluster, start } = world();
  const registrar = start();
  for (let second = 0; second < 600; second++) {
    registrar.setDesired(records({ '/a': `1|${second}` }));
    await clock.runFor(1_000);
  }
  const puts = cluster.calls.filter((call) => call.startsWith('put')).length;
  t.true(puts >= 9 && puts <= 11, `${puts} puts in ten minutes`);
  await clock.runFor(60_000);
  t.deepEqual(cluster.contents(), ['/a=1|599'], 'the last wording arrives');
});

test('a cluster that is away at the start gets everything when it comes', async (t) => {
  const { clock, cluster, start } = world();
  cluster.away = true;
  const registrar = start();
  registrar.setDesired(records({ '/a': '1' }));
  await clock.runFor(600_000);
  t.is(registrar.leaseId, undefined);
  t.is(registrar.stateOf('/a'), 'pending');
  cluster.away = false;
  await clock.runFor(3_000);
  t.deepEqual(cluster.contents(), ['/a=1']);
  t.is(registrar.stateOf('/a'), 'registered');
});

test('an outage shorter than the TTL costs no write', async (t) => {
  const { clock, cluster, start } = world();
  const registrar = start();
  registrar.setDesired(records({ '/a': '1' }));
  await clock.runFor(100);
  const lease = registrar.leaseId;
  cluster.away = true;
  await clock.runFor(8_000);
  cluster.away = false;
  await clock.runFor(60_000);
  t.is(registrar.leaseId, lease);
  t.is(cluster.calls.filter((call) => call.startsWith('put')).length, 1);
});

test('after an outage longer than the TTL everything is put again under a new lease', async (t) => {
  const { clock, cluster, start } = world();
  const registrar = start();
  registrar.setDesired(records({ '/a': '1', '/b': '1' }));
  await clock.runFor(100);
  const lease = registrar.leaseId;
  cluster.away = true;
  await clock.runFor(60_000);
  registrar.setDesired(records({ '/a': '2', '/c': '1' }));
  t.deepEqual(cluster.contents(), []);
  cluster.away = false;
  await clock.runFor(5_000);
  t.deepEqual(cluster.contents(), ['/a=2', '/c=1']);
  t.not(registrar.leaseId, lease);
  t.is(registrar.counters.leasesLost, 1);
});

test('a cluster that lost all its data is filled again within a third of the TTL', async (t) => {
  const { clock, cluster, start } = world();
  const registrar = start();
  registrar.setDesired(records({ '/a': '1' }));
  await clock.runFor(20_000);
  cluster.etcd.wipe();
  await clock.runFor(5_500);
  t.deepEqual(cluster.contents(), ['/a=1']);
});

test('a key that somebody deletes, rewrites or takes off its lease is put again within the audit period', async (t) => {
  const { clock, cluster, start, warnings } = world();
  const registrar = start();
  registrar.setDesired(records({ '/a': '1', '/b': '1', '/c': '1' }));
  await clock.runFor(100);
  cluster.etcd.delete('/a');
  cluster.etcd.put('/b', 'x', registrar.leaseId);
  cluster.etcd.put('/c', 'x');
  await clock.runFor(66_100);
  t.deepEqual(cluster.contents(), ['/a=1', '/b=1', '/c=1']);
  t.is(cluster.leaseOf('/c'), registrar.leaseId);
  t.deepEqual(warnings, ['registrations were missing or changed; putting them again: /a /b /c']);
  t.is(registrar.counters.repairs, 3);
});

test('the audit comes although changes never stop', async (t) => {
  const { clock, cluster, start } = world();
  const registrar = start();
  const change = (number: number): void => registrar.setDesired(records({ '/a': '1', '/b': String(number) }));
  change(0);
  await clock.runFor(100);
  cluster.etcd.delete('/a');
  for (let number = 1; number < 68; number++) {
    change(number);
    await clock.runFor(1_000);
  }
  t.deepEqual(cluster.contents(), ['/a=1', '/b=67']);
});

test('more keys than one transaction may look at are audited in several', async (t) => {
  const { clock, cluster, start } = world();
  const registrar = start();
  const keys = Array.from({ length: 250 }, (_, index) => `/k${index}`);
  registrar.setDesired(records(Object.fromEntries(keys.map((key) => [key, '1']))));
  await clock.runFor(1_000);
  t.is(cluster.keys.size, 250);
  t.true(cluster.runningMax <= 65, `${cluster.runningMax} calls at once`);
  cluster.etcd.delete('/k3');
  cluster.etcd.delete('/k249');
  cluster.calls.length = 0;
  await clock.runFor(66_100);
  // The first comparison fails, in the background and again in the loop. Three reads follow.
  t.deepEqual(cluster.calls, ['txn', 'txn', 'txn', 'txn', 'txn', 'put /k3 /k249']);
});

test('after a lost connection, the audit comes within one lease time', async (t) => {
  const { clock, cluster, start } = world();
  start().setDesired(records({ '/a': '1' }));
  await clock.runFor(100);
  cluster.etcd.delete('/a');
  cluster.etcd.cut();
  await clock.runFor(15_100);
  t.deepEqual(cluster.contents(), ['/a=1']);
});

test('a key under the lease of a restored snapshot is registered again soon after that lease ends', async (t) => {
  const { clock, cluster, start } = world();
  const registrar = start();
  registrar.setDesired(records({ '/a': '1' }));
  await clock.runFor(1_000);
  cluster.etcd.grant(99n, 18);
  cluster.etcd.put('/a', '1', 99n);
  cluster.etcd.cut();
  await clock.runFor(17_000);
  t.is(registrar.stateOf('/a'), 'yielded');
  await clock.runFor(2_500);
  t.deepEqual(cluster.contents(), ['/a=1']);
  await stopped(clock, registrar);
});

test('what a restored snapshot brings back under the lease of this process is removed', async (t) => {
  const { clock, cluster, start, warnings } = world();
  const registrar = start();
  registrar.setDesired(records({ '/a': '1', '/old': '1' }));
  await clock.runFor(100);
  registrar.setDesired(records({ '/a': '1' }));
  await clock.runFor(100);
  const { leaseId } = registrar;
  cluster.away = true;
  await clock.runFor(100);
  cluster.away = false;
  await cluster.etcd.service.put(
    PutRequest.create({ key: Buffer.from('/old'), value: Buffer.from('1'), lease: leaseId! }),
    outgoingCall(),
  );
  t.deepEqual(cluster.contents(), ['/a=1', '/old=1']);
  await clock.runFor(20_000);
  t.deepEqual(cluster.contents(), ['/a=1']);
  t.is(registrar.leaseId, leaseId);
  t.regex(warnings.join(), /old registrations again, from a snapshot or a late write; removing them: \/old/);
});

for (const port of [2, 3]) {
  test(`the drain of a key that a snapshot brings back goes to its instance, which is now at port ${port}`, async (t) => {
    const { clock, cluster, start } = world();
    const instanceAt = (at: number) => ({ id: 'web-1', node: 'host-a', address: '10.0.0.1', port: at });
    const keyAt = (at: number, kind = 'services') => `/rollcall/${kind}/web/${instanceSlot(instanceAt(at))}`;
    const textAt = (at: number) => JSON.stringify({ ...instanceAt(at), id: undefined });
    const only = (at: number) => new Map([[keyAt(at), { subject: 'web-1', value: textAt(at), essence: textAt(at) }]]);
    const registrar = start();
    registrar.setDesired(only(2));
    await clock.runFor(100);
    cluster.away = true;
    await clock.runFor(100);
    cluster.etcd.delete(keyAt(2));
    cluster.etcd.put(keyAt(1), textAt(1), registrar.leaseId);
    cluster.away = false;
    await clock.runFor(3_000);

    cluster.etcd.put(keyAt(1, 'registry/drained'), '{}');
    registrar.setDesired(only(port));
    await clock.runFor(20_000);

    const [mark, instance] = ['registry/drained', 'services'].map((kind) => cluster.keys.get(keyAt(port, kind)));
    t.true(mark !== undefined && mark.modRevision < instance!.createRevision);
    t.false(cluster.keys.has(keyAt(1)));
  });
}

function webAt(port: number) {
  const instance = { id: 'web-1', node: 'host-a', address: '10.0.0.1', port };
  const [key, mark] = ['services', 'registry/drained'].map((kind) => `/rollcall/${kind}/web/${instanceSlot(instance)}`);
  const value = JSON.stringify({ ...instance, id: undefined });
  return { mark: mark!, records: new Map([[key!, { subject: 'web-1', value, essence: value }]]) };
}

const holderNamed = (name: string): LeaseHolder => ({ node: 'host-a', name, dropExpired: false });

for (const [title, first, second, isCopy, inherits] of [
  ['an agent inherits the drain of an agent whose lease still lives', 'agent', 'agent', false, true],
  ['a copy does not inherit the drain of its running original', 'agent', 'agent', true, false],
  ['a process does not inherit the drain of another that runs with its id', 'run', 'run', false, false],
] as const) {
  test(title, async (t) => {
    const { clock, cluster, start } = world();
    start(undefined, holderNamed(first)).setDesired(webAt(1).records);
    await clock.runFor(100);
    cluster.etcd.put(webAt(1).mark, '{}');
    start(undefined, holderNamed(second), undefined, { isCopy }).setDesired(webAt(2).records);
    await clock.runFor(100);
    t.deepEqual([cluster.keys.has(webAt(1).mark), cluster.keys.has(webAt(2).mark)], [true, inherits]);
    t.true(cluster.keys.has([...webAt(2).records.keys()][0]!));
  });
}

for (const isDown of [true, false]) {
  test(`a drained instance that is deregistered says ${isDown ? 'that' : 'nothing unless'} its machine shuts down`, async (t) => {
    for (const holder of ['agent', 'run']) {
      const { clock, cluster, start } = world();
      const registrar = start(undefined, holderNamed(holder), undefined, { isShuttingDown: async () => isDown });
      registrar.setDesired(webAt(1).records);
      await clock.runFor(100);
      cluster.etcd.put(webAt(1).mark, '{}');
      if (holder === 'agent') registrar.setDesired(new Map());
      await (holder === 'agent' ? clock.runFor(100) : stopped(clock, registrar));
      t.is(
        `${cluster.keys.get('/rollcall/registry/notes/host-a')?.value}`.includes('"keepsDrain":true'),
        isDown,
        holder,
      );
    }
  });
}

for (const lateMs of [1_000, 100_000, 3_600_000]) {
  test(`a put that was given up and arrives ${lateMs} ms after the deletion of its key is removed`, async (t) => {
    const { clock, cluster, start } = world();
    const registrar = start();
    cluster.losesAnswers = true;
    cluster.losesPut = () => lateMs > 1_000;
    registrar.setDesired(records({ '/a': '1' }));
    await clock.runFor(100);
    cluster.losesAnswers = false;
    cluster.losesPut = () => false;
    registrar.setDesired(records({ '/b': '1' }));
    await clock.runFor(lateMs);
    t.deepEqual(cluster.contents(), ['/b=1']);
    await cluster.etcd.service.put(
      PutRequest.create({ key: Buffer.from('/a'), value: Buffer.from('1'), lease: registrar.leaseId! }),
      outgoingCall(),
    );
    await clock.runFor(1_000);
    t.deepEqual(cluster.contents(), ['/b=1']);
  });
}

test('no instance is put while the record of the lease does not reach the cluster', async (t) => {
  const { clock, cluster, start } = world();
  cluster.losesPut = (key) => key.includes('host-a');
  const registrar = start(undefined, { node: 'host-a', name: 'agent', dropExpired: false });
  registrar.setDesired(records({ '/a': '1' }));
  await clock.runFor(5_000);
  t.deepEqual(cluster.contents(), []);
  cluster.losesPut = () => false;
  await clock.runFor(10_500);
  t.true(cluster.contents().includes('/a=1'));
  await stopped(clock, registrar);
});

test('a key that was changed under our lease during an outage is put again without being deleted', async (t) => {
  const { clock, cluster, start } = world();
  const registrar = start();
  registrar.setDesired(records({ '/a': '1' }));
  await clock.runFor(100);
  const { createRevision } = cluster.keys.get('/a')!;
  // As a put that timed out and took effect later.
  cluster.etcd.put('/a', 'late', registrar.leaseId);
  cluster.etcd.cut();
  await clock.runFor(20_000);
  t.deepEqual([cluster.contents(), cluster.keys.get('/a')?.createRevision], [['/a=1'], createRevision]);
});

test('two incarnations of one agent do not take turns: the newer one has it, the older one waits', async (t) => {
  const { clock, cluster, start, warnings } = world();
  const older = start();
  older.setDesired(records({ '/a': 'older' }));
  await clock.runFor(5_000);
  const newer = start();
  newer.setDesired(records({ '/a': 'newer' }));
  await clock.runFor(600_000);
  t.deepEqual(cluster.contents(), ['/a=newer']);
  t.is(cluster.keys.get('/a').version, 2);
  t.is(older.stateOf('/a'), 'yielded');
  t.deepEqual(warnings, [
    'replaced the registration of another agent or process: /a',
    'another agent or process registered this key; leaving it alone until it is deleted: /a',
  ]);
  older.setDesired(records({ '/a': 'older, changed' }));
  await clock.runFor(60_000);
  t.deepEqual(cluster.contents(), ['/a=newer']);
  await stopped(clock, newer);
  await clock.runFor(17_000);
  t.deepEqual(cluster.contents(), ['/a=older, changed'], 'when the newer one goes the older one is back');
});

test('what is not ours is not deleted, even where we once had it', async (t) => {
  const { clock, cluster, start } = world();
  const registrar = start();
  registrar.setDesired(records({ '/a': '1', '/b': '1' }));
  await clock.runFor(100);
  cluster.etcd.grant(99n, 1_000_000);
  cluster.etcd.put('/a', 'theirs', 99n);
  registrar.setDesired(records({}));
  await clock.runFor(100);
  t.deepEqual(cluster.contents(), ['/a=theirs']);
  await stopped(clock, registrar);
  t.deepEqual(cluster.contents(), ['/a=theirs']);
});

test('a key that the cluster refuses does not hold up the others, and is tried again with growing pauses', async (t) => {
  const { clock, cluster, start } = world();
  cluster.refusedKeys.add('/bad');
  const registrar = start();
  registrar.setDesired(records({ '/a': '1', '/bad': '1', '/c': '1' }));
  await clock.runFor(60_000);
  t.deepEqual(cluster.contents(), ['/a=1', '/c=1']);
  const attempts = cluster.calls.filter((call) => call === 'put /bad').length;
  t.true(attempts >= 6 && attempts <= 20, `${attempts} attempts in a minute`);
  cluster.refusedKeys.clear();
  await clock.runFor(10_500);
  t.deepEqual(cluster.contents(), ['/a=1', '/bad=1', '/c=1']);
});

test('an audit that the cluster refuses does not keep records from being put', async (t) => {
  const { clock, cluster, start } = world();
  const registrar = start();
  registrar.setDesired(records({ '/a': '1' }));
  await clock.runFor(100);
  cluster.refusesTransactions = true;
  cluster.etcd.wipe();
  await clock.runFor(20_000);
  t.deepEqual(cluster.contents(), ['/a=1']);
  registrar.setDesired(records({ '/a': '2' }));
  await clock.runFor(100);
  t.deepEqual(cluster.contents(), ['/a=2']);
  t.true(registrar.counters.failures > 0);
  cluster.refusesTransactions = false;
  cluster.etcd.deleteAll();
  await clock.runFor(10_500);
  t.deepEqual(cluster.contents(), ['/a=2']);
});

test('a put whose answer was lost is known as ours: it is deleted when it is no longer desired', async (t) => {
  const { clock, cluster, start } = world();
  cluster.losesAnswers = true;
  const registrar = start();
  registrar.setDesired(records({ '/a': '1' }));
  await clock.runFor(100);
  t.deepEqual(cluster.contents(), ['/a=1']);
  registrar.setDesired(records({}));
  cluster.losesAnswers = false;
  await clock.runFor(1_000);
  t.deepEqual(cluster.contents(), []);
});

test('a put that a frozen member applies late does not overwrite the next one', async (t) => {
  const { clock, cluster, start } = world();
  const registrar = start();
  registrar.setDesired(records({ '/a': 'critical' }));
  await clock.runFor(100);
  const { txn } = cluster.service;
  const frozen = [];
  cluster.service.txn = (request, call) => {
    frozen.push(() => txn(request, call));
    throw apiError('timeout');
  };
  registrar.setDesired(records({ '/a': 'passing' }));
  await clock.runFor(10);
  cluster.service.txn = txn;
  registrar.setDesired(records({ '/a': 'maintenance' }));
  await clock.runFor(1_000);
  t.deepEqual(cluster.contents(), ['/a=maintenance']);
  t.true(frozen.length > 0);
  for (const apply of frozen) void apply();
  await clock.runFor(10);
  t.deepEqual(cluster.contents(), ['/a=maintenance']);
});

test('a key that an audit finds changed is still deleted when it is no longer desired', async (t) => {
  const { clock, cluster, start } = world();
  const registrar = start();
  const at = (key: string) => new Map([[key, { value: '1', essence: '1', subject: 'instance web-1' }]]);
  registrar.setDesired(at('/old'));
  await clock.runFor(100);
  cluster.etcd.put('/old', '2', registrar.leaseId);
  cluster.refusedKeys.add('/new');
  registrar.setDesired(at('/new'));
  await clock.runFor(40_000);
  cluster.refusedKeys.clear();
  await clock.runFor(40_000);
  t.deepEqual(cluster.contents(), ['/new=1']);
});

test('stopping takes everything back at once', async (t) => {
  const { clock, cluster, start } = world();
  const registrar = start();
  registrar.setDesired(records({ '/a': '1', '/b': '1' }));
  await clock.runFor(100);
  await stopped(clock, registrar);
  t.deepEqual(cluster.contents(), []);
  t.is(cluster.leases.size, 0);
  await stopped(clock, registrar);
  await clock.runFor(600_000);
  t.deepEqual(cluster.contents(), []);
  t.is(clock.pendingTimers, 0);
});

test('stopping without a cluster gives up after its timeout', async (t) => {
  const { clock, cluster, start } = world();
  const registrar = start();
  registrar.setDesired(records({ '/a': '1' }));
  await clock.runFor(100);
  cluster.away = true;
  let outcome = 'waiting';
  registrar.stop(1_000).then(
    () => (outcome = 'stopped'),
    () => (outcome = 'gave up'),
  );
  await clock.runFor(1_001);
  t.is(outcome, 'gave up');
});

test('idle resolves when the cluster holds what is desired', async (t) => {
  const { clock, cluster, start } = world();
  cluster.away = true;
  const registrar = start();
  registrar.setDesired(records({ '/a': '1' }));
  let seen: string[] | undefined;
  void registrar.idle().then(() => (seen = cluster.contents()));
  await clock.runFor(10_000);
  t.is(seen, undefined);
  cluster.away = false;
  await clock.runFor(3_000);
  t.deepEqual(seen, ['/a=1']);
  registrar.setDesired(records({}));
  void registrar.idle().then(() => (seen = cluster.contents()));
  await clock.runFor(100);
  t.deepEqual(seen, []);
});

test('the next incarnation moves what it wants from the lease of the last one and revokes that', async (t) => {
  const { clock, cluster, start, warnings } = world();
  cluster.etcd.grant(99n, 60);
  cluster.etcd.put('/a', '1', 99n);
  cluster.etcd.put('/leftover', '1', 99n);
  const journal = memoryJournal({ clusterId: 7n, leaseIds: [99n] });
  const registrar = start(journal);
  registrar.setDesired(records({ '/a': '1' }));
  await clock.runFor(1_000);
  t.deepEqual(cluster.contents(), ['/a=1']);
  t.deepEqual([...cluster.leases.keys()], [registrar.leaseId!]);
  t.deepEqual(journal.saved, { clusterId: 7n, leaseIds: [registrar.leaseId!], formerIds: [99n] });
  t.deepEqual(warnings, []);
  t.true(cluster.calls.indexOf('revoke') > cluster.calls.indexOf('put /a'), 'no gap in the answers');
});

test('leases that ended long ago and are back from a snapshot end again, but not those of a namesake', async (t) => {
  const { clock, cluster, start } = world();
  const holder = { node: 'host-a', name: 'agent', dropExpired: false };
  const restore = (id: bigint, key: string): void => {
    cluster.etcd.grant(id, 1_000);
    cluster.etcd.put(key, '1', id);
    cluster.etcd.put(...ownPut(ownLeaseRecord(holder, { leaseId: id, ttlSeconds: 1_000, since: 1 })), id);
  };
  restore(99n, '/before');
  const registrar = start(memoryJournal({ clusterId: 6n, leaseIds: [], formerIds: [98n, 99n] }), holder);
  registrar.setDesired(records({ '/a': '1' }));
  const services = () => cluster.contents().filter((each) => !each.startsWith('/rollcall/'));
  await clock.runFor(1_000);
  t.deepEqual(services(), ['/a=1']);
  cluster.away = true;
  await clock.runFor(1_000);
  restore(98n, '/deregistered');
  restore(97n, '/theirs');
  cluster.away = false;
  await clock.runFor(30_000);
  t.deepEqual(services(), ['/a=1', '/theirs=1']);
});

function ownPut([key, { value }]: ReturnType<typeof ownLeaseRecord>): [string, string] {
  return [key, value];
}

test('a lease journal of another cluster revokes nothing', async (t) => {
  const { clock, cluster, start } = world();
  cluster.etcd.grant(99n, 1_000);
  cluster.etcd.put('/theirs', '1', 99n);
  const registrar = start(memoryJournal({ clusterId: 8n, leaseIds: [99n] }));
  registrar.setDesired(records({ '/a': '1' }));
  await clock.runFor(1_000);
  t.deepEqual(cluster.contents(), ['/a=1', '/theirs=1']);
});

test('many records wait while the cluster is busy, but not if they are under the lease of the last process', async (t) => {
  const { clock, cluster, start } = world();
  const { range } = cluster.service;
  let readMs = 2_000;
  cluster.service.range = async (request, call) => {
    await new Promise<void>((resolve) => clock.after(readMs, resolve));
    return range(request, call);
  };
  const many = records({ '/a': '1', '/b': '1', '/c': '1', '/d': '1', '/e': '1' });
  const journal = memoryJournal();
  const first = start(journal);
  first.setDesired(many);
  await clock.runFor(40_000);
  t.deepEqual([cluster.contents(), first.counters.leasesLost], [[], 0]);
  readMs = 1;
  await clock.runFor(15_000);
  t.is(cluster.contents().length, 5);
  readMs = 2_000;
  await clock.outcome(first.handOver(1_000));
  const second = start(memoryJournal(journal.saved));
  second.setDesired(many);
  await clock.runFor(100);
  t.is(cluster.leaseOf('/e'), second.leaseId);
});

test('a hand-over leaves everything in place for a whole TTL, and the next process takes it over', async (t) => {
  const { clock, cluster, start } = world();
  const journal = memoryJournal();
  const first = start(journal);
  first.setDesired(records({ '/a': '1', '/gone': '1' }));
  await clock.runFor(4_900);
  const handedOver = first.handOver(1_000);
  await clock.runFor(10);
  await handedOver;
  t.is(clock.pendingTimers, 0);
  await clock.runFor(14_000);
  t.deepEqual(cluster.contents(), ['/a=1', '/gone=1'], 'renewed at the end, not 5 s before');
  const second = start(memoryJournal(journal.saved));
  await clock.runFor(10_000);
  t.deepEqual(cluster.contents(), ['/a=1', '/gone=1'], 'renewed again while the next process finds out what it wants');
  second.setDesired(records({ '/a': '1' }));
  await clock.runFor(100);
  t.deepEqual(cluster.contents(), ['/a=1']);
  t.deepEqual([...cluster.leases.keys()], [second.leaseId!]);
});

test('a hand-over without a next process leaves nothing after the TTL', async (t) => {
  const { clock, cluster, start } = world();
  const registrar = start(memoryJournal());
  registrar.setDesired(records({ '/a': '1' }));
  await clock.runFor(100);
  void registrar.handOver(1_000);
  await clock.runFor(15_100);
  t.deepEqual(cluster.contents(), []);
});

test('a hand-over first takes back what was deregistered, and does not wait for a cluster that is away', async (t) => {
  const { clock, cluster, start } = world();
  const registrar = start(memoryJournal());
  registrar.setDesired(records({ '/a': '1', '/b': '1' }));
  await clock.runFor(100);
  registrar.setDesired(records({ '/a': '1' }));
  void registrar.handOver(1_000);
  await clock.runFor(100);
  t.deepEqual(cluster.contents(), ['/a=1']);
  const other = start(memoryJournal());
  other.setDesired(records({ '/c': '1' }));
  await clock.runFor(100);
  cluster.away = true;
  other.setDesired(records({ '/d': '1' }));
  let over = false;
  void other.handOver(1_000).then(() => (over = true));
  await clock.runFor(1_001);
  t.true(over);
});

test('nothing hangs on a lease before the journal knows it, but a hanging disk holds nothing up for ever', async (t) => {
  const { clock, cluster, start } = world();
  const registrar = start({ last: undefined, save: () => new Promise(() => {}) });
  registrar.setDesired(records({ '/a': '1' }));
  await clock.runFor(900);
  t.deepEqual(cluster.contents(), []);
  await clock.runFor(200);
  t.deepEqual(cluster.contents(), ['/a=1']);
});

test('a lease that was given up for lost but lives on is used again, and only what has changed is written', async (t) => {
  const { clock, cluster, start } = world();
  const registrar = start();
  registrar.setDesired(records({ '/a': '1', '/b': '1' }));
  await clock.runFor(100);
  const lost = registrar.leaseId!;
  cluster.leases.set(lost, { ttl: 15, expiresMs: Number.POSITIVE_INFINITY });
  cluster.away = true;
  registrar.setDesired(records({ '/a': '1' }));
  await clock.runFor(60_000);
  t.deepEqual(cluster.contents(), ['/a=1', '/b=1']);
  cluster.away = false;
  await clock.runFor(5_000);
  t.deepEqual(cluster.contents(), ['/a=1']);
  t.deepEqual([registrar.leaseId, ...cluster.leases.keys()], [lost, lost]);
  t.is(registrar.counters.puts, 2);
});

test('a lease that is replaced while its records are still being put is revoked only after they have moved', async (t) => {
  const { clock, cluster } = world();
  const grants = () => cluster.calls.filter((call) => call === 'grant').length;
  // The first lease lives on, but is given up: its keepalives time out, and then are refused.
  cluster.msOf = (call) => (call === 'grant' && grants() === 0 ? 1_900 : call === 'put /a' ? 500 : 1);
  const service: Service = {
    ...cluster.service,
    leaseKeepAlive: (call, out) => {
      const stream = cluster.service.leaseKeepAlive(call, out);
      if (registrar.counters.leasesLost > 0 && grants() === 1) out.fail(apiError('permissionDenied'));
      return grants() > 1 ? stream : { ...stream, message: () => {} };
    },
  };
  const random = seededRandom(1);
  const registrar: Registrar = new Registrar({ service, clock, random, log: silentLogger, leaseTtlSeconds: 2 });
  registrar.setDesired(records({ '/a': '1' }));
  await clock.runFor(2_450);
  t.is(registrar.counters.leasesGranted, 2);
  for (let ms = 0; ms < 1_000; ms += 10) {
    t.deepEqual(cluster.contents(), ['/a=1']);
    await clock.runFor(10);
  }
  t.is(cluster.leaseOf('/a'), registrar.leaseId);
  t.deepEqual([...cluster.leases.keys()], [registrar.leaseId!], 'the first one is gone');
  await stopped(clock, registrar);
});

test('an instance that moves to another key is never away, also while the cluster refuses the new one', async (t) => {
  const { clock, cluster, start } = world();
  const registrar = start();
  const at = (key: string) => new Map([[key, { value: '1', essence: '1', subject: 'instance web-1' }]]);
  registrar.setDesired(at('/old'));
  await clock.runFor(100);
  cluster.refusedKeys.add('/new');
  registrar.setDesired(at('/new'));
  await clock.runFor(5_000);
  t.deepEqual(cluster.contents(), ['/old=1']);
  cluster.refusedKeys.clear();
  cluster.calls.length = 0;
  await clock.runFor(15_000);
  t.deepEqual(cluster.contents(), ['/new=1']);
  t.deepEqual(cluster.calls.filter((call) => call.startsWith('put') || call === 'txn').slice(0, 2), [
    'put /new',
    'txn',
  ]);
});

test('two hosts with one node name are a warning, an agent that starts again is none', async (t) => {
  const { clock, warnings, start } = world();
  const key = '/rollcall/nodes/localhost';
  start().setDesired(records({ [key]: '10.0.0.1' }));
  await clock.runFor(100);
  start().setDesired(records({ [key]: '10.0.0.1' }));
  await clock.runFor(100);
  start().setDesired(records({ [key]: '{"address": "10.0.0.1", "meta": {"rack": "b"}}' }));
  await clock.runFor(100);
  t.deepEqual(warnings, []);
  start().setDesired(records({ [key]: '10.0.0.2' }));
  await clock.runFor(100);
  t.is(warnings.length, 1);
  t.regex(warnings[0]!, /another agent has the same node name "localhost"\..* set a different --node on each host/);
});

test('a second machine with the name of a node replaces no key of the first, until that has left', async (t) => {
  const { clock, cluster, start } = world();
  const boot = async (address: string, word: string, mayBeCopy = false) => {
    const claim = new NameClaim({
      clock,
      leaseTtlMs: 15_000,
      service: cluster.service,
      node: 'a',
      hostAddress: { current: address },
      mayBeCopy,
    });
    const registrar = start(
      undefined,
      { node: 'a', name: 'agent', dropExpired: false, place: () => ({ mayBeCopy }) },
      claim,
    );
    registrar.setDesired(records({ [claim.key]: address, '/fixed': word, [`/own-${word}`]: '1' }));
    await clock.runFor(2_000);
    return { claim, registrar };
  };
  const owner = () => cluster.contents().find((line) => line.startsWith('/fixed'));
  const original = await boot('10.0.0.1', 'original');
  const twin = await boot('10.0.0.1', 'twin', true);
  const clone = await boot('10.0.0.2', 'clone');
  t.deepEqual(
    [original, twin, clone].map(({ claim }) => claim.isLacking),
    [false, true, true],
  );
  t.true(cluster.contents().includes('/own-clone=1'));
  await stopped(clock, twin.registrar);
  t.is(owner(), '/fixed=original');
  await stopped(clock, original.registrar);
  await clock.runFor(3_000);
  t.deepEqual([owner(), clone.claim.isLacking], ['/fixed=clone', false]);
  const reinstalled = await boot('10.0.0.2', 'reinstalled');
  t.is(owner(), '/fixed=reinstalled');
  await stopped(clock, clone.registrar);

  // A machine that may be a copy, and has seen the other one stay, does not step in for it.
  const copy = await boot('10.0.0.3', 'copy', true);
  await clock.runFor(30_000);
  await stopped(clock, reinstalled.registrar);
  await clock.runFor(30_000);
  t.deepEqual([owner(), copy.claim.isLacking], [undefined, true]);
  // If it has started first, the original takes its keys back.
  await boot('10.0.0.4', 'early-copy', true);
  t.is(owner(), '/fixed=early-copy');
  await boot('10.0.0.2', 'rebooted');
  t.is(owner(), '/fixed=rebooted');
});

const agentHolder = { node: 'host-a', name: 'agent', dropExpired: false };
const isComplete = (cluster: DistantCluster): boolean => cluster.contents().join().includes('"isComplete":true');

test('the record of the lease says that it is complete only after all records, and then rests', async (t) => {
  const { clock, cluster, start } = world();
  const registrar = start(undefined, agentHolder);
  registrar.setDesired(records({ '/a': '1' }));
  await clock.runFor(100);
  t.false(isComplete(cluster), 'the owner may still recover records');
  registrar.change(records({ '/b': '2' }));
  registrar.complete({ replacesPredecessor: true });
  await clock.runFor(600_000);
  t.true(isComplete(cluster));
  const puts = cluster.calls.filter((call) => call.startsWith('put'));
  t.deepEqual(
    puts.map((call) => /\/(a|b|leases)\b/.exec(call)?.[1]),
    ['leases', 'a', 'b', 'leases'],
  );
});

test('without a predecessor, only a later lease says that it is complete', async (t) => {
  const { clock, cluster, start } = world();
  const registrar = start(undefined, agentHolder);
  registrar.setDesired(records({ '/a': '1' }));
  registrar.complete({ replacesPredecessor: false });
  await clock.runFor(100);
  t.false(isComplete(cluster));
  cluster.leases.clear();
  await clock.runFor(20_000);
  t.true(isComplete(cluster));
});

test('a stop before the first pass removes the records of the last process, as a goodbye', async (t) => {
  const { clock, cluster, start } = world();
  const journal = memoryJournal();
  const first = start(journal, agentHolder);
  first.setDesired(records({ '/a': '1' }));
  await clock.runFor(100);
  await clock.outcome(first.handOver(1_000));
  await stopped(clock, start(memoryJournal(journal.saved), agentHolder));
  t.deepEqual(cluster.contents(), []);
  const [goodbye, removal] = cluster.etcd.history.slice(-2).map(({ kv }) => kv!);
  t.is(removal!.key.toString(), '/a');
  t.true(goodbye!.modRevision < removal!.modRevision);
});

test('a refused key that is not wanted any more is neither deleted nor repaired', async (t) => {
  const { clock, cluster, start } = world();
  const registrar = start();
  cluster.refusedKeys.add('/b');
  registrar.setDesired(records({ '/a': '1', '/b': '2' }));
  await clock.runFor(1_000);
  registrar.setDesired(records({ '/a': '1' }));
  await clock.runFor(300_000);
  t.like(registrar.counters, { deletes: 0, repairs: 0 });
  t.deepEqual(cluster.contents(), ['/a=1']);
  await stopped(clock, registrar);
});

test('a refused key does not keep what the last process has left, but a put that is lost does', async (t) => {
  for (const isLost of [false, true]) {
    const { clock, cluster, start } = world();
    const journal = memoryJournal();
    const first = start(journal);
    first.setDesired(records({ '/a': '1', '/obsolete': '1' }));
    await clock.runFor(1_000);
    first.abandon();
    cluster.refusedKeys.add('/bad');
    cluster.losesPut = (key) => isLost && key === '/a';
    start(memoryJournal(journal.saved)).setDesired(records({ '/bad': '1', '/a': '2' }));
    await clock.runFor(1_000);
    t.deepEqual(cluster.contents(), isLost ? ['/a=1', '/obsolete=1'] : ['/a=2']);
  }
});
