// The journal in memory, kept in step with the cluster: for a dashboard, and for those that act on
// new entries. It has the size of the stored journal (journal-retention.ts), a few megabytes at
// most, so open it only while somebody needs it.

import type { FollowedKeys } from '../../common/client/watch/follow-keys.ts';
import type { FollowOptions } from '../../common/records/record-keys.ts';
import type { TaskEnvironment } from '../../common/runtime/tasks/task.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { defaultPrefix } from '../records/declaration.ts';
import { batchTime, journalRecords } from '../records/journal/journal-batch.ts';
import type { JournalEntry } from '../records/journal/journal-entry.ts';

export interface JournalFeedOptions extends TaskEnvironment {
  readonly service: Service;
  readonly prefix?: string;
  /**
   * Called with each new batch, oldest first. After a lost connection, none is missing or repeated.
   */
  readonly onEntries?: (batch: NewBatch) => void;
  /** The journal, or the connection to it, has changed. */
  readonly onChange?: () => void;
  /** Batches of the past that count as new: those written after this time, in wall-clock ms. */
  readonly afterMs?: number | undefined;
}

export interface NewBatch {
  readonly entries: readonly JournalEntry[];
  readonly writtenMs: number;
  /** It was written before the feed started. */
  readonly isPast: boolean;
}

export class JournalFeed {
  readonly #options: JournalFeedOptions;
  #followed: FollowedKeys<Omit<NewBatch, 'isPast'>> | undefined;
  #problem: string | undefined;
  #entries: readonly JournalEntry[] | undefined;
  /** The latest batch that was reported. */
  #latestMs: number | undefined;
  /** The latest batch that was there at the start. */
  #pastMs: number | undefined;

  constructor(options: JournalFeedOptions) {
    this.#options = options;
    this.#latestMs = options.afterMs;
  }

  /** Why the journal cannot be read at the moment. */
  get problem(): string | undefined {
    return this.#problem;
  }

  /** All entries, oldest first. The same array until something changes. */
  get entries(): readonly JournalEntry[] {
    this.#entries ??= this.#batches().flatMap(({ entries }) => entries);
    return this.#entries;
  }

  /** When the journal begins, in wall-clock ms; undefined if it is empty or not read yet. */
  get startMs(): number | undefined {
    return this.#batches()[0]?.writtenMs;
  }

  /** The latest batch that was there at the start, 0 if none was; undefined until it is known. */
  get pastMs(): number | undefined {
    return this.#pastMs;
  }

  start(): void {
    const { onChange, prefix = defaultPrefix } = this.#options;
    const changed = (): void => {
      this.#entries = undefined;
      onChange?.();
    };
    const following: FollowOptions = {
      ...this.#options,
      onChange: () => {
        this.#pastMs ??= this.#batches().at(-1)?.writtenMs ?? 0;
        this.#latestMs ??= this.#pastMs;
        this.#report();
        changed();
      },
      onConnection: (state, error) => {
        this.#problem = state === 'lost' ? (error?.message ?? 'the connection was lost') : undefined;
        changed();
      },
    };
    this.#followed = journalRecords.under(prefix).follow(following, ({ key, record }) => {
      const writtenMs = batchTime(key.toString(), prefix);
      return writtenMs === undefined ? undefined : { writtenMs, entries: record.entries };
    });
  }

  close(): void {
    this.#followed?.close();
    this.#followed = undefined;
  }

  #batches(): readonly Omit<NewBatch, 'isPast'>[] {
    return [...(this.#followed?.values.values() ?? [])].sort((a, b) => a.writtenMs - b.writtenMs);
  }

  /** Older batches that appear were only rewritten, to save space. */
  #report(): void {
    const latestMs = this.#latestMs ?? 0;
    for (const { entries, writtenMs } of this.#batches().filter((batch) => batch.writtenMs > latestMs)) {
      this.#latestMs = writtenMs;
      const isPast = writtenMs <= (this.#pastMs ?? 0);
      if (entries.length > 0) this.#options.onEntries?.({ entries, writtenMs, isPast });
    }
  }
}
