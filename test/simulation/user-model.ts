// Users, roles and permissions according to the log, as simply as possible: which commands of
// clients may take effect, and who could read what, and when. It shares no code with the product's
// own decision, and so can contradict it.

import type { ErrorKey } from '../../common/wire/api/errors.ts';
import {
  AuthDisableRequest,
  AuthEnableRequest,
  AuthRoleAddRequest,
  AuthRoleDeleteRequest,
  AuthRoleGrantPermissionRequest,
  AuthRoleRevokePermissionRequest,
  AuthUserAddRequest,
  AuthUserChangePasswordRequest,
  AuthUserDeleteRequest,
  AuthUserGrantRoleRequest,
  AuthUserRevokeRoleRequest,
  type Permission,
  PermissionType,
  type PutRequest,
  type RequestOp,
  type TxnRequest,
} from '../../common/wire/api/generated/messages.ts';
import { type Codec, decode } from '../../common/wire/protobuf/codec.ts';
import { type AuthCommand, AuthCommandKind, type Command } from '../../server/commands/generated/commands.ts';
import { Refusal } from '../server/model/kv-model.ts';

export type Access = 'read' | 'write';

/** Keys with start <= key < end. */
export interface Need {
  readonly access: Access;
  readonly start: string;
  readonly end: string;
}

/** Positions in the order of all commands, both included. */
export interface Window {
  readonly from: number;
  readonly to: number;
}

/** Users and their permissions from one position on. */
interface Version {
  readonly position: number;
  readonly enabled: boolean;
  readonly needs: ReadonlyMap<string, readonly Need[]>;
}

/** The fields that the Auth requests have between them. */
interface AuthRequest {
  readonly name?: string;
  readonly user?: string;
  readonly role?: string;
  readonly perm?: Permission | undefined;
  readonly key?: Buffer;
  readonly rangeEnd?: Buffer;
}

const codecs: Readonly<Partial<Record<AuthCommandKind, Codec<AuthRequest>>>> = {
  [AuthCommandKind.ENABLE]: AuthEnableRequest,
  [AuthCommandKind.DISABLE]: AuthDisableRequest,
  [AuthCommandKind.USER_ADD]: AuthUserAddRequest,
  [AuthCommandKind.USER_CHANGE_PASSWORD]: AuthUserChangePasswordRequest,
  [AuthCommandKind.USER_DELETE]: AuthUserDeleteRequest,
  [AuthCommandKind.USER_GRANT_ROLE]: AuthUserGrantRoleRequest,
  [AuthCommandKind.USER_REVOKE_ROLE]: AuthUserRevokeRoleRequest,
  [AuthCommandKind.ROLE_ADD]: AuthRoleAddRequest,
  [AuthCommandKind.ROLE_DELETE]: AuthRoleDeleteRequest,
  [AuthCommandKind.ROLE_GRANT_PERMISSION]: AuthRoleGrantPermissionRequest,
  [AuthCommandKind.ROLE_REVOKE_PERMISSION]: AuthRoleRevokePermissionRequest,
};

const rootName = 'root';

export class UserModel {
  enabled = false;
  revision = 1;
  /** Roles by user. */
  readonly users = new Map<string, Set<string>>();
  /** Permissions by role, and there by range. */
  readonly roles = new Map<string, Map<string, Permission>>();
  private versions: Version[] = [{ position: 0, enabled: false, needs: new Map() }];

  /** The number of changes so far. */
  get changes(): number {
    return this.versions.length - 1;
  }

  /** The position of a change, the first being number 1. */
  positionOf(change: number): number {
    return this.versions[change]!.position;
  }

  // ---- changes

  /** Throws a Refusal. */
  carryOut({ kind, request }: AuthCommand, position: number): void {
    const codec = codecs[kind];
    // Authenticating changes nothing here.
    if (codec === undefined) return;
    if (this.change(kind, decode(codec, Buffer.from(request)))) this.revision++;
    const needs = new Map([...this.users.keys()].map((user) => [user, this.granted(user)]));
    this.versions.push({ position, enabled: this.enabled, needs });
  }

