// Users, roles and their permissions: replicated state in etcd's own records (authpb), so that
// snapshots can carry them in both directions unchanged. Only apply changes them. What a user may
// do is decided in permissions.ts.

import { ownBytes } from '../../common/runtime/own-bytes.ts';
import { apiError } from '../../common/wire/api/errors.ts';
import {
  type AuthRoleGrantPermissionRequest,
  type AuthRoleRevokePermissionRequest,
  type AuthUserAddRequest,
  type AuthUserChangePasswordRequest,
  type AuthUserGrantRoleRequest,
  type AuthUserRevokeRoleRequest,
  Permission,
  PermissionType,
  Role,
  User,
} from '../../common/wire/api/generated/messages.ts';
import { decode, encode } from '../../common/wire/protobuf/codec.ts';
import { emptyBytes } from '../../common/wire/protobuf/wire.ts';
import { keyRange } from '../mvcc/key-range.ts';
import {
  type AuthState,
  encodeAuthState,
  encodeAuthStateKey,
  encodeRoleKey,
  encodeTokenKey,
  encodeUserKey,
} from '../storage/keys.ts';
import type { RowStore } from '../storage/row-store.ts';
import { permissionOf, type StoredRole, storedRole, withoutRange, withPermission } from './stored-role.ts';
import { rootName, type UserRanges, userRanges } from './user-ranges.ts';

/**
 * Size limit for the record of a user with its roles, or of a role with its permissions (some fifty
 * thousand). Every change rewrites the whole record on every member, and a record larger than the
 * peer protocol allows could not be sent to new members.
 */
export const recordBytesMax = 4 * 1024 * 1024;

const everything = Permission.create({
  permType: PermissionType.READWRITE,
  // Every key from the first one on.
  rangeEnd: Buffer.from([0]),
});

/** An addition takes no right away from anybody. Each host that joins causes about ten. */
export type ChangeKind = 'addition' | 'other';

interface KnownRanges {
  readonly ranges: UserRanges;
  /** What they were computed from, and the value of `changes` when that was last found unchanged. */
  readonly records: readonly unknown[];
  changes: number;
}

export class AuthStore {
  readonly #rows: RowStore;
  #users = new Map<string, User>();
  #roles = new Map<string, StoredRole>();
  /** The roles that the current entry has changed or deleted. */
  readonly #unwrittenRoles = new Set<string>();
  /** A store that was never changed has revision 1. */
  #state: AuthState = { enabled: false, revision: 1n };
  /** That of the state; every call asks for it. */
  #revision = 1;
  /** By user, computed when first needed. */
  readonly #ranges = new Map<string, KnownRanges>();
  #tokens = new Map<string, string>();
  readonly #listeners: ((kind: ChangeKind) => void)[] = [];
  /**
   * Differs after every change of users, roles, or whether authentication is enabled. Not part of
   * the replicated state.
   */
  changes = 0;

  constructor(rows: RowStore) {
    this.#rows = rows;
  }

  // ---- loading

  /** Restores a stored user, encoded as authpb.User. */
  restoreUser(value: Buffer): void {
    const user = owned(decode(User, value));
    this.#users.set(user.name.toString(), user);
  }

  restoreRole(value: Buffer): void {
    const role = decode(Role, value);
    this.#roles.set(role.name.toString(), storedRole(role));
  }

  restoreToken(digest: Buffer, user: Buffer): void {
    this.#tokens.set(digest.toString('latin1'), user.toString());
  }

  restoreState(state: AuthState): void {
    this.#setState(state);
  }

  /** Takes over the state of `other`. */
  adopt(other: AuthStore): void {
    this.#users = other.#users;
    this.#roles = other.#roles;
    this.#tokens = other.#tokens;
    this.#ranges.clear();
    this.#setState(other.#state);
    this.#notify();
  }

  /** Calls `listener` after every change, in the turn in which it was applied. */
  onChange(listener: (kind: ChangeKind) => void): void {
    this.#listeners.push(listener);
  }

  // ---- reading

  get enabled(): boolean {
    return this.#state.enabled;
  }

  /** Increases with each change of users and roles. */
  get revision(): number {
    return this.#revision;
  }

