// One member of three; the test simulates the other two. Checks what it sends to them, and when it
// answers its clients.

import test from 'ava';
import {
  DeleteRangeRequest,
  PutRequest,
  PutResponse,
  RangeRequest,
  StatusRequest,
} from '../../../common/wire/api/generated/messages.ts';
import { decode, encode } from '../../../common/wire/protobuf/codec.ts';
import { emptyCommand } from '../../../server/commands/empty-command.ts';
import {
  type Command,
  CommandBatch,
  ForwardedResults,
  MemberRow,
  MembershipCommandKind,
} from '../../../server/commands/generated/commands.ts';
import type { PeerMessage } from '../../../server/peer/peer-message.ts';
import type { MessageBody } from '../../../server/raft/message.ts';
import { answerRenewals } from '../../../server/replica/renewal-batches.ts';
import { TestNode, type TestNodeOptions, testBootstrap, testCall } from '../../harness/test-node.ts';

type Said<Kind extends PeerMessage['kind']> = Extract<PeerMessage, { kind: Kind }>;

class AmongOthers {
  readonly node: TestNode;
  readonly said: { readonly to: bigint; readonly message: PeerMessage }[];
  /** The first or next leader, and the third member. */
  readonly leader: bigint;
  readonly third: bigint;
  /** Whether other members can be reached. */
  isLinked = true;

  private constructor(node: TestNode, said: AmongOthers['said']) {
    this.node = node;
    this.said = said;
    const { membership, identity } = node.node;
    [this.leader, this.third] = membership.voters.filter((id) => id !== identity.memberId) as [bigint, bigint];
  }

  static async start(options: TestNodeOptions = {}): Promise<AmongOthers> {
    const said: AmongOthers['said'] = [];
    let member: AmongOthers | undefined;
    const node = await TestNode.start({
      ...options,
      bootstrap: testBootstrap({ one: 'http://one:2380', two: 'http://two:2380', three: 'http://three:2380' }),
      peers: {
        sendMessage: (message) => void said.push({ to: message.to, message }),
        sendDriver: (to, message) => member?.isLinked === true && said.push({ to, message }) > 0,
      },
    });
    member = new AmongOthers(node, said);
    return member;
  }

  /** Delivers a message of the leader in `term`. */
  async hear(term: number, body: MessageBody): Promise<void> {
    const { node, leader } = this;
    node.node.receive(leader, { ...body, from: leader, to: node.node.identity.memberId, term });
    await node.clock.settle();
  }

  /** Delivers the leader's next entry, which is committed. Returns its index. */
  async hearEntry(term: number, ...commands: Command[]): Promise<number> {
    const previous = this.node.node.raft.log.last;
    const index = previous.index + 1;
    const data = encode(CommandBatch, { commands });
    await this.hear(term, {
      kind: 'append',
      previous,
      entries: [{ index, term, kind: 'normal', data }],
      commit: index,
    });
    return index;
  }

  /** The last message of this kind to a member; waits for one if there is none yet. */
  async saidTo<Kind extends PeerMessage['kind']>(member: bigint, kind: Kind): Promise<Said<Kind>> {
    const found = (): PeerMessage | undefined =>
      this.said.findLast(({ to, message }) => to === member && message.kind === kind)?.message;
    await this.node.clock.runUntil(() => found() !== undefined, 10_000);
    return found() as Said<Kind>;
  }

  /**
   * Makes the member campaign and win; none of its entries is acknowledged yet. Returns its term.
   */
  async elect(): Promise<number> {
    const { candidateTerm } = await this.saidTo(this.leader, 'preVote');
    const commit = { index: 0, term: 0 };
    await this.hear(candidateTerm - 1, { kind: 'preVoteAnswer', candidateTerm, granted: true, commit });
    await this.hear(candidateTerm, { kind: 'voteAnswer', granted: true, commit });
    return candidateTerm;
  }
}

