// Ends the access of hosts, syncs and links, and deletes what a removed host has left behind.
// ../identity/removal.ts decides; commands and core nodes share these steps, and each can be repeated.

import { retryOnConflict } from '../../common/client/conflicts.ts';
import { type KeyRange, prefixRange } from '../../common/client/prefix-range.ts';
import { isApiError, unless } from '../../common/wire/api/errors.ts';
import * as m from '../../common/wire/api/generated/messages.ts';
import { isAbsent } from '../../common/wire/api/txn.ts';
import { endSessionsOf } from '../../registry/kv/node-sessions.ts';
import {
  claimRecords,
  departureRecord,
  expulsionRecord,
  hostRecords,
  joinTokenRecords,
  type RemovalRecord,
  removalRecords,
} from '../../registry/records/access/join-records.ts';
import { endLeases } from '../etcd-roles/change-access.ts';
import { agentUser } from '../etcd-roles/wanted-access.ts';
import { guardedIn, servicesIn } from '../identity/host-permissions.ts';
import type { Change, KnownRecords } from '../identity/known-records.ts';
import { dependents, drainsOf, hostsCalled, leftBehind, removal, revocation } from '../identity/removal.ts';
import type { JoinStore } from './join-store.ts';
import { leaveEndpoints } from './left-endpoints.ts';

/** Another writer of the same record has made progress whenever one of them fails. */
const attemptsMax = 20;

/** Reads and decides again until the change is made, or none is needed. Resolves with what the decision has read. */
export function changeRecords(
  store: JoinStore,
  which: readonly (string | KeyRange)[],
  decide: (records: KnownRecords) => Change | undefined,
): Promise<KnownRecords> {
  const exhausted = (): Error => new Error('others keep changing the same records; try again');
  return retryOnConflict({ attemptsMax, exhausted }, async () => {
    const records = await store.read(which);
    const change = decide(records);
    return change === undefined || (await store.commit(records, change)) ? records : undefined;
  });
}

export interface Forgotten extends ReturnType<typeof hostsCalled> {
  /** As they were before. */
  readonly records: KnownRecords;
}

/** When it resolves, the hosts of this name have no access, and their keys are deleted. */
export async function forgetHosts(store: JoinStore, node: string, nowMs: number): Promise<Forgotten> {
  const which = [
    hostRecords.prefix,
    joinTokenRecords.prefix,
    claimRecords.prefix,
    removalRecords.prefix,
    departureRecord.key(),
  ].map((prefix) => prefixRange(prefix));
  const decide = (isFull: boolean) => (records: KnownRecords) => {
    const { meant } = hostsCalled(records, node);
    const writes = meant.flatMap((name) => Object.entries(removal(records, name, 'forgotten', nowMs)));
    // The cluster may have removed this host by itself a moment ago.
    if (!isFull && records.has(departureRecord.key()))
      writes.push([expulsionRecord.key(), {}], [departureRecord.key(), undefined]);
    // A cluster that is out of space still deletes.
    return writes.length === 0
      ? undefined
      : { writes: Object.fromEntries(writes.filter(([, record]) => !isFull || !record)) };
  };
  const records =
    (await unless(['noSpace'], () => changeRecords(store, which, decide(false)))) ??
    (await changeRecords(store, which, decide(true)));
  const { meant, others } = hostsCalled(records, node);
  // The command may have been interrupted before, and the host may have had another name.
  const unfinished = [...records.removals].flatMap(([name, { cause, isClear }]) =>
    cause === 'forgotten' && isClear !== true ? name : [],
  );
  const names = meant.length > 0 ? meant : unfinished;
  // It may have left something under a former name.
  const keys = names.map((name) => (records.hosts.get(name) ?? records.removals.get(name))!.key);
  const former = [...records.removals].flatMap(([name, { isClear, key }]) =>
    isClear !== true && keys.includes(key) ? name : [],
  );
  for (const name of new Set([...names, ...former, ...records.unclearNamesakes(node)]))
    await unless(['noSpace'], () => clearHost(store, name, { cause: 'forgotten' }));
  return { records, meant: names, others };
}

/** False if the cluster has no such token. */
export async function revokeToken(store: JoinStore, id: string, nowMs: number): Promise<boolean> {
  const which = [joinTokenRecords.key(id), hostRecords.range, removalRecords.range];
  const records = await changeRecords(store, which, (known) =>
    known.tokens.has(id) ? { writes: revocation(known, id, nowMs) } : undefined,
  ).catch((error: unknown) => {
    if (!isApiError(error, 'noSpace')) throw error;
    // A cluster that is out of space still deletes. That ends a token, but not a sync or link that has used it.
    return changeRecords(store, which, (known) => {
      if (dependents(known, id).length > 0) throw error;
      return { writes: { [joinTokenRecords.key(id)]: undefined } };
    });
  });
  return records.tokens.has(id);
}

/**
 * Deletes the user, the keys and the role of a host that has lost its name, in this order: without its user it
 * can write no more, and its role says where its instances are. It stops if a successor has the name.
 * `cause` is for a removal that could not be recorded. `isFinal` ends the removal.
 */
export async function clearHost(
  store: JoinStore,
  node: string,
  { cause: given, isFinal = false }: Partial<Pick<RemovalRecord, 'cause' | 'isFinal'>> = {},
): Promise<void> {
  const { call, service } = store;
  const [name, key] = [agentUser(node), removalRecords.key(node)];
  // Before the records: a user that exists while the name is still free is not that of a successor.
  const [roles, role] = await Promise.all([store.rolesOf(name), store.permissionsOf(name)]);
  const records = await store.read([key, hostRecords.key(node)]);
  const removed = records.removals.get(node);
  const cause = removed?.cause ?? given;
  if (cause === undefined || records.hosts.has(node)) return;
  if (roles !== undefined)
    await unless(['userNotFound'], () => service.userDelete(m.AuthUserDeleteRequest.create({ name }), call()));
  const guarded = guardedIn(role ?? []).map((each) => each.name);
  const services = [...new Set([...(removed?.services ?? []), ...guarded, ...servicesIn(role ?? [], node)])];
  if (cause !== 'renamed') await unless(['noSpace'], () => leaveEndpoints(store, node, guarded));
  // Seconds after the instances, so that no reader has one of them without its mark.
  const drains = isFinal && removed?.hasMovedDrains ? drainsOf(node, services) : [];
  if (!(await store.deleteAll([...leftBehind(node, services, cause), ...drains], [isAbsent(hostRecords.key(node))])))
    return;
  await endLeases(service, node, call);
  if (cause !== 'renamed') await endSessionsOf(store, node);
  if (role !== undefined)
    await unless(['roleNotFound'], () => service.roleDelete(m.AuthRoleDeleteRequest.create({ role: name }), call()));
  if (removed === undefined) return;
  const last = cause === 'forgotten' ? { ...removed, services: [], isClear: true, isFinal } : undefined;
  const writes = isFinal ? { [key]: last } : { [key]: { ...removed, services, isClear: true } };
  await store.commit(records, { writes });
}
