// Gives a joined host its user and role, the right to each service that it asks for, and takes away what an
// earlier token gave. They are the same that `rollcall auth setup` would make.
// access/identity/host-rights.ts decides.

import { agentUser, guardAccess, type WantedAccess } from '../../access/etcd-roles/wanted-access.ts';
import { notRecorded } from '../../access/identity/admit-host.ts';
import type { Received } from '../../access/identity/host-case.ts';
import {
  afterGrant,
  allowsGuarded,
  dueAccess,
  excessIn,
  guardedIn,
  servicesIn,
} from '../../access/identity/host-rights.ts';
import { changeRecords } from '../../access/join/end-access.ts';
import type { JoinStore } from '../../access/join/join-store.ts';
import type { HostRecord } from '../../access/trust/join-records.ts';
import { allowsService, hostRecordKey, removalKey, serviceNamesLimit } from '../../access/trust/join-records.ts';
import type { RightsAnswer, RightsRequest } from '../../access/trust/join-routes.ts';
import { JoinRefused } from '../../access/trust/join-routes.ts';
import type { KeyRange } from '../../common/client/prefix-range.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { Permission } from '../../common/wire/api/generated/messages.ts';
import { drainedKey } from '../../registry/model/drained-instances.ts';
import { instancePrefix } from '../../registry/model/instance-slot.ts';
import { isSyncNode } from '../../registry/model/node-name.ts';
import { syncServicesMax } from '../../registry/model/sync-records.ts';

const hostServicesMax = serviceNamesLimit.max + serviceNamesLimit.reserve;

export interface RoleParts {
  readonly store: JoinStore;
  readonly clock: Clock;
  readonly foreignPrefixes: readonly string[];
}

export async function settleRole(parts: RoleParts, node: string, host: HostRecord): Promise<void> {
  const { store } = parts;
  const role = host.formerRights === undefined ? [] : ((await store.permissionsOf(agentUser(node))) ?? []);
  const { keys, permissions } = excessIn(role, node, host);
  // Before, because only the rights show a repeated attempt what is left. After, because the host may still write.
  await store.deleteAll(keys);
  await store.revoke(agentUser(node), role.length, permissions);
  await store.deleteAll(keys);
  await grant(parts, node, host, dueAccess(node, host, [], parts.foreignPrefixes));
}

export async function grantServices(
  parts: RoleParts,
  { guarded, key, node, services }: Received<RightsRequest>,
): Promise<RightsAnswer> {
  const { store } = parts;
  const records = await store.read([hostRecordKey(node), removalKey(node)]);
  const host = records.hosts.get(node);
  if (host?.key !== key) throw notRecorded(records, node, key);
  const role = (await store.permissionsOf(agentUser(node))) ?? [];
  if (guarded !== undefined) return grantGuarded(parts, { node, host, role }, guarded);
  const granted = servicesIn(role, node);
  const wanted = services.filter((service) => allowsService(host, service));
  await makeRoom(store, node, { granted, wanted });
  await grant(parts, node, host, dueAccess(node, host, wanted, parts.foreignPrefixes));
  // An operator may have granted more than the token allows.
  const refused = services.filter((service) => !wanted.includes(service) && !granted.includes(service));
  return { refused, allowed: host.services };
}

/** At the limit, it first takes back the permissions under which the host has no record. */
async function grantGuarded(
  parts: RoleParts,
  { host, node, role }: { readonly node: string; readonly host: HostRecord; readonly role: readonly Permission[] },
  names: readonly string[],
): Promise<RightsAnswer> {
  const { store } = parts;
  if (host.delegate !== undefined || isSyncNode(node)) throw new JoinRefused('only a host can take part in intentions');
  const granted = servicesIn(role, node);
  const wanted = names.filter((name) => allowsGuarded(host, granted, name));
  const others = guardedIn(role).filter(({ name }) => !wanted.includes(name));
  if (others.length > hostServicesMax) {
    const used = await Promise.all(others.map(({ range }) => store.has(range)));
    const unused = others.flatMap(({ range }, index) => (used[index] ? [] : range));
    await store.revoke(agentUser(node), role.length, unused);
    await store.deleteAll(unused);
    if (others.length - unused.length > hostServicesMax) {
      throw new JoinRefused(`a host can have at most ${hostServicesMax} callers and guarded services`);
    }
  }
  await grant(parts, node, host, guardAccess(node, wanted));
  return { refused: names.filter((name) => !wanted.includes(name)), allowed: host.services };
}

/** Users and roles have no transactions, so this looks afterwards whether the host still had these rights. */
async function grant({ clock, store }: RoleParts, node: string, host: HostRecord, access: WantedAccess): Promise<void> {
  if (!(await store.grant(access))) return;
  await changeRecords(store, [hostRecordKey(node), removalKey(node)], (records) =>
    afterGrant(records, node, host, clock.wallMs()),
  );
}

/** At the limit, takes back the rights to the services that the host does not run any more. */
async function makeRoom(
  store: JoinStore,
  node: string,
  { granted, wanted }: Record<'granted' | 'wanted', readonly string[]>,
): Promise<void> {
  const servicesMax = isSyncNode(node) ? syncServicesMax : hostServicesMax;
  const all = new Set([...granted, ...wanted]);
  if (all.size <= servicesMax) return;
  const isUsed = async (service: string): Promise<boolean> =>
    wanted.includes(service) || store.has(prefixRange(instancePrefix(service, node)));
  const used = await Promise.all(granted.map(isUsed));
  const unused = granted.filter((_, index) => !used[index]);
  const rangesOf = (service: string): KeyRange[] =>
    [instancePrefix(service, node), drainedKey(service, `${node}~`)].map((prefix) => prefixRange(prefix));
  await store.revoke(agentUser(node), granted.flatMap(rangesOf).length, unused.flatMap(rangesOf));
  // It may have written one in the meantime, and only its role says where its instances are.
  await store.deleteAll(unused.map((service) => prefixRange(instancePrefix(service, node))));
  if (all.size - unused.length > servicesMax)
    throw new JoinRefused(`a host that has joined can run at most ${servicesMax} services`);
}
