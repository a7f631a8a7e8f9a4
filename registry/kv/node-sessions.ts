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
type Session = StoredRecord<SessionSettings>;

export function isEndless({ nodeChecks, serviceChecks, ttlMs }: SessionSettings): boolean {
  return ttlMs === 0 && nodeChecks.length + serviceChecks.length === 0;
}

/** For a node that has been removed. Agents then free the locks, with their delays. */
export async function endSessionsOf(access: SessionAccess, node: string): Promise<void> {
  for (const { lease } of await endlessSessions(access, node)) await revoke(access, lease);
}

/**
 * Gives the sessions of a node that has left a short lease, and those of one that is back an endless one again. The
 * locks follow their session, also if an earlier call has failed in between.
 */
export async function moveSessionsOf(access: SessionAccess, node: string, hasLeft: boolean): Promise<void> {
  for (const session of await endlessSessions(access, node)) {
    const isMoved = (session.record.hasLeft === true) === hasLeft;
    const lease = isMoved ? session.lease : await moveSession(access, session, hasLeft);
    if (lease === undefined) continue;
    const locks = (await lockRecords.list(access, { below: `${idOf(session)}/` })).filter((it) => it.lease !== lease);
    const isOfSession = hasLease(session.key, lease);
    await sendAll(
      access,
      locks.map((lock) => onlyIf([isOfSession, hasLease(lock.key, lock.lease)], put(lock.key, lock.value, lease))),
    );
    if (!isMoved) await revoke(access, session.lease);
  }
}

/** Resolves with the new lease; undefined if the session has ended, or another process has moved it. */
async function moveSession(access: SessionAccess, session: Session, hasLeft: boolean): Promise<bigint | undefined> {
  const [key, moved] = [keyBytes(sessionKey(idOf(session))), sessionRecords.format({ ...session.record, hasLeft })];
  const ttl = (hasLeft ? agentSessionTtlMs : endlessTtlMs) / 1000;
  const { id: lease } = await access.service.leaseGrant(LeaseGrantRequest.create({ ttl }), access.call());
  const [response] = await sendAll(access, [
    onlyIf([hasLease(key, session.lease)], put(key, moved, lease), put(session.key, moved, lease)),
  ]);
  if (response!.responseTxn!.succeeded) return lease;
  await revoke(access, lease);
  return undefined;
}

function idOf({ key }: Session): string {
  return key.toString('latin1').split('/').at(-1)!;
}

async function revoke({ call, service }: SessionAccess, id: bigint): Promise<void> {
  await unless(['leaseNotFound'], () => service.leaseRevoke(LeaseRevokeRequest.create({ id }), call()));
}

async function endlessSessions(store: SessionAccess, node: string): Promise<Session[]> {
  const sessions = await nodeSessionRecords.list(store, { below: `${node}/` });
  return sessions.filter(({ lease, record }) => lease !== 0n && isEndless(record));
}
