// The keys that a user may read and write: the union of the permissions of all its roles, in a form
// that answers with a binary search.

import { type Permission, PermissionType, type User } from '../../common/wire/api/generated/messages.ts';
import { CoveredKeys } from '../mvcc/covered-keys.ts';
import { byStart, type Grant, grantOf, type StoredRole } from './stored-role.ts';

/** This user must exist, with the role of the same name, before authentication can be enabled. */
export const rootName = 'root';

export interface UserRanges {
  /** Has the role `root`, and so every permission. */
  readonly isRoot: boolean;
  readonly read: CoveredKeys;
  readonly write: CoveredKeys;
}

export function userRanges(user: User, roleOf: (name: string) => StoredRole | undefined): UserRanges {
  const grants = user.roles.flatMap((name) => roleOf(name)?.grants ?? []);
  return { isRoot: user.roles.includes(rootName), ...unionOf(grants) };
}

export function coveredBy(permissions: readonly Permission[]): Omit<UserRanges, 'isRoot'> {
  return unionOf(permissions.map(grantOf));
}

function unionOf(grants: readonly Grant[]): Omit<UserRanges, 'isRoot'> {
  const read = new CoveredKeys();
  const write = new CoveredKeys();
  // In order, each range is added at the end: otherwise many roles would take quadratic time.
  for (const range of grants.toSorted(byStart)) {
    const { permType } = range;
    // A type that this version does not know grants nothing.
    if (permType === PermissionType.READ || permType === PermissionType.READWRITE) read.add(range);
    if (permType === PermissionType.WRITE || permType === PermissionType.READWRITE) write.add(range);
  }
  return { read, write };
}
