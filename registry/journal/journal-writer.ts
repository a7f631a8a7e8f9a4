// Writes the journal during one term of the keeper. It follows the registry by itself, from the
// revision that the last batch covers, so a change of keepers leaves no gap, and a slow journal
// delays no other duty. It waits between two batches, longer after a large one: if a thousand
// instances flap, the cluster gets a few more writes a minute.

import { copyOfEvent } from '../../common/client/watch/event-copy.ts';
import { watchUntilEnd } from '../../common/client/watch/watch-task.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { Task } from '../../common/runtime/tasks/task.ts';
import type { Duty } from '../keeper/duty.ts';
import { keeperCall, type TermContext } from '../keeper/keeper-calls.ts';
import { journalAgeMaxMs, type KnownMembers } from '../records/journal/journal-batch.ts';
import { type JournalEntry, subjectOf } from '../records/journal/journal-entry.ts';
import { registryRange } from '../records/layouts/key-layout.ts';
import { ChangeReader } from './change-reader.ts';
import { ChangeTimes } from './change-times.ts';
import { batchEntriesMax, JournalStore } from './journal-store.ts';
import { type MarkedRecords, markedKey, readMarkedRecords } from './marked-records.ts';
import { MemberWatch, type MemberWatchOptions } from './member-watch.ts';
import { missedChanges } from './missed-changes.ts';
import { decisionMs, isUndecided, PendingEntries } from './pending-entries.ts';
import { StoredBatches } from './stored-batches.ts';
import { type Delivery, UnreadChanges } from './unread-changes.ts';

/** Between two batches: this much for each entry of the last one, within limits. */
const pausePerEntryMs = 20;
const pauseMinMs = 1_000;
const pauseMaxMs = 60_000;
/** How often the covered revision is saved while the store changes, but there are no entries. */
const coveragePeriodMs = 300_000;
/** A store with more revisions is too old for its past to pass for the present. */
const youngRevisionsMax = 10_000;

export interface JournalWriterOptions extends TermContext {
  /** Tries the client ports of members. */
  readonly reach: MemberWatchOptions['reach'];
  /** Starts reporting which instances fail for proxies, and which services lack instances. `open`: those of which the journal says so. */
  readonly followErrors?: (
    open: Iterable<JournalEntry>,
    onEntries: MemberWatchOptions['onEntries'],
  ) => { close(): void };
}

export class JournalWriter implements Duty {
  readonly name = 'write the journal';
  readonly #options: JournalWriterOptions;
  readonly #store: JournalStore;
  #reader: ChangeReader;
  #times: ChangeTimes;
  readonly #following: Task;
  readonly #writing: Task;
  readonly #asking: Task;
  /** The delivery that waits for the records of its drained instances. */
  #asked: { readonly delivery: Delivery; done(): void } | undefined;
  readonly #pending = new PendingEntries();
  readonly #unread: UnreadChanges;
  readonly #members: MemberWatch;
  readonly #batches: StoredBatches;
  /** The step that must come before the next watch. */
  #before: (() => Promise<void>) | undefined = () => this.#prepare();
  #errors: { close(): void } | undefined;
  /** The entries that are not in `#pending` any more and not written yet, and the revision that they cover. */
  #taken: { rest: readonly JournalEntry[]; readonly count: number; readonly through: number } | undefined;
  /** The time of the batch that is being written, which is its key: a repeated write replaces it. */
  #batchMs: number | undefined;
  /** The last revision that was read, and the last one that a batch covers. */
  #received = 0;
  #covered = 0;
  /** The members that the last batch has, as JSON. */
  #savedMembers: string | undefined;
  /** On the monotonic clock: the end of the last batch, and the earliest time of the next one. */
  #lastMs = 0;
  #nextMs = 0;
  /** Before that, the waiting entries may not be complete. */
  #decidedMs = 0;
  /** The next batch is written without a pause. */
  #isUrgent = false;

  constructor(options: JournalWriterOptions) {
    const { clock, prefix, service, term } = options;
    this.#options = options;
    this.#store = new JournalStore(service, prefix, term);
    this.#batches = new StoredBatches(this.#store, options.log);
    this.#reader = new ChangeReader(prefix);
    this.#times = new ChangeTimes(clock, clock.wallMs());
    this.#following = new Task(options, { name: 'follow the registry for its journal', run: () => this.#follow() });
    this.#writing = new Task(options, { name: this.name, isPatient: true, run: () => this.#write() });
    this.#asking = new Task(options, { name: 'read drained instances for the journal', run: () => this.#ask() });
    this.#unread = new UnreadChanges(clock, (delivery) => this.#read(delivery));
    this.#members = new MemberWatch({ ...options, onEntries: (entries) => this.#add(entries) });
    void this.#following.runNow();
  }

