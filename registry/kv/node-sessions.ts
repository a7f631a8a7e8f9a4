// Ends those sessions of a node that have neither a TTL nor a check. Nothing else would end them, and as in
// Consul, no session outlives its node. agent/kv/DESIGN.md has the rules.

import type { RecordStore, StoredRecord } from '../../common/records/record-keys.ts';
import { unless } from '../../common/wire/api/errors.ts';
import { LeaseGrantRequest, LeaseRevokeRequest } from '../../common/wire/api/generated/messages.ts';
import { hasLease, onlyIf, put } from '../../common/wire/api/txn.ts';
import {
  keyBytes,
  lockRecords,
  nodeSessionRecords,
  type SessionSettings,
  sessionKey,
  sessionRecords,
} from '../records/kv/kv-records.ts';
import { sendAll } from './kept-store.ts';

/** A session whose owner is the agent of its node outlives a restart of that agent. */
export const agentSessionTtlMs = 30_000;
/** Ten years, for sessions that only their clients or the end of their node end. */
export const endlessTtlMs: number = 10 * 365 * 86_400_000;

type SessionAccess = RecordStore<'leaseGrant' | 'leaseRevoke' | 'range' | 'txn'>;

export function isEndless({ nodeChecks, serviceChecks, ttlMs }: SessionSettings): boolean {
  return ttlMs === 0 && nodeChecks.length + serviceChecks.length === 0;
}

/** For a node that has been removed. Agents then free the locks, with their delays. */
export async function endSessionsOf(access: SessionAccess, node: string): Promise<void> {
  for (const { lease } of await endlessSessions(access, node)) await revoke(access, lease);
}

/** Gives the sessions of a node that has left a short lease, and those of one that is back an endless one again. */
export async function moveSessionsOf(access: SessionAccess, node: string, hasLeft: boolean): Promise<void> {
  const { call, service } = access;
  for (const { key: ofNode, lease: old, record } of await endlessSessions(access, node)) {
    if ((record.hasLeft === true) === hasLeft) continue;
    const id = ofNode.toString('latin1').split('/').at(-1)!;
    const [key, moved] = [keyBytes(sessionKey(id)), sessionRecords.format({ ...record, hasLeft })];
    const ttl = (hasLeft ? agentSessionTtlMs : endlessTtlMs) / 1000;
    const { id: lease } = await service.leaseGrant(LeaseGrantRequest.create({ ttl }), call());
    const [response] = await sendAll(access, [
      onlyIf([hasLease(key, old)], put(key, moved, lease), put(ofNode, moved, lease)),
    ]);
    const isMoved = response!.responseTxn!.succeeded;
    const locks = isMoved ? await lockRecords.list(access, { below: `${id}/` }) : [];
    await sendAll(
      access,
      locks.map((lock) => onlyIf([hasLease(lock.key, old)], put(lock.key, lock.value, lease))),
    );
    await revoke(access, isMoved ? old : lease);
  }
}

async function revoke({ call, service }: SessionAccess, id: bigint): Promise<void> {
  await unless(['leaseNotFound'], () => service.leaseRevoke(LeaseRevokeRequest.create({ id }), call()));
}

async function endlessSessions(store: SessionAccess, node: string): Promise<StoredRecord<SessionSettings>[]> {
  const sessions = await nodeSessionRecords.list(store, { below: `${node}/` });
  return sessions.filter(({ lease, record }) => lease !== 0n && isEndless(record));
}
