// Drives the consensus core: persists what `Ready` contains, sends its messages, applies committed
// entries and answers callers. The core makes every decision; this file only has the order of
// effects. A failed write to the log or the store is fatal: nothing is retried, because a failed
// fsync cannot be. Commands take their way through proposer.ts, questions about leases through
// leader-questions.ts.

import type { Timer } from '../../common/runtime/clock.ts';
import type { MaybePromise } from '../../common/wire/api/call.ts';
import { apiError } from '../../common/wire/api/errors.ts';
import type { CommandResult } from '../apply/applier.ts';
import { ownLostData } from '../cluster/own-lost-data.ts';
import type { Command } from '../commands/generated/commands.ts';
import type { PeerMessage } from '../peer/peer-message.ts';
import type { Message } from '../raft/message.ts';
import type { Raft } from '../raft/raft.ts';
import type { Entry, Position, Ready } from '../raft/types.ts';
import { AppliedWaiters } from './applied-waiters.ts';
import { ApplyLoop } from './apply-loop.ts';
import { CommitNews } from './commit-news.ts';
import { Forwarder } from './forwarder.ts';
import { beginHandOver, handedOver, settled } from './hand-over.ts';
import { KnownLeader } from './known-leader.ts';
import { LeaderQuestions } from './leader-questions.ts';
import { LogRelease } from './log-release.ts';
import { LogWrites } from './log-writes.ts';
import type { DriverMessage } from './peers.ts';
import { Proposer } from './proposer.ts';
import { ReadRounds } from './read-rounds.ts';
import type { ReplicaOptions } from './replica-options.ts';
import { retainedCount } from './retained-entries.ts';

/** How often deadlines are checked. */
const expireEveryMs = 500;
const forwardsMax = 50_000;
const patienceMsMax = 10_000;

export class Replica {
  readonly knownLeader: KnownLeader;
  private readonly options: ReplicaOptions;
  private leading = false;
  readonly #raft: Raft;
  readonly #proposer: Proposer;
  readonly #questions: LeaderQuestions;
  readonly #forwarder: Forwarder;
  readonly #reads: ReadRounds;
  readonly #appliedWaiters = new AppliedWaiters();
  readonly #logWrites: LogWrites;
  readonly #logRelease: LogRelease;
  readonly #applyLoop: ApplyLoop;
  readonly #commitNews: CommitNews;
  readonly #timers: Timer[] = [];
  /** Members of 0.3.0 are silent while they apply a long entry, and that does not count. */
  #patientTicks = 0;
  #readsScheduled = false;
  #stopped = false;

