// What happened to instances and nodes, derived from the events of a watch with previous values.
// Pure. The point is the cause of a deletion: an expired lease, or a deliberate one.
//
// Worked example: revision 9 deletes `registry/leases/host-a~1f`, `services/web/host-a~web-1~…` and
// `nodes/host-a`, all of lease 1f -> web-1 and host-a have `expired`. Revision 9 deletes only
// `services/web/host-a~web-1~…` -> web-1 is `deregistered`.

import { type Event, EventEventType, type KeyValue } from '../../../common/wire/api/generated/messages.ts';
import { defaultPrefix } from '../declaration.ts';
import { registryPrefix } from '../keeper/keeper-keys.ts';
import { type ParsedKey, parseKey } from '../layouts/key-layout.ts';
import { type LeaseRecord, leaseRecords } from '../leases/lease-record.ts';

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
  const records = new Map(
    [...expiries(events, prefix)].map(([at, record]) => [at, record && leaseRecords.parse(record.value)]),
  );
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
      const lease = records.get(revision);
      changes.push(
        lease !== undefined
          ? { cause: 'expired', ...last, subject, before, lease }
          : { cause: 'deregistered', ...last, subject, before },
      );
    }
  }
  return changes;
}

/**
 * The revisions in which a lease expired, each with the record of that lease if the events have
 * previous values. A lease takes its record and its other keys with it, and nothing else: a
 * revision that does more is somebody's `del --prefix`. Without previous values the lease of a key
 * is unknown, but in `registry/` the record is the only key of its lease.
 */
export function expiries(events: readonly Event[], prefix: string): ReadonlyMap<number, KeyValue | undefined> {
  const records = new Map<number, Event>();
  for (const event of events) {
    const { type, kv, prevKv } = event;
    if (type !== EventEventType.DELETE || kv === undefined || prevKv?.lease === 0n) continue;
    if (kv.key.toString().startsWith(leaseRecords.under(prefix).prefix)) records.set(kv.modRevision, event);
  }
  for (const event of events) {
    const { type, kv, prevKv } = event;
    const record = kv && records.get(kv.modRevision);
    if (kv === undefined || record === undefined || record === event) continue;
    const isOfLease = prevKv
      ? prevKv.lease === record.prevKv?.lease
      : !kv.key.toString().startsWith(registryPrefix(prefix));
    if (type === EventEventType.PUT || !isOfLease) records.delete(kv.modRevision);
  }
  return new Map([...records].map(([revision, { prevKv }]) => [revision, prevKv]));
}
