// Reads and writes the records of joining, and users and roles, by ordinary calls to this member as
// root. So they pass through the log and the audit log like the calls of an operator.

import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { type KeyRange, prefixRange } from '../../common/client/prefix-range.ts';
import type { Call } from '../../common/wire/api/call.ts';
import * as m from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { isUnchanged, putWith, remove } from '../../common/wire/api/txn.ts';
import { planAccess } from '../../registry/etcd-roles/access-plan.ts';
import { takeStep, unless } from '../../registry/etcd-roles/change-access.ts';
import { agentUser, rootName, type WantedAccess } from '../../registry/etcd-roles/wanted-access.ts';
import { type JoinRecord, parseJoinRecord } from '../../registry/model/join-records.ts';
import { parseKey } from '../../registry/model/key-layout.ts';
import { decorated } from '../service/decorated-service.ts';

/** Bounds what one log entry makes a member write: the changes in it, times the size of their role. */
const permissionsPerEntryMax = 8_000;

export interface Stored<T> {
  readonly record: T | undefined;
  /** Of the key's last change; 0 if it does not exist. */
  readonly revision: number;
}

export class JoinStore {
  /** Every call to it is made as root. */
  readonly service: Service;
  readonly call = (): Call => outgoingCall({ peer: 'join' });

  constructor(service: Service) {
    this.service = decorated(service, {
      unary: (handler) => async (request, call) => handler(request, asRoot(call)),
      stream: (open) => (call, out) => open(asRoot(call), out),
    });
  }

  /** `local`: what this member has, even without a majority. */
  async read<T extends JoinRecord>(key: string, from: 'cluster' | 'local' = 'cluster'): Promise<Stored<T>> {
    const request = m.RangeRequest.create({ key: Buffer.from(key), serializable: from === 'local' });
    const [kv] = (await this.service.range(request, this.call())).kvs;
    return { record: parseJoinRecord<T>(kv?.value), revision: kv?.modRevision ?? 0 };
  }

  async has(range: string | KeyRange): Promise<boolean> {
    const keys = typeof range === 'string' ? { key: Buffer.from(range) } : range;
    return (await this.service.range(m.RangeRequest.create({ ...keys, countOnly: true }), this.call())).count > 0;
  }

  /** The keys below a prefix, without it. */
  async namesBelow(prefix: string): Promise<string[]> {
    const request = m.RangeRequest.create({ ...prefixRange(prefix), keysOnly: true });
    return (await this.service.range(request, this.call())).kvs.map(({ key }) => key.toString().slice(prefix.length));
  }

  /** Writes the record unless its key has changed since `revision`, and then deletes `deleted` too. */
  async swap(key: string, revision: number, record: JoinRecord, deleted?: string): Promise<boolean> {
    const requestPut = m.PutRequest.create({ key: Buffer.from(key), value: Buffer.from(JSON.stringify(record)) });
    const deletions = deleted === undefined ? [] : [m.DeleteRangeRequest.create({ key: Buffer.from(deleted) })];
    const request = m.TxnRequest.create({
      compare: [isUnchanged(requestPut.key, revision)],
      success: [putWith(requestPut), ...deletions.map(remove)],
    });
    return (await this.service.txn(request, this.call())).succeeded;
  }

  /** Undefined if there is no such role. */
  async permissionsOf(role: string): Promise<readonly m.Permission[] | undefined> {
    const ask = () => this.service.roleGet(m.AuthRoleGetRequest.create({ role }), this.call());
    return (await unless(['roleNotFound'], ask))?.perm;
  }

  /** The services whose instances this node may write. */
  async servicesOf(node: string): Promise<string[]> {
    return ((await this.permissionsOf(agentUser(node))) ?? []).flatMap(({ key }) => {
      const parsed = parseKey(key.toString());
      return parsed.kind === 'instance' && parsed.id === `${node}~` ? parsed.service : [];
    });
  }

  /** Undefined if there is no such user. */
  async rolesOf(name: string): Promise<readonly string[] | undefined> {
    const ask = () => this.service.userGet(m.AuthUserGetRequest.create({ name }), this.call());
    return (await unless(['userNotFound'], ask))?.roles;
  }

  /** Adds what is missing. New users have no password, unless one is given. */
  async grant(wanted: WantedAccess, password?: string): Promise<void> {
    const found = async <T>(names: Iterable<string>, read: (name: string) => Promise<T | undefined>) => {
      const rows = await Promise.all([...names].map(async (name) => [name, await read(name)] as const));
      return new Map(rows.flatMap(([name, value]) => (value === undefined ? [] : [[name, value] as const])));
    };
    const [roles, users] = await Promise.all([
      found(wanted.roles.keys(), (role) => this.permissionsOf(role)),
      found(new Set(wanted.users.map(({ name }) => name)), (user) => this.rolesOf(user)),
    ]);
    const steps = planAccess(wanted, { roles, users });
    const roleSize = Math.max(0, ...[...roles.values()].map(({ length }) => length)) + steps.length;
    for (const isCreation of [true, false]) {
      const group = steps.filter(({ kind }) => kind.startsWith('add') === isCreation);
      await inSlices(group, roleSize, (step) =>
        unless(['roleAlreadyExists', 'userAlreadyExists'], () => takeStep(this.service, step, this.call(), password)),
      );
    }
  }

  /** Takes these ranges from a role that has `roleSize` permissions. */
  revoke(role: string, roleSize: number, ranges: readonly KeyRange[]): Promise<void> {
    return inSlices(ranges, roleSize, (range) => {
      const request = m.AuthRoleRevokePermissionRequest.create({ role, ...range });
      return unless(['permissionNotGranted'], () => this.service.roleRevokePermission(request, this.call()));
    });
  }
}

/** The changes of a slice share a log entry, and each makes every member write the whole role. */
async function inSlices<T>(
  changes: readonly T[],
  roleSize: number,
  make: (change: T) => Promise<unknown>,
): Promise<void> {
  const length = Math.ceil(permissionsPerEntryMax / roleSize);
  for (let start = 0; start < changes.length; start += length) {
    await Promise.all(changes.slice(start, start + length).map(make));
  }
}

function asRoot(call: Call): Call {
  return {
    metadata: call.metadata,
    timeoutMs: call.timeoutMs,
    peer: call.peer,
    certificateName: rootName,
    get cancelled() {
      return call.cancelled;
    },
    onCancel: (listener) => call.onCancel(listener),
  };
}
