// A record for each lease that has instances: who holds it, and for how long it lives. The record
// belongs to the lease, and that is its purpose: if the lease expires, record and instances vanish
// in the same revision. A deregistration deletes instances alone, and a process that gives up its
// lease deletes the record first. So every reader can distinguish silence from a goodbye, on any
// etcd. Agents of version 0.1 write no record, so their instances count as deregistered.

import { outgoingCall } from '../../../common/client/outgoing-call.ts';
import { DeleteRangeRequest, PutRequest } from '../../../common/wire/api/generated/messages.ts';
import type { Service } from '../../../common/wire/api/generated/service.ts';
import { defaultPrefix, leasesPrefix } from '../key-kinds.ts';
import { parseFields } from '../stored-json.ts';
import { syncHolder } from '../sync/sync-records.ts';

/** The `holder` of an agent's lease. */
export const agentHolder = 'agent';

/** Where the holder of a lease runs, and in which release. Only agents say so, and none before version 0.3. */
export interface HolderPlace {
  /** The address of its node. */
  readonly address?: string | undefined;
  /** The whole name of the machine, of which the node may have only the first label. */
  readonly hostName?: string | undefined;
  /** Identifies the process to others on the same machine. */
  readonly process?: string | undefined;
  readonly release?: string | undefined;
  /** The `DataHome.id` of the process, which tells a machine from its copy. No agent before version 0.7 says so. */
  readonly home?: string | undefined;
  /** See `HostState.mayBeCopy`. */
  readonly mayBeCopy?: boolean | undefined;
}

export interface LeaseRecord extends HolderPlace {
  readonly node: string;
  /** `agent`, `run` or `register`. */
  readonly holder: string;
  readonly ttlSeconds: number;
  /** When the lease was granted, in ms since the epoch. */
  readonly since: number;
  /** Its instances are dropped as soon as it expires. */
  readonly dropExpired?: boolean | undefined;
  /** A client has said that its host is gone for good, so the expiry is no failure. */
  readonly hasLeft?: boolean | undefined;
  /**
   * The agent has registered all its instances under this lease, so the holds from its older leases
   * can end. No agent before version 0.3 says so.
   */
  readonly isComplete?: boolean | undefined;
}

/** `/rollcall/registry/leases/host-a~694d8f0a`. The node comes first, for permissions. */
export function leaseRecordKey(node: string, leaseId: bigint, prefix: string = defaultPrefix): string {
  return `${leaseRecordsOf(node, prefix)}${leaseId.toString(16)}`;
}

/** The prefix of the records of a node's leases. */
export function leaseRecordsOf(node: string, prefix: string = defaultPrefix): string {
  return `${leasesPrefix(prefix)}${node}~`;
}

export function formatLeaseRecord(record: LeaseRecord): string {
  const { node, holder, ttlSeconds, since, dropExpired, hasLeft, isComplete, ...place } = record;
  return JSON.stringify({
    node,
    holder,
    ttlSeconds,
    since,
    ...(dropExpired ? { dropExpired } : {}),
    ...(hasLeft ? { hasLeft } : {}),
    ...placeIn(place),
    ...(isComplete ? { isComplete } : {}),
  });
}

function placeIn(place: Partial<Record<keyof HolderPlace, unknown>>): HolderPlace {
  const { address, home, hostName, mayBeCopy, process, release } = place;
  const texts = Object.entries({ address, hostName, process, release, home }).filter(
    ([, it]) => typeof it === 'string',
  );
  return { ...Object.fromEntries(texts), ...(mayBeCopy === true && { mayBeCopy }) };
}

/** Undefined if the value is not a record. */
export function parseLeaseRecord(value: Buffer): LeaseRecord | undefined {
  const { node, holder, ttlSeconds, since, dropExpired, hasLeft, isComplete, ...place } = parseFields(value);
  if (typeof node !== 'string' || typeof ttlSeconds !== 'number' || !(ttlSeconds > 0)) return undefined;
  return {
    node,
    ttlSeconds,
    holder: typeof holder === 'string' ? holder : '',
    since: typeof since === 'number' ? since : 0,
    ...(dropExpired === true ? { dropExpired } : {}),
    ...(hasLeft === true ? { hasLeft } : {}),
    ...placeIn(place),
    ...(isComplete === true ? { isComplete } : {}),
  };
}

const names: Readonly<Record<string, string>> = {
  run: 'rollcall run',
  register: 'rollcall service register',
};

/** The holder of a lease in words, for the journal: `agent on host-a`. */
export function holderText({ holder, node }: Pick<LeaseRecord, 'holder' | 'node'>): string {
  if (holder === syncHolder) return node;
  return `${names[holder] ?? (holder || 'a process')} on ${node}`;
}

const timeoutMs = 1_000;

/**
 * Writes and deletes the record of a lease (lease-record.ts) for processes that hold one. Neither call rejects:
 * without the record, instances are merely dropped as soon as the lease expires.
 */
export async function announceLease(service: Service, leaseId: bigint, record: LeaseRecord): Promise<void> {
  const key = Buffer.from(leaseRecordKey(record.node, leaseId));
  const value = Buffer.from(formatLeaseRecord(record));
  try {
    await service.put(PutRequest.create({ key, value, lease: leaseId }), outgoingCall({ timeoutMs }));
  } catch {
    // The registration that follows reports a cluster that is unavailable.
  }
}

/**
 * Must come before the lease is revoked: without its record, its instances count as deregistered
 * and not as silent.
 */
export async function sayGoodbye(service: Service, node: string, leaseId: bigint): Promise<void> {
  const key = Buffer.from(leaseRecordKey(node, leaseId));
  try {
    await service.deleteRange(DeleteRangeRequest.create({ key }), outgoingCall({ timeoutMs }));
  } catch {
    // The revocation that follows reports a cluster that is unavailable.
  }
}