  /** Returns whether this is a new revision. */
  private change(kind: AuthCommandKind, request: AuthRequest): boolean {
    const { name = '', role = '', user = '', perm, key, rangeEnd } = request;
    const { users, roles, enabled } = this;
    switch (kind) {
      case AuthCommandKind.ENABLE:
        require(users.has(rootName), 'rootUserNotExist');
        require(users.get(rootName)!.has(rootName), 'rootRoleNotExist');
        this.enabled = true;
        return false;
      case AuthCommandKind.DISABLE:
        this.enabled = false;
        return enabled;
      case AuthCommandKind.USER_ADD:
        require(!users.has(name), 'userAlreadyExists');
        users.set(name, new Set());
        return true;
      case AuthCommandKind.USER_CHANGE_PASSWORD:
        require(users.has(name), 'userNotFound');
        return true;
      case AuthCommandKind.USER_DELETE:
        require(!enabled || name !== rootName, 'invalidAuthManagement');
        require(users.delete(name), 'userNotFound');
        return true;
      case AuthCommandKind.USER_GRANT_ROLE: {
        require(users.has(user), 'userNotFound');
        require(role === rootName || roles.has(role), 'roleNotFound');
        const isNew = !users.get(user)!.has(role);
        users.get(user)!.add(role);
        return isNew;
      }
      case AuthCommandKind.USER_REVOKE_ROLE:
        require(users.has(name), 'userNotFound');
        require(users.get(name)!.delete(role), 'roleNotGranted');
        return true;
      case AuthCommandKind.ROLE_ADD:
        require(!roles.has(name), 'roleAlreadyExists');
        roles.set(name, new Map());
        return true;
      case AuthCommandKind.ROLE_DELETE:
        require(roles.delete(role), 'roleNotFound');
        for (const granted of users.values()) granted.delete(role);
        return true;
      case AuthCommandKind.ROLE_GRANT_PERMISSION:
        require(roles.has(name), 'roleNotFound');
        roles.get(name)!.set(rangeName(perm!), perm!);
        return true;
      case AuthCommandKind.ROLE_REVOKE_PERMISSION:
        require(roles.has(role), 'roleNotFound');
        require(roles.get(role)!.delete(rangeName({ key: key!, rangeEnd: rangeEnd! })), 'permissionNotGranted');
        return true;
      default:
        return false;
    }
  }

  private granted(user: string): Need[] {
    const permissions = [...this.users.get(user)!].flatMap((role) => [...(this.roles.get(role)?.values() ?? [])]);
    return permissions.flatMap(({ permType, key, rangeEnd }) => {
      const accesses: Access[] = [];
      if (permType !== PermissionType.WRITE) accesses.push('read');
      if (permType !== PermissionType.READ) accesses.push('write');
      return accesses.map((access) => need(access, key, rangeEnd));
    });
  }

  // ---- questions

  /** Why the command must not take effect now; undefined if it may. */
  refusal(command: Command, leaseKeys: (id: bigint) => readonly string[]): ErrorKey | undefined {
    if (!this.enabled) return undefined;
    const { requester, auth, leaseRevoke } = command;
    const { user = '', revision = 0 } = requester ?? {};
    if (auth !== undefined) {
      const isAllowed = auth.kind === AuthCommandKind.AUTHENTICATE || this.users.get(user)?.has(rootName) === true;
      return isAllowed ? undefined : 'permissionDenied';
    }
    const isClients = command.put !== undefined || command.deleteRange !== undefined || command.txn !== undefined;
    if (!isClients && leaseRevoke?.expiryTerm !== 0) return undefined;
    if (!this.users.has(user)) return 'permissionDenied';
    if (this.users.get(user)!.has(rootName)) return undefined;
    const needs = needsOf(command, leaseKeys);
    if (needs.length === 0) return undefined;
    if (revision < this.revision) return 'authOldRevision';
    return allows(this.versions.at(-1)!, user, needs) ? undefined : 'permissionDenied';
  }

