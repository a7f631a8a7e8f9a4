// Decides what the role of a joined host has: the rights of its last token, and what an operator has
// granted. A role does not say where a permission came from, so the record keeps the two apart whenever
// the token changes. Pure.

import { type KeyRange, prefixRange } from '../../common/client/prefix-range.ts';
import type { Permission } from '../../common/wire/api/generated/messages.ts';
import {
  type HostPermissions,
  type HostRecord,
  hostRecords,
  removalRecords,
  type SharedPermissions,
} from '../../registry/records/access/join-records.ts';
import { instancePrefix } from '../../registry/records/layouts/instance-slot.ts';
import { parseKey } from '../../registry/records/layouts/key-layout.ts';
import { labelOfService } from '../../registry/records/names/dns-label.ts';
import { isSyncNode } from '../../registry/records/names/node-name.ts';
import { kindOf } from '../../registry/records/record-kinds.ts';
import { copiedQueriesPrefix } from '../../registry/records/routing/prepared-query.ts';
import { agentUser, joinedHostAccess, linkAccess, type WantedAccess } from '../etcd-roles/wanted-access.ts';
import { allowsService } from '../trust/join-records.ts';
import type { Change, KnownRecords } from './known-records.ts';

export const noPermissions: HostPermissions = { services: [], kv: false };
const flags = ['kv', 'acl', 'queries'] as const;

/** What `combined` keeps of the services. Beyond it, the oldest can no longer be told from grants. */
const patternsMax = 1_000;

export function permissionsOf({ services, kv, acl, queries }: HostPermissions): HostPermissions {
  return { services, kv, acl, queries };
}

export function combined(...all: readonly (HostPermissions | undefined)[]): HostPermissions {
  const has = (flag: keyof SharedPermissions): boolean => all.some((rights) => rights?.[flag] === true);
  const services = [...new Set(all.flatMap((rights) => rights?.services ?? []))].slice(-patternsMax);
  return { services, kv: has('kv'), acl: has('acl'), queries: has('queries') };
}

/** The services whose instances a role lets this node write. */
export function servicesIn(role: readonly Permission[], node: string): string[] {
  return role.flatMap(({ key }) => {
    const parsed = parseKey(key.toString());
    return parsed.kind === 'instance' && parsed.id === `${node}~` ? parsed.service : [];
  });
}

/** The permissions of a role for the records of intentions, each with the name of its caller or service. */
export function guardedIn(role: readonly Permission[]): { readonly name: string; readonly range: KeyRange }[] {
  return role.flatMap(({ key, rangeEnd }) => {
    const kind = kindOf(key.toString());
    const [name = '', own] = key.toString().slice(kind?.prefix.length).split('/');
    return kind?.writers.includes('guard') && own ? { name, range: { key, rangeEnd } } : [];
  });
}

/** A host may be a caller under each name under which it may register. */
export function allowsGuarded(host: HostPermissions, granted: readonly string[], label: string): boolean {
  return allowsService(host, label) || granted.some((service) => labelOfService(service) === label);
}

/** What an operator has granted to this host, and has not taken back. */
export function grantedIn(role: readonly Permission[], node: string, host: HostRecord): HostPermissions {
  const { granted = noPermissions } = host;
  const ofTokens = combined(host.formerRights, host);
  const present = new Set(role.map(idOf));
  const basic = new Set(rangesOf(node, noPermissions).map(idOf));
  const has = (flag: keyof SharedPermissions): boolean => {
    // A role from an earlier release may have only the first permission of a right.
    const first = rangesOf(node, { ...noPermissions, [flag]: true }).find((each) => !basic.has(idOf(each)));
    return first !== undefined && present.has(idOf(first));
  };
  const services = servicesIn(role, node).filter(
    (name) => granted.services.includes(name) || !allowsService(ofTokens, name),
  );
  const [kv = false, acl, queries] = flags.map((flag) => has(flag) && (granted[flag] === true || !ofTokens[flag]));
  // Until the role is settled, it may lack what was granted under the last name.
  return combined({ services, kv, acl, queries }, host.formerRights && granted);
}

/** What the role must have. The right to a service of the token is added when the host asks for it. */
export function dueAccess(
  node: string,
  host: HostRecord,
  services: readonly string[],
  foreignPrefixes: readonly string[],
): WantedAccess {
  if (host.delegate !== undefined) return linkAccess(node);
  const granted = host.formerRights && host.granted;
  return joinedHostAccess(node, [...services, ...(granted?.services ?? [])], {
    ...combined(host, granted),
    foreignPrefixes,
  });
}

/** The permissions that the role has only because of an earlier token, and the keys that go with them. */
export function excessIn(
  role: readonly Permission[],
  node: string,
  host: HostRecord,
): { permissions: KeyRange[]; keys: KeyRange[] } {
  const { formerRights, granted = noPermissions } = host;
  if (formerRights === undefined) return { permissions: [], keys: [] };
  const all = servicesIn(role, node);
  const kept = all.filter((name) => allowsService(host, name) || granted.services.includes(name));
  const lost = all.filter((name) => allowsService(formerRights, name) && !kept.includes(name));
  const due = combined(host, granted);
  const allowed = new Set(rangesOf(node, { ...due, services: kept }).map(idOf));
  const former = new Set(rangesOf(node, { ...formerRights, services: lost }).map(idOf));
  const permissions = role.filter((each) => former.has(idOf(each)) && !allowed.has(idOf(each)));
  // A single key that its owner may not write would keep it from renewing its lease.
  const copies = isSyncNode(node) && !due.queries && permissions.length > 0 ? [copiedQueriesPrefix(node)] : [];
  const keys = [...lost.map((service) => instancePrefix(service, node)), ...copies].map((prefix) =>
    prefixRange(prefix),
  );
  const guarded = guardedIn(role).flatMap(({ name, range }) =>
    allowsGuarded(host, granted.services, name) ? [] : range,
  );
  return {
    permissions: [...permissions.map(({ key, rangeEnd }) => ({ key, rangeEnd })), ...guarded],
    keys: [...keys, ...guarded],
  };
}

/** `rights.services` are names here, not patterns. */
function rangesOf(node: string, rights: HostPermissions): readonly KeyRange[] {
  return joinedHostAccess(node, rights.services, { ...rights, foreignPrefixes: [] }).roles.get(agentUser(node))!;
}

function idOf({ key, rangeEnd }: KeyRange): string {
  return `${key.toString('hex')} ${rangeEnd.toString('hex')}`;
}

/** A grant for `served` may have arrived after that host was removed or got another token. */
export function afterGrant(records: KnownRecords, node: string, served: HostRecord, nowMs: number): Change | undefined {
  const host = records.hosts.get(node);
  if (host?.key === served.key && host.tokenId === served.tokenId) return undefined;
  if (host !== undefined) {
    const formerRights = combined(host.formerRights, served, served.granted);
    return { writes: { [hostRecords.key(node)]: { ...host, formerRights } } };
  }
  if (isSyncNode(node)) return undefined;
  const { key, cause, services } = records.removals.get(node) ?? { key: served.key, cause: 'replaced' };
  return { writes: { [removalRecords.key(node)]: { key, cause, services, atMs: nowMs } } };
}
