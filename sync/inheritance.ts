// Reads what the last elected copy has left in the cluster: its lease, and the records under it.

import type { Service } from '../common/wire/api/generated/service.ts';
import { heldLeases } from '../registry/publish/held-leases.ts';
import type { Publication } from '../registry/publish/reconcile.ts';
import { keysOfLease, readKeys } from '../registry/publish/record-calls.ts';
import type { Inheritance } from '../registry/publish/registrar-options.ts';
import { copiedQueriesPrefix } from '../registry/records/routing/prepared-query.ts';
import { type SyncStatus, syncHolder, syncPrefix, syncStatusRecords } from '../registry/records/sync/sync-records.ts';
import { recordOf, type SyncedRecord, storedInstance } from './synced-records.ts';

/** The values of so many keys are in memory at a time, beside their texts. */
const keysAtOnce = 1_000;

export interface SyncInheritance extends Inheritance {
  /** All leases. The records of those that are not continued move to the current one. */
  readonly leaseIds: readonly bigint[];
  readonly byOrigin: ReadonlyMap<string, ReadonlyMap<string, SyncedRecord>>;
  /** The values of the other records, by key. */
  readonly listed: ReadonlyMap<string, string>;
  readonly services: ReadonlySet<string>;
  readonly status: SyncStatus | undefined;
}

/** Rejects unless everything was read. */
export async function readInheritance(
  service: Service,
  { node, ttlSeconds }: { readonly node: string; readonly ttlSeconds: number },
): Promise<SyncInheritance> {
  const { leases } = await heldLeases(service, { node, holder: syncHolder });
  const publications = new Map<string, Publication>();
  const byOrigin = new Map<string, Map<string, SyncedRecord>>();
  const listed = new Map<string, string>();
  const services = new Set<string>();
  const listPrefixes = [syncPrefix(node), copiedQueriesPrefix(node)];
  let status: SyncStatus | undefined;
  for (const lease of leases) {
    const keys = await keysOfLease(service, lease.leaseId);
    for (let start = 0; start < keys.length; start += keysAtOnce) {
      for (const [key, stored] of await readKeys(service, keys.slice(start, start + keysAtOnce))) {
        if (key === syncStatusRecords.key(node)) status = syncStatusRecords.parse(stored.value);
        const value = stored.value.toString();
        const instance = storedInstance(key, value);
        const isListed = listPrefixes.some((prefix) => key.startsWith(prefix)) && key !== syncStatusRecords.key(node);
        if (instance === undefined && !isListed) continue;
        const { leaseId, modRevision } = stored;
        const record = instance && recordOf(instance, value);
        const subject = record?.subject;
        publications.set(key, { kind: 'held', subject, value, essence: value, leaseId, modRevision, putAtMs: 0 });
        if (instance === undefined) {
          listed.set(key, value);
          continue;
        }
        services.add(instance.service);
        const { origin = '' } = instance;
        byOrigin.set(origin, (byOrigin.get(origin) ?? new Map()).set(key, record));
      }
    }
  }
  const leaseId = leases.findLast(({ record }) => record.ttlSeconds === ttlSeconds)?.leaseId;
  return { leaseId, leaseIds: leases.map((lease) => lease.leaseId), publications, byOrigin, listed, services, status };
}
