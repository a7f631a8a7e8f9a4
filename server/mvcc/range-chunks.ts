// Reads a range in parts, each small enough for one turn of the event loop, and all at the same
// revision: writes between two parts cannot change the answer. A compaction after that revision
// ends the read with `compacted`, as in etcd's RangeStream. The caller decides when to read the
// next part.

import type { MaybePromise } from '../../common/wire/api/call.ts';
import type { KeyValue } from '../../common/wire/api/generated/messages.ts';
import type { KeyRange } from './key-range.ts';
import type { KeyRecord } from './key-record.ts';
import { KvSlice, sliceLimits, talliedBlocksMax } from './kv-slice.ts';
import { checkReadRevision } from './mvcc-reader.ts';
import type { MvccStore } from './mvcc-store.ts';

/** Limit for keys per part that do not exist at the revision, and so only take time. */
const lookedAtMax = 20_000;

export interface RangeChunksOptions {
  readonly store: MvccStore;
  readonly range: KeyRange;
  /** The revision to read at; 0 or less for the current one. */
  readonly revision: number;
  readonly keysOnly: boolean;
}

export class RangeChunks {
  /** The revision of all parts. */
  readonly revision: number;
  readonly #store: MvccStore;
  readonly #keysOnly: boolean;
  /** The rest of the range; undefined at the end. */
  #rest: KeyRange | undefined;

  constructor({ store, range, revision, keysOnly }: RangeChunksOptions) {
    this.#store = store;
    this.#rest = range;
    this.revision = revision > 0 ? revision : store.readRevision;
    this.#keysOnly = keysOnly;
  }

  /** True when the whole range has been read. */
  get done(): boolean {
    return this.#rest === undefined;
  }

  /**
   * Returns the next part, with at most `keysMax` keys; may be empty. Throws the errors of
   * checkReadRevision.
   */
  next(keysMax = Number.POSITIVE_INFINITY): MaybePromise<KeyValue[]> {
    checkReadRevision(this.#store, this.revision);
    const limits = { ...sliceLimits, keysMax: Math.min(keysMax, sliceLimits.keysMax) };
    const slice = new KvSlice({ store: this.#store, revision: this.revision, keysOnly: this.#keysOnly, limits });
    this.#walk((record) => {
      if (slice.isFull) return false;
      slice.add(record);
      return true;
    });
    return slice.loaded();
  }

  /** Counts the keys of the next part, starting where `next` stopped. Call it until `done`. */
  count(): number {
    checkReadRevision(this.#store, this.revision);
    if (this.#rest === undefined) return 0;
    const { rest, tally } = this.#store.keys.tally(this.#rest, this.revision, talliedBlocksMax);
    this.#rest = rest === undefined ? undefined : { ...this.#rest, start: rest };
    return tally.count;
  }

  /**
   * Visits the keys that exist at the revision until `visit` returns false; the next walk starts at
   * that key.
   */
  #walk(visit: (record: KeyRecord) => boolean): void {
    const range = this.#rest;
    if (range === undefined) return;
    let stoppedAt: string | undefined;
    let looked = 0;
    this.#store.keys.visit(range, (record) => {
      // Skipping keys that do not exist at the revision takes time, too.
      if (record.existsAt(this.revision) ? visit(record) : looked++ < lookedAtMax) return true;
      stoppedAt = record.key;
      return false;
    });
    this.#rest = stoppedAt === undefined ? undefined : { ...range, start: stoppedAt };
  }
}
