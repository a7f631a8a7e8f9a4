// Reads and writes the records of joining, and users and roles, by ordinary calls as root. Core nodes and
// commands use it alike, so both pass through the log and the audit log.

import type { KeyRange } from '../../common/client/prefix-range.ts';
import { type Logger, silentLogger } from '../../common/log.ts';
import type { Call } from '../../common/wire/api/call.ts';
import { unless } from '../../common/wire/api/errors.ts';
import * as m from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { get, isAbsent, isUnchanged, put, remove } from '../../common/wire/api/txn.ts';
import { departureRecord, expulsionRecord } from '../../registry/records/access/join-records.ts';
import { clusterActor, noteOperation } from '../../registry/records/journal/change-note.ts';
import { type ExistingAccess, planAccess } from '../etcd-roles/access-plan.ts';
import { takeStep } from '../etcd-roles/change-access.ts';
import type { WantedAccess } from '../etcd-roles/wanted-access.ts';
import { type Change, KnownRecords } from '../identity/known-records.ts';

/** Bounds what one log entry costs a member: the changes in it, times the size of their role. */
const permissionsPerEntryMax = 8_000;
/** Well below the default of --max-txn-ops. */
const rangesPerCall = 32;
/** Their writers do not depend on each other. */
const signalKeys = [expulsionRecord.key(), departureRecord.key()];

export class JoinStore {
  readonly service: Service;
  readonly call: () => Call;
  readonly #log: Logger;

  constructor(service: Service, call: () => Call, log: Logger = silentLogger) {
    this.service = service;
    this.call = call;
    this.#log = log;
  }

  /**
   * Reads at one revision. A change then depends on each single key. `local`: what the member has, even
   * without a majority.
   */
  async read(which: readonly (string | KeyRange)[], from: 'cluster' | 'local' = 'cluster'): Promise<KnownRecords> {
    const distinct = [...new Set(which)];
    const success = distinct.map((each) =>
      get({ ...(typeof each === 'string' ? { key: Buffer.from(each) } : each), serializable: from === 'local' }),
    );
    const { responses } = await this.service.txn(m.TxnRequest.create({ success }), this.call());
    const kvs = responses.flatMap(({ responseRange }) => responseRange!.kvs);
    return new KnownRecords(
      kvs,
      distinct.filter((each) => typeof each === 'string'),
    );
  }

  async has(range: KeyRange): Promise<boolean> {
    return (await this.service.range(m.RangeRequest.create({ ...range, countOnly: true }), this.call())).count > 0;
  }

  /** For each list of ranges, whether one of them has a key. */
  async haveKeys(lists: readonly (readonly KeyRange[])[]): Promise<boolean[]> {
    const found = lists.map(() => false);
    const reads = lists.flatMap((ranges, list) => ranges.map(({ key, rangeEnd }) => ({ key, rangeEnd, list })));
    for (let start = 0; start < reads.length; start += rangesPerCall) {
      const slice = reads.slice(start, start + rangesPerCall);
      const success = slice.map(({ key, rangeEnd }) => get({ key, rangeEnd, countOnly: true }));
      const { responses } = await this.service.txn(m.TxnRequest.create({ success }), this.call());
      for (const [at, { list }] of slice.entries()) found[list] ||= responses[at]!.responseRange!.count > 0;
    }
    return found;
  }

  /** False, without any effect, if a key that it writes or depends on has changed since `records` had it. */
  async commit(records: KnownRecords, { absent = [], line, note, writes }: Change): Promise<boolean> {
    // A key that was not read counts as absent, and deleting it is right in either case.
    const replaced = Object.keys(writes).filter(
      (key) => !signalKeys.includes(key) && (writes[key] !== undefined || records.has(key)),
    );
    const keys = [...new Set([...replaced, ...records.asked])];
    const compare = [...keys.map((key) => isUnchanged(key, records.revisionOf(key))), ...absent.map(isAbsent)];
    const success = Object.entries(writes).map(([key, record]) =>
      record ? put(key, JSON.stringify(record)) : remove(key),
    );
    if (note !== undefined) success.push(noteOperation(clusterActor, { ...note, by: clusterActor }));
    const { succeeded } = await this.service.txn(m.TxnRequest.create({ compare, success }), this.call());
    if (succeeded && line !== undefined) this.#log.info(...line);
    return succeeded;
  }

  /** In this order. False if `compare` has ceased to hold before all are deleted. */
  async deleteAll(ranges: readonly KeyRange[], compare: m.Compare[] = []): Promise<boolean> {
    for (let start = 0; start < ranges.length; start += rangesPerCall) {
      const success = ranges.slice(start, start + rangesPerCall).map((range) => remove(range));
      if (!(await this.service.txn(m.TxnRequest.create({ compare, success }), this.call())).succeeded) return false;
    }
    return true;
  }

  /** Undefined if there is no such role. */
  async permissionsOf(role: string): Promise<readonly m.Permission[] | undefined> {
    const ask = () => this.service.roleGet(m.AuthRoleGetRequest.create({ role }), this.call());
    return (await unless(['roleNotFound'], ask))?.perm;
  }

  /** Undefined if there is no such user. */
  async rolesOf(name: string): Promise<readonly string[] | undefined> {
    const ask = () => this.service.userGet(m.AuthUserGetRequest.create({ name }), this.call());
    return (await unless(['userNotFound'], ask))?.roles;
  }

  /** Adds what is missing, and tells whether anything was. New users have no password, unless one is given. */
  async grant(wanted: WantedAccess, password?: string): Promise<boolean> {
    return this.grantBeyond(await this.accessOf(wanted), wanted, password);
  }

  /** What exists of these users and roles. */
  async accessOf(wanted: WantedAccess): Promise<ExistingAccess> {
    const found = async <T>(names: Iterable<string>, read: (name: string) => Promise<T | undefined>) => {
      const rows = await Promise.all([...names].map(async (name) => [name, await read(name)] as const));
      return new Map(rows.flatMap(([name, value]) => (value === undefined ? [] : [[name, value] as const])));
    };
    const [roles, users] = await Promise.all([
      found(wanted.roles.keys(), (role) => this.permissionsOf(role)),
      found(new Set(wanted.users.map(({ name }) => name)), (user) => this.rolesOf(user)),
    ]);
    return { roles, users };
  }

  /** Like `grant`, for a caller that has just read what exists. */
  async grantBeyond(existing: ExistingAccess, wanted: WantedAccess, password?: string): Promise<boolean> {
    const steps = planAccess(wanted, existing);
    const roleSize = Math.max(0, ...[...existing.roles.values()].map(({ length }) => length)) + steps.length;
    for (const isCreation of [true, false]) {
      const group = steps.filter(({ kind }) => kind.startsWith('add') === isCreation);
      await inSlices(group, roleSize, (step) =>
        unless(['roleAlreadyExists', 'userAlreadyExists'], () => takeStep(this.service, step, this.call(), password)),
      );
    }
    return steps.length > 0;
  }

  /** Takes these ranges from a role that has `roleSize` permissions. */
  revoke(role: string, roleSize: number, ranges: readonly KeyRange[]): Promise<void> {
    return inSlices(ranges, roleSize, (range) => {
      const request = m.AuthRoleRevokePermissionRequest.create({ role, ...range });
      return unless(['permissionNotGranted', 'roleNotFound'], () =>
        this.service.roleRevokePermission(request, this.call()),
      );
    });
  }
}

/** The changes of a slice share a log entry, and each costs more in a larger role. */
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
