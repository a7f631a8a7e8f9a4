// The journal of a keeper over a model of etcd, with a simulated clock.

import test from 'ava';
import { outgoingCall } from '../../../common/client/outgoing-call.ts';
import { type Logger, silentLogger } from '../../../common/log.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import { apiError } from '../../../common/wire/api/errors.ts';
import { DeleteRangeRequest, PutRequest, RequestOp, TxnRequest } from '../../../common/wire/api/generated/messages.ts';
import { put, remove } from '../../../common/wire/api/txn.ts';
import { JournalWriter } from '../../../registry/journal/journal-writer.ts';
import { Keeper } from '../../../registry/keeper/keeper.ts';
import { keeperCall } from '../../../registry/keeper/keeper-calls.ts';
import {
  drainedKey,
  drainedTtlSeconds,
  formatDrainedMark,
  nodeDrainRecords,
} from '../../../registry/records/drains/drained-instances.ts';
import { clusterActor, noteOperation } from '../../../registry/records/journal/change-note.ts';
import { batchKey, journalRecords } from '../../../registry/records/journal/journal-batch.ts';
import { isLost, type JournalEntry, keeperName, stateWord } from '../../../registry/records/journal/journal-entry.ts';
import { heldKey, holdRecords } from '../../../registry/records/leases/held-record.ts';
import { leaseRecordKey, leaseRecords } from '../../../registry/records/leases/lease-record.ts';
import { Sweep } from '../../../registry/sweep/sweep.ts';
import { ModelEtcd } from '../../harness/model-etcd.ts';
import { RecordingLogger } from '../../harness/recording-logger.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

const prefix = '/rollcall/';
const key = (id: string): string => `/rollcall/services/web/host-a~${id}~1`;

function record(status: string, output = '', localId = 'web-1', since?: number): string {
  const checks = output === '' ? [] : [{ id: 'http', status, output }];
  return JSON.stringify({ localId, address: '10.0.0.1', port: 80, node: 'host-a', status, checks, since });
}

function cluster(log: Logger = silentLogger, clock = new SimulatedClock()) {
  const etcd = new ModelEtcd(clock);
  let candidates = 0;
  const keeper = () => {
    const random = seededRandom(++candidates);
    const options = {
      service: etcd.service,
      clock,
      random,
      log,
      prefix,
      reach: async () => 'alive' as const,
    };
    const elected = new Keeper({
      ...options,
      name: `k${candidates}`,
      duties: (context) => [new JournalWriter({ ...options, ...context })],
    });
    elected.start();
    return elected;
  };
  const journal = (): JournalEntry[] =>
    Object.entries(etcd.values)
      .filter(([name]) => name.startsWith(journalRecords.prefix))
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .flatMap(([, value]) => journalRecords.parse(Buffer.from(value)).entries);
  const told = (): string[] =>
    journal().map(({ event, name, cause, actor }) =>
      [event, name, cause, actor].filter((text) => text !== '').join(' | '),
    );
  const agent = (leaseId: bigint, ttl = 15): void => {
    etcd.grant(leaseId, ttl);
    const lease = leaseRecords.format({ node: 'host-a', holder: 'agent', ttlSeconds: 15, since: 1 });
    etcd.put(leaseRecordKey('host-a', leaseId), lease, leaseId);
  };
  const byAlice = (operation: RequestOp, note = noteOperation('host-b', { by: 'alice', why: 'a command' })) =>
    etcd.service.txn(TxnRequest.create({ success: [operation, note] }), outgoingCall({ timeoutMs: 1_000 }));
  return { clock, etcd, keeper, journal, told, agent, byAlice };
}

