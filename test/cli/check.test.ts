// `check perf` and `check datascale`: how the load is generated, how the results are judged, and
// that the keys are deleted. The workloads themselves are etcdctl's
// (etcdctl/ctlv3/command/check.go); the tests run smaller ones.

import test from 'ava';
import { type Put, runLoad } from '../../cli/check/load-run.ts';
import { LoadRecord, type LoadSummary } from '../../cli/check/load-summary.ts';
import { perfVerdict } from '../../cli/check/perf-verdict.ts';
import { createSession, type Session } from '../../cli/session.ts';
import { globalOptions } from '../../cli/settings/global-options.ts';
import { measureMemory, scaleLoads } from '../../cli/verbs/check-datascale.ts';
import { measurePerformance, perfLoads } from '../../cli/verbs/check-perf.ts';
import { defaultValues } from '../../common/config/load-options.ts';
import { PutRequest } from '../../common/wire/api/generated/messages.ts';
import { Etcd } from '../harness/etcd.ts';
import { SimulatedClock } from '../harness/simulated-clock.ts';
import { withEtcd } from '../harness/tools.ts';
import { recordedEnvironment, runToEnd } from './verb-run.ts';

const never = new AbortController().signal;

/** `count` clients, each of which answers after `latencyMs`. */
function slowClients(clock: SimulatedClock, count: number, latencyMs: number): readonly Put[] {
  const put: Put = () => new Promise<void>((resolve) => clock.after(latencyMs, resolve));
  return Array.from({ length: count }, () => put);
}

async function load(
  clock: SimulatedClock,
  puts: readonly Put[],
  { signal = never, perSecond = 100, durationMs = 10_000 } = {},
): Promise<LoadSummary> {
  const amount = { perSecond, durationMs };
  const nextRequest = (): PutRequest => PutRequest.create();
  return clock.outcome(runLoad({ clock, puts, amount, nextRequest, progress: () => {}, signal }), 120_000);
}

test('the workloads are those of etcdctl', (t) => {
  t.deepEqual(
    Object.values(perfLoads).map((row) => [row.perSecond, row.clients, row.durationMs]),
    [
      [150, 50, 60_000],
      [1_000, 200, 60_000],
      [8_000, 500, 60_000],
      [15_000, 1_000, 60_000],
    ],
  );
  t.deepEqual(
    Object.values(scaleLoads).map(({ keys, clients }) => [keys, clients]),
    [
      [10_000, 50],
      [100_000, 200],
      [1_000_000, 500],
      [3_000_000, 1_000],
    ],
  );
});

test('a load is fed at its rate for its time', async (t) => {
  const clock = new SimulatedClock();
  const summary = await load(clock, slowClients(clock, 10, 20));
  t.true(summary.answered >= 995 && summary.answered <= 1_005, `${summary.answered}`);
  t.is(summary.slowestSeconds, 0.02);
  t.true(summary.deviationSeconds < 1e-9);
  t.true(summary.elapsedSeconds >= 10 && summary.elapsedSeconds < 10.1, `${summary.elapsedSeconds}`);
  t.true(perfVerdict(summary, 100).passed);
});

test('what slow clients cannot take in time is lost, and the throughput says so', async (t) => {
  const clock = new SimulatedClock();
  // Two clients at 100 ms each complete 20 of the 100 requests a second.
  const summary = await load(clock, slowClients(clock, 2, 100));
  t.true(summary.answered >= 200 && summary.answered <= 206, `${summary.answered}`);
  const { passed, lines } = perfVerdict(summary, 100);
  t.false(passed);
  t.regex(lines[0]!, /^FAIL: Throughput too low: 2\d writes\/s$/);
  t.is(lines.at(-1), 'FAIL');
});

test('an interrupted load ends with what was under way', async (t) => {
  const clock = new SimulatedClock();
  const stop = new AbortController();
  clock.after(1_000, () => stop.abort());
  const summary = await load(clock, slowClients(clock, 10, 50), { signal: stop.signal });
  t.true(summary.elapsedSeconds >= 1 && summary.elapsedSeconds < 1.2, `${summary.elapsedSeconds}`);
  t.true(summary.answered <= 105, `${summary.answered}`);
});

test('a number of requests is sent once each, however many clients there are', async (t) => {
  for (const clients of [1, 7, 200]) {
    const clock = new SimulatedClock();
    let made = 0;
    const run = runLoad({
      clock,
      puts: slowClients(clock, clients, 10),
      amount: { total: 100 },
      nextRequest: () => {
        made++;
        return PutRequest.create();
      },
      progress: () => {},
      signal: never,
    });
    t.is((await clock.outcome(run, 10_000)).answered, 100, `${clients}`);
    t.is(made, 100);
    t.is(clock.pendingTimers, 0);
  }
});