  close(): void {
    void this.#following.stop();
    void this.#writing.stop();
    void this.#asking.stop();
    this.#unread.close();
    this.#members.close();
    this.#errors?.close();
  }

  #add(entries: readonly JournalEntry[]): void {
    for (const entry of entries) this.#pending.add(entry);
    this.#schedule();
  }

  async #prepare(): Promise<void> {
    const { clock, prefix } = this.#options;
    this.#covered = 0;
    let members: KnownMembers | undefined;
    const errors = new Map<string, JournalEntry>();
    await this.#batches.load(({ through, entries, members: known }) => {
      for (const entry of entries) {
        if (entry.event === 'errors' || entry.event === 'no-instance') errors.set(subjectOf(entry), entry);
        if (entry.event === 'errors-ended' || entry.event === 'no-instance-ended') errors.delete(subjectOf(entry));
      }
      members = known ?? members;
      this.#covered = Math.max(this.#covered, through);
    });
    const revision = await this.#store.revision();
    const isYoung = this.#covered === 0 && revision <= youngRevisionsMax;
    if (isYoung && (await this.#store.knownAt(1)) !== undefined) this.#covered = 1;
    // The first keeper of an older store, or a store that was restored from an older backup.
    if (this.#covered === 0 || this.#covered > revision) this.#covered = revision;
    const known = (await this.#store.knownAt(this.#covered)) ?? (await this.#store.knownAt(revision));
    this.#reader = new ChangeReader(prefix, known);
    this.#times = new ChangeTimes(clock, this.#batches.last?.writtenMs ?? clock.wallMs());
    this.#received = this.#covered;
    if (this.#following.isStopped) return;
    this.#members.start(members);
    this.#errors = this.#options.followErrors?.(errors.values(), (entries) => this.#add(entries));
    this.#isUrgent = this.#batches.last === undefined;
    this.#schedule();
  }

  /** From the last revision that was received, so that nothing is counted twice. */
  async #follow(): Promise<number> {
    await this.#unread.emptied();
    await this.#before?.();
    this.#before = undefined;
    const { prefix } = this.#options;
    const take = (events: Delivery['events'], revision: number): void =>
      this.#unread.add({ events, revision, timeOf: this.#times.asOfNow() });
    const end = await watchUntilEnd(this.#following, {
      ...this.#options,
      ...registryRange(prefix),
      startRevision: this.#received + 1,
      prevKv: true,
      // What was missed follows in a moment.
      onOpen: ({ revision }) => this.#times.regained(revision) && this.#wait(pauseMinMs),
      onLost: () => this.#times.lost(this.#received),
      onEvents: take,
      onProgress: (revision) => take([], revision),
      isEnough: () => this.#unread.isFull,
    }).catch((error: unknown) => {
      this.#times.lost(this.#received);
      throw error;
    });
    if (end === undefined) this.#times.lost(this.#received);
    else this.#before = () => this.#recover();
    return 0;
  }

  #read(delivery: Delivery): Promise<void> | undefined {
    if (!delivery.events.some((event) => markedKey(event, this.#options.prefix))) return void this.#take(delivery);
    return new Promise((done) => {
      this.#asked = { delivery: { ...delivery, events: delivery.events.map(copyOfEvent) }, done };
      void this.#asking.runNow();
    });
  }

  async #ask(): Promise<void> {
    if (this.#asked === undefined) return;
    const [{ delivery, done }, { prefix, service }] = [this.#asked, this.#options];
    const records = await readMarkedRecords({ service, call: keeperCall }, delivery.events, prefix);
    this.#asked = undefined;
    this.#take(delivery, records);
    done();
  }

  #take({ events, revision, timeOf }: Delivery, records?: MarkedRecords): void {
    this.#received = revision;
    for (const entry of this.#reader.read(events, timeOf, records)) {
      if (isUndecided(entry)) this.#wait(decisionMs);
      this.#pending.add(entry);
    }
    if (this.#pending.size > 0) this.#schedule();
  }

  /** Delays the next batch. What follows meanwhile does not delay it any further. */
  #wait(ms: number): void {
    const nowMs = this.#options.clock.monotonicMs();
    if (this.#decidedMs <= nowMs) this.#decidedMs = nowMs + ms;
  }

  /** The history after the last revision that was received is compacted. */
  async #recover(): Promise<void> {
    const { clock, log, prefix } = this.#options;
    // The comparison needs all entries so far.
    while (!this.#writing.isStopped && (this.#taken !== undefined || this.#pending.size > 0)) {
      this.#isUrgent = true;
      await this.#writing.runNow();
      if (this.#writing.failure !== undefined) throw new Error('the journal must be written first');
    }
    const through = this.#received;
    log.warn('the store has compacted changes that the journal does not have; comparing the registry', { through });
    const entries: JournalEntry[] = [];
    await this.#store.eachBatch((batch) => entries.push(...batch.entries));
    const { kvs, revision } = await this.#store.read(registryRange(prefix));
    if (this.#following.isStopped) return;
    // What the reader knew may have changed as well.
    this.#reader = new ChangeReader(prefix, kvs);
    const time = this.#times.of(through);
    for (const entry of missedChanges({ present: kvs, entries, through, time, prefix })) this.#pending.add(entry);
    this.#times = new ChangeTimes(clock, clock.wallMs());
    this.#received = revision;
    this.#schedule();
  }

  #schedule(): void {
    this.#writing.want(this.#dueInMs());
  }

  #dueInMs(): number {
    if (this.#isUrgent || this.#taken !== undefined) return 0;
    const dueMs = this.#pending.size > 0 ? Math.max(this.#nextMs, this.#decidedMs) : this.#lastMs + coveragePeriodMs;
    return dueMs - this.#options.clock.monotonicMs();
  }

  /** Resolves with the time until the next batch. */
  async #write(): Promise<number> {
    const { clock } = this.#options;
    if (this.#dueInMs() > 0) return this.#dueInMs();
    this.#isUrgent = false;
    if (this.#taken === undefined && (this.#pending.size > 0 || !this.#isUpToDate())) {
      this.#batches.beginRound();
      const rest = this.#pending.take();
      this.#taken = { rest, count: rest.length, through: this.#received };
    }
    const count = this.#taken?.count ?? 0;
    while (this.#taken !== undefined && !this.#writing.isStopped) {
      const taken = this.#taken;
      const isLast = taken.rest.length <= batchEntriesMax;
      await this.#writeBatch(taken.rest.slice(0, batchEntriesMax), isLast ? taken.through : this.#covered);
      taken.rest = taken.rest.slice(batchEntriesMax);
      if (isLast) [this.#covered, this.#taken] = [taken.through, undefined];
    }
    this.#batches.forgetOld(clock.wallMs());
    this.#lastMs = clock.monotonicMs();
    this.#nextMs = this.#lastMs + Math.min(pauseMaxMs, Math.max(pauseMinMs, count * pausePerEntryMs));
    return this.#dueInMs();
  }

  /** Whether an empty batch would say nothing new, so that an idle cluster gets no writes. */
  #isUpToDate(): boolean {
    const { last } = this.#batches;
    if (last === undefined || this.#savedMembers !== JSON.stringify(this.#members.known)) return false;
    // The last batch is not deleted before another one follows it.
    if (last.entries > 0 && last.writtenMs < this.#options.clock.wallMs() - journalAgeMaxMs) return false;
    // Writing that batch took one revision.
    return this.#received <= this.#covered + 1;
  }

  async #writeBatch(entries: readonly JournalEntry[], through: number): Promise<void> {
    if (this.#batchMs === undefined) await this.#shorten(this.#batches.makeRoom(entries.length));
    this.#batchMs ??= Math.max(this.#options.clock.wallMs(), (this.#batches.last?.writtenMs ?? 0) + 1);
    const members = this.#members.known;
    await this.#batches.append(this.#batchMs, { through, entries, members });
    this.#savedMembers = JSON.stringify(members);
    this.#batchMs = undefined;
  }

  /** If the step fails, the next batch makes up for it. */
  #shorten(step: Promise<void>): Promise<void> {
    const { log } = this.#options;
    return step.catch((error: unknown) => log.warn('cannot shorten the journal', { error: messageOf(error) }));
  }
}