test('what happens to an instance is recorded once, with evidence and actor', async (t) => {
  const { clock, etcd, keeper, told, agent } = cluster();
  const first = keeper();
  await clock.runFor(2_000);
  agent(5n);
  etcd.put(key('web-1'), record('critical', 'no result yet'), 5n);
  await clock.runFor(2_000);
  etcd.put(key('web-1'), record('passing', '200 OK'), 5n);
  await clock.runFor(2_000);
  etcd.put(key('web-1'), record('passing', '200 Okay'), 5n);
  etcd.put(key('web-1'), record('critical', '500'), 5n);
  await clock.runFor(2_000);
  t.deepEqual(told(), [
    'registered | web-1 | http: no result yet | agent on host-a',
    'status | web-1 | its checks pass | agent on host-a',
    'status | web-1 | http: 500 | agent on host-a',
  ]);
  await clock.outcome(first.close());
  t.is(clock.pendingTimers, 0);
});

test('the end of an instance says whether it expired, was deleted, or left with its agent', async (t) => {
  const { clock, etcd, keeper, told, agent } = cluster();
  const first = keeper();
  await clock.runFor(2_000);
  agent(5n);
  etcd.put(key('expires'), record('passing'), 5n);
  agent(6n);
  etcd.put(key('leaves'), record('passing'), 6n);
  etcd.put(key('deleted'), record('passing'));
  await clock.runFor(2_000);
  const requestDeleteRange = DeleteRangeRequest.create({ key: Buffer.from(key('deleted')) });
  const note = noteOperation('host-b', { by: 'alice on host-b', why: 'rollcall service deregister' });
  await etcd.service.txn(
    TxnRequest.create({ success: [RequestOp.create({ requestDeleteRange }), note] }),
    outgoingCall({ timeoutMs: 1_000 }),
  );
  etcd.delete(leaseRecordKey('host-a', 6n));
  etcd.delete(key('leaves'));
  await clock.runFor(20_000);
  etcd.put('other', 'a call lets the model notice the time');
  await clock.runFor(5_000);
  t.deepEqual(told().slice(3), [
    'deregistered | web-1 | rollcall service deregister | alice on host-b',
    'deregistered | web-1 | the process that registered it stopped | agent on host-a',
    'expired | web-1 | its lease expired: nothing was heard from agent on host-a for 15s',
  ]);
  await clock.outcome(first.close());
});

test('a change of keepers leaves no gap and repeats nothing', async (t) => {
  const { clock, etcd, keeper, told, agent, journal } = cluster();
  agent(5n, 3_600);
  let current = keeper();
  await clock.runFor(2_000);
  let expected = 0;
  for (let round = 0; round < 5; round++) {
    for (const id of ['a', 'b']) etcd.put(key(`${id}${round}`), record('passing'), 5n);
    // Sometimes before the batch is written, sometimes after it.
    await clock.runFor(round * 300);
    await clock.outcome(current.close());
    etcd.put(key(`c${round}`), record('passing'), 5n);
    current = keeper();
    await clock.runFor(3_000);
    expected += 3;
  }
  t.is(told().length, expected, told().join('\n'));
  t.is(new Set(journal().map(({ slot }) => slot)).size, expected);
  await clock.outcome(current.close());
});

test('a thousand instances that flap cost the cluster a few writes a minute', async (t) => {
  const { clock, etcd, keeper, journal } = cluster();
  const flapping = keeper();
  await clock.runFor(2_000);
  const states = ['critical', 'passing'] as const;
  const ids = Array.from({ length: 1_000 }, (_, index) => `i${index}`);
  const putAll = (status: string): void => {
    for (let start = 0; start < ids.length; start += 100) {
      etcd.putAll(ids.slice(start, start + 100).map((id) => [key(id), record(status)]));
    }
  };
  putAll('passing');
  await clock.runFor(30_000);
  const writes = (): number => etcd.calls.filter((name) => name === 'txn').length;
  const before = writes();
  for (let second = 0; second < 60; second++) {
    putAll(states[second % 2]!);
    await clock.runFor(1_000);
  }
  await clock.runFor(30_000);
  t.true(writes() - before <= 30, `${writes() - before} writes for 60,000 changes`);
  const changes = journal().filter(({ event }) => event === 'status');
  t.is(
    changes.reduce((sum, { count }) => sum + count, 0),
    60_000,
    'none is lost',
  );
  await clock.outcome(flapping.close());
});

