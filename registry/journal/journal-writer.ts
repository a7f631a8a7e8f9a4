// Writes the journal during one term of the keeper. It follows the registry by itself, from the
// revision that the last batch covers, so a change of keepers leaves no gap, and a slow journal
// delays no other task. It waits between two batches, longer after a large one: if a thousand
// instances flap, the cluster gets a few more writes a minute.

import { prefixRange } from '../../common/client/prefix-range.ts';
import { createWatcher, type Watcher } from '../../common/client/watcher.ts';
import type { Logger } from '../../common/log.ts';
import { type Backoff, createBackoff } from '../../common/runtime/backoff.ts';
import type { Clock, Timer } from '../../common/runtime/clock.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import type { Random } from '../../common/runtime/random.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import type { Term } from '../keeper/election.ts';
import { type JournalEntry, subjectOf } from '../model/journal-entry.ts';
import { registryPrefix } from '../model/keeper-keys.ts';
import { registryRange } from '../model/key-layout.ts';
import { ChangeReader } from './change-reader.ts';
import { ChangeTimes } from './change-times.ts';
import { journalAgeMaxMs } from './journal-retention.ts';
import { batchEntriesMax, JournalStore } from './journal-store.ts';
import type { KnownMembers } from './member-changes.ts';
import { MemberWatch, type MemberWatchOptions } from './member-watch.ts';
import { missedChanges } from './missed-changes.ts';
import { decisionMs, isUndecided, PendingEntries } from './pending-entries.ts';
import { StoredBatches } from './stored-batches.ts';

/** Between two batches: this much for each entry of the last one, within limits. */
const pausePerEntryMs = 20;
const pauseMinMs = 1_000;
const pauseMaxMs = 60_000;
/** How often the covered revision is saved while the store changes, but there are no entries. */
const coveragePeriodMs = 300_000;
const retryPauses = { minMs: 200, maxMs: 10_000 } as const;

export interface JournalWriterOptions {
  readonly service: Service;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly prefix: string;
  readonly term: Term;
  /** Tries the client ports of members. */
  readonly reach: MemberWatchOptions['reach'];
  /** Starts reporting which instances fail for proxies. `open`: those of which the journal says so. */
  readonly followErrors?: (
    open: Iterable<JournalEntry>,
    onEntries: MemberWatchOptions['onEntries'],
  ) => { close(): void };
}

export class JournalWriter {
  readonly #options: JournalWriterOptions;
  readonly #store: JournalStore;
  #reader: ChangeReader;
  #times: ChangeTimes;
  readonly #backoff: Backoff;
  readonly #pending = new PendingEntries();
  readonly #members: MemberWatch;
  readonly #batches: StoredBatches;
  #watcher: Watcher | undefined;
  #errors: { close(): void } | undefined;
  /** For the next batch. */
  #timer: Timer | undefined;
  /** For a step that failed. */
  #retry: Timer | undefined;
  /** The last revision that was received, and the last one that a batch covers. */
  #received = 0;
  #covered = 0;
  /** The members that the last batch has, as JSON. */
  #savedMembers: string | undefined;
  /** On the monotonic clock: the end of the last batch, and the earliest time of the next one. */
  #lastMs = 0;
  #nextMs = 0;
  /** Before that, the waiting entries may not be complete. */
  #decidedMs = 0;
  #isWriting = false;
  /** Resolves when the last write has ended. Never rejects. */
  #written: Promise<void> = Promise.resolve();
  #isClosed = false;
  #endPause = (): void => {};

  constructor(options: JournalWriterOptions) {
    const { clock, prefix, random, service, term } = options;
    this.#options = options;
    this.#store = new JournalStore(service, prefix, term);
    this.#batches = new StoredBatches(this.#store, options.log);
    this.#reader = new ChangeReader(prefix);
    this.#times = new ChangeTimes(clock, clock.wallMs());
    this.#backoff = createBackoff({ ...retryPauses, random });
    this.#members = new MemberWatch({ ...options, onEntries: (entries) => this.#add(entries) });
  }

  start(): void {
    this.#try(() => this.#prepare());
  }

  close(): void {
    this.#isClosed = true;
    this.#members.close();
    this.#errors?.close();
    this.#watcher?.close();
    this.#timer?.cancel();
    this.#retry?.cancel();
    this.#endPause();
  }

