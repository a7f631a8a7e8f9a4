// Makes this member part of its cluster: the consensus core and its driver, the exchange of
// snapshots, the leader's duties, and the publisher of this member's name and URLs.

import { Applier } from '../apply/applier.ts';
import type { AcceptToken } from '../apply/auth-apply.ts';
import { hashAnswer, hashQuestionName } from '../cluster/corruption-check.ts';
import { Publisher } from '../cluster/publisher.ts';
import type { Compactor } from '../mvcc/compactor.ts';
import { Raft } from '../raft/raft.ts';
import type { Answerer } from '../replica/forwarder.ts';
import { Replica } from '../replica/replica.ts';
import { fleetLeasesMin } from '../service/background-tick.ts';
import { fleetGapMs, isFleetCommand } from '../service/fleet-calls.ts';
import type { WatchHub } from '../watch/watch-hub.ts';
import type { CoreNodeOptions, NodeBudgets } from './core-node-options.ts';
import type { DurableState } from './durable-state.ts';
import { LeaderDuties, lateInputName } from './leader-duties.ts';
import { statusQuestionName } from './member-status.ts';
import { SnapshotExchange } from './snapshot-exchange.ts';
import type { State, StateOptions } from './state.ts';

const mebibyte = 1024 * 1024;
const limits = {
  proposalsMax: 50_000,
  proposalBytesMax: 256 * mebibyte,
  batchCommandsMax: 4_096,
  batchBytesMax: 1 * mebibyte,
};

export interface OpenReplicaOptions {
  readonly options: CoreNodeOptions;
  readonly budgets: NodeBudgets;
  readonly durable: DurableState;
  readonly state: State;
  readonly stateOptions: StateOptions;
  readonly watches: WatchHub;
  readonly compactor: Compactor;
  readonly acceptToken: AcceptToken;
  readonly answerStatus: Answerer;
  readonly onFailure: (error: Error) => void;
}

export interface OpenedReplica {
  readonly raft: Raft;
  readonly replica: Replica;
  readonly snapshots: SnapshotExchange;
  readonly duties: LeaderDuties;
  readonly publisher: Publisher;
}

export function openReplica(parts: OpenReplicaOptions): OpenedReplica {
  const { options, budgets, state, stateOptions, watches, compactor, acceptToken, onFailure } = parts;
  const { clock, random, log, electionMs, requestBytesMax } = options;
  const { store, membership } = state;
  const scrub = (): void => void compactor.scrub().catch(onFailure);
  const raft = openRaft(parts);
  const snapshots = new SnapshotExchange({
    raft,
    state,
    stateOptions,
    log,
    openNext: options.openNextStore,
    transfer: options.transfer,
    sent: (to, index) => replica.snapshotSent(to, index),
    failed: (to) => replica.snapshotFailed(to),
    offer: (position, voters, learners) => replica.offerSnapshot(position, voters, learners),
    replaced: (before) => {
      compactor.scrubbedRevision = state.scrubbedRevision;
      watches.stateReplaced(before);
      scrub();
    },
  });
  const duties = new LeaderDuties({ settings: options, clock, log, state, raft, replica: () => replica });
  const publisher = new Publisher({
    name: options.bootstrap.name,
    clientUrls: options.clientUrls,
    raft,
    membership,
    log,
    propose: (command) => replica.propose(command),
    linearize: () => replica.linearize(),
  });
  const replica: Replica = new Replica({
    raft,
    log: parts.durable.log,
    rows: state.rows,
    store,
    sliceMs: budgets.sliceMs,
    applier: new Applier({
      ...state,
      clock: duties.leaseClock,
      acceptToken,
      manyKeys: budgets.manyKeys,
      beforeEvents: (events) => watches.foresee(events),
      onEvents: (events) => watches.publish(events),
      onCompaction: scrub,
      onRaise: (before) => watches.stateReplaced(before),
    }),
    peers: options.peers,
    snapshots,
    clock,
    random,
    logger: log,
    tickMs: options.heartbeatMs,
    electionMs,
    requestTimeoutMs: 5_000 + 2 * electionMs,
    requestBytesMax,
    limits,
    gapMsOf: (command) => (state.lessor.size >= fleetLeasesMin && isFleetCommand(command) ? fleetGapMs : 0),
    releaseBytes: budgets.releaseBytes,
    retainedEntries: budgets.retainedEntries,
    members: () => membership,
    leases: duties.leases,
    answers: new Map<string, Answerer>([
      [hashQuestionName, (question) => hashAnswer(store, question)],
      // Members of 0.7.0 ask this before they take a password.
      ['knowsAuthentication', (question) => question],
      [statusQuestionName, parts.answerStatus],
      [
        lateInputName,
        (question) => {
          duties.leaseClock.slowDown();
          return question;
        },
      ],
    ]),
    onApplied: () => watches.flush(),
    onLeading: (leads) => {
      if (!leads) return duties.end();
      duties.begin();
      publisher.work();
    },
    onFailure,
  });
  return { raft, replica, snapshots, duties, publisher };
}

function openRaft({ options, durable, state }: OpenReplicaOptions): Raft {
  const { electionMs, heartbeatMs, random } = options;
  const { identity, hardState, base, entries, applied } = durable;
  return new Raft({
    id: identity.memberId,
    voters: state.membership.voters,
    learners: state.membership.learners,
    electionTicks: Math.max(2, Math.round(electionMs / heartbeatMs)),
    random,
    hardState,
    base,
    entries,
    applied: applied.index,
  });
}