test('what happened in a compacted history is found by comparison', async (t) => {
  const { clock, etcd, keeper, told } = cluster();
  const first = keeper();
  await clock.runFor(2_000);
  for (const id of ['stays', 'fails', 'goes']) etcd.put(key(id), record('passing'));
  await clock.runFor(2_000);
  await clock.outcome(first.close());
  etcd.put(key('fails'), record('critical', '500'));
  etcd.delete(key('goes'));
  etcd.compact(etcd.put(key('comes'), record('passing')));
  const second = keeper();
  await clock.runFor(5_000);
  t.deepEqual(told().slice(3).sort(), [
    'deregistered | web-1 | noticed later: nobody followed the registry at that time',
    'registered | web-1',
    'status | web-1 | http: 500',
  ]);
  await clock.outcome(second.close());
});

test('entries survive a cluster that is away for a while', async (t) => {
  const { clock, etcd, keeper, told } = cluster();
  const first = keeper();
  await clock.runFor(2_000);
  etcd.put(key('web-1'), record('passing'));
  await clock.runFor(2_000);
  const write = etcd.service.txn;
  let refused = 0;
  etcd.service.txn = async () => {
    refused++;
    throw new Error('the disk is slow');
  };
  etcd.put(key('web-1'), record('critical', '500'));
  await clock.runFor(5_000);
  etcd.service.txn = write;
  await clock.runFor(20_000);
  t.true(refused > 0);
  t.deepEqual(told(), ['registered | web-1', 'status | web-1 | http: 500']);
  await clock.outcome(first.close());
  t.is(clock.pendingTimers, 0);
});

test('changes that wait to be written are counted once if the watch is refused meanwhile', async (t) => {
  const { clock, etcd, keeper, journal } = cluster();
  const first = keeper();
  await clock.runFor(2_000);
  etcd.put(key('web-1'), record('passing'));
  await clock.runFor(2_000);
  for (const status of ['critical', 'passing', 'critical']) etcd.put(key('web-1'), record(status));
  for (const { out } of [...etcd.watchStreams]) out.fail(apiError('permissionDenied'));
  etcd.watchStreams.clear();
  await clock.runFor(20_000);
  etcd.put(key('web-2'), record('passing'));
  await clock.runFor(5_000);
  t.deepEqual(
    journal().map(({ slot, count }) => [slot, count]),
    [
      ['host-a~web-1~1', 1],
      ['host-a~web-1~1', 3],
      ['host-a~web-2~1', 1],
    ],
  );
  await clock.outcome(first.close());
  t.is(clock.pendingTimers, 0);
});

test('changes while the watch is refused have the times at which they happened', async (t) => {
  const log = new RecordingLogger();
  const { clock, etcd, keeper, journal } = cluster(log);
  const first = keeper();
  await clock.runFor(2_000);
  for (const id of ['goes', 'fails']) etcd.put(key(id), record('passing', '', id, clock.wallMs()));
  await clock.runFor(2_000);
  const watch = etcd.service.watch;
  etcd.service.watch = (_call, out) => {
    out.fail(apiError('permissionDenied'));
    return { message() {}, end() {}, fail() {} } as unknown as ReturnType<typeof watch>;
  };
  for (const { out } of [...etcd.watchStreams]) out.fail(apiError('permissionDenied'));
  etcd.watchStreams.clear();
  const lostMs = clock.wallMs();
  await clock.runFor(60_000);
  const failedMs = clock.wallMs();
  etcd.put(key('fails'), record('critical', '500', 'fails', failedMs));
  await clock.runFor(60_000);
  etcd.delete(key('goes'));
  await clock.runFor(60_000);
  etcd.service.watch = watch;
  await clock.runFor(20_000);
  const [fails, goes] = journal().slice(2);
  t.deepEqual([fails?.name, fails?.atMs, fails?.firstMs], ['fails', failedMs, failedMs]);
  t.is(goes?.name, 'goes');
  t.is(goes?.firstMs, lostMs, 'between the loss of the watch and now');
  t.true(goes!.atMs >= lostMs + 180_000);
  const warnings = log.lines.flatMap(({ level, message }) => (level === 'warn' ? message : []));
  t.is(warnings.filter((text) => text.includes('journal')).length, 1, 'one warning in three minutes');
  t.deepEqual(warnings, [...new Set(warnings)]);
  await clock.outcome(first.close());
  t.is(clock.pendingTimers, 0);
});

