// Ends those sessions of a node that have neither a TTL nor a check. Nothing else would end them, and as in
// Consul, no session outlives its node. agent/kv/DESIGN.md has the rules.

import { eachKey } from '../../common/client/pages.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import type { Call } from '../../common/wire/api/call.ts';
import { unless } from '../../common/wire/api/errors.ts';
import { type KeyValue, LeaseGrantRequest, LeaseRevokeRequest } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { hasLease, onlyIf, put } from '../../common/wire/api/txn.ts';
import { keyBytes, nodeSessionsPrefix, sessionKey, sessionLocksPrefix } from '../records/kv/kv-layout.ts';
import { listOf, parseFields } from '../records/stored-json.ts';
import { sendAll } from './kept-store.ts';

/** A session whose owner is the agent of its node outlives a restart of that agent. */
export const agentSessionTtlMs = 30_000;
/** Ten years, for sessions that only their clients or the end of their node end. */
export const endlessTtlMs: number = 10 * 365 * 86_400_000;

interface SessionAccess {
  readonly service: Pick<Service, 'leaseGrant' | 'leaseRevoke' | 'range' | 'txn'>;
  readonly call: () => Call;
}

export function isEndless(session: Partial<Record<'nodeChecks' | 'serviceChecks' | 'ttlMs', unknown>>): boolean {
  return session.ttlMs === 0 && [session.nodeChecks, session.serviceChecks].every((it) => listOf(it, 1).length === 0);
}

/** For a node that has been removed. Agents then free the locks, with their delays. */
export async function endSessionsOf(access: SessionAccess, node: string): Promise<void> {
  for (const { lease } of await endlessSessions(access, node)) await revoke(access, lease);
}

/** Gives the sessions of a node that has left a short lease, and those of one that is back an endless one again. */
export async function moveSessionsOf(access: SessionAccess, node: string, hasLeft: boolean): Promise<void> {
  const { call, service } = access;
  for (const { key: ofNode, lease: old, value } of await endlessSessions(access, node)) {
    const fields = parseFields(value);
    if ((fields.hasLeft === true) === hasLeft) continue;
    const id = ofNode.toString('latin1').split('/').at(-1)!;
    const [key, moved] = [keyBytes(sessionKey(id)), JSON.stringify({ ...fields, hasLeft: hasLeft || undefined })];
    const ttl = (hasLeft ? agentSessionTtlMs : endlessTtlMs) / 1000;
    const { id: lease } = await service.leaseGrant(LeaseGrantRequest.create({ ttl }), call());
    const [response] = await sendAll(access, [
      onlyIf([hasLease(key, old)], put(key, moved, lease), put(ofNode, moved, lease)),
    ]);
    const isMoved = response!.responseTxn!.succeeded;
    const locks = isMoved ? await rowsBelow(access, sessionLocksPrefix(id)) : [];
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

async function endlessSessions(access: SessionAccess, node: string): Promise<KeyValue[]> {
  const rows = await rowsBelow(access, nodeSessionsPrefix(node));
  return rows.filter(({ lease, value }) => lease !== 0n && isEndless(parseFields(value)));
}

async function rowsBelow({ call, service }: SessionAccess, prefix: string): Promise<KeyValue[]> {
  const rows: KeyValue[] = [];
  await eachKey(
    (request) => service.range(request, call()),
    prefixRange(keyBytes(prefix)),
    (kv) => rows.push(kv),
  );
  return rows;
}
