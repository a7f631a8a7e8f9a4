import test from 'ava';
import { afterAbsence, type CheckMemory } from '../../../agent/checks/check-memory.ts';

const passing: CheckMemory = { status: 'passing', summary: 'ok', output: 'ok', streak: 1 };

/** A TTL of 90 s with `leftMs` remaining when the agent stopped. */
function reported(leftMs: number, paceMs = 0, excused = 0): CheckMemory {
  return { ...passing, streak: 0, silence: { leftMs, paceMs, excused } };
}

const ttlMs = 90_000;
const leftAfter = (memory: CheckMemory, ms: number, rebooted = false): number | undefined =>
  afterAbsence(memory, ttlMs, { ms, rebooted })?.silence?.leftMs;

test('a probed check keeps status and streak over a short absence, and starts from scratch after a long one', (t) => {
  t.deepEqual(afterAbsence(passing, undefined, { ms: 5_000, rebooted: false }), passing);
  t.is(afterAbsence(passing, undefined, { ms: 3_600_000, rebooted: false }), undefined);
  t.is(afterAbsence(passing, undefined, { ms: 5_000, rebooted: true }), undefined, 'the service died with the host');
});

test('a critical check stays critical however long the agent was away', (t) => {
  const critical = { ...passing, status: 'critical' } as const;
  t.is(afterAbsence(critical, undefined, { ms: 1e9, rebooted: true })?.status, 'critical');
  t.is(
    afterAbsence({ ...critical, silence: reported(0).silence! }, ttlMs, { ms: 1e9, rebooted: true })?.status,
    'critical',
  );
});

test('the TTL runs on while the agent is away', (t) => {
  t.is(leftAfter(reported(80_000), 20_000), 60_000);
});

test('after a reboot, only a TTL of more than ten minutes can go on, whatever the wall clock says', (t) => {
  const rebooted = { ms: 0, rebooted: true };
  t.is(afterAbsence(reported(80_000), ttlMs, rebooted)?.status, 'critical');
  t.like(afterAbsence(reported(3_600_000), 3_600_000, rebooted), { status: 'passing', silence: { leftMs: 3_000_000 } });
});

test('a process that reports regularly has time for its next report', (t) => {
  t.is(leftAfter(reported(31_000, 30_000), 30_000), 61_000);
  t.is(leftAfter(reported(31_000, 60_000), 30_000), ttlMs, 'at most a TTL');
  t.is(leftAfter(reported(80_000, 1_000), 5_000), 75_000, 'never less than what was left');
});

test('a deadline that passed during a short absence leaves the process time to report, but not after a reboot', (t) => {
  t.is(leftAfter(reported(10_000), 30_000), ttlMs);
  t.is(leftAfter(reported(10_000, 5_000), 30_000), 11_000);
  t.is(afterAbsence(reported(10_000), ttlMs, { ms: 30_000, rebooted: true })?.status, 'critical');
});

test('after an absence longer than the TTL, the check is critical until a report, whatever its initial status', (t) => {
  for (const paceMs of [0, 5_000]) {
    const memory = afterAbsence({ ...reported(ttlMs, paceMs), since: 1 }, ttlMs, { ms: ttlMs + 1, rebooted: false });
    t.like(memory, { status: 'critical', summary: 'no report within 1m30s', since: undefined, changes: 1 });
  }
});

test('an agent that never stays up does not keep a silent process passing for ever', (t) => {
  let memory: CheckMemory | undefined = reported(10_000, 30_000);
  let restarts = 0;
  for (; memory?.status === 'passing'; restarts++)
    memory = afterAbsence(memory, ttlMs, { ms: 62_000, rebooted: false });
  t.true(restarts > 3 && restarts < 10, String(restarts));
});

test('a TTL that was made shorter meanwhile counts', (t) => {
  t.is(afterAbsence(reported(80_000), 10_000, { ms: 1_000, rebooted: false })?.silence?.leftMs, 9_000);
});

test('the grace period runs on while the agent is away, and starts again with the host', (t) => {
  const starting: CheckMemory = { ...passing, status: 'critical', graceLeftMs: 60_000, criticalMs: 20_000 };
  t.like(afterAbsence(starting, undefined, { ms: 20_000, rebooted: false }), {
    graceLeftMs: 40_000,
    criticalMs: 20_000,
  });
  t.is(afterAbsence(starting, undefined, { ms: 70_000, rebooted: false })?.graceLeftMs, undefined);
  const { graceLeftMs: _, ...failing } = starting;
  t.is(afterAbsence(failing, undefined, { ms: 1, rebooted: false })?.graceLeftMs, undefined);
  const rebooted = afterAbsence(failing, undefined, { ms: 70_000, rebooted: true });
  t.is(rebooted?.graceLeftMs, Number.POSITIVE_INFINITY);
  t.is(rebooted?.criticalMs, undefined);
});