test('after a compaction, held and unreadable instances are not gone, and old drains are forgotten', async (t) => {
  const { clock, etcd, keeper, told } = cluster();
  const first = keeper();
  await clock.runFor(2_000);
  for (const id of ['held', 'drained', 'odd']) etcd.put(key(id), record('passing', '', id));
  const slot = (id: string): string => key(id).slice('/rollcall/services/web/'.length);
  etcd.put(drainedKey('web', slot('drained')), '{"since":1}');
  await clock.runFor(2_000);
  for (const { out } of [...etcd.watchStreams]) out.fail(new Error('the connection was lost'));
  etcd.watchStreams.clear();
  const times = { sinceMs: clock.wallMs(), untilMs: clock.wallMs() + 600_000 };
  etcd.put(
    heldKey('web', slot('held')),
    holdRecords.format({ ...times, reason: 'it answers', value: record('passing') }),
  );
  etcd.delete(key('held'));
  etcd.put(key('odd'), '{');
  etcd.delete(drainedKey('web', slot('drained')));
  etcd.compact(etcd.put('other', 'value'));
  await clock.runFor(10_000);
  etcd.put(key('drained'), record('critical', '500', 'drained'));
  await clock.runFor(2_000);
  t.deepEqual(told().slice(4), ['status | drained', 'status | drained | http: 500']);
  await clock.outcome(first.close());
});

test('a compaction while changes wait to be written repeats none of them', async (t) => {
  const { clock, etcd, keeper, told } = cluster();
  const first = keeper();
  await clock.runFor(2_000);
  for (const id of ['goes', 'fails']) etcd.put(key(id), record('passing', '', id));
  await clock.runFor(2_000);
  etcd.delete(key('goes'));
  for (const { out } of [...etcd.watchStreams]) out.fail(new Error('the connection was lost'));
  etcd.watchStreams.clear();
  etcd.put(key('fails'), record('critical', '500', 'fails'));
  etcd.compact(etcd.put('other', 'value'));
  await clock.runFor(10_000);
  t.deepEqual(told().slice(2), ['deregistered | goes | its key was deleted', 'status | fails | http: 500']);
  await clock.outcome(first.close());
  t.is(clock.pendingTimers, 0);
});