const put = PutRequest.create({ key: Buffer.from('a') });

const carriedOutAt = (index: number): Buffer =>
  encode(ForwardedResults, {
    first: 0,
    results: [{ index, response: encode(PutResponse, PutResponse.create()), error: '' }],
  });

test('a client that writes through a member that never receives the entry gets a timeout', async (t) => {
  const member = await AmongOthers.start();
  const { node, leader } = member;
  await member.hear(2, { kind: 'heartbeat', commit: 0, round: 0 });
  const answer = node.answer(() => node.service.put(put, testCall));
  const refused = t.throwsAsync(answer, { message: 'etcdserver: request timed out' });
  const { id } = await member.saidTo(leader, 'proposal');
  node.node.receive(leader, { kind: 'proposalDone', id, results: carriedOutAt(100) });
  await refused;
});

test('a member that stops waits for the writes that it has forwarded, and then refuses calls', async (t) => {
  const member = await AmongOthers.start();
  const { node, leader } = member;
  await member.hear(2, { kind: 'heartbeat', commit: 0, round: 0 });
  const written = node.service.put(put, testCall);
  const { id } = await member.saidTo(leader, 'proposal');
  const steps: string[] = [];
  void node.node.settle(() => steps.push('refuses calls')).then(() => steps.push('may stop'));
  await node.clock.runFor(900);
  t.deepEqual(steps, []);
  // The clients had an election timeout to learn of the stop.
  await node.clock.runFor(200);
  t.deepEqual(steps, ['refuses calls']);
  const index = await member.hearEntry(2, { ...emptyCommand, put });
  node.node.receive(leader, { kind: 'proposalDone', id, results: carriedOutAt(index) });
  await node.clock.runFor(20);
  t.deepEqual(steps, ['refuses calls', 'may stop']);
  await t.notThrowsAsync(Promise.resolve(written));
});

test('the number of writes that wait for a leader is limited', async (t) => {
  const member = await AmongOthers.start();
  const { node } = member;
  await member.hear(2, { kind: 'heartbeat', commit: 0, round: 0 });
  member.isLinked = false;
  const large = { ...emptyCommand, put: PutRequest.create({ key: Buffer.from('a'), value: Buffer.alloc(1_500_000) }) };
  const write = (): Promise<object> => node.node.replica.propose(large);
  const refused: string[] = [];
  // 178 of them have 256 MiB.
  for (let i = 0; i < 180; i++) {
    write().catch((error: Error) => refused.push(error.message));
    await node.clock.turn();
  }
  t.deepEqual(refused, ['etcdserver: too many requests', 'etcdserver: too many requests']);
});

test('a leader that executes a forwarded command returns its log index to the sender', async (t) => {
  const member = await AmongOthers.start();
  const { node, leader: successor, third: asker } = member;
  const { raft } = node.node;
  const term = await member.elect();
  await member.hear(term, { kind: 'appendAccepted', index: raft.log.lastIndex });
  t.is(raft.transferLeadership(successor), undefined);

  const command = { ...emptyCommand, put };
  const commands = encode(CommandBatch, { commands: [command] });
  node.node.receive(asker, { kind: 'proposal', id: 7n, commands, deadlineMs: 7_000 });
  await node.clock.settle();
  await member.hear(term + 1, { kind: 'heartbeat', commit: 0, round: 0 });
  const { id } = await member.saidTo(successor, 'proposal');
  const index = await member.hearEntry(term + 1, command);
  node.node.receive(successor, { kind: 'proposalDone', id, results: carriedOutAt(index) });
  const { results } = await member.saidTo(asker, 'proposalDone');
  t.is(decode(ForwardedResults, results).results[0]!.index, index);
});

