// Takes commands from callers and returns their results. A leader appends them to its log, in one
// entry per event-loop turn, or per gap if all of them may wait; a follower forwards them to the leader. Without a leader they wait.
// When the core is run and when entries are applied is decided by the driver (replica.ts).

import type { Clock, Timer } from '../../common/runtime/clock.ts';
import { ownBytes } from '../../common/runtime/own-bytes.ts';
import { apiError, isApiError } from '../../common/wire/api/errors.ts';
import { ApiError, Status } from '../../common/wire/api/status.ts';
import { decode, encode } from '../../common/wire/protobuf/codec.ts';
import type { CommandResult } from '../apply/applier.ts';
import { Command, CommandBatch } from '../commands/generated/commands.ts';
import type { Position } from '../raft/entry.ts';
import type { Raft } from '../raft/raft.ts';
import type { Outcome } from './forwarded-results.ts';
import type { Forwarder } from './forwarder.ts';
import { MembershipChanges } from './membership-changes.ts';
import { type Proposal, type ProposalLimits, ProposalQueue } from './proposal-queue.ts';

export interface ProposerOptions {
  readonly raft: Raft;
  readonly clock: Clock;
  readonly forwarder: Pick<Forwarder, 'propose'>;
  readonly limits: ProposalLimits;
  /** See `ReplicaOptions`. */
  readonly gapMsOf: (command: Command) => number;
  readonly requestBytesMax: number;
  readonly requestTimeoutMs: number;
  /** How long a command waits before it looks for the next leader. */
  readonly retryMs: number;
  /**
   * Called at the end of a turn in which commands were queued, after a leader has proposed them.
   */
  readonly onTurnEnd: () => void;
}

/**
 * Only client data is limited (--max-request-bytes). The other commands are small, and the cluster
 * needs them.
 */
function isClientData({ put, deleteRange, txn, auth }: Command): boolean {
  return (put ?? deleteRange ?? txn ?? auth) !== undefined;
}

export class Proposer {
  /** Calls that failed because there was no leader, no time or no room in the log; for metrics. */
  failed = 0;
  readonly #options: ProposerOptions;
  readonly #raft: Raft;
  readonly #proposals: ProposalQueue;
  readonly #membershipChanges: MembershipChanges;
  #batchScheduled = false;
  /** When the last entry was proposed, and the shortest gap after it that a queued command allows. */
  #proposedAtMs = Number.NEGATIVE_INFINITY;
  #gapMs: number | undefined;
  #gapTimer: Timer | undefined;
  #stopped = false;

  constructor(options: ProposerOptions) {
    this.#options = options;
    this.#raft = options.raft;
    this.#proposals = new ProposalQueue(options.limits);
    this.#membershipChanges = new MembershipChanges(options.raft, options.limits.proposalsMax);
  }

  /** Number of commands that are queued, or in the log but not applied. */
  get pending(): number {
    return this.#proposals.size + this.#membershipChanges.size;
  }

  /** Their total size. */
  get pendingBytes(): number {
    return this.#proposals.bytesHeld;
  }

  // ---- accepting commands