test('a hold is recorded when it begins, and when it ends without a registration', async (t) => {
  const { clock, etcd, keeper, told, journal } = cluster();
  const first = keeper();
  await clock.runFor(2_000);
  const held = (id: string): string => heldKey('web', key(id).slice('/rollcall/services/web/'.length));
  const times = { sinceMs: 1, untilMs: 600_000 + clock.wallMs() };
  const hold = holdRecords.format({ ...times, reason: 'it accepts connections', value: record('passing') });
  etcd.put(held('back'), hold);
  etcd.put(held('dead'), hold);
  etcd.put(held('ended'), hold);
  etcd.put(held('late'), holdRecords.format({ ...times, untilMs: 1, reason: 'no port', value: record('passing') }));
  // All in one batch of events.
  etcd.put(held('short'), hold);
  etcd.put(key('short'), record('passing'));
  etcd.delete(held('short'));
  await clock.runFor(2_000);
  await clock.outcome(first.close());
  const second = keeper();
  await clock.runFor(2_000);
  etcd.put(key('back'), record('passing'));
  etcd.delete(held('back'));
  const end = async (id: string, by: string, why: string): Promise<void> => {
    const requestDeleteRange = DeleteRangeRequest.create({ key: Buffer.from(held(id)) });
    const success = [RequestOp.create({ requestDeleteRange }), noteOperation('any', { by, why })];
    await etcd.service.txn(TxnRequest.create({ success }), outgoingCall({ timeoutMs: 1_000 }));
  };
  await end('dead', keeperName, 'it accepts no connections');
  await end('ended', 'alice on host-b', 'rollcall service deregister');
  etcd.delete(held('late'));
  await clock.runFor(2_000);
  t.deepEqual(told(), [
    'held | web-1 | it accepts connections | keeper of the registry',
    'held | web-1 | it accepts connections | keeper of the registry',
    'held | web-1 | it accepts connections | keeper of the registry',
    'held | web-1 | no port | keeper of the registry',
    'held | web-1 | it accepts connections | keeper of the registry',
    'released | web-1 | its agent is back',
    'released | web-1 | its agent is back',
    'released | web-1 | it accepts no connections | keeper of the registry',
    'released | web-1 | rollcall service deregister | alice on host-b',
    'released | web-1 | its agent did not return in time | keeper of the registry',
  ]);
  const ends = journal().slice(-5);
  t.deepEqual(
    ends.map(({ before, after }) => [before?.status, after?.status]),
    [
      ['passing', 'passing'],
      ['passing', 'passing'],
      ['passing', undefined],
      ['passing', undefined],
      ['passing', undefined],
    ],
  );
  t.deepEqual(ends.map(isLost), [false, false, true, false, true], 'nobody wanted that');
  await clock.outcome(second.close());
});

test('what the keeper finds out at once about a silent instance is one entry', async (t) => {
  const { clock, etcd, keeper, journal, agent } = cluster();
  const first = keeper();
  await clock.runFor(2_000);
  agent(5n);
  const slot = (id: string): string => key(id).slice('/rollcall/services/web/'.length);
  for (const id of ['alive', 'dead', 'alone']) etcd.put(key(id), record('passing'), 5n);
  await clock.runFor(20_000);
  etcd.put('other', 'a call lets the model notice the time');
  const times = { sinceMs: clock.wallMs(), untilMs: clock.wallMs() + 600_000 };
  for (const id of ['alive', 'dead']) {
    etcd.put(
      heldKey('web', slot(id)),
      holdRecords.format({ ...times, reason: 'it answers', value: record('passing') }),
    );
  }
  await clock.runFor(1_000);
  const requestDeleteRange = DeleteRangeRequest.create({ key: Buffer.from(heldKey('web', slot('dead'))) });
  const note = noteOperation('keeper', { by: keeperName, why: 'it accepts no connections' });
  const success = [RequestOp.create({ requestDeleteRange }), note];
  await etcd.service.txn(TxnRequest.create({ success }), outgoingCall({ timeoutMs: 1_000 }));
  await clock.runFor(5_000);
  const ends = journal().filter(({ event }) => event !== 'registered');
  t.deepEqual(
    ends.map((entry) => [entry.slot, entry.event, entry.before?.status, entry.after?.status, entry.cause]).sort(),
    [
      [slot('alive'), 'held', 'passing', 'passing', 'it answers'],
      [slot('alone'), 'expired', 'passing', undefined, ends.find((entry) => entry.slot === slot('alone'))?.cause],
      [slot('dead'), 'expired', 'passing', undefined, 'its agent became unreachable, and it accepts no connections'],
    ],
  );
  await clock.outcome(first.close());
});