  #add(entries: readonly JournalEntry[]): void {
    for (const entry of entries) this.#pending.add(entry);
    this.#schedule();
  }

  /** Repeats one step until it succeeds or the term is over. */
  #try(step: () => Promise<void>): void {
    step().catch((error: unknown) => this.#tryLater(error, step));
  }

  #tryLater(error: unknown, step: () => Promise<void>, level: 'warn' | 'debug' = 'warn'): void {
    if (this.#isClosed) return;
    const pauseMs = this.#backoff.nextMs();
    this.#options.log[level]('cannot follow the registry for its journal; retrying', {
      error: messageOf(error),
      pauseMs,
    });
    this.#retry = this.#options.clock.after(pauseMs, () => this.#try(step));
  }

  async #prepare(): Promise<void> {
    const { clock, prefix } = this.#options;
    this.#covered = 0;
    let members: KnownMembers | undefined;
    const errors = new Map<string, JournalEntry>();
    await this.#batches.load(({ through, entries, members: known }) => {
      for (const entry of entries) {
        if (entry.event === 'errors') errors.set(subjectOf(entry), entry);
        if (entry.event === 'errors-ended') errors.delete(subjectOf(entry));
      }
      members = known ?? members;
      this.#covered = Math.max(this.#covered, through);
    });
    const { kvs, revision } = await this.#store.read(prefixRange(registryPrefix(prefix)));
    this.#reader = new ChangeReader(prefix, kvs);
    this.#times = new ChangeTimes(clock, this.#batches.last?.writtenMs ?? clock.wallMs());
    // The first keeper ever, or a store that was restored from an older backup.
    if (this.#covered === 0 || this.#covered > revision) this.#covered = revision;
    this.#received = this.#covered;
    if (this.#isClosed) return;
    this.#follow();
    this.#members.start(members);
    this.#errors = this.#options.followErrors?.(errors.values(), (entries) => this.#add(entries));
    if (this.#batches.last === undefined) this.#write();
    else this.#schedule();
  }

  /** From the last revision that was received, so that nothing is counted twice. */
  #follow(): void {
    const { clock, prefix, random, service } = this.#options;
    this.#watcher = createWatcher(service, {
      clock,
      random,
      ...registryRange(prefix),
      startRevision: this.#received + 1,
      prevKv: true,
      // What was missed follows in a moment.
      onOpen: ({ revision }) => this.#times.regained(revision) && this.#wait(pauseMinMs),
      onLost: () => this.#times.lost(this.#received),
      onEvents: (events, revision) => {
        this.#received = revision;
        for (const entry of this.#reader.read(events, (at) => this.#times.of(at))) {
          if (isUndecided(entry)) this.#wait(decisionMs);
          this.#pending.add(entry);
        }
        if (this.#pending.size > 0) this.#schedule();
      },
      onProgress: (revision) => {
        this.#received = revision;
      },
      onCompacted: () => this.#try(() => this.#recover()),
      onRefused: (error) => {
        this.#times.lost(this.#received);
        // The keeper's own watch of the same keys warns of it.
        this.#tryLater(error, async () => this.#follow(), 'debug');
      },
    });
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
    while (!this.#isClosed && (this.#isWriting || this.#pending.size > 0)) {
      if (!this.#isWriting) this.#write();
      await this.#written;
    }
    const through = this.#received;
    log.warn('the store has compacted changes that the journal does not have; comparing the registry', { through });
    const entries: JournalEntry[] = [];
    await this.#store.eachBatch((batch) => entries.push(...batch.entries));
    const { kvs, revision } = await this.#store.read(registryRange(prefix));
    if (this.#isClosed) return;
    // What the reader knew may have changed as well.
    this.#reader = new ChangeReader(prefix, kvs);
    const time = this.#times.of(through);
    for (const entry of missedChanges({ present: kvs, entries, through, time, prefix })) this.#pending.add(entry);
    this.#times = new ChangeTimes(clock, clock.wallMs());
    this.#received = revision;
    this.#follow();
    this.#schedule();
  }

  /** Sets the timer for the next batch, whatever it was set to before. */
  #schedule(): void {
    this.#timer?.cancel();
    if (this.#isClosed || this.#isWriting) return;
    const nowMs = this.#options.clock.monotonicMs();
    const dueMs = this.#pending.size > 0 ? Math.max(this.#nextMs, this.#decidedMs) : this.#lastMs + coveragePeriodMs;
    this.#timer = this.#options.clock.after(Math.max(0, dueMs - nowMs), () => this.#write());
  }

  #write(): void {
    this.#isWriting = true;
    const entries = this.#pending.take();
    this.#written = this.#writeBatches(entries, this.#received)
      .then(() => this.#shorten(this.#batches.forgetOld(this.#options.clock.wallMs())))
      .finally(() => {
        this.#isWriting = false;
        const nowMs = this.#options.clock.monotonicMs();
        this.#lastMs = nowMs;
        this.#nextMs = nowMs + Math.min(pauseMaxMs, Math.max(pauseMinMs, entries.length * pausePerEntryMs));
        this.#schedule();
      });
  }

  /** Tries until it succeeds or the term is over, because what is taken is nowhere else. */
  async #writeBatches(entries: readonly JournalEntry[], through: number): Promise<void> {
    if (entries.length === 0 && this.#isUpToDate()) return;
    let rest = entries;
    do {
      const part = rest.slice(0, batchEntriesMax);
      rest = rest.slice(batchEntriesMax);
      await this.#writeBatch(part, rest.length === 0 ? through : this.#covered);
    } while (rest.length > 0);
    this.#covered = through;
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
    const { clock, log } = this.#options;
    await this.#shorten(this.#batches.makeRoom(entries.length));
    const writtenMs = Math.max(clock.wallMs(), (this.#batches.last?.writtenMs ?? 0) + 1);
    while (!this.#isClosed) {
      try {
        const members = this.#members.known;
        await this.#batches.append(writtenMs, { through, entries, members });
        this.#savedMembers = JSON.stringify(members);
        this.#backoff.reset();
        return;
      } catch (error) {
        log.debug('cannot write to the journal of the registry; retrying', { error: messageOf(error) });
        await this.#pause();
      }
    }
  }

  /** If the step fails, the next batch makes up for it. */
  #shorten(step: Promise<void>): Promise<void> {
    const { log } = this.#options;
    return step.catch((error: unknown) => log.warn('cannot shorten the journal', { error: messageOf(error) }));
  }

  #pause(): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.#options.clock.after(this.#backoff.nextMs(), resolve);
      this.#endPause = () => {
        timer.cancel();
        resolve();
      };
    });
  }
}
