// Drives the consensus core: persists what `Ready` contains, sends its messages, applies committed
// entries and answers callers. The core makes every decision; this file only has the order of
// effects. A failed write to the log or the store is fatal: nothing is retried, because a failed
// fsync cannot be. Commands take their way through proposer.ts, reads through linearizer.ts, and
// questions about leases through leader-questions.ts.

import type { Timer } from '../../common/runtime/clock.ts';
import type { MaybePromise } from '../../common/wire/api/call.ts';
import { apiError } from '../../common/wire/api/errors.ts';
import type { CommandResult } from '../apply/applier.ts';
import { ownLostData } from '../cluster/own-lost-data.ts';
import type { Command } from '../commands/generated/commands.ts';
import type { PeerMessage } from '../peer/peer-message.ts';
import type { Entry, Position } from '../raft/entry.ts';
import type { Message } from '../raft/message.ts';
import type { Raft } from '../raft/raft.ts';
import type { Ready } from '../raft/types.ts';
import { ApplyLoop } from './apply-loop.ts';
import { CommitNews } from './commit-news.ts';
import { Forwarder, type LeaderWork } from './forwarder.ts';
import { handOver, settled } from './hand-over.ts';
import { KnownLeader } from './known-leader.ts';
import { LeaderPatience } from './leader-patience.ts';
import { LeaderQuestions } from './leader-questions.ts';
import { Linearizer } from './linearizer.ts';
import { LogRelease } from './log-release.ts';
import { LogWrites } from './log-writes.ts';
import { MemberLag } from './member-lag.ts';
import type { OutgoingMessage } from './peers.ts';
import { Proposer } from './proposer.ts';
import { ReadBatches } from './read-rounds.ts';
import { Replay } from './replay.ts';
import type { ReplicaOptions } from './replica-options.ts';
import { Ticks } from './ticks.ts';

/** How often deadlines are checked. */
const expireEveryMs = 500;
const forwardsMax = 50_000;

export class Replica {
  readonly knownLeader: KnownLeader;
  readonly lag: MemberLag;
  private readonly options: ReplicaOptions;
  private leading = false;
  readonly #raft: Raft;
  readonly #proposer: Proposer;
  readonly #questions: LeaderQuestions;
  readonly #forwarder: Forwarder;
  readonly #reads: ReadBatches;
  readonly #linearizer: Linearizer;
  readonly #ticks: Ticks;
  readonly #patience: LeaderPatience;
  readonly #logWrites: LogWrites;
  readonly #logRelease: LogRelease;
  readonly #applyLoop: ApplyLoop;
  readonly #commitNews: CommitNews;
  readonly #replay: Replay;
  readonly #timers: Timer[] = [];
  /** The leader whose connection has broken, until it is heard again. */
  #lostLeader: bigint | undefined;
  #stopped = false;

