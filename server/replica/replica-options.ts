// Dependencies, settings and callbacks for `Replica`.

import type { Logger } from '../../common/log.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { Random } from '../../common/runtime/random.ts';
import type { Applier } from '../apply/applier.ts';
import type { Command } from '../commands/generated/commands.ts';
import type { MvccStore } from '../mvcc/mvcc-store.ts';
import type { Position } from '../raft/entry.ts';
import type { Raft } from '../raft/raft.ts';
import type { RowStore } from '../storage/row-store.ts';
import type { WriteAheadLog } from '../storage/wal/write-ahead-log.ts';
import type { Answerer } from './forwarder.ts';
import type { LeaderLeases } from './leader-questions.ts';
import type { Peers } from './peers.ts';
import type { ProposalLimits } from './proposal-queue.ts';

/**
 * Sends the state machine to members whose next entries have been discarded, and installs a
 * received one.
 */
export interface Snapshots {
  /**
   * The core requests a snapshot at `position` or later for `to`. Report the result with
   * snapshotSent or snapshotFailed.
   */
  send(to: bigint, position: Position): void;
  /**
   * The core accepted a received snapshot: switch over to it. Resolves when the state is that of
   * `position`.
   */
  install(position: Position): Promise<void>;
}

export interface ReplicaOptions {
  readonly raft: Raft;
  readonly log: WriteAheadLog;
  readonly rows: RowStore;
  readonly store: MvccStore;
  /** See `NodeBudgets`. */
  readonly sliceMs: number;
  readonly applier: Applier;
  readonly peers: Peers;
  readonly snapshots: Snapshots;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly tickMs: number;
  readonly electionMs: number;
  /** 5 s plus two election timeouts, as in etcd. */
  readonly requestTimeoutMs: number;
  readonly requestBytesMax: number;
  readonly limits: ProposalLimits;
  /** A command may wait for others until the last entry is this old. */
  readonly gapMsOf: (command: Command) => number;
  /** Log bytes after which the store is flushed and old segments are deleted. */
  readonly releaseBytes: number;
  /** Applied entries that stay in memory for followers that are slightly behind. */
  readonly retainedEntries: number;
  /** The current members; read again after each applied membership entry. */
  readonly members: () => { readonly voters: readonly bigint[]; readonly learners: readonly bigint[] };
  /** What a leader does for other members besides proposing. */
  readonly leases: LeaderLeases;
  /** The queries from other members that this one answers, by name. */
  readonly answers: ReadonlyMap<string, Answerer>;
  /** Called after each applied entry: watchers may get their events. */
  readonly onApplied: () => void;
  /**
   * Called with true when this member is the leader and has applied its term's first entry, and
   * with false when it has lost leadership.
   */
  readonly onLeading: (leading: boolean) => void;
  readonly onFailure: (error: Error) => void;
}
