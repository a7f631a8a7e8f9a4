import test from 'ava';
import { LongPolls } from '../../../agent/requests/long-polls.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

const holder = () => ['a client'] as const;

test('polls are limited in number, and end with their client', async (t) => {
  const clock = new SimulatedClock();
  const polls = new LongPolls(clock, seededRandom(1));
  const poll = { key: 'web', holder, waitMs: 60_000, isKnown: () => true };
  const clients = Array.from({ length: 5001 }, () => new AbortController());
  const waiting = clients.slice(1).map(({ signal }) => polls.wait({ ...poll, signal }));
  const late = { ...poll, signal: clients[0]!.signal };
  await t.throwsAsync(polls.wait(late), { message: '5000 requests are already waiting for changes' });
  await polls.wait({ ...late, isKnown: () => false });
  for (const client of clients) client.abort();
  await Promise.all(waiting);
  t.deepEqual(polls.keys(), []);
  t.is(clock.pendingTimers, 0);
});

test('when an agent with a successor stops, polls end as if their time were over', async (t) => {
  const clock = new SimulatedClock();
  const polls = new LongPolls(clock, seededRandom(1));
  const poll = { holder, waitMs: 60_000, isKnown: () => true, signal: new AbortController().signal };
  const waiting = ['web', 'db'].map((key) => polls.wait({ ...poll, key }));
  polls.close({ hasSuccessor: true });
  await Promise.all(waiting);
  await polls.wait({ ...poll, key: 'late' });
  t.is(clock.pendingTimers, 0);
});

test('when an agent without a successor stops, only polls with a new answer get one', async (t) => {
  const clock = new SimulatedClock();
  const polls = new LongPolls(clock, seededRandom(1));
  let isKnown = true;
  const poll = { holder, waitMs: 60_000, signal: new AbortController().signal };
  const changed = polls.wait({ ...poll, key: 'web', isKnown: () => isKnown });
  const unchanged = polls.wait({ ...poll, key: 'db', isKnown: () => true });
  isKnown = false;
  polls.changed('web');
  polls.close({ hasSuccessor: false });
  const refusal = { name: 'Refusal', message: 'the agent is stopping' };
  await t.throwsAsync(unchanged, refusal);
  await changed;
  await t.throwsAsync(polls.wait({ ...poll, key: 'late', isKnown: () => true }), refusal);
  t.is(clock.pendingTimers, 0);
});