  constructor(options: ReplicaOptions) {
    const { raft, clock, applier, rows, log, releaseBytes, onFailure } = options;
    this.options = options;
    this.#raft = raft;
    this.#reads = new ReadRounds(raft);
    this.knownLeader = new KnownLeader(options);
    this.#commitNews = new CommitNews(clock, (message) => options.peers.sendMessage(message));
    this.#applyLoop = new ApplyLoop({
      applier,
      store: options.store,
      sliceMs: options.sliceMs,
      clock,
      appliedIndex: () => raft.log.appliedIndex,
      isAnswered: (entry) => this.#proposer.isAwaited(entry),
      onLong: () => this.#sendCommitBeforeLongEntry(),
      onInterrupted: options.onApplied,
      onLongOver: (tookMs) => {
        this.#patientTicks = Math.min(patienceMsMax, this.#patientTicks * options.tickMs + 2 * tookMs) / options.tickMs;
      },
      onApplied: (entry, results) => this.#finishEntry(entry, results),
      onResumed: () => this.#pump(),
      onFailure,
    });
    this.#logWrites = new LogWrites({
      log,
      send: (message) => this.#send(message),
      onDurable: (ready, end) => this.#persisted(ready, end),
      onFailure,
    });
    this.#logRelease = new LogRelease({ rows, log, hardState: () => raft.hardState, releaseBytes, onFailure });
    this.#forwarder = this.#openForwarder();
    const forwarder = this.#forwarder;
    const retryMs = options.tickMs;
    this.#proposer = new Proposer({ ...options, forwarder, retryMs, onTurnEnd: () => this.#endTurn() });
    this.#questions = new LeaderQuestions({
      ...options,
      forwarder,
      retryMs,
      linearize: (lease) => (lease === undefined ? this.linearize() : this.#linearizeLease(lease)),
      isLeading: () => this.leading,
      isStopped: () => this.#stopped,
    });
  }

  #openForwarder(): Forwarder {
    const { peers, clock, random, answers, requestTimeoutMs } = this.options;
    return new Forwarder({
      peers,
      clock,
      random,
      work: {
        propose: (commands, settle) => this.#proposer.proposeAsLeader(commands, settle),
        renew: (lease) => this.#questions.renewFor(lease),
        remaining: (lease) => this.#questions.remainingFor(lease),
        sendCommit: (member) => this.#commitNews.sendNow(member),
      },
      answers,
      requestTimeoutMs,
      waitingMax: forwardsMax,
      whenApplied: (index, deadlineMs) => this.#appliedWaiters.wait(index, this.#raft.log.appliedIndex, deadlineMs),
    });
  }

  /** Starts ticking. The only voter of a cluster becomes leader as soon as its vote is on disk. */
  start(): void {
    const { clock, tickMs, members } = this.options;
    this.#discardApplied(this.#raft.log.appliedIndex);
    this.#timers.push(clock.every(tickMs, () => this.#tick()));
    this.#timers.push(clock.every(expireEveryMs, () => this.#expire()));
    this.#pump();
    if (members().voters.length === 1) this.#raft.campaign();
    this.#pump();
  }

  /** Number of commands that are queued, or in the log but not applied. */
  get pendingProposals(): number {
    return this.#proposer.pending;
  }

  /** Their total size. */
  get pendingBytes(): number {
    return this.#proposer.pendingBytes;
  }

  /** Calls that failed because there was no leader, no time or no room in the log; for metrics. */
  get failedProposals(): number {
    return this.#proposer.failed;
  }

  get isLeading(): boolean {
    return this.leading;
  }

  /** For how long the oldest linearizable read or renewal has waited; 0 if none does. */
  get readWaitMs(): number {
    const { clock, requestTimeoutMs } = this.options;
    return Math.max(0, clock.monotonicMs() + requestTimeoutMs - this.#reads.firstDeadlineMs);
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
    if (this.#stopped) throw apiError('stopped');
    const { log, isOnlyVoter } = this.#raft;
    // No other member can have committed anything.
    if (this.leading && isOnlyVoter && log.appliedIndex === log.commitIndex) return undefined;
    const round = this.#reads.join(this.options.clock.monotonicMs() + this.options.requestTimeoutMs);
    this.#scheduleReads();
    return round.over;
  }

  /** Like `linearize`. It does not wait for a large deletion, unless an entry may change whether the lease exists. */
  #linearizeLease(lease: bigint): MaybePromise<void> {
    const over = this.linearize();
    if (over === undefined || !this.#applyLoop.isInterrupted) return over;
    const isUnaffected = (): boolean =>
      this.#applyLoop.isInterrupted && this.options.leases.has(lease) && !this.#applyLoop.mayRevoke(lease);
    return Promise.race([over, this.#reads.nextConfirmed().then(() => (isUnaffected() ? undefined : over))]);
  }

  /** Reads of the same turn share a round. */
  #scheduleReads(): void {
    if (this.#readsScheduled) return;
    this.#readsScheduled = true;
    this.options.clock.atTurnEnd(() => {
      this.#readsScheduled = false;
      if (!this.#stopped) this.#pump();
    });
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

  /** Sends a named query to another member; rejects if no answer arrives in time. */
  askMember(member: bigint, name: string, body: Buffer): Promise<Buffer> {
    return this.#stopped ? Promise.reject(apiError('stopped')) : this.#forwarder.question(member, name, body);
  }

  // ---- called by the network

  /** Handles a message from another member. */
  receive(from: bigint, message: PeerMessage): void {
    if (this.#stopped) return;
    if (!('term' in message)) {
      this.#forwarder.receive(from, message satisfies DriverMessage);
      return;
    }
    const lost = ownLostData(this.#raft, message);
    if (lost !== undefined) {
      this.options.onFailure(new Error(lost));
      return;
    }
    this.#raft.step(message);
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

  unreachable(member: bigint): void {
    this.#raft.unreachable(member);
    this.#pump();
  }

  connected(member: bigint): void {
    this.#raft.connected(member);
  }

  disconnected(member: bigint): void {
    this.#raft.disconnected(member);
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
    this.#appliedWaiters.failAll(stopped);
    await this.#logRelease.stop();
  }

  // ---- time

  #tick(): void {
    if (this.#stopped) return;
    this.#stepDownIfDiskStalls();
    this.#raft.tick(this.#patientTicks >= 1 || this.#applyLoop.isInterrupted);
    this.#patientTicks = Math.max(0, this.#patientTicks - 1);
    this.#pump();
  }

  /** Another member may be able to write and could lead instead (etcd-io/etcd#13527, #15247). */
  #stepDownIfDiskStalls(): void {
    const forMs = this.#logWrites.tick() * this.options.tickMs;
    if (this.#raft.role !== 'leader' || this.options.members().voters.length === 1) return;
    if (forMs <= this.options.electionMs) return;
    this.options.logger.warn('the log has not been written for longer than an election timeout: stepping down', {
      forMs: Math.round(forMs),
    });
    this.#raft.stepDown();
  }

  #expire(): void {
    const nowMs = this.options.clock.monotonicMs();
    this.#proposer.expire(nowMs);
    this.#reads.expire(nowMs);
    this.#forwarder.expire(nowMs, this.#raft.leader);
    this.#appliedWaiters.expire(nowMs);
    this.knownLeader.look();
  }

  /**
   * Transfers leadership to the most up-to-date member; resolves when it has taken over, or after
   * an election timeout.
   */
  async handOver(): Promise<void> {
    if (this.#raft.role !== 'leader' || !beginHandOver(this.#raft)) return;
    this.wake();
    await handedOver(this.#raft, this.options.clock, this.options.electionMs);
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
    if (this.knownLeader.note()) this.#forwarder.leaderIs(this.#raft.leader);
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
        this.#appliedWaiters.reached(position.index);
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
    this.#discardApplied(entry.index);
    onApplied();
    this.#proposer.applied(entry, results);
    this.#reads.applied(entry.index);
    this.#appliedWaiters.reached(entry.index);
    if (!this.leading && this.#raft.role === 'leader' && entry.term === this.#raft.currentTerm) {
      this.leading = true;
      this.options.onLeading(true);
    }
    this.#logRelease.maybeStart();
  }

  /**
   * Keeps some applied entries in memory for followers that are slightly behind; none in a cluster
   * of one member.
   */
  #discardApplied(applied: number): void {
    const { members, retainedEntries } = this.options;
    const { voters, learners } = members();
    const { log } = this.#raft;
    const newer = log.bytesAfter(applied);
    const keep = retainedCount({
      countMax: voters.length + learners.length > 1 ? Math.min(retainedEntries, applied - log.firstIndex + 1) : 0,
      lacked: Math.max(0, ...this.#raft.memberStatus().map(({ matchIndex }) => applied - matchIndex)),
      bytesOf: (count) => log.bytesAfter(applied - count) - newer,
    });
    if (applied > keep) log.discardTo(applied - keep);
  }
}