test('a new service with a check is one entry, with the first result', async (t) => {
  const { clock, etcd, keeper, journal } = cluster();
  const first = keeper();
  await clock.runFor(2_000);
  const checked = (output: string, status = 'critical'): string =>
    JSON.stringify({ address: '10.0.0.1', port: 80, status, checks: [{ id: 'tcp', status, output }] });
  for (const id of ['well', 'ill', 'slow']) etcd.put(key(id), checked(''));
  await clock.runFor(1_000);
  etcd.put(key('well'), checked('connected', 'passing'));
  etcd.put(key('ill'), checked('refused'));
  await clock.runFor(9_000);
  etcd.put(key('slow'), checked('refused'));
  await clock.runFor(5_000);
  t.deepEqual(
    journal()
      .map(({ slot, event, before, after, cause }) => [
        slot.split('~')[1],
        event,
        `${stateWord(before)} > ${stateWord(after)}`,
        cause,
      ])
      .sort(),
    [
      ['ill', 'registered', 'absent > critical', 'tcp: refused'],
      ['slow', 'registered', 'absent > unchecked', 'its checks have no result yet'],
      ['slow', 'status', 'unchecked > critical', 'tcp: refused'],
      ['well', 'registered', 'absent > passing', 'its checks pass'],
    ],
  );
  await clock.outcome(first.close());
});

test('a drain and its end have their author, and changes of health between them are merged', async (t) => {
  const { clock, etcd, keeper, told } = cluster();
  const first = keeper();
  await clock.runFor(2_000);
  etcd.put(key('web-1'), record('passing'));
  const mark = Buffer.from(drainedKey('web', key('web-1').slice('/rollcall/services/web/'.length)));
  const change = (operation: Partial<RequestOp>) => {
    const note = noteOperation('host-b', { by: 'alice on host-b', why: 'rollcall service drain' });
    const success = [RequestOp.create(operation), note];
    return etcd.service.txn(TxnRequest.create({ success }), outgoingCall({ timeoutMs: 1_000 }));
  };
  await change({ requestPut: PutRequest.create({ key: mark, value: Buffer.from('{"since":1}') }) });
  await clock.runFor(2_000);
  etcd.put(key('web-1'), record('critical', '500'));
  etcd.put(key('web-1'), record('passing'));
  await clock.runFor(2_000);
  await change({ requestDeleteRange: DeleteRangeRequest.create({ key: mark }) });
  await clock.runFor(2_000);
  t.deepEqual(told(), [
    'registered | web-1',
    'draining | web-1 | rollcall service drain | alice on host-b',
    'status | web-1 | its checks pass',
    'status | web-1 | rollcall service drain | alice on host-b',
  ]);
  await clock.outcome(first.close());
});

/** Fills the journal with batches of 250 entries, which get too old in five minutes. */
function fill({ clock, etcd }: ReturnType<typeof cluster>, batches: readonly ('single' | 'flaps')[]): void {
  for (const [batch, kind] of batches.entries()) {
    const at = clock.wallMs() - 7 * 86_400_000 + 290_000 + batch;
    const entries = Array.from({ length: 250 }, (_, index) =>
      kind === 'flaps'
        ? { at, event: 'status', service: 'job', name: 'flapping' }
        : { at, event: 'deregistered', service: 'job', name: `j${batch}-${index}` },
    );
    etcd.put(batchKey(at), JSON.stringify({ through: 0, entries }));
  }
}

test('a full journal keeps its limit after every change, and loses its oldest entries', async (t) => {
  const world = cluster();
  fill(world, Array(96).fill('single'));
  const writer = world.keeper();
  await world.clock.runFor(2_000);
  for (const [round, count] of [1, 1, 2_000, 1].entries()) {
    for (let index = 0; index < count; index++) world.etcd.put(key(`r${round}-${index}`), record('passing'));
    await world.clock.runFor(60_000);
    const names = world.journal().map(({ name }) => name);
    t.true(names.length <= 20_000 && names.length > 18_000, `${names.length} entries`);
    t.true(names.includes('j95-0') && !names.includes('j0-0'));
  }
  t.is(world.told().filter((line) => line.startsWith('registered')).length, 2_003);
  await world.clock.outcome(writer.close());
});

