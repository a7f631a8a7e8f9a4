// Decides which rights a host's role gives back, so that its size follows the names in use. A right goes only if the
// host can ask for it again, and no key depends on it. server/join/role-sweeps.ts looks at the keys. Pure.

import { type KeyRange, prefixRange } from '../../common/client/prefix-range.ts';
import type { Permission } from '../../common/wire/api/generated/messages.ts';
import type { HostRecord } from '../../registry/records/access/join-records.ts';
import { drainedKey } from '../../registry/records/drains/drained-instances.ts';
import { callerKey, guardEndpointRecords } from '../../registry/records/intentions/guard-records.ts';
import { instancePrefix } from '../../registry/records/layouts/instance-slot.ts';
import { failedInstanceRecords } from '../../registry/records/leases/failed-records.ts';
import { holdRecords } from '../../registry/records/leases/held-record.ts';
import { below, only, type WantedPermission } from '../etcd-roles/wanted-access.ts';
import { allowsService } from '../trust/join-records.ts';
import { guardedIn, servicesIn } from './host-permissions.ts';

/** A role keeps this many unused rights, so that a few jobs that come back cause no work. */
export const sparePermissions = 16;

/** What a role has for one name. */
export interface NamedPermission {
  readonly kind: 'service' | 'guarded';
  readonly name: string;
}

export interface PermissionRanges {
  /** In the order in which they go. The last one shows that the role has this right. */
  readonly permissions: readonly WantedPermission[];
  /** The host could neither delete such a key nor renew its lease without the right. */
  readonly keys: readonly KeyRange[];
  /** These outlive an instance, and the removal of the host finds them by its role. */
  readonly traces: readonly KeyRange[];
}

/** All that a role has for services and for intentions. */
export function permissionsIn(role: readonly Permission[], node: string): NamedPermission[] {
  const guarded = new Set(guardedIn(role).map(({ name }) => name));
  return [
    ...servicesIn(role, node).map((name) => ({ kind: 'service', name }) as const),
    ...[...guarded].map((name) => ({ kind: 'guarded', name }) as const),
  ];
}

/** What an operator has granted stays, because the host could not get it back. */
export function isRegainable(host: HostRecord, { kind, name }: NamedPermission): boolean {
  return kind === 'guarded' || (allowsService(host, name) && host.granted?.services.includes(name) !== true);
}

export function rangesOf(node: string, { kind, name }: NamedPermission): PermissionRanges {
  if (kind === 'guarded') {
    const permissions = [only(callerKey(name, node)), below(`${guardEndpointRecords.prefix}${name}/${node}~`)];
    return { permissions, keys: permissions, traces: [] };
  }
  const [marks, instances] = [below(drainedKey(name, `${node}~`)), below(instancePrefix(name, node))];
  const kept = [holdRecords.prefix, failedInstanceRecords.prefix].map((prefix) =>
    prefixRange(`${prefix}${name}/${node}~`),
  );
  return { permissions: [marks, instances], keys: [instances], traces: [marks, ...kept] };
}

export function idOfPermission({ kind, name }: NamedPermission): string {
  return `${kind} ${name}`;
}

/**
 * A host writes a while after it has asked, so a right goes only when two looks in a row have found it unused.
 * `before` is the `waiting` of the last look. Without any waiting right, the role needs no further look.
 */
export function sweepOf(
  unused: readonly NamedPermission[],
  before: ReadonlySet<string>,
): { due: NamedPermission[]; waiting: Set<string> } {
  const due = unused.filter((right) => before.has(idOfPermission(right)));
  const young = unused.map(idOfPermission).filter((id) => !before.has(id));
  return { due, waiting: new Set(young.length > sparePermissions ? young : []) };
}

/**
 * What a request for the names `wanted` needs at the limit: `lacking` of the `candidates` must go first. A role that
 * is too large already only has to stop growing.
 */
export function roomFor(
  host: HostRecord,
  rights: readonly NamedPermission[],
  { kind, max, wanted }: Pick<NamedPermission, 'kind'> & { readonly max: number; readonly wanted: readonly string[] },
): { lacking: number; candidates: NamedPermission[] } {
  const ofKind = rights.filter((right) => right.kind === kind);
  const total = new Set([...ofKind.map(({ name }) => name), ...wanted]).size;
  const lacking = Math.max(0, total - Math.max(max, ofKind.length));
  const mayGo = (right: NamedPermission): boolean => !wanted.includes(right.name) && isRegainable(host, right);
  return { lacking, candidates: lacking === 0 ? [] : ofKind.filter(mayGo) };
}