test('a leader does not promote a learner that lacks entries, whichever member was asked', async (t) => {
  const member = await AmongOthers.start();
  const { node, leader: other, third: asker } = member;
  const { raft } = node.node;
  const term = await member.elect();
  const learner = 77n;
  const ask = async (id: bigint, kind: MembershipCommandKind): Promise<string> => {
    const row = MemberRow.create({ id: learner, peerUrls: ['http://four:2380'], isLearner: true });
    const commands = encode(CommandBatch, { commands: [{ ...emptyCommand, membership: { kind, member: row } }] });
    node.node.receive(asker, { kind: 'proposal', id, commands, deadlineMs: 7_000 });
    await node.clock.settle();
    await member.hear(term, { kind: 'appendAccepted', index: raft.log.lastIndex });
    const { results } = await member.saidTo(asker, 'proposalDone');
    return decode(ForwardedResults, results).results[0]!.error;
  };
  await member.hear(term, { kind: 'appendAccepted', index: raft.log.lastIndex });
  t.is(await ask(1n, MembershipCommandKind.ADD), '');
  t.deepEqual([...raft.learners], [learner]);
  t.is(await ask(2n, MembershipCommandKind.PROMOTE), 'learnerNotReady');
  node.node.receive(learner, { kind: 'appendAccepted', from: learner, to: raft.id, term, index: raft.log.lastIndex });
  t.is(await ask(3n, MembershipCommandKind.PROMOTE), '');
  t.true(raft.voters.has(learner));
  t.true(raft.voters.has(other));
});

test('a new leader renews leases only after it has set the deadlines of all of them', async (t) => {
  const member = await AmongOthers.start({ budgets: { unwrittenBytesMax: 1 } });
  const { node, leader } = member;
  const { replica, raft } = node.node;
  const lease = 5n;
  await member.hearEntry(
    2,
    { ...emptyCommand, leaseGrant: { id: lease, ttl: 1_000 } },
    { ...emptyCommand, leaseCheckpoint: { term: 2, leases: [{ id: lease, remaining: 10 }] } },
  );
  // The second of these waits for the store, and so does the first entry of the new term.
  node.gates.hold('write');
  await member.hearEntry(2, { ...emptyCommand, put });
  const index = await member.hearEntry(2, { ...emptyCommand, put });
  let ttl: number | null | undefined;
  // The node is stopped at the end, which rejects it.
  replica.renewLease(lease).then(
    (answer) => (ttl = answer),
    () => {},
  );
  await member.saidTo(leader, 'question');
  await member.elect();
  node.gates.open('write');
  await node.clock.runFor(300);
  t.deepEqual([raft.role, raft.log.appliedIndex, replica.isLeading], ['leader', index, false]);
  t.is(ttl, undefined);
});

const deletion = { ...emptyCommand, deleteRange: DeleteRangeRequest.create({ key: put.key, prevKv: true }) };

test('only the member that responds to the client reads the values that a command returns', async (t) => {
  const member = await AmongOthers.start({ budgets: { valueCacheBytesMax: 0 } });
  const { node, leader } = member;
  const value = { ...emptyCommand, put: { ...put, value: Buffer.from('x') } };
  await member.hearEntry(2, value);
  node.gates.hold('getMany');
  await member.hearEntry(2, deletion);
  t.is(node.gates.waiting('getMany'), 0);

  await member.hearEntry(2, value);
  const term = await member.elect();
  node.node.receive(leader, {
    kind: 'proposal',
    id: 7n,
    commands: encode(CommandBatch, { commands: [deletion] }),
    deadlineMs: 7_000,
  });
  await node.clock.settle();
  await member.hear(term, { kind: 'appendAccepted', index: node.node.raft.log.lastIndex });
  t.is(node.gates.waiting('getMany'), 1);
});