test('flaps are merged before anything is dropped, and what came before them still ages', async (t) => {
  const world = cluster();
  fill(world, [...Array(12).fill('single'), ...Array(72).fill('flaps')]);
  const writer = world.keeper();
  await world.clock.runFor(2_000);
  world.etcd.put(key('web-1'), record('passing'));
  await world.clock.runFor(5_000);
  t.true(world.journal().length <= 20_000);
  t.is(world.journal()[0]?.name, 'j0-0');
  await world.clock.outcome(writer.close());
  const { clock, etcd } = world;
  new Sweep({
    clock,
    log: silentLogger,
    random: seededRandom(1),
    service: etcd.service,
    call: keeperCall,
    role: 'core',
  });
  await clock.runFor(8 * 86_400_000);
  t.is(world.journal().length, 1);
});

test('an idle cluster gets no writes, but the journal follows the revision of a busy one', async (t) => {
  const { clock, etcd, keeper } = cluster();
  const writer = keeper();
  const writesIn = async (periods: number): Promise<number> => {
    const before = etcd.revision;
    for (let period = 0; period < periods; period++) {
      etcd.notifyProgress();
      await clock.runFor(301_000);
    }
    return etcd.revision - before;
  };
  await writesIn(3);
  t.is(await writesIn(2), 0);
  etcd.put('other', 'a key of another program');
  t.is(await writesIn(2), 1);
  await clock.outcome(writer.close());
});

test('a token in the output of a check does not reach the journal, whichever agent wrote it', async (t) => {
  const { clock, etcd, keeper } = cluster();
  const writer = keeper();
  await clock.runFor(2_000);
  etcd.put(key('web-1'), record('critical', 'HTTP GET http://a/health?token=opensesame: refused'));
  await clock.runFor(5_000);
  const stored = Object.entries(etcd.values).filter(([name]) => name.startsWith(journalRecords.prefix));
  t.regex(stored.join(), /health\?token=\*\*\*: refused/);
  await clock.outcome(writer.close());
});

/** While it is slow, a millisecond passes between any two looks at it. */
class SlowClock extends SimulatedClock {
  isSlow = false;

  override monotonicMs(): number {
    if (this.isSlow) this.pause(1);
    return super.monotonicMs();
  }
}

for (const [what, padding] of [
  ['keeps in memory', 0],
  ['must read again from the store', 50_000],
] as const) {
  test(`a journal that falls behind records each change that it ${what} once`, async (t) => {
    const clock = new SlowClock();
    const { etcd, keeper, journal, agent } = cluster(silentLogger, clock);
    agent(5n, 3_600);
    const first = keeper();
    await clock.runFor(2_000);
    clock.isSlow = true;
    for (let change = 0; change < 800; change++) {
      etcd.put(key('web-1'), record(change % 2 ? 'passing' : 'critical', 'x') + ' '.repeat(padding), 5n);
      await clock.settle();
    }
    clock.isSlow = false;
    const recorded = () => journal().reduce((sum, { count }) => sum + count, 0);
    await clock.runFor(1_000);
    t.true(recorded() < 800);
    await clock.runFor(30_000);
    t.is(recorded(), 800);
    await clock.outcome(first.close());
    t.is(clock.pendingTimers, 0);
  });
}

const markOf = (id: string): string => drainedKey('web', `host-a~${id}~1`);

