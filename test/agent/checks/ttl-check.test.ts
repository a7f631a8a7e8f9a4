import test from 'ava';
import { TtlCheck } from '../../../agent/checks/ttl-check.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

function started() {
  const clock = new SimulatedClock();
  const changes: string[] = [];
  const check = new TtlCheck({
    ttlMs: 10_000,
    initialStatus: 'critical',
    clock,
    onChange: (state) => changes.push(`${state.status}: ${state.summary}`),
  });
  return { clock, check, changes };
}

test('a TTL check is what the process last said', (t) => {
  const { check, changes } = started();
  check.report('passing', 'fine');
  check.report('warning', 'queue is long');
  check.report('critical', 'out of disk');
  t.deepEqual(changes, ['passing: fine', 'warning: queue is long', 'critical: out of disk']);
});

test('a TTL check turns critical after a TTL of silence, counted from the last report', async (t) => {
  const { clock, check, changes } = started();
  check.report('passing', '');
  await clock.runFor(9_000);
  check.report('passing', '');
  await clock.runFor(9_999);
  t.is(check.state.status, 'passing');
  await clock.runFor(1);
  t.deepEqual(changes, ['passing: ', 'critical: no report within 10s']);
});

test('the note of a report is cut to 4 KiB for the API and to a line for the record', (t) => {
  const { check } = started();
  check.report('passing', `first\nsecond ${'x'.repeat(10_000)}`);
  t.is(Buffer.byteLength(check.state.output), 4096);
  t.is(check.state.summary.length, 200);
  t.true(check.state.summary.startsWith('first second xxx'));
});

test('a stopped TTL check stays silent', async (t) => {
  const { clock, check, changes } = started();
  check.stop();
  await clock.runFor(60_000);
  t.deepEqual(changes, []);
});

test('a TTL check goes on with the deadline that an earlier run left it', async (t) => {
  const { check: first, clock } = started();
  first.report('passing', 'fine');
  await clock.runFor(4_000);
  first.report('passing', 'fine');
  await clock.runFor(3_000);
  t.deepEqual(first.memory, {
    ...{ status: 'passing', summary: 'fine', output: 'fine', streak: 0 },
    silence: { leftMs: 7_000, paceMs: 4_000, excused: 0 },
  });
  const changes: string[] = [];
  const second = new TtlCheck({
    ...{ ttlMs: 10_000, initialStatus: 'critical', past: first.memory, clock },
    onChange: (state) => changes.push(state.status),
  });
  t.deepEqual(second.state, { status: 'passing', summary: 'fine', output: 'fine' });
  await clock.runFor(6_999);
  t.deepEqual(changes, []);
  await clock.runFor(1);
  t.deepEqual(changes, ['critical']);
});

test('of reports that change nothing, ten a TTL are worth remembering', async (t) => {
  const clock = new SimulatedClock();
  let memories = 0;
  const check = new TtlCheck({
    ...{ ttlMs: 10_000, initialStatus: 'critical', clock, onChange: () => {} },
    onMemory: () => memories++,
  });
  for (let report = 0; report < 1_000; report++) {
    check.report('passing', '');
    await clock.runFor(10);
  }
  t.is(memories, 10);
});

test('a process that reports regularly has time for its next report after the agent was paused', async (t) => {
  const { clock, check } = started();
  for (let report = 0; report < 3; report++) {
    check.report('passing', '');
    await clock.runFor(3_000);
  }
  clock.pause(15_000);
  await clock.runFor(6_999);
  t.is(check.state.status, 'passing');
  await clock.runFor(1);
  t.is(check.state.status, 'critical');
});

test('a pause that is longer than the TTL and may have cost the lease does not bring a dead process back', async (t) => {
  const { clock, check } = started();
  check.report('passing', '');
  clock.pause(21_000);
  await clock.runFor(0);
  t.is(check.state.status, 'critical');
});