test('a previous value that cannot be read after its client has cancelled does no harm', async (t) => {
  const node = await TestNode.open({ budgets: { valueCacheBytesMax: 0 } });
  await node.put('a', 'x');
  await node.clock.settle();
  node.disk.held = true;
  await t.throwsAsync(node.deleteRange('a', { prevKv: true }), { message: 'etcdserver: request timed out' });
  let reads = 0;
  node.gates.fault = (call) => (call === 'getMany' && ++reads > 0 ? new Error('the disk is gone') : null);
  node.disk.held = false;
  node.disk.step();
  await node.clock.settle();
  t.is(reads, 1);
  // An unhandled rejection would have been reported by now.
  await new Promise((resolve) => setImmediate(resolve));
  t.is(node.failure, undefined);
});

test('the others learn about a large deletion before the leader executes it', async (t) => {
  const member = await AmongOthers.start();
  const { node, leader: other } = member;
  for (let first = 0; first < 3000; first += 1000) {
    const puts = Array.from({ length: 1000 }, (_, i) => {
      return { ...emptyCommand, put: PutRequest.create({ key: Buffer.from(`k${first + i}`) }) };
    });
    await member.hearEntry(2, ...puts);
  }
  const term = await member.elect();
  const { raft, replica, store } = node.node;
  await member.hear(term, { kind: 'appendAccepted', index: raft.log.lastIndex });
  await node.clock.runFor(10);
  const everything = DeleteRangeRequest.create({ key: Buffer.from('k'), rangeEnd: Buffer.from('l') });
  const deletion = replica.propose({ ...emptyCommand, deleteRange: everything });
  await node.clock.settle();
  let keysWhenTold = 0;
  const push = member.said.push.bind(member.said);
  member.said.push = (...said) => {
    if (said.some(({ message }) => message.kind === 'commit')) keysWhenTold = store.liveKeys;
    return push(...said);
  };
  await member.hear(term, { kind: 'appendAccepted', index: raft.log.lastIndex });
  await deletion;
  t.is(store.liveKeys, 0);
  t.is(keysWhenTold, 3000);
  t.is((await member.saidTo(other, 'commit')).commit.index, raft.log.lastIndex);
});

test('a renewal does not wait for a leader that has been replaced', async (t) => {
  const member = await AmongOthers.start();
  const { node, third } = member;
  await member.hearEntry(5);
  const renewal = node.node.replica.renewLease(7n);
  await member.saidTo(member.leader, 'question');
  const previous = node.node.raft.log.last;
  node.node.receive(third, {
    kind: 'append',
    previous,
    entries: [],
    commit: 0,
    from: third,
    to: node.node.identity.memberId,
    term: 6,
  });
  const { id, name, body } = await member.saidTo(third, 'question');
  node.node.receive(third, { kind: 'answer', id, name, error: '', body: await answerRenewals(body, () => 15) });
  t.is(await renewal, 15);
});

for (const isHeardAgain of [false, true]) {
  test(`a write to a disconnected leader ${isHeardAgain ? 'waits if that is heard again' : 'fails once that has a successor'}`, async (t) => {
    const member = await AmongOthers.start();
    const { node, leader, third } = member;
    const heartbeat = { kind: 'heartbeat', commit: 0, round: 0 } as const;
    await member.hear(2, heartbeat);
    let outcome = 'waits';
    Promise.resolve(node.service.put(put, testCall)).catch((error) => (outcome = error.message));
    await member.saidTo(leader, 'proposal');
    node.node.replica.disconnected(leader);
    await node.clock.runFor(700);
    t.is(outcome, 'waits');
    if (isHeardAgain) await member.hear(2, heartbeat);
    node.node.receive(third, { ...heartbeat, from: third, to: node.node.identity.memberId, term: 3 });
    await node.clock.settle();
    t.regex(outcome, isHeardAgain ? /waits/ : /possibly due to previous leader failure/);
  });
}