  userNames(): string[] {
    return sortedNames(this.#users);
  }

  roleNames(): string[] {
    return sortedNames(this.#roles);
  }

  /** Users by the digest of their token, the oldest token first. Tokens may have expired. */
  get tokens(): ReadonlyMap<string, string> {
    return this.#tokens;
  }

  find(name: string): User | undefined {
    return this.#users.get(name);
  }

  /** The records that decide what the user may do. Each change replaces one of them. */
  recordsOf(name: string): readonly (User | StoredRole | undefined)[] {
    const user = this.#users.get(name);
    return [user, ...(user?.roles ?? []).map((role) => this.#roles.get(role))];
  }

  /** What the user may read and write; undefined if there is no such user. */
  rangesOf(name: string): UserRanges | undefined {
    const { changes } = this;
    const known = this.#ranges.get(name);
    if (known?.changes === changes) return known.ranges;
    const user = this.#users.get(name);
    if (user === undefined) return undefined;
    const records = this.recordsOf(name);
    if (known?.records.every((record, at) => record === records[at])) {
      known.changes = changes;
      return known.ranges;
    }
    const ranges = userRanges(user, (role) => this.#roles.get(role));
    this.#ranges.set(name, { ranges, records, changes });
    return ranges;
  }

  user(name: string): User {
    const user = this.#users.get(name);
    if (user === undefined) throw apiError('userNotFound');
    return user;
  }

  role(name: string): StoredRole {
    const role = this.#roles.get(name);
    if (role === undefined) throw apiError('roleNotFound');
    return role;
  }

  /** As in etcd 3.6, root's is everything, whatever else has been granted to it. */
  permissionsOf(name: string): Permission[] {
    const { grants } = this.role(name);
    return name === rootName ? [everything] : grants.map(permissionOf);
  }

  // ---- changes, made by apply: each one takes effect, or is refused as by etcd's auth store

  enable(): void {
    if (this.#state.enabled) return;
    const root = this.#users.get(rootName);
    if (root === undefined) throw apiError('rootUserNotExist');
    if (!root.roles.includes(rootName)) throw apiError('rootRoleNotExist');
    // As in etcd, this is not a new revision.
    this.#putState({ ...this.#state, enabled: true });
    this.#notify();
  }

  disable(): void {
    if (!this.#state.enabled) return;
    this.#endTokens(() => true);
    this.#putState({ enabled: false, revision: this.#state.revision + 1n });
    this.#notify();
  }

  /** The password arrives as a bcrypt hash in base64, as in etcd's log. */
  addUser({ name, options, hashedPassword }: AuthUserAddRequest): void {
    if (name === '') throw apiError('userEmpty');
    if (this.#users.has(name)) throw apiError('userAlreadyExists');
    this.#putUser(User.create({ name: Buffer.from(name), password: Buffer.from(hashedPassword, 'base64'), options }));
    this.#changed('addition');
  }

  /** A user without a password stays without one. */
  changePassword({ name, hashedPassword }: AuthUserChangePasswordRequest): void {
    const user = this.user(name);
    const password = user.options?.noPassword ? emptyBytes : Buffer.from(hashedPassword, 'base64');
    this.#putUser({ ...user, password });
    this.#endTokens((owner) => owner === name);
    this.#changed();
  }

  deleteUser(name: string): void {
    this.#keepRoot(name === rootName);
    this.user(name);
    this.#users.delete(name);
    this.#ranges.delete(name);
    this.#rows.delete(encodeUserKey(name));
    this.#endTokens((owner) => owner === name);
    this.#changed();
  }

  /** Without root, nobody could administer the cluster any more. */
  #keepRoot(isLost: boolean): void {
    if (isLost && this.#state.enabled) throw apiError('invalidAuthManagement');
  }

  /** Granting a role that the user already has does nothing. */
  grantRole({ user: userName, role }: AuthUserGrantRoleRequest): void {
    const user = this.user(userName);
    if (role !== rootName) this.role(role);
    if (user.roles.includes(role)) return;
    const granted = { ...user, roles: [...user.roles, role].sort(compareNames) };
    checkSize(User.size(granted));
    this.#putUser(granted);
    this.#changed('addition');
  }

  revokeRole({ name, role }: AuthUserRevokeRoleRequest): void {
    this.#keepRoot(name === rootName && role === rootName);
    const user = this.user(name);
    if (!user.roles.includes(role)) throw apiError('roleNotGranted');
    this.#putUser(withoutRole(user, role));
    this.#changed();
  }

  addRole(name: string): void {
    if (name === '') throw apiError('roleEmpty');
    if (this.#roles.has(name)) throw apiError('roleAlreadyExists');
    this.#putRole(name, storedRole(Role.create({ name: Buffer.from(name) })));
    this.#changed('addition');
  }

  /** Also removes the role from its users. */
  deleteRole(name: string): void {
    this.#keepRoot(name === rootName);
    this.role(name);
    this.#roles.delete(name);
    this.#unwrittenRoles.add(name);
    for (const user of [...this.#users.values()]) {
      if (user.roles.includes(name)) this.#putUser(withoutRole(user, name));
    }
    this.#changed();
  }

  /** Each range has one permission: granting it again changes its type. */
  grantPermission({ name, perm }: AuthRoleGrantPermissionRequest): void {
    if (perm === undefined) throw apiError('permissionNotGiven');
    if (!isPermissionRange(perm)) throw apiError('invalidAuthManagement');
    const role = this.role(name);
    const granted = withPermission(role, perm);
    checkSize(granted.bytes);
    this.#putRole(name, granted);
    this.#changed(granted.grants.length > role.grants.length ? 'addition' : 'other');
  }

  revokePermission({ role: name, key, rangeEnd }: AuthRoleRevokePermissionRequest): void {
    const role = this.role(name);
    const rest = withoutRange(role, keyRange(key, rangeEnd));
    if (rest === role) throw apiError('permissionNotGranted');
    this.#putRole(name, rest);
    this.#changed();
  }

  /** Call this at the end of each log entry, which may have changed one role many times. */
  persistRoles(): void {
    for (const name of this.#unwrittenRoles) {
      this.#unwrittenRoles.delete(name);
      const keyPermission = this.#roles.get(name)?.grants.map(permissionOf);
      if (keyPermission === undefined) this.#rows.delete(encodeRoleKey(name));
      else this.#rows.put(encodeRoleKey(name), encode(Role, { name: Buffer.from(name), keyPermission }));
    }
  }

  addToken(digest: string, user: string): void {
    this.#tokens.set(digest, user);
    this.#rows.put(encodeTokenKey(digest), Buffer.from(user));
  }

  /** Not a change of the replicated state: each member decides when a token has expired there. */
  removeToken(digest: string): void {
    this.#tokens.delete(digest);
    this.#rows.delete(encodeTokenKey(digest));
    this.#rows.schedule();
  }

  #endTokens(isOver: (user: string) => boolean): void {
    for (const [digest, user] of this.#tokens) if (isOver(user)) this.removeToken(digest);
  }

  #putUser(user: User): void {
    const name = user.name.toString();
    this.#users.set(name, owned(user));
    this.#rows.put(encodeUserKey(name), encode(User, user));
  }

  #putRole(name: string, role: StoredRole): void {
    this.#roles.set(name, role);
    this.#unwrittenRoles.add(name);
  }

  #changed(kind: ChangeKind = 'other'): void {
    this.#putState({ ...this.#state, revision: this.#state.revision + 1n });
    this.#notify(kind);
  }

  #setState(state: AuthState): void {
    this.#state = state;
    this.#revision = Number(state.revision);
  }

  #putState(state: AuthState): void {
    this.#setState(state);
    this.#rows.put(encodeAuthStateKey(), encodeAuthState(state));
  }

  #notify(kind: ChangeKind = 'other'): void {
    this.changes++;
    for (const listener of this.#listeners) listener(kind);
  }
}

function checkSize(bytes: number): void {
  if (bytes > recordBytesMax) throw apiError('requestTooLarge');
}

/**
 * Whether the range is valid: a key, and an end that is empty, "\0" (every key from there on), or
 * after the key (etcd auth/range_perm_cache.go).
 */
function isPermissionRange({ key, rangeEnd }: Permission): boolean {
  if (key.length === 0) return false;
  if (rangeEnd.length === 0 || (rangeEnd.length === 1 && rangeEnd[0] === 0)) return true;
  return Buffer.compare(key, rangeEnd) < 0;
}

function owned(user: User): User {
  return { ...user, name: ownBytes(user.name), password: ownBytes(user.password) };
}

function withoutRole(user: User, role: string): User {
  return { ...user, roles: user.roles.filter((other) => other !== role) };
}

/** Sorted by their bytes, like the keys in etcd's buckets. */
function sortedNames(names: ReadonlyMap<string, unknown>): string[] {
  return [...names.keys()].sort(compareNames);
}

function compareNames(a: string, b: string): number {
  return Buffer.compare(Buffer.from(a), Buffer.from(b));
}