test('errors fail a check and are counted by their message', (t) => {
  const record = new LoadRecord();
  for (let count = 0; count < 1_000; count++) record.answered(10);
  record.failed(new Error('etcdserver: too many requests'));
  record.failed(new Error('etcdserver: too many requests'));
  record.failed(new Error('context deadline exceeded'));
  t.is(record.finished, 1_003);
  t.deepEqual(perfVerdict(record.summary(10_000), 100), {
    passed: false,
    lines: [
      'FAIL: too many errors',
      'FAIL: ERROR(etcdserver: too many requests) -> 2',
      'FAIL: ERROR(context deadline exceeded) -> 1',
      'PASS: Throughput is 101 writes/s',
      'PASS: Slowest request took 0.010000s',
      'PASS: Stddev is 0.000000s',
      'FAIL',
    ],
  });
});

test('one slow request, and uneven ones, fail a check', (t) => {
  const slow = new LoadRecord();
  for (let count = 0; count < 999; count++) slow.answered(10);
  slow.answered(501);
  t.deepEqual(perfVerdict(slow.summary(10_000), 100).lines, [
    'PASS: Throughput is 101 writes/s',
    'Slowest request took too long: 0.501000s',
    'PASS: Stddev is 0.015519s',
    'FAIL',
  ]);
  const uneven = new LoadRecord();
  for (let count = 0; count < 500; count++) {
    uneven.answered(0);
    uneven.answered(300);
  }
  t.deepEqual(perfVerdict(uneven.summary(10_000), 100).lines.slice(2), ['Stddev too high: 0.150000s', 'FAIL']);
});

test('messages of errors are bounded in number', (t) => {
  const record = new LoadRecord();
  for (let count = 0; count < 1_000; count++) record.failed(new Error(`request ${count}`));
  const { errors } = record.summary(1);
  t.is(errors.size, 101);
  t.is(errors.get('other errors'), 900);
});

function sessionOn(endpoint: string): { readonly session: Session; readonly written: () => string } {
  const { environment, written } = recordedEnvironment();
  const global = { ...defaultValues(globalOptions), endpoints: [endpoint] };
  return { session: createSession(environment, { global, endpoints: [endpoint], credentials: undefined }), written };
}

const options = { prefix: '/check/', autoCompact: true, autoDefrag: true };

withEtcd('a check of performance removes its keys and says what it found', async (t) => {
  const { endpoint } = await Etcd.start(t);
  const { session, written } = sessionOn(endpoint);
  t.teardown(() => session.close());
  const exitCode = await measurePerformance(session, { perSecond: 50, clients: 5, durationMs: 500 }, options);
  const lines = written().split('\n');
  t.regex(lines[0]!, /^Compacting with revision \d+$/);
  t.regex(lines[1]!, /^Compacted with revision \d+$/);
  t.deepEqual(lines.slice(2, 4), [`Defragmenting "${endpoint}"`, `Defragmented "${endpoint}"`]);
  t.is(lines.at(-2), exitCode === 0 ? 'PASS' : 'FAIL');
  const left = await runToEnd(['--endpoints', endpoint, 'get', '', '--prefix', '-w', 'fields']);
  t.regex(left.stdout, /"Count" : 0\n$/);
  // It did write: about 25 keys, and their deletion.
  t.true(Number(/"Revision" : (\d+)/.exec(left.stdout)?.[1]) > 10);
});

withEtcd('a check of memory tells what the endpoint’s own metrics say, and leaves no keys', async (t) => {
  const { endpoint } = await Etcd.start(t);
  const { session, written } = sessionOn(endpoint);
  t.teardown(() => session.close());
  t.is(
    await measureMemory(session, { keys: 200, clients: 5 }, { ...options, autoCompact: false, autoDefrag: false }),
    0,
  );
  t.regex(
    written(),
    /^Start data scale check for work load \[200 key-value pairs, 1024 bytes per key-value, 5 concurrent clients\]\.\nPASS: Approximate system memory used : -?\d+\.\d\d MB\.\n$/,
  );
  const left = await runToEnd(['--endpoints', endpoint, 'get', '', '--prefix', '-w', 'fields']);
  t.regex(left.stdout, /"Revision" : 202\n.*\n.*"Count" : 0\n$/s);
});

withEtcd('a prefix with keys is left alone', async (t) => {
  const { endpoint } = await Etcd.start(t);
  await runToEnd(['--endpoints', endpoint, 'put', '/mine/k', 'v']);
  for (const verb of ['perf', 'datascale']) {
    const argv = ['--endpoints', endpoint, 'check', verb, '--prefix', '/mine/'];
    t.deepEqual(await runToEnd(argv), {
      exitCode: 3,
      stdout: '',
      stderr: `Error: prefix "/mine/" has keys. Delete with 'rollcall del --prefix /mine/' first\n`,
    });
  }
  t.is((await runToEnd(['--endpoints', endpoint, 'get', '/mine/k'])).stdout, '/mine/k\nv\n');
});
