// The records that the cluster should have, and which of them the next pass has to compare. After a
// change of one record, a pass costs only that, however many services the agent has.

import type { DesiredRecord, DesiredRecords, RecordChanges } from './desired-record.ts';

/** Keys; undefined for all of them. */
export type Scope = ReadonlySet<string> | undefined;

export class WantedRecords {
  /**
   * That of the lease included. Undefined until the owner has set them, because a partial list must
   * never count as the whole.
   */
  #records: Map<string, DesiredRecord> | undefined;
  #leaseRecord: readonly [string, DesiredRecord] | undefined;
  #touched: Set<string> | undefined;

  get all(): DesiredRecords | undefined {
    return this.#records;
  }

  /** The key of the record that says who holds the lease, if there is one. */
  get leaseKey(): string | undefined {
    return this.#leaseRecord?.[0];
  }

  /** Replaces everything but the record of the lease. */
  replace(records: DesiredRecords): void {
    this.#records = new Map(this.#leaseRecord === undefined ? records : [this.#leaseRecord, ...records]);
    this.#touched = undefined;
  }

  /** Has no effect before `replace`. */
  change(changes: RecordChanges): void {
    for (const [key, record] of changes) {
      if (record === undefined) this.#records?.delete(key);
      else this.#records?.set(key, record);
      this.#touched?.add(key);
    }
  }

  /** The caller must call `touchAll` if this is for a new lease. */
  setLeaseRecord(record: readonly [string, DesiredRecord] | undefined): void {
    if (this.#leaseRecord !== undefined) this.#records?.delete(this.#leaseRecord[0]);
    this.#leaseRecord = record;
    if (record !== undefined) this.#records?.set(...record);
  }

  /** The next pass compares all records. */
  touchAll(): void {
    this.#touched = undefined;
  }

  /** What has been touched since the last call. */
  takeScope(): Scope {
    const touched = this.#touched;
    this.#touched = new Set();
    return touched;
  }
}

export function within<T>(scope: Scope, all: ReadonlyMap<string, T>): ReadonlyMap<string, T> {
  if (scope === undefined) return all;
  const part = new Map<string, T>();
  for (const key of scope) {
    const value = all.get(key);
    if (value !== undefined) part.set(key, value);
  }
  return part;
}