  /** Whether `user` had all of this at any time in the window. */
  couldEver(user: string | undefined, needs: readonly Need[], window: Window): boolean {
    return this.during(window).some((version) => allows(version, user, needs));
  }

  /** Whether `user` had all of this during the whole window. */
  couldAlways(user: string | undefined, needs: readonly Need[], window: Window): boolean {
    return this.during(window).every((version) => allows(version, user, needs));
  }

  private during({ from, to }: Window): Version[] {
    return this.versions.filter(({ position }, at) => {
      const next = this.versions[at + 1];
      return position <= to && (next === undefined || next.position > from);
    });
  }
}

function require(condition: boolean, otherwise: ErrorKey): void {
  if (!condition) throw new Refusal(otherwise);
}

function rangeName({ key, rangeEnd }: Pick<Permission, 'key' | 'rangeEnd'>): string {
  return `${key.toString('hex')}-${rangeEnd.toString('hex')}`;
}

export function need(access: Access, key: Buffer, rangeEnd: Buffer): Need {
  const start = key.toString('latin1');
  return { access, start, end: rangeEnd.length === 0 ? `${start}\0` : rangeEnd.toString('latin1') };
}

type Request = Pick<Partial<Command>, 'put' | 'deleteRange' | 'txn' | 'leaseRevoke'>;

/** What a client needs for a command. A lease decides about the life of its keys. */
export function needsOf(request: Request, leaseKeys: (id: bigint) => readonly string[]): Need[] {
  const { put, deleteRange, txn, leaseRevoke } = request;
  const none = Buffer.alloc(0);
  const ofLease = (id: bigint): Need[] =>
    id === 0n ? [] : leaseKeys(id).map((key) => need('write', Buffer.from(key, 'latin1'), none));
  const ofPut = ({ key, prevKv, lease }: PutRequest): Need[] => [
    need('write', key, none),
    ...(prevKv ? [need('read', key, none)] : []),
    ...ofLease(lease),
  ];
  const ofOp = ({ requestPut, requestRange, requestDeleteRange }: RequestOp): Need[] => [
    ...(requestPut === undefined ? [] : ofPut(requestPut)),
    ...(requestRange === undefined ? [] : [need('read', requestRange.key, requestRange.rangeEnd)]),
    ...needsOf({ deleteRange: requestDeleteRange }, leaseKeys),
  ];
  const ofTxn = ({ compare, success, failure }: TxnRequest): Need[] => [
    ...compare.map(({ key, rangeEnd }) => need('read', key, rangeEnd)),
    ...[...success, ...failure].flatMap(ofOp),
  ];
  if (put !== undefined) return ofPut(put);
  if (txn !== undefined) return ofTxn(txn);
  if (leaseRevoke !== undefined) return ofLease(leaseRevoke.id);
  if (deleteRange === undefined) return [];
  const { key, rangeEnd, prevKv } = deleteRange;
  return [need('write', key, rangeEnd), ...(prevKv ? [need('read', key, rangeEnd)] : [])];
}

function allows({ enabled, needs: granted }: Version, user: string | undefined, needs: readonly Need[]): boolean {
  if (!enabled) return true;
  const own = granted.get(user ?? '');
  return own !== undefined && needs.every((each) => isCovered(each, own));
}

/** Whether the grants together contain every key, in whichever order they overlap. */
function isCovered({ access, start, end }: Need, grants: readonly Need[]): boolean {
  let covered = start;
  for (;;) {
    const next = grants.find((each) => each.access === access && each.start <= covered && each.end > covered);
    if (next === undefined) return false;
    covered = next.end;
    if (covered >= end) return true;
  }
}
