// A record for each lease that has instances: who holds it, and for how long it lives. The record
// belongs to the lease, and that is its purpose: if the lease expires, record and instances vanish
// in the same revision. A deregistration deletes instances alone, and a process that gives up its
// lease deletes the record first. So every reader can distinguish silence from a goodbye, on any
// etcd. Agents of version 0.1 write no record, so their instances count as deregistered.

import * as v from 'valibot';
import * as field from '../../../common/records/fields.ts';
import { type RecordOf, storeWithin } from '../../../common/records/record-keys.ts';
import type { Service } from '../../../common/wire/api/generated/service.ts';
import { declareRecord, defaultPrefix } from '../declaration.ts';
import { withLease } from '../lifetimes.ts';
import { syncHolder } from '../sync/sync-records.ts';

/** The `holder` of an agent's lease. */
export const agentHolder = 'agent';

/** The record of a lease that has instances. */
export const leaseRecords = declareRecord({
  key: 'registry/leases/NODE~LEASE',
  description: 'who holds a lease; `"isComplete":true` once an agent has registered everything under it',
  writers: ['agent', 'sync'],
  lifetime: withLease,
  schema: v.object({
    node: v.string(),
    /** `agent`, `run`, `register` or `sync`. */
    holder: field.string,
    ttlSeconds: v.pipe(v.number(), v.gtValue(0)),
    /** When the lease was granted, in ms since the epoch. */
    since: field.number,
    /** Its instances are dropped as soon as it expires. */
    dropExpired: field.optionalFlag,
    /** A client has said that its host is gone for good, so the expiry is no failure. */
    hasLeft: field.optionalFlag,
    /** The address of its node. */
    address: field.optionalString,
    /** The whole name of the machine, of which the node may have only the first label. */
    hostName: field.optionalString,
    /** Identifies the process to others on the same machine. */
    process: field.optionalString,
    release: field.optionalString,
    /** The `DataHome.id` of the process, which tells a machine from its copy. No agent before version 0.7 says so. */
    home: field.optionalString,
    /** See `HostState.mayBeCopy`. */
    mayBeCopy: field.optionalFlag,
    /**
     * The agent has registered all its instances under this lease, so the holds from its older leases
     * can end. No agent before version 0.3 says so.
     */
    isComplete: field.optionalFlag,
  }),
  unreadable: 'absent',
});
export type LeaseRecord = RecordOf<typeof leaseRecords>;

/** Where the holder of a lease runs. Only agents say so. */
export type HolderHost = Pick<LeaseRecord, 'address' | 'hostName' | 'process' | 'home' | 'mayBeCopy'>;

/** `/rollcall/registry/leases/host-a~694d8f0a`. The node comes first, for permissions. */
export function leaseRecordKey(node: string, leaseId: bigint, prefix: string = defaultPrefix): string {
  return `${leaseRecordsOf(node, prefix)}${leaseId.toString(16)}`;
}

/** The prefix of the records of a node's leases. */
export function leaseRecordsOf(node: string, prefix: string = defaultPrefix): string {
  return `${leaseRecords.under(prefix).prefix}${node}~`;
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
 * Writes the record of a lease. Never rejects: without the record, instances are merely dropped as soon as the lease
 * expires, and the registration that follows reports a cluster that is unavailable.
 */
export async function announceLease(service: Service, leaseId: bigint, record: LeaseRecord): Promise<void> {
  const name = leaseRecords.nameOf(leaseRecordKey(record.node, leaseId));
  await leaseRecords.put(storeWithin(service, timeoutMs), name, record, leaseId).catch(() => {});
}

/**
 * Deletes the record before its lease is revoked, so that the instances count as deregistered and not as silent.
 * Never rejects: the revocation that follows reports a cluster that is unavailable.
 */
export async function sayGoodbye(service: Service, node: string, leaseId: bigint): Promise<void> {
  const name = leaseRecords.nameOf(leaseRecordKey(node, leaseId));
  await leaseRecords.delete(storeWithin(service, timeoutMs), name).catch(() => {});
}

/** By node; undefined for an agent that does not tell. After an upgrade, the lease of the last agent may still be there. */
export function agentReleases(leases: readonly LeaseRecord[]): ReadonlyMap<string, string | undefined> {
  const agents = leases.filter(({ holder }) => holder === 'agent').sort((a, b) => a.since - b.since);
  return new Map(agents.map(({ node, release }) => [node, release]));
}