test('the first keeper records what a young store has had before, in its order', async (t) => {
  const { byAlice, clock, etcd, journal, keeper, told } = cluster();
  etcd.put(key('a'), record('passing', '', 'a'));
  await byAlice(put('/rollcall/routing/rules/web', '{"balance":"least"}'));
  await byAlice(put(markOf('a'), '{}'));
  etcd.put(key('b'), record('passing', '', 'b'));
  etcd.delete(key('b'));
  const first = keeper();
  await clock.runFor(5_000);
  t.deepEqual(
    journal().map(({ event }) => event),
    ['registered', 'rules-changed', 'draining', 'registered', 'deregistered'],
  );
  t.is(stateWord(journal()[0]!.after), 'passing');
  t.is(told()[2], 'draining | a | a command | alice');
  await clock.outcome(first.close());
});

test('every end of a drain is recorded once, also between two keepers, and revives no instance', async (t) => {
  const { byAlice, clock, etcd, keeper, told } = cluster();
  const ids = ['undone', 'deleted', 'gone', 'left'];
  const first = keeper();
  etcd.grant(7n, drainedTtlSeconds);
  for (const id of ids) {
    etcd.put(key(id), record('passing', '', id));
    await byAlice(put(markOf(id), formatDrainedMark(clock.wallMs()), 7n));
  }
  etcd.delete(key('gone'));
  await clock.runFor(5_000);
  await clock.outcome(first.close());
  const known = told().length;
  etcd.delete(key('left'));
  await byAlice(remove(markOf('undone')));
  etcd.put(key('undone'), record('critical', '500', 'undone'));
  for (const id of ids.slice(1)) etcd.delete(markOf(id));
  const second = keeper();
  await clock.runFor(5_000);
  t.deepEqual(told().slice(known), [
    'deregistered | left | its key was deleted',
    'status | undone | a command | alice',
    'status | undone | http: 500',
    'status | deleted | the mark of the drain was deleted',
  ]);
  await clock.outcome(second.close());
});

test('while a drained instance cannot be read, later changes wait, and none is lost', async (t) => {
  const { clock, etcd, journal, keeper } = cluster();
  const { txn } = etcd.service;
  let refusals = 3;
  etcd.service.txn = (request, call) =>
    request.success[0]?.requestRange?.revision > 0 && refusals-- > 0
      ? Promise.reject(apiError('noLeader'))
      : txn(request, call);
  const first = keeper();
  etcd.put(key('web-1'), record('critical', '500'));
  await clock.runFor(5_000);
  etcd.put(markOf('web-1'), '{}');
  etcd.delete(markOf('web-1'));
  etcd.delete(key('web-1'));
  await clock.runFor(60_000);
  t.deepEqual(
    journal().map(({ after, before }) => `${stateWord(before)} > ${stateWord(after)}`),
    ['absent > critical', 'critical > draining', 'draining > critical', 'critical > absent'],
  );
  t.true(refusals < 0);
  await clock.outcome(first.close());
  t.is(clock.pendingTimers, 0);
});

test('the drain of a node has its author and its end, also if the node is removed', async (t) => {
  const { byAlice, clock, etcd, journal, keeper, told } = cluster();
  const first = keeper();
  const mark = `${nodeDrainRecords.prefix}host-a`;
  for (const operation of [put(mark, '{}'), put(mark, '{}'), remove(mark), put(mark, '{}')]) await byAlice(operation);
  await byAlice(remove('other'), noteOperation(clusterActor, { by: clusterActor, why: 'it is gone', node: 'host-a' }));
  etcd.delete(mark);
  await clock.runFor(5_000);
  t.deepEqual(told(), [
    'draining | host-a | a command | alice',
    'drain-ended | host-a | a command | alice',
    'draining | host-a | a command | alice',
    'deregistered | host-a | it is gone | the cluster',
    'drain-ended | host-a | it is gone | the cluster',
  ]);
  t.is(journal().filter(({ kind }) => kind === 'node').length, 1, 'older readers take these for signs of life');
  await clock.outcome(first.close());
});
