import { getEventListeners } from 'node:events';
import test from 'ava';
import { withDeadline } from '../../../common/runtime/at-most.ts';
import { polled, sleep, toldTo, type Wait, waitUntil } from '../../../common/runtime/wait.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

/** A wait of 100 ms for `state.isMet`. */
function waiting(more: Partial<Wait> = {}) {
  const [clock, listeners, controller] = [new SimulatedClock(), new Set<() => void>(), new AbortController()];
  const { signal } = controller;
  const state: { isMet: boolean; outcome?: unknown } = { isMet: false };
  const note = (outcome: unknown) => (state.outcome = outcome);
  const wait = { isMet: () => state.isMet, changes: toldTo(listeners), timeoutMs: 100, signal, ...more };
  waitUntil(clock, wait).then(note, note);
  const tell = () => {
    for (const look of listeners) look();
  };
  const leftovers = () => clock.pendingTimers + listeners.size + getEventListeners(signal, 'abort').length;
  return { clock, controller, leftovers, state, tell };
}

test('a condition that is met already needs neither a timer nor a listener', async (t) => {
  const { clock, leftovers, state } = waiting({ isMet: () => true });
  t.is(leftovers(), 0);
  await clock.settle();
  t.true(state.outcome);
});

test('a wait outlasts other changes, and ends during the one that meets its condition', async (t) => {
  const { clock, leftovers, state, tell } = waiting();
  tell();
  await clock.runFor(99);
  t.deepEqual([state.outcome, leftovers()], [undefined, 3]);

  state.isMet = true;
  tell();
  state.isMet = false;

  t.is(leftovers(), 0);
  await clock.settle();
  t.true(state.outcome);
});

test('at the deadline, a wait says whether its condition is met', async (t) => {
  for (const isMet of [false, true]) {
    const { clock, leftovers, state } = waiting();
    state.isMet = isMet;
    await clock.runFor(100);
    t.deepEqual([state.outcome, leftovers()], [isMet, 0]);
  }
});

test('a signal ends a wait, also if it was aborted before', async (t) => {
  const [during, before] = [waiting(), waiting({ signal: AbortSignal.abort() })];
  during.controller.abort();
  for (const { clock, leftovers, state } of [during, before]) {
    await clock.settle();
    t.deepEqual([state.outcome, leftovers()], [false, 0]);
  }
});

test('a source that calls its listener at once, and again later, is unsubscribed once', async (t) => {
  let [looks, ends, late] = [0, 0, () => {}];
  const { clock, leftovers, state } = waiting({
    isMet: () => ++looks > 1,
    changes(look) {
      late = look;
      look();
      return () => ends++;
    },
  });
  late();
  await clock.settle();
  t.deepEqual([state.outcome, leftovers(), looks, ends], [true, 0, 2, 1]);
});

test('a condition that throws rejects the wait, and does not disturb the source', async (t) => {
  const error = new Error('broken');
  let looks = 0;
  const { clock, leftovers, state, tell } = waiting({
    isMet() {
      if (++looks > 1) throw error;
      return false;
    },
  });
  tell();
  await clock.settle();
  t.deepEqual([state.outcome, leftovers()], [error, 0]);
});

test('a polled condition is noticed within a period', async (t) => {
  const clock = new SimulatedClock();
  const startMs = clock.monotonicMs();
  const isMet = () => clock.monotonicMs() >= startMs + 25;
  const ended = waitUntil(clock, { isMet, changes: polled(clock, 10), timeoutMs: 100 }).then(() => clock.monotonicMs());
  await clock.runFor(50);
  t.deepEqual([(await ended) - startMs, clock.pendingTimers], [30, 0]);
});

test('a sleep lasts its time, unless it is aborted', async (t) => {
  const [clock, controller, ended] = [new SimulatedClock(), new AbortController(), [] as string[]];
  void sleep(clock, 100).then(() => ended.push('whole'));
  void sleep(clock, 100, controller.signal).then(() => ended.push('aborted'));
  controller.abort();
  await clock.runFor(99);
  t.deepEqual(ended, ['aborted']);
  await clock.runFor(1);
  t.deepEqual([ended, clock.pendingTimers], [['aborted', 'whole'], 0]);
});

test('a promise that is late gives an error or a substitute, and one in time leaves no timer', async (t) => {
  const [clock, never] = [new SimulatedClock(), new Promise<string>(() => {})];
  t.is(await withDeadline(clock, 100, Promise.resolve('in time')), 'in time');
  await clock.settle();
  t.is(clock.pendingTimers, 0);
  const failed = t.throwsAsync(withDeadline(clock, 100, never), { message: /no answer .* within 100 ms/ });
  const replaced = withDeadline(clock, 100, never, () => 'late');
  await clock.runFor(100);
  await failed;
  t.is(await replaced, 'late');
});