/** When a member that has stalled for this long first asks for a pre-vote, and when it first grants one. */
async function preVotesAfter(stallMs: number, then: (member: AmongOthers) => unknown = () => {}) {
  const member = await AmongOthers.start();
  const { node, said, third } = member;
  const heartbeat = { kind: 'heartbeat', commit: 0, round: 0 } as const;
  await member.hear(2, heartbeat);
  await node.clock.runFor(200);
  node.clock.pause(stallMs);
  await node.clock.runFor(200);
  await member.hear(2, heartbeat);
  said.length = 0;
  await then(member);
  const first: { asksMs?: number; grantsMs?: number; leaderlessMs?: number } = {};
  for (let ms = 100; ms <= 8_000; ms += 100) {
    await node.clock.runFor(100);
    node.node.receive(third, { ...preVoteOf(member), from: third, to: node.node.identity.memberId, term: 2 });
    await node.clock.settle();
    if (node.node.raft.leader === 0n) first.leaderlessMs ??= ms;
    for (const { message } of said) {
      if (message.kind === 'preVote') first.asksMs ??= ms;
      if (message.kind === 'preVoteAnswer' && message.granted) first.grantsMs ??= ms;
    }
  }
  return first as Required<typeof first>;
}

function preVoteOf({ node }: AmongOthers) {
  const { last } = node.node.raft.log;
  return { kind: 'preVote', candidateTerm: 3, last, commit: last } as const;
}

test('a member that has stalled itself gives a silent leader more time, but reports its absence as usual', async (t) => {
  const [usual, patient] = [await preVotesAfter(0), await preVotesAfter(1_200)];
  t.true(usual.grantsMs <= 1_100 && usual.asksMs <= 2_100, JSON.stringify(usual));
  t.true(patient.grantsMs >= 3_000 && patient.grantsMs <= 3_500, JSON.stringify(patient));
  t.true(patient.asksMs >= 3_000 && patient.leaderlessMs <= 2_100, JSON.stringify(patient));
});

test('a member that has stalled does not wait for a leader that is disconnected, or has stepped down', async (t) => {
  const killed = await preVotesAfter(1_200, ({ leader, node }) => node.node.replica.disconnected(leader));
  const resigned = await preVotesAfter(1_200, (member) => member.hear(2, preVoteOf(member)));
  t.true(killed.grantsMs <= 1_100 && resigned.grantsMs <= 1_100, JSON.stringify([killed, resigned]));
});

test('a follower that reads its clients late tells its leader, at most twice a second', async (t) => {
  const member = await AmongOthers.start();
  const { leader, node, said } = member;
  await member.hear(2, { kind: 'heartbeat', commit: 0, round: 0 });
  const told = () =>
    said.filter(({ message, to }) => to === leader && 'name' in message && message.name === 'lateInput');
  node.node.inputWaited(900);
  t.is(told().length, 0);
  for (let count = 0; count < 9; count++) {
    node.node.inputWaited(1_000);
    await node.clock.runFor(100);
  }
  t.is(told().length, 2);
});

test('a question with more time is still answered after the usual deadline', async (t) => {
  const member = await AmongOthers.start();
  const { node, third } = member;
  const answer = node.node.replica.askMember(third, 'hash', Buffer.alloc(0), 60_000);
  const { id } = await member.saidTo(third, 'question');
  await node.clock.runFor(50_000);
  node.node.receive(third, { kind: 'answer', id, name: 'hash', body: Buffer.from('late') });
  t.is(String(await answer), 'late');
});

test('with a slow leader, a steady stream of reads waits for two round trips at most', async (t) => {
  const member = await AmongOthers.start();
  const { node, said } = member;
  const { clock } = node;
  const roundTripMs = 600;
  let [longestMs, answered] = [0, 0];
  for (let ms = 0; ms < 20_000; ms += 50) {
    await member.hear(2, { kind: 'heartbeat', commit: 0, round: 0 });
    const askedMs = clock.monotonicMs();
    Promise.resolve(node.node.replica.linearize()).then(
      () => ([longestMs, answered] = [Math.max(longestMs, clock.monotonicMs() - askedMs), answered + 1]),
      () => {},
    );
    await clock.settle();
    for (const { message } of said.splice(0)) {
      if (message.kind !== 'readRequest') continue;
      clock.after(roundTripMs, () => void member.hear(2, { kind: 'readAnswer', context: message.context, index: 0 }));
    }
    await clock.runFor(50);
  }
  t.true(longestMs <= 2 * roundTripMs && answered > 370, `${answered} reads, the longest in ${longestMs} ms`);
});

