// Do the invariants detect bugs? Each mutation breaks one rule of the core from outside. Random
// schedules must detect it or, if the necessary events are too rare, a film. Equal read round
// numbers are left to the simulator's mutations.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { ElectionTimer } from '../../../server/raft/election.ts';
import type { Entry, Position } from '../../../server/raft/entry.ts';
import type { EntryList } from '../../../server/raft/entry-list.ts';
import { Leadership } from '../../../server/raft/leadership.ts';
import { MemberState } from '../../../server/raft/member-state.ts';
import type { Members } from '../../../server/raft/membership.ts';
import { Outbox } from '../../../server/raft/message.ts';
import { Raft } from '../../../server/raft/raft.ts';
import { RaftLog } from '../../../server/raft/raft-log.ts';
import { OwnReads } from '../../../server/raft/read-index.ts';
import { Replication } from '../../../server/raft/replication.ts';
import fc from '../../harness/fast-check.ts';
import { countUnstable, hasten, type Inside, type Mutation, plant } from '../../harness/mutation.ts';
import { findPlanted } from '../../harness/planted-seeds.ts';
import { filmFolder, replay } from './film-file.ts';
import { Breach } from './invariants.ts';
import { play, type Setup, schedules } from './schedule.ts';

interface CoreMutation extends Mutation {
  readonly setup?: Partial<Setup>;
  /** Steps of each schedule; some mutations need more than others. */
  readonly steps?: number;
  readonly seed?: number;
  /** The film that violates an invariant with this mutation. */
  readonly film?: string;
}

