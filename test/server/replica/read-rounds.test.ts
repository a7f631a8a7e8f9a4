import test from 'ava';
import type { Raft } from '../../../server/raft/raft.ts';
import { ReadBatches } from '../../../server/replica/read-rounds.ts';

/** The part of the core that read rounds use: whether it accepts a request. */
function fakeRaft() {
  const state = { leads: true, asked: [] as number[] };
  const requestRead = (id: number): boolean => {
    state.asked.push(id);
    return state.leads;
  };
  return { state, raft: { requestRead } as unknown as Raft };
}

test('simultaneous reads share a round', (t) => {
  const { state, raft } = fakeRaft();
  const rounds = new ReadBatches(raft);
  const first = rounds.join(100);
  t.is(rounds.join(150), first);
  rounds.ask();
  t.deepEqual(state.asked, [first.id]);
  t.not(rounds.join(150), first, 'it began after the round was asked for');
  t.is(rounds.size, 3);
});

test('a read does not share the deadline of one that began long before it', (t) => {
  const rounds = new ReadBatches(fakeRaft().raft);
  const first = rounds.join(100);
  t.not(rounds.join(5_000), first);
});

test('few rounds are in progress at a time, and reads that arrive meanwhile share the next one', async (t) => {
  const { state, raft } = fakeRaft();
  const rounds = new ReadBatches(raft);
  const [first, second] = [1, 2].map(() => {
    const round = rounds.join(100);
    rounds.ask();
    return round;
  });
  const third = rounds.join(100);
  rounds.ask();
  t.is(rounds.join(100), third);
  t.deepEqual(state.asked, [first!.id, second!.id]);
  rounds.confirmed({ id: first!.id, index: 4 }, 4);
  await first!.over;
  rounds.ask();
  t.deepEqual(state.asked, [first!.id, second!.id, third.id]);
});

test('a read completes when it is confirmed and its index is applied, in either order', async (t) => {
  const { raft } = fakeRaft();
  const rounds = new ReadBatches(raft);
  const late = rounds.join(100);
  rounds.ask();
  const early = rounds.join(100);
  rounds.ask();
  rounds.confirmed({ id: late.id, index: 5 }, 4);
  rounds.confirmed({ id: early.id, index: 4 }, 4);
  await early.over;
  t.is(rounds.size, 1);
  rounds.applied(5);
  await late.over;
  t.is(rounds.size, 0);
});

test('every attempt has an id of its own (etcd-io/etcd#20418)', (t) => {
  const { state, raft } = fakeRaft();
  const rounds = new ReadBatches(raft);
  state.leads = false;
  const round = rounds.join(100);
  rounds.ask();
  rounds.ask();
  state.leads = true;
  rounds.ask();
  rounds.lost([round.id]);
  rounds.ask();
  t.is(state.asked.length, 4);
  t.is(new Set(state.asked).size, 4);
  t.is(round.id, state.asked[3]!);
});

test('a read that waits too long fails with the reason: no confirmation, or slow applying', async (t) => {
  const { raft } = fakeRaft();
  const rounds = new ReadBatches(raft);
  const unconfirmed = rounds.join(100);
  rounds.ask();
  const unapplied = rounds.join(100);
  rounds.ask();
  rounds.confirmed({ id: unapplied.id, index: 9 }, 3);
  rounds.expire(100);
  await t.throwsAsync(unconfirmed.over, { message: 'etcdserver: request timed out' });
  await t.throwsAsync(unapplied.over, {
    message: 'etcdserver: request timed out, waiting for the applied index took too long',
  });
  t.notThrows(() => rounds.confirmed({ id: unconfirmed.id, index: 1 }, 3));
  rounds.join(200);
  rounds.join(200);
  rounds.ask();
  t.false(rounds.hasUnasked, 'rounds that expired do not count as on their way');
});

test('expired reads without a leader do not leak memory, however many there are', async (t) => {
  const { state, raft } = fakeRaft();
  const rounds = new ReadBatches(raft);
  state.leads = false;
  for (let i = 0; i < 1000; i++) {
    const { over } = rounds.join(i);
    rounds.ask();
    rounds.expire(i);
    await t.throwsAsync(over);
  }
  t.is(rounds.size, 0);
  t.false(rounds.hasUnasked);
});

test('too many reads at once are refused', (t) => {
  const { raft } = fakeRaft();
  const rounds = new ReadBatches(raft);
  for (let i = 0; i < 100_000; i++) rounds.join(100);
  t.throws(() => rounds.join(100), { message: 'etcdserver: too many requests' });
});
