// Gives the keeper's duties every change of the registry, in order and without gaps between one
// keeper and the next. The keeper saves the revision up to which its duties have decided, and never
// one beyond that; its successor reads the changes after it from the store's history. Duties that
// readers do not wait for get each batch afterwards (follow-up.ts).

import { copyOfEvent } from '../../common/client/watch/event-copy.ts';
import { watchUntilEnd } from '../../common/client/watch/watch-task.ts';
import { atMost } from '../../common/runtime/at-most.ts';
import type { Timer } from '../../common/runtime/clock.ts';
import { Task } from '../../common/runtime/tasks/task.ts';
import { unless } from '../../common/wire/api/errors.ts';
import * as m from '../../common/wire/api/generated/messages.ts';
import { get, put, remove } from '../../common/wire/api/txn.ts';
import { changesOf, expiries, type RegistryChange } from '../records/journal/registry-change.ts';
import {
  backlogRecord,
  formatLeaseCount,
  jitterMsFor,
  jitterRecord,
  keeperRecord,
  leaseCountRecord,
  progressOf,
  progressRecord,
} from '../records/keeper/keeper-keys.ts';
import { hasPrefix, registryRange } from '../records/layouts/key-layout.ts';
import { leaseRecords } from '../records/leases/lease-record.ts';
import type { ChangeBatch, Decisions, Duty } from './duty.ts';
import { FollowUp } from './follow-up.ts';
import { duringTerm, keeperCall, keeperTask, type TermContext } from './keeper-calls.ts';
import { NewestEvents, revisionOf } from './newest-events.ts';

/** More events than this are not kept in memory: the watch starts again after those in progress. */
const waitingEventsMax = 50_000;
const watchPauses = { minMs: 100, maxMs: 5_000 } as const;
/** How many revisions or events a successor reads again at most, if nothing else causes a save. */
const unsavedMax = 5_000;
/** A batch of whole revisions ends after this many writes, so that other work gets its turn. */
const batchEvents = 1_000;
/** How long a save waits for the follow-ups. If they finish in time, there is no backlog to save. */
const followUpPatienceMs = 100;
/** A save that is not urgent waits this long, so that it covers many changes. */
const saveDelayMs = 500;

export interface ChangeStreamOptions extends TermContext {
  readonly duties: readonly Duty[];
}

export class ChangeStream {
  readonly #options: ChangeStreamOptions;
  readonly #deciders: readonly Duty[];
  readonly #followUps: readonly FollowUp[];
  readonly #following: Task;
  readonly #working: Task;
  readonly #waiting: m.Event[] = [];
  readonly #newest = new NewestEvents();
  /** The latest revision that the watch has delivered. */
  #received = 0;
  /** The revision of the last batch. It is before `#decided` while follow-ups get their backlog. */
  #passed = 0;
  #decided = 0;
  /** The latest revision in which the watch has seen a lease expire. */
  #expired = 0;
  #saved = 0;
  /** The number of records of leases at `#decided`; undefined until it has been read. */
  #leaseCount: number | undefined;
  /** What this keeper has told the hosts. */
  #jitterMs: number | undefined;
  #isCatchingUp = true;
  #unsavedEvents = 0;
  #isSaveDue = false;
  #followsGap = false;
  /** The watch is closed until the waiting events are done. */
  #isOverrun = false;
  #saveTimer: Timer | undefined;