const mutations: readonly CoreMutation[] = [
  {
    title: 'a vote is answered before it is durable',
    target: Outbox,
    member: 'sendAfterPersist',
    mutate: hasten('voteAnswer'),
  },
  {
    title: 'votes are requested before the candidate’s own vote is durable',
    target: Outbox,
    member: 'sendAfterPersist',
    mutate: hasten('vote'),
  },
  {
    title: 'a candidate’s own vote counts before it is durable',
    target: MemberState,
    member: 'becomeCandidate',
    mutate: (original) =>
      function (this: Inside, ...args: never[]) {
        original.apply(this, args);
        const state = this as unknown as MemberState;
        state.answerToBallot('candidate', state.term, state.id, true);
      },
    setup: { voters: 1 },
  },
  {
    title: 'entries are acknowledged before they are durable',
    target: Outbox,
    member: 'sendAfterPersist',
    mutate: hasten('appendAccepted'),
  },
  {
    title: 'the leader counts itself for entries that are not durable on it',
    target: Replication,
    member: 'advanceCommit',
    mutate: countUnstable,
  },
  {
    title: 'entries of earlier terms are committed by counting',
    target: Replication,
    member: 'advanceCommit',
    mutate: (original) =>
      function (this: Inside) {
        const log = this.log as RaftLog;
        const { term } = this.options as { term: number };
        // Whatever the entry's term is, it counts as the leader's own.
        Object.defineProperty(log, 'termAt', { value: () => term, configurable: true });
        original.apply(this);
        Reflect.deleteProperty(log, 'termAt');
      },
    film: 'figure-8',
  },
  {
    title: 'a repeated append shortens the log',
    target: RaftLog,
    member: 'merge',
    mutate: (original) =>
      function (this: Inside, ...args: never[]) {
        const [entries] = args as unknown as [readonly Entry[]];
        const log = this as unknown as RaftLog;
        const first = entries[0]?.index ?? log.lastIndex + 1;
        if (first > log.commitIndex && first <= log.lastIndex) (this.truncateFrom as (index: number) => void)(first);
        return original.apply(this, args);
      },
  },
  {
    title: 'the completion of a write counts for entries that have replaced the written ones',
    target: RaftLog,
    member: 'truncateFrom',
    mutate: () =>
      function (this: Inside, ...args: never[]) {
        const [index] = args as unknown as [number];
        (this.list as EntryList).truncateFrom(index);
        this.stableIndex = Math.min(this.stableIndex as number, index - 1);
        this.offeredIndex = Math.min(this.offeredIndex as number, index - 1);
      },
    film: 'replaced-while-being-written',
  },
  {
    title: 'entries are applied before they are durable on the member',
    target: RaftLog,
    member: 'takeCommitted',
    mutate: (original) =>
      function (this: Inside) {
        const { stableIndex } = this;
        this.stableIndex = this.commitIndex;
        const entries = original.apply(this);
        this.stableIndex = stableIndex;
        return entries;
      },
  },
  {
    title: 'a member that steps down within a term forgets its vote',
    target: MemberState,
    member: 'becomeFollower',
    mutate: (original) =>
      function (this: Inside, ...args: never[]) {
        original.apply(this, args);
        this.currentVote = 0n;
      },
  },
  {
    title: 'a vote is given to shorter logs too',
    target: RaftLog,
    member: 'last',
    mutate: () => () => ({ index: 0, term: 0 }) satisfies Position,
  },
  {
    title: 'reads are answered before an entry of this term is committed',
    target: Leadership,
    member: 'hasCommittedInTerm',
    mutate: () => () => true,
  },
  {
    title: 'after a restart, a follower uses the same read contexts again',
    target: OwnReads,
    member: 'add',
    mutate: (original) =>
      function (this: Inside, ...args: never[]) {
        if (this.waiting instanceof Map && this.waiting.size === 0) this.nextContext = 1n;
        return original.apply(this, args);
      },
  },
  {
    title: 'a heartbeat reports the commit index to members that do not have the entries',
    target: Replication,
    member: 'sendHeartbeats',
    mutate: () =>
      function (this: Inside, ...args: never[]) {
        const [round] = args as unknown as [number];
        const { outbox } = this.options as { outbox: Outbox };
        const commit = (this.log as RaftLog).commitIndex;
        for (const { id } of (this as unknown as Replication).all)
          outbox.send(id, { kind: 'heartbeat', commit, round });
      },
  },
  {
    title: 'learners count in commits',
    target: Replication,
    member: 'advanceCommit',
    mutate: (original) =>
      function (this: Inside) {
        const { members } = this.options as { members: Members };
        const value = new Set([...members.voters, ...members.learners]);
        Object.defineProperty(members, 'voters', { value, configurable: true });
        original.apply(this);
        Reflect.deleteProperty(members, 'voters');
      },
    setup: { voters: 3, learners: 2 },
  },
  {
    title: 'membership changes wait neither for the previous one nor for the first commit of the term',
    target: Leadership,
    member: 'membershipPending',
    mutate: () => () => false,
  },
  {
    title: 'a member that lacks a committed membership change campaigns',
    target: RaftLog,
    member: 'hasUnappliedMembership',
    mutate: () => () => false,
    setup: { voters: 1, learners: 1 },
    steps: 1_500,
    seed: 202,
  },
  {
    title: 'a membership change that is older than the snapshot being installed is accepted',
    target: RaftLog,
    member: 'isRestoring',
    mutate: () => () => false,
  },
  {
    title: 'candidates and voters do not exchange what is committed',
    target: RaftLog,
    member: 'settled',
    mutate: () => () => ({ index: 0, term: 0 }) satisfies Position,
    setup: { voters: 1, learners: 1 },
    steps: 1_500,
    seed: 202,
  },
  {
    title: 'a removed leader continues',
    target: Raft,
    member: 'setMembers',
    mutate: () =>
      function (this: Inside, ...args: never[]) {
        const [voters, learners] = args as unknown as [bigint[], bigint[]];
        (this.members as Members).change(voters, learners);
      },
  },
  {
    title: 'candidates do not randomize their election timeouts',
    target: ElectionTimer,
    member: 'redraw',
    mutate: () =>
      function (this: Inside) {
        this.timeout = this.electionTicks;
      },
  },
];

/** Number of schedules after which a mutation counts as not detected. The rarest needs about 600. */
const runsMax = 12_000;

for (const mutation of mutations.filter(({ film }) => film === undefined)) {
  test.serial(`found by random schedules: ${mutation.title}`, async (t) => {
    const setup: Setup = { voters: 3, learners: 0, appendBytesMax: 8, ...mutation.setup };
    t.teardown(plant(mutation));
    // What is recorded is the number of the schedule among those of fast-check's seed.
    await findPlanted(t, `raft: ${mutation.title}`, { first: 0, count: runsMax }, async ({ first, count }) => {
      let passed = 0;
      const property = fc.property(fc.integer(), schedules(mutation.steps ?? 1_000), (random, schedule) => {
        play(setup, random, schedule);
        passed++;
      });
      const limits = { path: String(first), numRuns: count, endOnFailure: true };
      return fc.assert(property, { seed: mutation.seed ?? 7, ...limits }).then(
        () => undefined,
        (error) => ({ seed: first + passed, report: String(error.cause) }),
      );
    });
  });
}

for (const mutation of mutations) {
  if (mutation.film === undefined) continue;
  const text = readFileSync(join(filmFolder, `${mutation.film}.txt`), 'utf8');
  test(`found by the film ${mutation.film}: ${mutation.title}`, (t) => {
    const takeOut = plant(mutation);
    try {
      const breach = t.throws(() => replay(text), { instanceOf: Breach });
      t.log(breach.message);
    } finally {
      takeOut();
    }
  });
}
