// The permissions of a user or of a link, as the rules by which access/acl/access.ts decides. Pure.

import type { Need, Rules } from '../../access/acl/rights.ts';
import { peopleAccess, viewedPrefixes } from '../../access/etcd-roles/people-roles.ts';
import type { WantedAccess } from '../../access/etcd-roles/wanted-access.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import { type Permission, PermissionType } from '../../common/wire/api/generated/messages.ts';
import type { SignInRecord } from '../../registry/records/access/sign-in-records.ts';
import { joinPrefix } from '../../registry/records/declaration.ts';
import { entryName, scopeOf } from '../../registry/records/key-owner.ts';
import { kvRecords } from '../../registry/records/kv/kv-records.ts';
import { ownPrefixes, recordKinds } from '../../registry/records/record-kinds.ts';
import { subscriptionRecords } from '../../registry/records/reports/proxy-reports.ts';
import { coveredBy, type UserRanges } from '../auth/user-ranges.ts';
import { type KeyRange, keyBytes, keyRange } from '../mvcc/key-range.ts';

type LinkRights = Pick<SignInRecord, 'mayWrite' | 'roles'>;

const usersKeys = [rangeBelow(kvRecords.prefix), ...rangesOutside(ownPrefixes)];

export function rulesOf(ranges: UserRanges): Rules {
  const isViewer = ranges.isRoot || viewedPrefixes.every((prefix) => ranges.read.covers(rangeBelow(prefix)));
  const allows = ({ isAny, kind, level, stored }: Need): boolean => {
    const covered = ranges[(stored?.level ?? level) === 'write' ? 'write' : 'read'];
    if (stored?.below === 'all') return covered.covers(rangeBelow(stored.key));
    if (stored?.below === 'any') return covered.overlaps(rangeBelow(stored.key));
    if (stored !== undefined) return covered.has(stored.key);
    if (kind === 'key' && isAny) return usersKeys.some((range) => covered.overlaps(range));
    return isViewer && level === 'read' && (kind === 'service' || kind === 'node');
  };
  const decide: Rules['decide'] = (need) => ({ isAllowed: ranges.isRoot || allows(need) });
  const writableKeys = (): readonly string[] => {
    if (ranges.isRoot || ranges.write.covers(rangeBelow(kvRecords.prefix))) return [];
    const keys = ranges.write.starts().map((start) => keyBytes(start));
    return keys.flatMap((key) =>
      scopeOf(key) === 'own' ? [] : keyBytes(entryName(key) ?? key.toString('latin1')).toString(),
    );
  };
  return { digest: String(isViewer), decide, showsAll: () => isViewer, writableKeys };
}

/** Asking for traffic is a write, but changes nothing. */
export function changesAnything({ isRoot, write }: UserRanges): boolean {
  return isRoot || rangesOutside([subscriptionRecords.prefix]).some((range) => write.overlaps(range));
}

/** Without roles, a link has all keys but those of joining, which would outlast its session. */
export function rangesOfLink({ mayWrite, roles }: LinkRights): UserRanges {
  const whole = permissionsOutside([joinPrefix], mayWrite);
  const named = [...peopleAccess(roles ?? ['viewer'], []).roles.values()].flat();
  return { isRoot: false, ...coveredBy(roles === undefined ? [...named, ...whole] : named) };
}

/** The same rights as roles of etcd. Its API cannot hide a field, so they lack the records with secrets. */
export function accessOfLink(
  { mayWrite, roles }: LinkRights,
  foreignPrefixes: readonly string[],
): WantedAccess['roles'] {
  const named = peopleAccess(roles ?? ['viewer'], foreignPrefixes).roles;
  if (roles !== undefined) return named;
  const secret = recordKinds.filter(({ area, secrets }) => secrets.length > 0 && area !== joinPrefix);
  const whole = permissionsOutside([joinPrefix, ...secret.map(({ prefix }) => prefix)], mayWrite);
  const role = `rollcall-link-${mayWrite ? 'write' : 'read'}`;
  return new Map([...named, [role, whole.map((permission) => ({ ...permission, text: 'all keys without secrets' }))]]);
}

function permissionsOutside(prefixes: readonly string[], mayWrite: boolean): Permission[] {
  const permType = mayWrite ? PermissionType.READWRITE : PermissionType.READ;
  // etcd's API has no empty key.
  const bytes = (text: string | null): Buffer => keyBytes(text || '\0');
  return rangesOutside(prefixes).map(({ end, start }) => ({ permType, key: bytes(start), rangeEnd: bytes(end) }));
}

function rangeBelow(prefix: string): KeyRange {
  const { key, rangeEnd } = prefixRange(keyBytes(prefix));
  return keyRange(key, rangeEnd);
}

function rangesOutside(prefixes: readonly string[]): KeyRange[] {
  const sorted = prefixes.toSorted();
  const starts = ['', ...sorted.map((prefix) => rangeBelow(prefix).end!)];
  return starts.map((start, at) => ({ start, end: sorted[at] ?? null, single: false }));
}