  constructor(options: ChangeStreamOptions) {
    const { duties } = options;
    this.#options = options;
    this.#deciders = duties.filter(({ isFollowUp }) => !isFollowUp);
    this.#followUps = duties.filter(({ isFollowUp }) => isFollowUp).map((duty) => new FollowUp(duty, options));
    this.#following = new Task(options, {
      name: 'follow the registry as its keeper',
      retry: watchPauses,
      run: () => this.#watch(),
    });
    this.#working = keeperTask(options, 'decide about changes', () => this.#work());
  }

  /** Continues where the last keeper saved its progress. */
  async start(): Promise<void> {
    const { revision } = this.#options.term;
    const saved = await duringTerm(this.#options, 'read the progress of the keeper', () => readProgress(this.#options));
    const { decided, followed } = saved ?? { decided: revision, followed: revision };
    this.#received = followed;
    this.#passed = followed;
    this.#decided = decided;
    this.#saved = decided;
    this.#followsGap = saved === undefined;
    this.#isSaveDue = decided >= revision;
    void this.#following.runNow();
    await this.#working.runNow();
  }

  close(): void {
    void this.#following.stop();
    void this.#working.stop();
    for (const followUp of this.#followUps) followUp.close();
    for (const duty of this.#options.duties) duty.close?.();
    this.#saveTimer?.cancel();
  }

  /** Whether readers wait for its word about a lease that has expired. */
  get owesDecision(): boolean {
    return this.#expired > this.#saved;
  }

  get #closed(): boolean {
    return this.#working.isStopped;
  }

  /** Lasts as long as one watch. Resolves with the pause before the next, unless it was overrun. */
  async #watch(): Promise<number | undefined> {
    this.#isOverrun = false;
    const { log, prefix } = this.#options;
    const end = await watchUntilEnd(this.#following, {
      ...this.#options,
      ...registryRange(prefix),
      startRevision: this.#received + 1,
      prevKv: true,
      onEvents: (events, received) => {
        this.#received = received;
        for (const event of events.map(copyOfEvent)) {
          this.#waiting.push(event);
          this.#newest.add(event);
        }
        for (const revision of expiries(events, prefix).keys()) this.#expired = revision;
        this.#isOverrun = this.#waiting.length > waitingEventsMax;
        this.#working.want();
      },
      isEnough: () => this.#isOverrun,
      onProgress: (received) => {
        this.#received = received;
        this.#working.want();
      },
    });
    if (end === undefined) return undefined;
    log.warn('the keeper of the registry missed changes: the history is compacted', {
      revision: this.#received,
      ...end,
    });
    this.#followsGap = true;
    // A restored backup may have the keeper's key as it was before the keeper had caught up.
    this.#isCatchingUp = true;
    this.#received = Math.max(this.#received, end.compactRevision);
    this.#working.want();
    return watchPauses.minMs;
  }

  async #work(): Promise<void> {
    while (!this.#closed && (this.#isSaveDue || this.#hasBatch())) {
      if (this.#hasBatch()) await this.#pass(this.#takeBatch());
      if (this.#isSaveDue && !this.#closed) await this.#save();
      if (this.#waiting.length > 0) await new Promise<void>((resolve) => this.#options.clock.atTurnEnd(resolve));
      else if (this.#isOverrun) this.#following.want();
    }
  }

  /** No duty gets a change before the keeper has seen what the last keeper did about it. */
  #hasBatch(): boolean {
    return this.#received > this.#passed && (this.#received >= this.#options.term.revision || this.#isOverrun);
  }

  /** A batch is either a part of the backlog, or has nothing of it. */
  #takeBatch(): ChangeBatch {
    const end = this.#passed < this.#decided ? Math.min(this.#decided, this.#received) : this.#received;
    const available = this.#waiting.findLastIndex((event) => revisionOf(event) <= end) + 1;
    const events = this.#waiting.splice(0, batchLength(this.#waiting, available));
    const revision = events.length === available ? end : revisionOf(events.at(-1)!);
    const followsGap = this.#followsGap;
    if (events.length > 0) this.#followsGap = false;
    const changes = changesOf(events, this.#options.prefix);
    const decisions = (): Decisions => ({ revision: this.#decided, isPending: this.#expired > this.#decided });
    return { revision, changes, events, followsGap, newest: this.#newest, decisions };
  }

  async #pass(batch: ChangeBatch): Promise<void> {
    const { events, revision } = batch;
    const { term } = this.#options;
    const deciders = revision > this.#decided && events.length > 0 ? this.#deciders : [];
    await Promise.all(
      deciders.map((duty) => duringTerm(this.#options, duty.name, async () => duty.handle?.(batch, term))),
    );
    if (this.#closed) return;
    if (revision > this.#decided) this.#noteDecided(batch);
    // The follow-ups get the end of their backlog.
    else if (revision === this.#decided) this.#saveSoon();
    if (events.length > 0) for (const followUp of this.#followUps) followUp.add(batch, this.#passed);
    this.#passed = revision;
    this.#newest.forgetUpTo(this.#followed());
  }

  #noteDecided({ changes, events, followsGap, revision }: ChangeBatch): void {
    const leases = Buffer.from(leaseRecords.under(this.#options.prefix).prefix);
    const steps = events.flatMap(({ kv, type }) =>
      !hasPrefix(kv!.key, leases) ? [] : type === m.EventEventType.DELETE ? -1 : kv!.version === 1 ? 1 : [],
    );
    const count = followsGap ? undefined : this.#leaseCount;
    this.#leaseCount = count === undefined ? undefined : steps.reduce((sum: number, step) => sum + step, count);
    this.#decided = revision;
    this.#unsavedEvents += events.length;
    const hasCaughtUp = this.#isCatchingUp && revision >= this.#options.term.revision;
    // Readers wait for these.
    this.#isSaveDue ||= hasCaughtUp || changes.some(({ cause }) => cause === 'expired');
    // If an operator has deleted the key of this term, the save is refused, which ends the term.
    this.#isSaveDue ||= events.some(({ kv, type }) => type === m.EventEventType.DELETE && this.#isOwnKey(kv!));
    this.#isSaveDue ||= Math.max(revision - this.#saved, this.#unsavedEvents) >= unsavedMax;
    // A reader that has missed the deletion itself cannot tell it from an expiry.
    if (steps.length > 0 || changes.some(deletesLeasedInstance)) this.#saveSoon();
  }

  #isOwnKey({ key, modRevision }: m.KeyValue): boolean {
    return (
      modRevision > this.#options.term.revision && key.toString() === keeperRecord.under(this.#options.prefix).key()
    );
  }

  /** The revision up to which all duties are done. */
  #followed(): number {
    return Math.min(this.#passed, ...this.#followUps.map(({ done }) => done));
  }

  #saveSoon(): void {
    if (this.#closed) return;
    this.#saveTimer ??= this.#options.clock.after(saveDelayMs, () => {
      this.#saveTimer = undefined;
      this.#isSaveDue = true;
      this.#working.want();
    });
  }

  #jitterWrites(): readonly m.RequestOp[] {
    const toldMs = this.#jitterMs;
    if (this.#leaseCount !== undefined) this.#jitterMs = jitterMsFor(this.#leaseCount, toldMs);
    if (this.#jitterMs === toldMs) return [];
    const key = jitterRecord.under(this.#options.prefix).key();
    return [this.#jitterMs === 0 ? remove(key) : put(key, String(this.#jitterMs))];
  }

  async #save(): Promise<void> {
    const { clock, prefix, term } = this.#options;
    this.#saveTimer?.cancel();
    this.#saveTimer = undefined;
    this.#isSaveDue = false;
    const idle = Promise.all(this.#followUps.map((followUp) => followUp.idle));
    await atMost(clock, followUpPatienceMs, idle);
    const decided = this.#decided;
    const followed = this.#followed();
    const hasCaughtUp = this.#isCatchingUp && decided >= term.revision;
    this.#leaseCount ??= await countLeases(this.#options, decided);
    const count =
      this.#leaseCount === undefined
        ? []
        : [put(leaseCountRecord.under(prefix).key(), formatLeaseCount(decided, this.#leaseCount))];
    const writes = [
      ...count,
      ...this.#jitterWrites(),
      ...progressWrites({ decided, followed }, prefix),
      ...(hasCaughtUp ? [term.caughtUp] : []),
    ];
    if (hasCaughtUp) this.#isCatchingUp = false;
    await duringTerm(this.#options, 'save the progress of the keeper', () => term.write(writes));
    this.#saved = decided;
    this.#unsavedEvents = 0;
    // The next save removes the backlog.
    if (followed < decided) void idle.then(() => this.#saveSoon());
  }
}

/**
 * How many of the first `available` events form a batch. Deletions are not split, because a hold
 * depends on how many instances vanish together.
 */
function batchLength(events: readonly m.Event[], available: number): number {
  let length = Math.min(batchEvents, available);
  while (length < available && revisionOf(events[length]!) === revisionOf(events[length - 1]!)) length++;
  return events.slice(0, length).some(({ type }) => type === m.EventEventType.DELETE) ? available : length;
}

function deletesLeasedInstance({ after, before, subject }: RegistryChange): boolean {
  return subject.kind === 'instance' && after === undefined && before?.lease !== 0n;
}

/**
 * The progress key has the revision up to which the keeper has decided, for readers and for its successor.
 * If follow-ups lag at that moment, the backlog key says where the successor must resume those.
 */
interface Progress {
  readonly decided: number;
  /** The revision up to which the follow-ups are done; at most `decided`. */
  readonly followed: number;
}

/** Undefined if no keeper has saved any. */
async function readProgress({ prefix, service, term }: TermContext): Promise<Progress | undefined> {
  const success = [progressRecord.under(prefix).key(), backlogRecord.under(prefix).key()].map((key) => get(key));
  const { responses } = await service.txn(m.TxnRequest.create({ success }), keeperCall());
  const [progress, backlog] = responses.map(({ responseRange }) => responseRange?.kvs[0]);
  const decided = progress === undefined ? Number.NaN : progressOf(progress.value);
  // A restored store may be older than the progress that was saved in it.
  if (!(decided <= term.revision)) return undefined;
  // A keeper of version 0.2 saves its progress and leaves the backlog as it is.
  const isCurrent = backlog !== undefined && backlog.modRevision === progress?.modRevision;
  const followed = isCurrent ? progressOf(backlog.value) : decided;
  return { decided, followed: Number.isNaN(followed) ? decided : Math.min(followed, decided) };
}

/** Undefined if that revision is compacted. */
function countLeases(context: TermContext, revision: number): Promise<number | undefined> {
  const request = m.RangeRequest.create({ ...leaseRecords.under(context.prefix).range, revision, countOnly: true });
  return duringTerm(context, 'count the leases', () =>
    unless(['compacted'], async () => (await context.service.range(request, keeperCall())).count),
  );
}

/** They belong in one transaction. */
function progressWrites({ decided, followed }: Progress, prefix: string): readonly m.RequestOp[] {
  return [
    put(progressRecord.under(prefix).key(), String(decided)),
    followed < decided
      ? put(backlogRecord.under(prefix).key(), String(followed))
      : remove(backlogRecord.under(prefix).key()),
  ];
}
