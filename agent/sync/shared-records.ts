// Puts the records whose tags clients may change in the cluster (`EnableTagOverride`). A put never
// overwrites a version that this process has not seen: the owner of the records reads that first,
// and says what to write instead.

import type { Service } from '../../common/api/generated/service.ts';
import type { DesiredRecord } from './desired-records.ts';
import { type PutOutcome, putUnchanged, readKeys, type StoredKey } from './record-calls.ts';

/** After these, the registrar tries again with its back-off. */
const attemptsMax = 5;

/** Returns the record to write over `stored`; undefined if the wanted one stays. */
export type MergeRecord = (key: string, stored: StoredKey) => DesiredRecord | undefined;

export class SharedRecords {
  readonly #service: Service;
  readonly #merge: MergeRecord;
  /** By key: the revision that this process has read or written last. */
  readonly #seen = new Map<string, number>();

  constructor(service: Service, merge: MergeRecord = () => undefined) {
    this.#service = service;
    this.#merge = merge;
  }

  has(key: string): boolean {
    return this.#seen.has(key);
  }

  forget(key: string): void {
    this.#seen.delete(key);
  }

  /** Resolves with the record that was written. */
  async put(key: string, wanted: DesiredRecord, leaseId: bigint): Promise<PutOutcome & { record: DesiredRecord }> {
    let record = wanted;
    for (let attempt = 0; attempt < attemptsMax; attempt++) {
      const outcome = await putUnchanged(
        this.#service,
        { key, value: record.value, leaseId },
        this.#seen.get(key) ?? 0,
      );
      if (outcome !== undefined) {
        this.#seen.set(key, outcome.modRevision);
        return { ...outcome, record };
      }
      const stored = (await readKeys(this.#service, [key])).get(key);
      record = (stored && this.#merge(key, stored)) ?? record;
      this.#seen.set(key, stored?.modRevision ?? 0);
    }
    throw new Error(`others change ${key} all the time`);
  }
}
