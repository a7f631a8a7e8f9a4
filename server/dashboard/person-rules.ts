// The permissions of a user or of a link, as the rules by which access/acl/access.ts decides. Pure.

import type { Need, Rules } from '../../access/acl/rights.ts';
import { peopleAccess, viewedPrefixes } from '../../access/etcd-roles/people-roles.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import { type Permission, PermissionType } from '../../common/wire/api/generated/messages.ts';
import type { SignInRecord } from '../../registry/records/access/sign-in-records.ts';
import { joinPrefix } from '../../registry/records/declaration.ts';
import { kvRecords } from '../../registry/records/kv/kv-records.ts';
import { ownPrefixes } from '../../registry/records/record-kinds.ts';
import { subscriptionRecords } from '../../registry/records/reports/proxy-reports.ts';
import { coveredBy, type UserRanges } from '../auth/user-ranges.ts';
import { type KeyRange, keyBytes, keyRange } from '../mvcc/key-range.ts';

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
  return { digest: String(isViewer), decide, showsAll: () => isViewer };
}

/** Asking for traffic is a write, but changes nothing. */
export function changesAnything({ isRoot, write }: UserRanges): boolean {
  return isRoot || rangesOutside([subscriptionRecords.prefix]).some((range) => write.overlaps(range));
}

/** Without roles, a link has all keys but those of joining, which would outlast its session. */
export function rangesOfLink({ mayWrite, roles }: Pick<SignInRecord, 'mayWrite' | 'roles'>): UserRanges {
  const permType = mayWrite ? PermissionType.READWRITE : PermissionType.READ;
  const whole = rangesOutside([joinPrefix]).map(
    ({ end, start }): Permission => ({ permType, key: keyBytes(start), rangeEnd: keyBytes(end ?? '\0') }),
  );
  const named = [...peopleAccess(roles ?? ['viewer'], []).roles.values()].flat();
  return { isRoot: false, ...coveredBy(roles === undefined ? [...named, ...whole] : named) };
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
