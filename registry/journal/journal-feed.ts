// The journal in memory, kept in step with the cluster: for a dashboard, and for those that act on
// new entries. It has the size of the stored journal (journal-retention.ts), a few megabytes at
// most, so open it only while somebody needs it.

import { createMirror, type Mirror } from '../../common/client/mirror.ts';
import type { Logger } from '../../common/log.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { Random } from '../../common/runtime/random.ts';
import { EventEventType } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import type { JournalEntry } from '../model/journal-entry.ts';
import { defaultPrefix } from '../model/key-layout.ts';
import { batchTime, journalPrefix, parseBatch } from './journal-batch.ts';

export interface JournalFeedOptions {
  readonly service: Service;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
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
  readonly #batches = new Map<number, readonly JournalEntry[]>();
  #mirror: Mirror | undefined;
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

  /** Whether the journal has been read and is followed. */
  get isLive(): boolean {
    return this.#mirror?.state === 'live';
  }

  /** Why the journal cannot be read at the moment. */
  get problem(): string | undefined {
    return this.#problem;
  }

  /** All entries, oldest first. The same array until something changes. */
  get entries(): readonly JournalEntry[] {
    this.#entries ??= this.#times().flatMap((writtenMs) => this.#batches.get(writtenMs) ?? []);
    return this.#entries;
  }

  /** When the journal begins, in wall-clock ms; undefined if it is empty or not read yet. */
  get startMs(): number | undefined {
    return this.#times()[0];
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
    this.#mirror = createMirror(this.#options.service, {
      ...this.#options,
      prefix: journalPrefix(prefix),
      onSnapshot: (kvs) => {
        this.#batches.clear();
        for (const { key, value } of kvs) this.#put(key, value);
        this.#pastMs ??= this.#times().at(-1) ?? 0;
        this.#latestMs ??= this.#pastMs;
        this.#report();
        changed();
      },
      onChange: (events) => {
        for (const { type, kv } of events) {
          if (kv === undefined) continue;
          if (type === EventEventType.PUT) this.#put(kv.key, kv.value);
          else this.#batches.delete(batchTime(kv.key.toString(), prefix) ?? -1);
        }
        this.#report();
        changed();
      },
      onConnection: (state, error) => {
        this.#problem = state === 'lost' ? (error?.message ?? 'the connection was lost') : undefined;
        changed();
      },
    });
  }

  close(): void {
    this.#mirror?.close();
    this.#mirror = undefined;
  }

  #put(key: Buffer, value: Buffer): void {
    const writtenMs = batchTime(key.toString(), this.#options.prefix);
    if (writtenMs !== undefined) this.#batches.set(writtenMs, parseBatch(value).entries);
  }

  #times(): number[] {
    return [...this.#batches.keys()].sort((a, b) => a - b);
  }

  /** Older batches that appear were only rewritten, to save space. */
  #report(): void {
    const latestMs = this.#latestMs ?? 0;
    for (const writtenMs of this.#times().filter((timeMs) => timeMs > latestMs)) {
      this.#latestMs = writtenMs;
      const entries = this.#batches.get(writtenMs) ?? [];
      const isPast = writtenMs <= (this.#pastMs ?? 0);
      if (entries.length > 0) this.#options.onEntries?.({ entries, writtenMs, isPast });
    }
  }
}
