// What happened to instances and nodes, derived from the events of a watch with previous values.
// Pure. The point is the cause of a deletion: an expired lease, or a deliberate one.
//
// Worked example: revision 9 deletes `registry/leases/host-a~1f`, `services/web/host-a~web-1~…` and
// `nodes/host-a`, all of lease 1f -> web-1 and host-a have `expired`. Revision 9 deletes only
// `services/web/host-a~web-1~…` -> web-1 is `deregistered`.

import { type Event, EventEventType, type KeyValue } from '../../common/api/generated/messages.ts';
import { leasesPrefix } from './keeper-keys.ts';
import { defaultPrefix, type ParsedKey, parseKey } from './key-layout.ts';
import { type LeaseRecord, parseLeaseRecord } from './lease-record.ts';

export interface RegistryChange {
  readonly cause: 'registered' | 'changed' | 'deregistered' | 'expired';
  /** The store revision, and the position among the changes of this revision. */
  readonly revision: number;
  readonly index: number;
  readonly subject: ParsedKey & { readonly kind: 'instance' | 'node' };
  /** Absent for `registered`. */
  readonly before?: KeyValue;
  /** Absent for `deregistered` and `expired`. */
  readonly after?: KeyValue;
  /** The lease that has expired. */
  readonly lease?: LeaseRecord;
}

/** The changes in whole revisions of events, in the same order. */
export function changesOf(events: readonly Event[], prefix: string = defaultPrefix): RegistryChange[] {
  const expired = expiredLeases(events, prefix);
  const changes: RegistryChange[] = [];
  let last = { revision: 0, index: 0 };
  for (const { type, kv, prevKv: before } of events) {
    if (kv === undefined) continue;
    const subject = parseKey(kv.key.toString(), prefix);
    if (subject.kind !== 'instance' && subject.kind !== 'node') continue;
    const revision = kv.modRevision;
    last = { revision, index: revision === last.revision ? last.index + 1 : 0 };
    if (type === EventEventType.PUT) {
      const cause = before === undefined ? 'registered' : 'changed';
      changes.push({ cause, ...last, subject, ...(before === undefined ? {} : { before }), after: kv });
    } else if (before !== undefined) {
      const lease = expired.get(revision);
      const isExpired = lease !== undefined && lease.id === before.lease;
      changes.push(
        isExpired
          ? { cause: 'expired', ...last, subject, before, lease: lease.record }
          : { cause: 'deregistered', ...last, subject, before },
      );
    }
  }
  return changes;
}

interface ExpiredLease {
  readonly id: bigint;
  readonly record: LeaseRecord;
}

/**
 * By revision. A lease takes all its keys with it and nothing else; a revision that also deletes
 * keys of other leases, or of none, is somebody's `del --prefix`.
 */
function expiredLeases(events: readonly Event[], prefix: string): Map<number, ExpiredLease> {
  const records = leasesPrefix(prefix);
  const expired = new Map<number, ExpiredLease>();
  const deliberate = new Set<number>();
  for (const { type, kv, prevKv } of events) {
    if (type !== EventEventType.DELETE || kv === undefined || prevKv === undefined) continue;
    if (!kv.key.toString().startsWith(records)) continue;
    const record = parseLeaseRecord(prevKv.value);
    if (record !== undefined && prevKv.lease !== 0n) expired.set(kv.modRevision, { id: prevKv.lease, record });
  }
  for (const { kv, type, prevKv } of events) {
    const lease = kv === undefined ? undefined : expired.get(kv.modRevision);
    if (lease === undefined) continue;
    if (type === EventEventType.PUT || (prevKv !== undefined && prevKv.lease !== lease.id)) {
      deliberate.add(kv!.modRevision);
    }
  }
  for (const revision of deliberate) expired.delete(revision);
  return expired;
}
