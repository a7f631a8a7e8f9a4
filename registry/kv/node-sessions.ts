// Ends those sessions of a node that have neither a TTL nor a check. Nothing else would end them, and as in
// Consul, no session outlives its node. agent/kv/DESIGN.md has the rules.

import { eachKey } from '../../common/client/pages.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import type { Call } from '../../common/wire/api/call.ts';
import { unless } from '../../common/wire/api/errors.ts';
import { type KeyValue, LeaseRevokeRequest } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { hasValue, onlyIf, put } from '../../common/wire/api/txn.ts';
import { keyBytes, nodeSessionsPrefix, sessionKey } from '../model/kv-layout.ts';
import { listOf, parseFields } from '../model/stored-json.ts';
import { sendAll } from './kept-store.ts';

interface SessionAccess {
  readonly service: Pick<Service, 'leaseRevoke' | 'range' | 'txn'>;
  readonly call: () => Call;
}

export function isEndless(session: Partial<Record<'nodeChecks' | 'serviceChecks' | 'ttlMs', unknown>>): boolean {
  return session.ttlMs === 0 && [session.nodeChecks, session.serviceChecks].every((it) => listOf(it, 1).length === 0);
}

/** For a node that has been removed. Agents then free the locks, with their delays. */
export async function endSessionsOf(access: SessionAccess, node: string): Promise<void> {
  const { call, service } = access;
  for (const { lease: id } of await endlessSessions(access, node)) {
    await unless(['leaseNotFound'], () => service.leaseRevoke(LeaseRevokeRequest.create({ id }), call()));
  }
}

/**
 * For a node that leaves, and may be back in a moment. If it is not, a host that reads such a session ends it.
 * A node that is back takes the marks away.
 */
export async function markSessionsOf(access: SessionAccess, node: string, hasLeft = true): Promise<void> {
  const marks = (await endlessSessions(access, node)).map(({ key: ofNode, lease, value }) => {
    const key = sessionKey(ofNode.toString('latin1').split('/').at(-1)!);
    const marked = Buffer.from(JSON.stringify({ ...parseFields(value), hasLeft: true }));
    const [before, after] = hasLeft ? [value, marked] : [marked, value];
    return onlyIf([hasValue(key, before)], put(key, after, lease));
  });
  await sendAll(access, marks);
}

async function endlessSessions({ call, service }: SessionAccess, node: string): Promise<KeyValue[]> {
  const sessions: KeyValue[] = [];
  await eachKey(
    (request) => service.range(request, call()),
    prefixRange(keyBytes(nodeSessionsPrefix(node))),
    (kv) => kv.lease !== 0n && isEndless(parseFields(kv.value)) && sessions.push(kv),
  );
  return sessions;
}