test('a leader whose reads are all confirmed late still ends a lease that nobody renews', async (t) => {
  const member = await AmongOthers.start();
  const { leader: follower, node, said } = member;
  const { clock } = node;
  await member.hearEntry(2, { ...emptyCommand, leaseGrant: { id: 5n, ttl: 10 } });
  const term = await member.elect();
  const answerLate = (body: MessageBody) => clock.after(700, () => void member.hear(term, body));
  let ms = 0;
  for (; ms < 60_000 && node.node.lessor.lookup(5n) !== undefined; ms += 50) {
    Promise.resolve(node.node.replica.linearize()).catch(() => {});
    await clock.settle();
    for (const { message } of said.splice(0).filter(({ to }) => to === follower)) {
      if (message.kind === 'heartbeat') answerLate({ kind: 'heartbeatAnswer', round: message.round });
      if (message.kind === 'append')
        answerLate({ kind: 'appendAccepted', index: message.previous.index + message.entries.length });
    }
    await clock.runFor(50);
  }
  t.is(node.node.raft.currentTerm, term);
  t.true(ms > 10_000 && ms < 30_000, `${ms} ms`);
});

test('a leader that has stalled itself waits longer for silent followers, but tells its clients in the usual time', async (t) => {
  const timesAfter = async (stallMs) => {
    const member = await AmongOthers.start();
    const { clock, node, service } = member.node;
    await clock.runFor(200);
    clock.pause(stallMs);
    await member.elect();
    const call = { ...testCall, metadata: new Map([['hasleader', 'true']]) };
    const times = {};
    for (let ms = 100; ms <= 5_000; ms += 100) {
      await clock.runFor(100);
      const read = async () => service.range(RangeRequest.create({ key: put.key, serializable: true }), call);
      await read().catch(() => (times.refusesMs ??= ms));
      const status = await service.status(StatusRequest.create(), testCall);
      if (status.leader === 0n) times.admitsMs ??= ms;
      if (node.raft.role !== 'leader') times.resignsMs ??= ms;
    }
    return times;
  };
  t.deepEqual(await timesAfter(0), { refusesMs: 1_000, admitsMs: 1_000, resignsMs: 1_000 });
  t.deepEqual(await timesAfter(1_200), { refusesMs: 1_000, admitsMs: 1_000, resignsMs: 3_000 });
});

test('a leader that waits for silent followers keeps the leases whose renewals they hold', async (t) => {
  const member = await AmongOthers.start();
  const { clock, node } = member.node;
  await clock.runFor(200);
  clock.pause(1_200);
  await member.hearEntry(2, { ...emptyCommand, leaseGrant: { id: 5n, ttl: 2 } });
  const term = await member.elect();
  const answer = async () => {
    await member.hear(term, { kind: 'appendAccepted', index: node.raft.log.last.index });
    await member.hear(term, {
      kind: 'heartbeatAnswer',
      round: (await member.saidTo(member.leader, 'heartbeat')).round,
    });
  };
  const answerFor = async (forMs) => {
    for (let ms = 0; ms < forMs; ms += 100) await answer().then(() => clock.runFor(100));
  };
  await answerFor(400);
  await clock.runFor(2_700);
  await answerFor(800);
  t.deepEqual([node.raft.role, node.lessor.lookup(5n)?.id], ['leader', 5n]);
  await answerFor(2_000);
  t.is(node.lessor.lookup(5n), undefined);
});
