// Gives the keeper's tasks every change of the registry, in order and without gaps between one
// keeper and the next. The keeper saves the revision up to which its tasks have decided, and never
// one beyond that; its successor reads the changes after it from the store's history. Tasks that
// readers do not wait for get each batch afterwards (follow-up.ts).

import { copyOfEvent } from '../../common/client/event-copy.ts';
import { createWatcher, type Watcher } from '../../common/client/watcher.ts';
import { atMost } from '../../common/runtime/at-most.ts';
import { type Backoff, createBackoff } from '../../common/runtime/backoff.ts';
import type { Timer } from '../../common/runtime/clock.ts';
import * as m from '../../common/wire/api/generated/messages.ts';
import { registryRange } from '../model/key-layout.ts';
import { changesOf, expiries, type RegistryChange } from '../model/registry-change.ts';
import { FollowUp } from './follow-up.ts';
import { type TermContext, untilDone } from './keeper-calls.ts';
import type { ChangeBatch, Decisions, KeeperTask } from './keeper-task.ts';
import { NewestEvents, revisionOf } from './newest-events.ts';
import { progressWrites, readProgress } from './saved-progress.ts';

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
  readonly tasks: readonly KeeperTask[];
}

export class ChangeStream {
  readonly #options: ChangeStreamOptions;
  readonly #deciders: readonly KeeperTask[];
  readonly #followUps: readonly FollowUp[];
  readonly #backoff: Backoff;
  #watcher: Watcher | undefined;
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
  #isCatchingUp = true;
  #unsavedEvents = 0;
  #isSaveDue = false;
  #followsGap = false;
  #isWorking = false;
  /** The watch is closed until the waiting events are done. */
  #isOverrun = false;
  /** Operators have been warned. */
  #isRefused = false;
  #watchTimer: Timer | undefined;
  #saveTimer: Timer | undefined;
  #closed = false;

  constructor(options: ChangeStreamOptions) {
    const { random, tasks } = options;
    this.#options = options;
    this.#deciders = tasks.filter(({ isFollowUp }) => !isFollowUp);
    this.#followUps = tasks.filter(({ isFollowUp }) => isFollowUp).map((task) => new FollowUp(task, options));
    this.#backoff = createBackoff({ ...watchPauses, random });
  }

  /** Continues where the last keeper saved its progress. */
  async start(): Promise<void> {
    const { revision } = this.#options.term;
    const saved = await untilDone(this.#options, 'to read its progress', () => readProgress(this.#options));
    const { decided, followed } = saved ?? { decided: revision, followed: revision };
    this.#received = followed;
    this.#passed = followed;
    this.#decided = decided;
    this.#saved = decided;
    this.#followsGap = saved === undefined;
    this.#isSaveDue = decided >= revision;
    this.#watch();
    await this.#work();
  }

  close(): void {
    this.#closed = true;
    this.#watcher?.close();
    this.#watchTimer?.cancel();
    this.#saveTimer?.cancel();
  }

  #watch(): void {
    if (this.#closed) return;
    this.#isOverrun = false;
    const { clock, log, prefix, random, service } = this.#options;
    this.#watcher = createWatcher(service, {
      clock,
      random,
      ...registryRange(prefix),
      startRevision: this.#received + 1,
      prevKv: true,
      onOpen: () => {
        this.#isRefused = false;
      },
      onEvents: (events, received) => {
        this.#backoff.reset();
        this.#received = received;
        for (const event of events.map(copyOfEvent)) {
          this.#waiting.push(event);
          this.#newest.add(event);
        }
        for (const revision of expiries(events, prefix).keys()) this.#expired = revision;
        this.#isOverrun = this.#waiting.length > waitingEventsMax;
        if (this.#isOverrun) this.#watcher?.close();
        void this.#work();
      },
      onProgress: (received) => {
        this.#received = received;
        void this.#work();
      },
      onCompacted: (compactRevision) => {
        const fields = { revision: this.#received, compactRevision };
        log.warn('the keeper of the registry missed changes: the history is compacted', fields);
        this.#followsGap = true;
        // A restored backup may have the keeper's key as it was before the keeper had caught up.
        this.#isCatchingUp = true;
        this.#received = Math.max(this.#received, compactRevision);
        this.#watchLater();
        void this.#work();
      },
      onRefused: (error) => {
        log[this.#isRefused ? 'debug' : 'warn']('the keeper of the registry cannot follow it', {
          error: error.message,
        });
        this.#isRefused = true;
        this.#watchLater();
      },
    });
  }

  #watchLater(): void {
    if (!this.#closed) this.#watchTimer = this.#options.clock.after(this.#backoff.nextMs(), () => this.#watch());
  }

  async #work(): Promise<void> {
    if (this.#isWorking) return;
    this.#isWorking = true;
    while (!this.#closed && (this.#isSaveDue || this.#hasBatch())) {
      if (this.#hasBatch()) await this.#pass(this.#takeBatch());
      if (this.#isSaveDue && !this.#closed) await this.#save();
      if (this.#waiting.length > 0) await new Promise<void>((resolve) => this.#options.clock.atTurnEnd(resolve));
      else if (this.#isOverrun) this.#watch();
    }
    this.#isWorking = false;
  }

  /** No task gets a change before the keeper has seen what the last keeper did about it. */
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
      deciders.map((task) => untilDone(this.#options, task.name, async () => task.handle?.(batch, term))),
    );
    if (this.#closed) return;
    if (revision > this.#decided) this.#noteDecided(batch);
    // The follow-ups get the end of their backlog.
    else if (revision === this.#decided) this.#saveSoon();
    if (events.length > 0) for (const followUp of this.#followUps) followUp.add(batch, this.#passed);
    this.#passed = revision;
    this.#newest.forgetUpTo(this.#followed());
  }

  #noteDecided({ changes, events, revision }: ChangeBatch): void {
    this.#decided = revision;
    this.#unsavedEvents += events.length;
    const hasCaughtUp = this.#isCatchingUp && revision >= this.#options.term.revision;
    // Readers wait for these.
    this.#isSaveDue ||= hasCaughtUp || changes.some(({ cause }) => cause === 'expired');
    this.#isSaveDue ||= Math.max(revision - this.#saved, this.#unsavedEvents) >= unsavedMax;
    // A reader that has missed the deletion itself cannot tell it from an expiry.
    if (changes.some(deletesLeasedInstance)) this.#saveSoon();
  }

  /** The revision up to which all tasks are done. */
  #followed(): number {
    return Math.min(this.#passed, ...this.#followUps.map(({ done }) => done));
  }

  #saveSoon(): void {
    if (this.#closed) return;
    this.#saveTimer ??= this.#options.clock.after(saveDelayMs, () => {
      this.#saveTimer = undefined;
      this.#isSaveDue = true;
      void this.#work();
    });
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
    const writes = [...progressWrites({ decided, followed }, prefix), ...(hasCaughtUp ? [term.caughtUp] : [])];
    if (hasCaughtUp) this.#isCatchingUp = false;
    await untilDone(this.#options, 'to save its progress', () => term.write(writes));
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