  /** See `Replica.propose`. */
  propose(command: Command): Promise<object> {
    const bytes = Command.size(command);
    if (this.#stopped) return Promise.reject(apiError('stopped'));
    if (isClientData(command) && bytes > this.#options.requestBytesMax)
      return Promise.reject(apiError('requestTooLarge'));
    const deadlineMs = this.#deadlineMs();
    return new Promise((resolve, reject) => {
      let failed = false;
      const fail = (error: Error): void => {
        // A late command may be rejected a second time.
        if (!failed && error instanceof ApiError && error.status === Status.UNAVAILABLE) this.failed++;
        failed = true;
        reject(error);
      };
      this.#route({ command, bytes, deadlineMs, resolve, reject: fail });
    });
  }

  /** Proposes commands for another member, only if this one is the leader (see LeaderWork). */
  proposeAsLeader(commands: readonly Command[], settle: (place: number, outcome: Outcome) => void): boolean {
    if (this.#stopped || this.#raft.role !== 'leader') return false;
    const deadlineMs = this.#deadlineMs();
    for (const [place, command] of commands.entries()) {
      const reject = (error: Error): void => settle(place, { error });
      const resolve: Proposal['resolve'] = (response, index) => {
        if (response instanceof Promise) response.then((value) => settle(place, { response: value, index }), reject);
        else settle(place, { response, index });
      };
      this.#route({ command, bytes: Command.size(command), deadlineMs, resolve, reject, isForwarded: true });
    }
    return true;
  }

  #deadlineMs(): number {
    return this.#options.clock.monotonicMs() + this.#options.requestTimeoutMs;
  }

  /**
   * Queues a proposal. It goes to this member's log or to the leader at the end of the turn, or as
   * soon as there is a leader.
   */
  #route(proposal: Proposal): void {
    try {
      // Requests are views of their connection's receive buffers. That is fine for a moment, but a
      // command that waits for a leader must not keep those buffers alive.
      const waits = this.#raft.leader === 0n;
      const own = waits ? { ...proposal, command: decode(Command, encode(Command, proposal.command)) } : proposal;
      if (proposal.command.membership !== undefined) this.#membershipChanges.add(own);
      else this.#proposals.add(own);
    } catch (error) {
      proposal.reject(error as Error);
      return;
    }
    if (this.#gapMs !== 0) this.#gapMs = this.#gapWith(proposal.command);
    this.#scheduleBatch();
  }

  #gapWith(command: Command): number {
    const { gapMsOf, limits } = this.#options;
    if (this.#raft.role !== 'leader' || this.#proposals.queued >= limits.batchCommandsMax) return 0;
    return Math.min(this.#gapMs ?? Number.POSITIVE_INFINITY, gapMsOf(command));
  }

  // ---- proposing, as the leader

  /**
   * Proposes what is still queued, at the end of this turn. Call this when the core has changed.
   */
  proposeQueued(): void {
    if (this.#proposals.hasQueued || this.#membershipChanges.size > 0) this.#scheduleBatch();
  }

  #scheduleBatch(): void {
    if (this.#batchScheduled || this.#raft.leader === 0n) return;
    const { clock } = this.#options;
    const waitMs = this.#gapMs ? this.#proposedAtMs + this.#gapMs - clock.monotonicMs() : 0;
    if (waitMs > 0) {
      this.#gapTimer ??= clock.after(waitMs, () => this.#endTurn());
      return;
    }
    this.#batchScheduled = true;
    clock.atTurnEnd(() => {
      this.#batchScheduled = false;
      this.#endTurn();
    });
  }

  #endTurn(): void {
    this.#gapTimer?.cancel();
    this.#gapTimer = undefined;
    this.#gapMs = undefined;
    if (this.#raft.role === 'leader') this.#proposeBatches();
    this.#options.onTurnEnd();
  }

  #proposeBatches(): void {
    while (this.#proposals.hasQueued && this.#raft.refusal(0) === undefined && !this.#stopped) {
      const batch = this.#proposals.takeBatch();
      const data = encode(CommandBatch, { commands: batch.map((proposal) => proposal.command) });
      const position = this.#raft.propose(ownBytes(data));
      if (position === null) {
        // The uncommitted part of the log has reached its limit: these commands stay first in the
        // queue.
        this.#proposals.putBack(batch);
        break;
      }
      this.#proposals.placed(position, batch);
      this.#proposedAtMs = this.#options.clock.monotonicMs();
    }
    if (!this.#stopped)
      this.#membershipChanges.propose((position, proposal) => this.#proposals.adopt(position, proposal));
  }

  // ---- forwarding, as a follower

  /** Another member is the leader: forwards everything that is waiting to be proposed. */
  forwardQueued(): void {
    while (this.#proposals.hasQueued) this.#forward(this.#proposals.giveUpBatch());
    this.#membershipChanges.passOn((proposal) => this.#forward([proposal]));
  }

  #forward(batch: readonly Proposal[]): void {
    const commands = batch.map((proposal) => proposal.command);
    this.#options.forwarder.propose(this.#raft.leader, commands).then(
      ({ results, lastIndex }) => {
        for (const [i, proposal] of batch.entries()) {
          const result = results[i]!;
          if ('error' in result) this.#notForwarded(proposal, result.error);
          // The request may come from a third member, which answers its caller only after applying
          // this much itself.
          else proposal.resolve(result.response, lastIndex);
        }
      },
      (error: Error) => {
        for (const proposal of batch) this.#notForwarded(proposal, error);
      },
    );
  }

  #notForwarded(proposal: Proposal, error: Error): void {
    if (!isApiError(error, 'notLeader')) {
      proposal.reject(error);
    } else if (this.#options.clock.monotonicMs() >= proposal.deadlineMs || this.#stopped) {
      proposal.reject(apiError('timeout'));
    } else {
      // That member was not (or no longer) the leader when the command arrived. It is in no log, so
      // it may go to the next leader.
      this.#routeLater(proposal);
    }
  }

  #routeLater(proposal: Proposal): void {
    const { clock, retryMs } = this.#options;
    try {
      this.#proposals.hold(proposal);
    } catch (error) {
      proposal.reject(error as Error);
      return;
    }
    clock.after(retryMs, () => {
      if (this.#stopped) {
        proposal.reject(apiError('stopped'));
        return;
      }
      this.#proposals.release(proposal);
      this.#route(proposal);
    });
  }

  // ---- results

  /** Whether a caller on this member waits for the entry at `position`. */
  isAwaited(position: Position): boolean {
    return this.#proposals.isAwaited(position);
  }

  /** The entry at `position` was applied: answers its callers, if they are on this member. */
  applied(position: Position, results: readonly CommandResult[]): void {
    this.#proposals.applied(position, results);
  }

  /** A snapshot replaced everything up to `index`. */
  superseded(index: number): void {
    this.#proposals.superseded(index);
  }

  /** The other members have removed this one and no longer communicate with it. */
  ownRemovalDone(): void {
    this.#membershipChanges.ownRemovalDone();
  }

  expire(nowMs: number): void {
    this.#proposals.expire(nowMs);
    this.#membershipChanges.expire(nowMs);
  }

  /** Rejects all pending commands; those in the log stay there. */
  stop(): void {
    this.#stopped = true;
    this.#gapTimer?.cancel();
    const stopped = apiError('stopped');
    this.#proposals.failAll(stopped);
    this.#membershipChanges.failAll(stopped);
  }
}
