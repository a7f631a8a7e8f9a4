// A role in memory. Each joined host has one with dozens of permissions, so their keys are strings,
// which the ranges of its user share. A small buffer costs several times as much, and keeps alive the
// whole pool that Node has cut it from.

import { Permission, Role } from '../../common/wire/api/generated/messages.ts';
import { delimitedSize, emptyBytes } from '../../common/wire/protobuf/wire.ts';
import { type KeyRange, keyBytes, keyRange } from '../mvcc/key-range.ts';

export interface Grant extends KeyRange {
  readonly permType: Permission['permType'];
}

/** Nearly all grants are of a prefix, and take half the memory without their end. */
class PrefixGrant implements Grant {
  readonly start: string;
  readonly permType: Permission['permType'];

  constructor(start: string, permType: Permission['permType']) {
    this.start = start;
    this.permType = permType;
  }

  get end(): string {
    return endOfPrefix(this.start);
  }

  get single(): boolean {
    return false;
  }
}

/** It never changes, so its identity shows whether a role has changed. */
export interface StoredRole {
  readonly grants: readonly Grant[];
  /** The size of its record. */
  readonly bytes: number;
}

export function storedRole(role: Role): StoredRole {
  return { grants: role.keyPermission.map(grantOf), bytes: Role.size(role) };
}

/** Each range has one permission, so this replaces one for the same range. */
export function withPermission(role: StoredRole, permission: Permission): StoredRole {
  const grant = grantOf(permission);
  const { bytes, grants } = withoutRange(role, grant);
  return { grants: grants.concat(grant).sort(byStart), bytes: bytes + fieldBytes(permission) };
}

/** Returns the same role if it has no permission for exactly this range. */
export function withoutRange(role: StoredRole, { end, single, start }: KeyRange): StoredRole {
  const same = role.grants.filter((grant) => grant.start === start && grant.end === end && grant.single === single);
  if (same.length === 0) return role;
  return {
    grants: role.grants.filter((grant) => !same.includes(grant)),
    bytes: same.reduce((bytes, grant) => bytes - fieldBytes(permissionOf(grant)), role.bytes),
  };
}

export function grantOf({ key, permType, rangeEnd }: Permission): Grant {
  const { end, single, start } = keyRange(key, rangeEnd);
  return start !== '' && end === endOfPrefix(start)
    ? new PrefixGrant(start, permType)
    : { start, end, single, permType };
}

/** The last byte is raised by one. After 0xff, that is no byte, so no range has this end. */
function endOfPrefix(prefix: string): string {
  return prefix.slice(0, -1) + String.fromCharCode(prefix.charCodeAt(prefix.length - 1) + 1);
}

export function permissionOf({ end, permType, single, start }: Grant): Permission {
  return { permType, key: keyBytes(start), rangeEnd: single ? emptyBytes : keyBytes(end ?? '\0') };
}

export function byStart(a: KeyRange, b: KeyRange): number {
  return a.start > b.start ? 1 : a.start === b.start ? 0 : -1;
}

function fieldBytes(permission: Permission): number {
  return 1 + delimitedSize(Permission.size(permission));
}
