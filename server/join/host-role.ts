// Gives a joined host its user and role, the right to each service that it asks for, and takes away what an
// earlier token gave. They are the same that `rollcall auth setup` would make.
// access/identity/host-permissions.ts and unused-permissions.ts decide.

import type { ExistingAccess } from '../../access/etcd-roles/access-plan.ts';
import { agentUser, guardAccess, type WantedAccess } from '../../access/etcd-roles/wanted-access.ts';
import { notRecorded } from '../../access/identity/admit-host.ts';
import type { Received } from '../../access/identity/host-case.ts';
import { afterGrant, allowsGuarded, dueAccess, excessIn, servicesIn } from '../../access/identity/host-permissions.ts';
import {
  type NamedPermission,
  permissionsIn,
  rangesOf,
  roomFor,
  sparePermissions,
} from '../../access/identity/unused-permissions.ts';
import { changeRecords } from '../../access/join/end-access.ts';
import type { JoinStore } from '../../access/join/join-store.ts';
import { allowsService, serviceNamesLimit } from '../../access/trust/join-records.ts';
import { JoinRefused, type PermissionsAnswer, type PermissionsRequest } from '../../access/trust/join-routes.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { Permission } from '../../common/wire/api/generated/messages.ts';
import { type HostRecord, hostRecords, removalRecords } from '../../registry/records/access/join-records.ts';
import { isSyncNode } from '../../registry/records/names/node-name.ts';
import { syncServicesMax } from '../../registry/records/sync/sync-records.ts';

const hostServicesMax = serviceNamesLimit.max + serviceNamesLimit.reserve;
/** So many rights are checked, revoked and checked again together. */
export const rightsPerStep = 32;

export interface RoleParts {
  readonly store: JoinStore;
  readonly clock: Clock;
  readonly foreignPrefixes: readonly string[];
  /** Is told of a role that may have rights to give back. */
  readonly onLargeRole: (node: string) => void;
}

/** A host, and what its role has. */
export interface HostRole {
  readonly node: string;
  readonly host: HostRecord;
  readonly role: readonly Permission[];
}

export async function settleRole(parts: RoleParts, node: string, host: HostRecord): Promise<void> {
  const { store } = parts;
  const role = host.formerRights === undefined ? [] : ((await store.permissionsOf(agentUser(node))) ?? []);
  const { keys, permissions } = excessIn(role, node, host);
  // Before, because only the rights show a repeated attempt what is left. After, because the host may still write.
  await store.deleteAll(keys);
  await store.revoke(agentUser(node), role.length, permissions);
  await store.deleteAll(keys);
  const due = dueAccess(node, host, [], parts.foreignPrefixes);
  const existing = await store.accessOf(due);
  if (permissionsIn(existing.roles.get(agentUser(node)) ?? [], node).length > sparePermissions) parts.onLargeRole(node);
  await grant(parts, { node, host }, due, existing);
}

/**
 * Gives the roles of these hosts what a newer release has added, without a request of theirs. It takes each
 * name out of `nodes` when that is done, so a call after a failure goes on there.
 */
export async function updateRoles(parts: RoleParts, nodes: Set<string>): Promise<void> {
  for (const node of nodes) {
    const host = (await parts.store.read([hostRecords.key(node)])).hosts.get(node);
    // The leader settles a role whose token has changed.
    if (host !== undefined && host.formerRights === undefined)
      await grant(parts, { node, host }, dueAccess(node, host, [], parts.foreignPrefixes));
    nodes.delete(node);
  }
}

