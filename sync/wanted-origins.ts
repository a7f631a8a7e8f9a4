// The records that should exist, by origin. Pure. It begins with what the registry has, and an origin
// changes only when its source knows all its instances. So no failure of a source deletes anything.

import { processOf } from '../registry/records/drains/drained-instances.ts';
import type { Instance } from '../registry/records/instances/instance.ts';
import { syncServicesMax } from '../registry/records/sync/sync-records.ts';
import type { Reading } from './source.ts';
import { recordsOf, type SyncedRecord, type SyncedRecords, storedInstance } from './synced-records.ts';

const syncInstancesMax = 100_000;

const none: SyncedRecords = new Map();

export interface Update {
  /** By key; undefined if the instance is to be deregistered. */
  readonly changes: ReadonlyMap<string, SyncedRecord | undefined>;
  readonly problems: readonly string[];
}

export class WantedOrigins {
  readonly #node: string;
  readonly #byOrigin = new Map<string, SyncedRecords>();
  /** The number of instances of each service that has any. */
  readonly #services = new Map<string, number>();
  #size = 0;

  constructor(node: string, registered: ReadonlyMap<string, SyncedRecords>) {
    this.#node = node;
    for (const [origin, records] of registered) this.#set(origin, records);
  }

  /** The number of instances. */
  get size(): number {
    return this.#size;
  }

  origins(): Iterable<string> {
    return this.#byOrigin.keys();
  }

  *records(): Generator<readonly [string, SyncedRecord]> {
    for (const records of this.#byOrigin.values()) yield* records;
  }

  /** One of the origin's instances. */
  sample(origin: string): Instance | undefined {
    const [first] = this.#byOrigin.get(origin) ?? none;
    return first && storedInstance(first[0], first[1].value);
  }

  update(origin: string, reading: Reading, wallMs: number): Update {
    const unchanged = (...more: readonly string[]): Update => ({
      changes: none,
      problems: [...reading.problems, ...more],
    });
    if (reading.instances === undefined) return unchanged();
    const before = this.#byOrigin.get(origin) ?? none;
    const { problems, records: listed } = recordsOf(reading.instances, { node: this.#node, origin, before, wallMs });
    if (listed.size === 0 && problems.length > 0) return unchanged(...problems);
    // By process, because the source sees the stored key, and a newer one may still wait for its put.
    const kept = new Set<string | undefined>(reading.kept?.map(processOf));
    const isKept = ([, { subject }]: [string, SyncedRecord]): boolean => kept.has(subject);
    const records = kept.size === 0 ? listed : new Map([...[...before].filter(isKept), ...listed]);
    const excess = this.#excess(before, records);
    if (excess !== undefined) return unchanged(`a sync registers at most ${excess}; use several`);
    const changes = new Map<string, SyncedRecord | undefined>();
    for (const [key, record] of records) if (before.get(key) !== record) changes.set(key, record);
    for (const key of before.keys()) if (!records.has(key)) changes.set(key, undefined);
    this.#set(origin, records);
    return { changes, problems: [...reading.problems, ...problems] };
  }

  /** Only origins that are new count: one that is registered must go on following its source. */
  #excess(before: SyncedRecords, after: SyncedRecords): string | undefined {
    if (before.size > 0 || after.size === 0) return undefined;
    if (this.#size + after.size > syncInstancesMax) return `${syncInstancesMax} instances`;
    const isNewService = [...after.values()].some(({ service }) => !this.#services.has(service));
    return isNewService && this.#services.size >= syncServicesMax ? `${syncServicesMax} services` : undefined;
  }

  #set(origin: string, records: SyncedRecords): void {
    this.#count(this.#byOrigin.get(origin) ?? none, -1);
    this.#count(records, 1);
    if (records.size === 0) this.#byOrigin.delete(origin);
    else this.#byOrigin.set(origin, records);
  }

  #count(records: SyncedRecords, by: 1 | -1): void {
    this.#size += by * records.size;
    for (const { service } of records.values()) {
      const count = (this.#services.get(service) ?? 0) + by;
      if (count === 0) this.#services.delete(service);
      else this.#services.set(service, count);
    }
  }
}
