// Reads and writes the stored batches of the journal for the keeper. Every write belongs to its
// term: once another process is the keeper, nothing is written any more.

import { eachKey, type PagedRange } from '../../common/client/pages.ts';
import { type KeyRange, prefixRange } from '../../common/client/prefix-range.ts';
import { unless } from '../../common/wire/api/errors.ts';
import type * as m from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { put, remove } from '../../common/wire/api/txn.ts';
import type { Term } from '../keeper/election.ts';
import { keeperCall } from '../keeper/keeper-calls.ts';
import {
  batchesBetween,
  batchesSince,
  batchKey,
  batchTime,
  type JournalBatch,
  journalRecords,
} from '../records/journal/journal-batch.ts';
import type { JournalEntry } from '../records/journal/journal-entry.ts';
import { registryPrefix } from '../records/keeper/keeper-keys.ts';
import { withoutLists } from './change-reader.ts';
import type { BatchSize } from './journal-retention.ts';

const pageKeys = 200;
/** About 60 KiB. */
export const batchEntriesMax = 250;

interface StoredBatch extends JournalBatch {
  readonly writtenMs: number;
}

interface StoreContent {
  readonly kvs: readonly m.KeyValue[];
  readonly revision: number;
}

export class JournalStore {
  readonly #service: Service;
  readonly #prefix: string;
  readonly #term: Term;

  constructor(service: Service, prefix: string, term: Term) {
    this.#service = service;
    this.#prefix = prefix;
    this.#term = term;
  }

  /** Calls `visit` for each batch from `sinceMs` up to `untilMs`, oldest first. */
  async eachBatch(visit: (batch: StoredBatch) => void, sinceMs = 0, untilMs?: number): Promise<void> {
    const range =
      untilMs === undefined ? batchesSince(sinceMs, this.#prefix) : batchesBetween(sinceMs, untilMs + 1, this.#prefix);
    await this.#eachPage(range, ({ key, value }) => {
      const writtenMs = batchTime(key.toString(), this.#prefix);
      if (writtenMs !== undefined) visit({ writtenMs, ...journalRecords.parse(value) });
    });
  }

  /** Reads a range that contains `registry/` at one revision, without the keeper's many lists. `at`: 0 for the latest. */
  async read({ key, rangeEnd }: KeyRange, at = 0): Promise<StoreContent> {
    const kvs: m.KeyValue[] = [];
    const add = (kv: m.KeyValue): void => void kvs.push(kv);
    const [first, ...others] = withoutLists({ key, rangeEnd }, this.#prefix);
    const revision = await this.#eachPage({ ...first!, revision: at }, add);
    for (const range of others) await this.#eachPage({ ...range, revision }, add);
    return { kvs, revision };
  }

  /** The keys below `registry/` at a revision. Undefined if that is compacted. */
  knownAt(revision: number): Promise<readonly m.KeyValue[] | undefined> {
    return unless(
      ['compacted'],
      async () => (await this.read(prefixRange(registryPrefix(this.#prefix)), revision)).kvs,
    );
  }

  /** The latest revision of the store. */
  revision(): Promise<number> {
    return this.#eachPage({ key: Buffer.from(registryPrefix(this.#prefix)), rangeEnd: Buffer.alloc(0) }, () => {});
  }

  /** Resolves with whether the batch was written, and the one at `replacedMs` deleted. */
  async write(writtenMs: number, batch: JournalBatch, replacedMs?: number): Promise<boolean> {
    const replaced = replacedMs === undefined ? [] : [this.#delete(replacedMs, replacedMs + 1)];
    return (await this.#term.write([this.#put(writtenMs, batch), ...replaced])) !== undefined;
  }

  /** Deletes the batches from `fromMs` up to, but not including `toMs`. */
  async forget(fromMs: number, toMs: number): Promise<boolean> {
    return (await this.#term.write([this.#delete(fromMs, toMs)])) !== undefined;
  }

  /**
   * Replaces the batches with these times by fewer entries. They go into the last ones, so that no
   * key is written twice. Resolves with what they are then.
   */
  async replace(times: readonly number[], entries: readonly JournalEntry[]): Promise<BatchSize[]> {
    const kept = times.slice(times.length - Math.ceil(entries.length / batchEntriesMax));
    const batches = kept.map((writtenMs, index) => ({
      writtenMs,
      through: 0,
      entries: entries.slice(index * batchEntriesMax, (index + 1) * batchEntriesMax),
    }));
    const operations = batches.map((batch) => this.#put(batch.writtenMs, batch));
    const [firstMs = 0] = times;
    const firstKeptMs = kept[0] ?? times.at(-1)! + 1;
    if (firstKeptMs > firstMs) operations.push(this.#delete(firstMs, firstKeptMs));
    await this.#term.write(operations);
    return batches.map((batch) => ({ writtenMs: batch.writtenMs, entries: batch.entries.length }));
  }

  #put(writtenMs: number, batch: JournalBatch): m.RequestOp {
    const key = Buffer.from(batchKey(writtenMs, this.#prefix));
    return put(key, journalRecords.format(batch));
  }

  #delete(fromMs: number, toMs: number): m.RequestOp {
    const range = batchesBetween(fromMs, toMs, this.#prefix);
    return remove(range);
  }

  /** Resolves with the revision at which everything was read. */
  #eachPage(range: PagedRange, visit: (kv: m.KeyValue) => void): Promise<number> {
    return eachKey((request) => this.#service.range(request, keeperCall()), { ...range, limit: pageKeys }, visit);
  }
}
