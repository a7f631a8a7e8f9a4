// Compares the users and roles that a cluster has with those that it should have. Pure. The result
// only adds: what an operator has granted or created stays.

import { type Permission, PermissionType } from '../../common/wire/api/generated/messages.ts';
import type { WantedAccess, WantedPermission } from './wanted-access.ts';

export interface ExistingAccess {
  /** Only the wanted ones are needed. */
  readonly roles: ReadonlyMap<string, readonly Permission[]>;
  /** The roles of each user. */
  readonly users: ReadonlyMap<string, readonly string[]>;
}

export type AccessStep =
  | { readonly kind: 'add role'; readonly role: string }
  | { readonly kind: 'grant permission'; readonly role: string; readonly permission: WantedPermission }
  | { readonly kind: 'add user'; readonly user: string }
  | { readonly kind: 'grant role'; readonly user: string; readonly role: string };

/** In an order in which each step can be made, also after an interruption. */
export function planAccess(wanted: WantedAccess, existing: ExistingAccess): AccessStep[] {
  const steps: AccessStep[] = [];
  for (const [role, permissions] of wanted.roles) {
    const granted = existing.roles.get(role);
    if (granted === undefined) steps.push({ kind: 'add role', role });
    for (const permission of permissions) {
      const missing = missingPart(permission, granted ?? []);
      if (missing !== undefined) steps.push({ kind: 'grant permission', role, permission: missing });
    }
  }
  const added = new Set<string>();
  for (const { name: user, role } of wanted.users) {
    const roles = existing.users.get(user);
    if (roles === undefined && !added.has(user)) steps.push({ kind: 'add user', user });
    added.add(user);
    if (roles?.includes(role) !== true) steps.push({ kind: 'grant role', user, role });
  }
  return steps;
}

/** A grant replaces the type of an earlier one for the same range, so it must include that. */
function missingPart(wanted: WantedPermission, granted: readonly Permission[]): WantedPermission | undefined {
  const same = granted.find(({ key, rangeEnd }) => key.equals(wanted.key) && rangeEnd.equals(wanted.rangeEnd));
  if (same === undefined) return wanted;
  if (same.permType === wanted.permType || same.permType === PermissionType.READWRITE) return undefined;
  return { ...wanted, permType: PermissionType.READWRITE };
}