export async function grantServices(
  parts: RoleParts,
  { guarded, key, node, services }: Received<PermissionsRequest>,
): Promise<PermissionsAnswer> {
  const { store } = parts;
  const name = agentUser(node);
  // Together, so that they share one round of the leader.
  const [records, existing] = await Promise.all([
    store.read([hostRecords.key(node), removalRecords.key(node)]),
    store.accessOf({ roles: new Map([[name, []]]), users: [{ name, role: name }] }),
  ]);
  const host = records.hosts.get(node);
  if (host?.key !== key) throw notRecorded(records, node, key);
  if (guarded !== undefined && (host.delegate !== undefined || isSyncNode(node)))
    throw new JoinRefused('only a host can take part in intentions');
  const role = existing.roles.get(agentUser(node)) ?? [];
  const granted = servicesIn(role, node);
  const wanted =
    guarded?.filter((name) => allowsGuarded(host, granted, name)) ??
    services.filter((service) => allowsService(host, service));
  await makeRoom(parts, { node, host, role }, guarded === undefined ? 'service' : 'guarded', wanted);
  const due = guarded === undefined ? dueAccess(node, host, wanted, parts.foreignPrefixes) : guardAccess(node, wanted);
  await grant(parts, { node, host }, due, existing);
  // An operator may have granted more than the token allows.
  const isRefused = (name: string): boolean =>
    !wanted.includes(name) && (guarded !== undefined || !granted.includes(name));
  return { refused: (guarded ?? services).filter(isRefused), allowed: host.services };
}

/** Users and roles have no transactions, so this looks afterwards whether the host still had these rights. */
async function grant(
  { clock, store }: RoleParts,
  { host, node }: Omit<HostRole, 'role'>,
  access: WantedAccess,
  existing?: ExistingAccess,
): Promise<void> {
  if (!(await store.grantBeyond(existing ?? (await store.accessOf(access)), access))) return;
  await changeRecords(store, [hostRecords.key(node), removalRecords.key(node)], (records) =>
    afterGrant(records, node, host, clock.wallMs()),
  );
}

/** At the limit, takes back only as many unused rights as this request needs. role-sweeps.ts does the rest. */
async function makeRoom(
  parts: RoleParts,
  holder: HostRole,
  kind: NamedPermission['kind'],
  wanted: readonly string[],
): Promise<void> {
  const { host, node, role } = holder;
  const rights = permissionsIn(role, node);
  const others = rights.filter((right) => right.kind !== kind || !wanted.includes(right.name));
  if (others.length > sparePermissions) parts.onLargeRole(node);
  const max = isSyncNode(node) ? syncServicesMax : hostServicesMax;
  let { candidates, lacking } = roomFor(host, rights, { kind, max, wanted });
  for (let start = 0; lacking > 0 && start < candidates.length; start += rightsPerStep) {
    const unused = await without(parts, node, candidates.slice(start, start + rightsPerStep), 'keys');
    const taken = unused.slice(0, lacking);
    await revokeRights(parts, holder, taken);
    await restoreUsed(parts, holder, taken);
    lacking -= taken.length;
  }
  if (lacking === 0) return;
  throw new JoinRefused(
    kind === 'service'
      ? `a host that has joined can run at most ${max} services`
      : `a host can have at most ${max} callers and guarded services`,
  );
}

/** Those of the rights for which the store has no such key. */
export async function without(
  { store }: RoleParts,
  node: string,
  rights: readonly NamedPermission[],
  which: 'keys' | 'traces',
): Promise<NamedPermission[]> {
  const found = await store.haveKeys(rights.map((right) => rangesOf(node, right)[which]));
  return rights.filter((_, index) => !found[index]);
}

/** `restoreUsed` must follow. */
export function revokeRights(
  { store }: RoleParts,
  { node, role }: HostRole,
  rights: readonly NamedPermission[],
): Promise<void> {
  const permissions = rights.flatMap((right) => rangesOf(node, right).permissions);
  return store.revoke(agentUser(node), role.length, permissions);
}

/** The host may have used a right just before it went. It gets that one back, so its instance stays. */
export async function restoreUsed(
  parts: RoleParts,
  holder: HostRole,
  revoked: readonly NamedPermission[],
): Promise<void> {
  const { node } = holder;
  const unused = await without(parts, node, revoked, 'keys');
  const permissions = revoked.flatMap((right) => (unused.includes(right) ? [] : rangesOf(node, right).permissions));
  if (permissions.length > 0)
    await grant(parts, holder, { roles: new Map([[agentUser(node), permissions]]), users: [] });
}
