import test from 'ava';
import { renewLease } from '../../../cli/etcd/lease-renewal.ts';
import type { Session } from '../../../cli/session.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import type { Outbound } from '../../../common/wire/api/call.ts';
import { LeaseKeepAliveResponse } from '../../../common/wire/api/generated/messages.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

/** A lease of 9 seconds at a server that answers when the test says so. */
function renewed() {
  const clock = new SimulatedClock();
  const state = { sent: 0, streams: 0, gone: false, suspendedMs: 0 };
  let out: Outbound<LeaseKeepAliveResponse> | undefined;
  const client = {
    leaseKeepAlive: (_call: unknown, opened: Outbound<LeaseKeepAliveResponse>) => {
      out = opened;
      state.streams++;
      return { message: () => state.sent++, end: () => {}, cancel: () => {} };
    },
  } as unknown as Session['client'];
  const uptimeMs = (): number => clock.monotonicMs() + state.suspendedMs;
  const environment = { client, clock, random: seededRandom(1), uptimeMs };
  const lease = { id: 1n, deadlineMs: uptimeMs() + 9_000 };
  const renewal = renewLease(environment, lease, {
    renewed: () => {},
    gone: () => {
      state.gone = true;
    },
  });
  return { clock, state, renewal, answer: (ttl = 9) => out!.send(LeaseKeepAliveResponse.create({ id: 1n, ttl })) };
}

test('a lease is renewed every third of its TTL and ends by itself no later than its TTL after the last renewal', async (t) => {
  const { clock, state, renewal, answer } = renewed();
  answer();
  await clock.runFor(3_100);
  t.is(state.sent, 2);
  answer();
  await clock.runFor(8_700);
  t.false(state.gone);
  t.false(renewal.isOver());
  await clock.runFor(300);
  t.true(state.gone);
  t.is(clock.pendingTimers, 0);
});

test('an answer that is read late proves nothing: the TTL counts from when the renewal was sent', async (t) => {
  const { clock, state, answer } = renewed();
  answer();
  await clock.runFor(3_100);
  // The process is paused while the answer waits in its socket.
  state.suspendedMs = 9_000;
  answer();
  t.true(state.gone);
});

test('a suspended machine counts, though no timer does', async (t) => {
  const { clock, state, renewal, answer } = renewed();
  answer();
  state.suspendedMs = 20_000;
  t.true(renewal.isOver(), 'before any timer has fired');
  await clock.runFor(100);
  t.true(state.gone);
});

test('a renewal without an answer is sent again on another stream', async (t) => {
  const { clock, state, answer } = renewed();
  await clock.runFor(4_000);
  t.true(state.streams > 1);
  t.false(state.gone);
  answer();
  await clock.runFor(6_000);
  t.false(state.gone);
});

test('a server that has no such lease ends it', (t) => {
  const { state, answer } = renewed();
  answer(0);
  t.true(state.gone);
});