  constructor(options: ReplicaOptions) {
    const { raft, clock, log, peers, tickMs: retryMs, onFailure } = options;
    this.options = options;
    this.#raft = raft;
    this.#reads = new ReadBatches(raft);
    this.#ticks = new Ticks(options);
    this.#patience = new LeaderPatience(options);
    this.knownLeader = new KnownLeader(options);
    this.lag = new MemberLag(options);
    this.#logRelease = new LogRelease(options);
    this.#replay = new Replay(raft, () => this.#pump());
    this.#commitNews = new CommitNews(clock, (message) => peers.sendMessage(message));
    const appliedIndex = (): number => raft.log.appliedIndex;
    this.#applyLoop = new ApplyLoop({
      ...options,
      appliedIndex,
      isAnswered: (entry) => this.#proposer.isAwaited(entry),
      onLong: () => this.#sendCommitBeforeLongEntry(),
      onInterrupted: options.onApplied,
      onApplied: (entry, results) => this.#finishEntry(entry, results),
      onResumed: () => this.#pump(),
    });
    this.#logWrites = new LogWrites({
      log,
      send: (message) => this.#send(message),
      onDurable: (ready, end) => this.#persisted(ready, end),
      onFailure,
    });
    const work: LeaderWork = {
      propose: (commands, settle) => this.#proposer.proposeAsLeader(commands, settle),
      renew: (lease) => this.#questions.renewFor(lease),
      remaining: (lease) => this.#questions.remainingFor(lease),
      sendCommit: (member) => this.#commitNews.sendNow(member),
    };
    const forwarder = new Forwarder({ ...options, work, waitingMax: forwardsMax, appliedIndex });
    this.#forwarder = forwarder;
    this.#proposer = new Proposer({ ...options, forwarder, retryMs, onTurnEnd: () => this.#endTurn() });
    const shared = { ...options, isLeading: () => this.leading, isStopped: () => this.#stopped };
    const onTurnEnd = (): void => this.wake();
    this.#linearizer = new Linearizer({ ...shared, rounds: this.#reads, applyLoop: this.#applyLoop, onTurnEnd });
    this.#questions = new LeaderQuestions({ ...shared, forwarder, retryMs, linearizer: this.#linearizer });
  }

  /** Replays the log and starts ticking; see replay.ts. Never settles if the node fails or stops first. */
  start(): Promise<void> {
    const { clock, tickMs } = this.options;
    this.#logRelease.discardApplied(this.#raft.log.appliedIndex);
    return this.#replay.run(() => {
      this.#timers.push(clock.every(tickMs, () => this.#tick()));
      this.#timers.push(clock.every(expireEveryMs, () => this.#expire()));
    });
  }

  /** The figures of this member's commands, for metrics and the quota. */
  get proposals(): Readonly<Pick<Proposer, 'pending' | 'pendingBytes' | 'failed'>> {
    return this.#proposer;
  }

  get isLeading(): boolean {
    return this.leading;
  }

  /** For how long the oldest linearizable read or renewal has waited (0 if none does), and how many rounds are over. */
  get readProgress(): { readonly waitedMs: number; readonly roundsOver: number } {
    const { clock, requestTimeoutMs } = this.options;
    const waitedMs = Math.max(0, clock.monotonicMs() + requestTimeoutMs - this.#reads.firstDeadlineMs);
    return { waitedMs, roundsOver: this.#reads.overCount };
  }

  // ---- calls

  /**
   * Has the leader append a command to the log. Resolves with the command's answer once it is
   * applied on this member. Rejects with an ApiError if it is refused, too large, or not applied in
   * time (it may still take effect then).
   */
  propose(command: Command): Promise<object> {
    return this.#proposer.propose(command);
  }

  /**
   * Undefined, or a promise. Once that has resolved, a read of the applied state is linearizable.
   */
  linearize(): MaybePromise<void> {
    return this.#linearizer.linearize();
  }

  /**
   * Renews a lease at the leader. Returns its TTL in seconds, or null if the lease does not exist.
   */
  renewLease(lease: bigint): Promise<number | null> {
    return this.#questions.renew(lease);
  }

  /**
   * The remaining time of a lease in whole seconds, as known to the leader; null if the lease does
   * not exist.
   */
  remainingTtl(lease: bigint): Promise<number | null> {
    return this.#questions.remaining(lease);
  }

  /** Sends a named query to another member; rejects if no answer arrives in the usual time plus `longerMs`. */
  askMember(member: bigint, name: string, body: Buffer, longerMs = 0): Promise<Buffer> {
    return this.#stopped ? Promise.reject(apiError('stopped')) : this.#forwarder.question(member, name, body, longerMs);
  }

  // ---- called by the network

  /** Handles a message from another member. */
  receive(from: bigint, message: PeerMessage): void {
    if (this.#stopped) return;
    if (from === this.#lostLeader) this.#lostLeader = undefined;
    if (!('term' in message)) {
      this.#forwarder.receive(from, message satisfies OutgoingMessage);
      return;
    }
    const lost = ownLostData(this.#raft, message);
    if (lost !== undefined) {
      this.options.onFailure(new Error(lost));
      return;
    }
    if (this.#patience.drops(message)) return;
    if (message.kind === 'append') this.lag.heardCommit(message.commit);
    this.#raft.step(message);
    if (from === this.#raft.leader && message.kind !== 'preVote') this.#patience.heard(from);
    this.#pump();
  }

  /** Offers a received snapshot to the core; it must be complete and durable. */
  offerSnapshot(position: Position, voters: readonly bigint[], learners: readonly bigint[]): boolean {
    if (this.#stopped) return false;
    this.#applyLoop.finishEntry();
    const result = this.#raft.restore(position, voters, learners);
    this.#pump();
    return result === 'restored';
  }

  snapshotSent(member: bigint, index: number): void {
    this.#raft.snapshotSent(member, index);
    this.#pump();
  }

  snapshotFailed(member: bigint): void {
    this.#raft.snapshotFailed(member);
    this.#pump();
  }

  /** A member's connection to this one has broken. */
  disconnected(member: bigint): void {
    if (member === this.#raft.leader) this.#lostLeader = member;
    this.#patience.gone(member);
    this.#raft.disconnected(member);
  }

  unreachable(member: bigint): void {
    this.#raft.unreachable(member);
    this.#pump();
  }

  /** Continues after a call on the core, such as a transfer. */
  wake(): void {
    if (!this.#stopped) this.#pump();
  }

  /** Rejects all pending calls; entries in the log stay there. */
  async stop(): Promise<void> {
    this.#applyLoop.finishEntry();
    this.#stopped = true;
    this.leading = false;
    this.#applyLoop.stop();
    this.#commitNews.stop();
    this.#logWrites.stop();
    for (const timer of this.#timers) timer.cancel();
    this.#proposer.stop();
    const stopped = apiError('stopped');
    this.#reads.failAll(stopped);
    this.#forwarder.failAll(stopped);
    await this.#logRelease.stop();
  }

  // ---- time

  #tick(): void {
    if (this.#stopped) return;
    const stalledTicks = this.#logWrites.tick();
    this.#patience.tick();
    this.#ticks.tick(stalledTicks, this.#applyLoop.isInterrupted, this.#patience.ms);
    this.lag.tick(stalledTicks);
    this.#pump();
  }

  #expire(): void {
    const nowMs = this.options.clock.monotonicMs();
    this.#proposer.expire(nowMs);
    this.#reads.expire(nowMs);
    this.#forwarder.expire(nowMs, this.#raft.leader);
    this.knownLeader.look();
  }

  /**
   * Transfers leadership to the most up-to-date member; resolves when it has taken over, or after
   * an election timeout.
   */
  handOver(): Promise<void> {
    return handOver(this.options, () => this.wake());
  }

  /**
   * Resolves when all commands and reads have their answers, or cannot get one, and no more arrive.
   * Call it when the ports are closed; see `settled`.
   */
  settle(refuseCalls: () => void): Promise<void> {
    return settled({
      clock: this.options.clock,
      pending: () => this.#proposer.pending + this.#forwarder.pendingCommands + this.#reads.size,
      hasLeader: () => this.#raft.leader !== 0n,
      refuseCalls,
      noticeMs: this.options.electionMs,
    });
  }

  // ---- carrying out what the core asks for

  /**
   * Call this after anything that may have changed the core: carries out what it asks for, and
   * proposes queued commands.
   */
  #pump(): void {
    this.#runReady();
    if (!this.#stopped && this.#raft.role === 'leader') this.#proposer.proposeQueued();
  }

  /** Runs the core after a turn in which commands were queued. */
  #endTurn(): void {
    // Not `pump`: if the core refuses a proposal now, it waits for the next event, because asking
    // in every turn would be a busy loop.
    this.#runReady();
    // The turn is over, so flush now: waiting for another turn would only cost time.
    this.options.peers.flush?.();
  }

  /** Carries out what the core asks for until it asks for nothing more. */
  #runReady(): void {
    while (this.#raft.hasReady && !this.#stopped) this.#handle(this.#raft.ready());
    if (this.knownLeader.note()) this.#forwarder.leaderIs(this.#raft.leader, this.#lostLeader);
    if (this.#stopped) return;
    const leads = this.#raft.role === 'leader';
    if (!leads && this.leading) {
      this.leading = false;
      this.options.onLeading(false);
    }
    if (!leads && this.#raft.leader === 0n) return;
    if (this.#reads.hasUnasked) {
      this.#reads.ask();
      if (this.#raft.hasReady) {
        this.#runReady();
        return;
      }
    }
    if (!leads) this.#proposer.forwardQueued();
  }

  /** The other members have removed this one and no longer communicate with it. */
  removed(): void {
    this.#proposer.ownRemovalDone();
  }

  #handle(ready: Ready): void {
    for (const message of ready.messages) this.#send(message);
    for (const entry of ready.entries) this.#logRelease.appended(entry.data.length);
    if (ready.snapshot !== undefined) this.#applyLoop.hold();
    this.#logWrites.add(ready);
    if (ready.committed.length > 0) this.#applyLoop.push(ready.committed);
    for (const read of ready.reads) this.#reads.confirmed(read, this.#raft.log.appliedIndex);
    this.#reads.lost(ready.lostReads);
  }

  #send(message: Message): void {
    if (this.#patience.drops(message)) return;
    if (message.kind === 'snapshot') this.options.snapshots.send(message.to, message.position);
    if (!this.#commitNews.takes(message)) this.options.peers.sendMessage(message);
  }

  #persisted({ hardState, snapshot }: Ready, end: Position | undefined): void {
    this.#raft.persisted(hardState, end);
    if (snapshot !== undefined) this.#install(snapshot);
    this.#pump();
  }

  #install(position: Position): void {
    this.options.snapshots.install(position).then(
      () => {
        this.#raft.applied(position.index);
        this.#proposer.superseded(position.index);
        this.#reads.applied(position.index);
        this.#forwarder.applied(position.index);
        this.#applyLoop.release();
        this.#pump();
      },
      (error: Error) => this.options.onFailure(error),
    );
  }

  // ---- applying

  /**
   * Sends the commit index before applying an entry that takes long, so that the followers apply it
   * at the same time. Otherwise they would hear nothing from their leader for that long and elect
   * another one, which would then have the same work to do.
   */
  #sendCommitBeforeLongEntry(): void {
    this.#commitNews.sendAll();
    this.options.peers.flush?.();
  }

  #finishEntry(entry: Entry, results: readonly CommandResult[]): void {
    const { rows, onApplied, members } = this.options;
    rows.entryApplied(entry.index, entry.term);
    this.#raft.applied(entry.index);
    if (entry.kind === 'membership') this.#raft.setMembers(members().voters, members().learners);
    this.#logRelease.discardApplied(entry.index);
    onApplied();
    this.#proposer.applied(entry, results);
    this.#reads.applied(entry.index);
    this.#forwarder.applied(entry.index);
    this.#replay.applied(entry.index);
    if (!this.leading && this.#raft.role === 'leader' && entry.term === this.#raft.currentTerm) {
      this.leading = true;
      this.options.onLeading(true);
    }
    this.#logRelease.maybeStart();
  }
}
