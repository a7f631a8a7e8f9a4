// Turns committed log entries into state: decodes the batch, dispatches each command, and collects
// one result for each. Deterministic: all members that apply the same entries have the same state,
// no matter which of them answers clients.

import type { Clock } from '../../common/runtime/clock.ts';
import type { Steps } from '../../common/runtime/tasks/steps.ts';
import type { MaybePromise } from '../../common/wire/api/call.ts';
import { apiError } from '../../common/wire/api/errors.ts';
import {
  AlarmRequestAlarmAction,
  AlarmResponse,
  AuthUserAddResponse,
  type CompactionResponse,
  type DeleteRangeRequest,
  LeaseGrantResponse,
  type LeaseRevokeResponse,
  MemberListResponse,
  ResponseHeader,
  type TxnRequest,
} from '../../common/wire/api/generated/messages.ts';
import { ApiError } from '../../common/wire/api/status.ts';
import { decode } from '../../common/wire/protobuf/codec.ts';
import type { AuthStore } from '../auth/auth-store.ts';
import { Permissions } from '../auth/permissions.ts';
import type { Alarms } from '../cluster/alarms.ts';
import type { Membership } from '../cluster/membership.ts';
import {
  type AlarmCommand,
  type Command,
  CommandBatch,
  type LeaseCheckpointCommand,
  type LeaseGrantCommand,
  type LeaseRevokeCommand,
  MembershipCommand,
  MembershipCommandKind,
  type RaiseRevisionCommand,
} from '../commands/generated/commands.ts';
import { raisedRevision } from '../commands/raise-revision.ts';
import type { Lessor } from '../lease/lessor.ts';
import { everyKey, keyRange } from '../mvcc/key-range.ts';
import type { MvccStore, StoreEvent } from '../mvcc/mvcc-store.ts';
import { type AcceptToken, applyAuth } from './auth-apply.ts';
import { KvApply, type SlicedWork, type Work } from './kv-apply.ts';
import { type FetchedValues, NeededValues } from './needed-values.ts';
import { txnCost } from './request-cost.ts';

/**
 * The result of a command: a response whose header has only the revision, or the error it was
 * refused with.
 */
export type CommandResult = { readonly response: MaybePromise<object> } | { readonly error: Error };

export interface ApplierParts {
  readonly store: MvccStore;
  readonly lessor: Lessor;
  readonly membership: Membership;
  readonly alarms: Alarms;
  readonly auth: AuthStore;
  /** Called when a client has authenticated, on this or another member. */
  readonly acceptToken: AcceptToken;
  /** Only for lease deadlines, which are not part of the replicated state. */
  readonly clock: Pick<Clock, 'monotonicMs'>;
  /** An entry that deletes more keys is applied in steps. */
  readonly manyKeys: number;
  /** Gets the changes of such an entry's transactions before `onEvents` does. */
  readonly beforeEvents: (events: readonly StoreEvent[]) => Steps;
  readonly onEvents: (events: readonly StoreEvent[]) => void;
  /** Called when a compaction was applied: its rows may be deleted. */
  readonly onCompaction: () => void;
  /** The revision has jumped, and was `before` until then. */
  readonly onRaise: (before: number) => void;
}

const stepsPerMany = 8;

/** A batch that is ready to be applied once `values` has settled. */
export interface PreparedBatch {
  readonly commands: readonly Command[];
  /** Commands that need more values than may be held in memory. */
  readonly refusals: ReadonlyMap<Command, ApiError>;
  readonly fetched: FetchedValues;
  readonly loading: Promise<void> | undefined;
}

export class Applier {
  readonly #parts: ApplierParts;
  readonly #kv: KvApply;
  readonly #permissions: Permissions;

  constructor(parts: ApplierParts) {
    this.#parts = parts;
    this.#permissions = new Permissions(parts.auth, parts.lessor);
    this.#kv = new KvApply(parts.store, parts.lessor);
  }

  /** Decodes an entry's data and starts reading the values that its commands need. */
  prepare(data: Buffer): PreparedBatch {
    const { commands } = decode(CommandBatch, data);
    const fetched: FetchedValues = new Map();
    const needed = new NeededValues(this.#parts.store, fetched);
    const refusals = new Map<Command, ApiError>();
    for (const command of commands) {
      if (command.put !== undefined) needed.put(command.put);
      else if (command.txn !== undefined) {
        try {
          needed.txn(command.txn);
        } catch (error) {
          if (!(error instanceof ApiError)) throw error;
          refusals.set(command, error);
        }
      } else if (!Object.entries(command).some(([field, value]) => field !== 'requester' && value !== undefined)) {
        throw new Error('the log holds a command of a kind that this version does not know');
      }
    }
    return { commands, refusals, fetched, loading: needed.fetch() };
  }

  /** Whether the batch deletes so many keys that other calls are delayed noticeably. */
  takesLong({ commands }: PreparedBatch): boolean {
    const { lessor, manyKeys, store } = this.#parts;
    let keys = 0;
    const count = ({ key, rangeEnd }: DeleteRangeRequest): void => {
      if (rangeEnd.length > 0) store.keys.visit(keyRange(key, rangeEnd), () => ++keys <= manyKeys);
    };
    const countIn = ({ failure, success }: TxnRequest): void => {
      for (const { requestDeleteRange, requestTxn } of success.concat(failure)) {
        if (requestDeleteRange !== undefined) count(requestDeleteRange);
        else if (requestTxn !== undefined) countIn(requestTxn);
      }
    };
    for (const { deleteRange, leaseRevoke, txn } of commands) {
      if (leaseRevoke !== undefined) keys += lessor.lookup(leaseRevoke.id)?.keys.size ?? 0;
      else if (deleteRange !== undefined) count(deleteRange);
      else if (txn !== undefined) countIn(txn);
    }
    return keys > manyKeys;
  }

  /**
   * Applies a prepared batch without yielding. `term` is that of its entry. If `isAnswered` is
   * false, no caller waits on this member, and the results lack everything that is read only for
   * the answer.
   */
  apply(batch: PreparedBatch, term: number, isAnswered: boolean): CommandResult[] {
    const work = { fetched: batch.fetched, isAnswered };
    const results = batch.commands.map((command) => {
      try {
        this.#admit(command, batch);
        return answered(this.#applyOne(command, work, term));
      } catch (error) {
        return refused(error);
      } finally {
        this.#parts.onEvents(this.#parts.store.commit());
      }
    });
    this.#endEntry();
    return results;
  }

  /** Like `apply`, for a batch that `takesLong`. A transaction stays open between two steps. */
  *applyInSteps(batch: PreparedBatch, term: number, isAnswered: boolean): Steps<CommandResult[]> {
    const { beforeEvents, manyKeys, onEvents, store } = this.#parts;
    const work = { fetched: batch.fetched, isAnswered, keysMax: Math.ceil(manyKeys / stepsPerMany) };
    const results: CommandResult[] = [];
    for (const command of batch.commands) {
      try {
        this.#admit(command, batch);
        results.push(answered(yield* this.#applyOneInSteps(command, work, term)));
      } catch (error) {
        results.push(refused(error));
      }
      yield* beforeEvents(store.changes);
      onEvents(store.commit());
      yield;
    }
    this.#endEntry();
    return results;
  }

  #endEntry(): void {
    this.#parts.auth.persistRoles();
    this.#parts.store.persistRevision();
  }

  /** The leases that the commands of an entry revoke. */
  revokedBy(data: Buffer): ReadonlySet<bigint> {
    return new Set(decode(CommandBatch, data).commands.flatMap(({ leaseRevoke }) => leaseRevoke?.id ?? []));
  }

  /**
   * Applies a membership entry. If it does not fit the current members, every member refuses it in
   * the same way.
   */
  applyMembership(data: Buffer): CommandResult {
    const { membership, store, alarms } = this.#parts;
    try {
      const command = decode(MembershipCommand, data);
      membership.apply(command);
      if (command.kind === MembershipCommandKind.REMOVE) alarms.forget(command.member!.id);
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      return { error };
    }
    const header = ResponseHeader.create({ revision: store.readRevision });
    return { response: MemberListResponse.create({ header, members: membership.members }) };
  }

  /** Throws the refusals that do not depend on what a command finds. */
  #admit(command: Command, { refusals }: PreparedBatch): void {
    const { alarms } = this.#parts;
    const refusal = refusals.get(command);
    if (refusal !== undefined) throw refusal;
    if (alarms.corrupt && command.alarm === undefined && command.raiseRevision === undefined) throw apiError('corrupt');
    this.#permissions.command(command);
    const { leaseGrant, put, txn } = command;
    if (
      alarms.stopsAllWrites &&
      (put !== undefined || leaseGrant !== undefined || (txn !== undefined && txnCost(txn) > 0))
    )
      throw apiError('noSpace');
  }

  *#applyOneInSteps(command: Command, work: SlicedWork, term: number): Steps<MaybePromise<object>> {
    const { lessor, manyKeys, store } = this.#parts;
    const { deleteRange, leaseRevoke, txn } = command;
    if (deleteRange !== undefined) return yield* this.#kv.deleteInSteps(deleteRange, work);
    if (txn !== undefined) return yield* this.#kv.txnInSteps(txn, work);
    if (leaseRevoke !== undefined && (lessor.lookup(leaseRevoke.id)?.keys.size ?? 0) > manyKeys) {
      this.checkExpiry(leaseRevoke, term);
      // Sorting its keys could not be interrupted, and the index has them in order.
      for (const _ of store.deleteInSteps(everyKey, work.keysMax, leaseRevoke.id)) yield;
    }
    return this.#applyOne(command, work, term);
  }

  #applyOne(command: Command, work: Work, term: number): MaybePromise<object> {
    const { auth, acceptToken, membership } = this.#parts;
    if (command.put !== undefined) return this.#kv.put(command.put, work);
    if (command.deleteRange !== undefined) return this.#kv.deleteRange(command.deleteRange, work);
    if (command.txn !== undefined) return this.#kv.txn(command.txn, work);
    if (command.compact !== undefined) return this.#compact(command.compact.revision);
    if (command.raiseRevision !== undefined) return this.#raiseRevision(command.raiseRevision);
    if (command.leaseGrant !== undefined) return this.#leaseGrant(command.leaseGrant);
    if (command.leaseRevoke !== undefined) return this.#leaseRevoke(command.leaseRevoke, term);
    if (command.leaseCheckpoint !== undefined) return this.leaseCheckpoint(command.leaseCheckpoint, term);
    if (command.alarm !== undefined) return this.#alarm(command.alarm);
    if (command.auth !== undefined) {
      applyAuth(auth, command.auth, acceptToken);
      return AuthUserAddResponse.create({ header: this.#header() });
    }
    // Nothing else is left: `prepare` refuses commands of unknown kinds.
    membership.setAttributes(command.memberAttributes!);
    return MemberListResponse.create({ header: this.#header() });
  }

  #compact(revision: number): CompactionResponse {
    const { store } = this.#parts;
    if (revision <= store.compactRevision) throw apiError('compacted');
    if (revision > store.currentRevision) throw apiError('futureRevision');
    store.compact(revision);
    this.#parts.onCompaction();
    return { header: this.#header() };
  }

  #raiseRevision(command: RaiseRevisionCommand): CompactionResponse {
    const { onRaise, store } = this.#parts;
    const before = store.currentRevision;
    store.raise(raisedRevision(before, command));
    onRaise(before);
    return { header: this.#header() };
  }

  #leaseGrant({ id, ttl }: LeaseGrantCommand): LeaseGrantResponse {
    const { lessor, clock } = this.#parts;
    if (lessor.lookup(id) !== undefined) throw apiError('leaseExists');
    lessor.grant(id, ttl, clock.monotonicMs());
    return LeaseGrantResponse.create({ header: this.#header(), id, ttl });
  }

  /** The leader that saw the lease expire may have lost leadership before the entry was appended. */
  private checkExpiry({ expiryTerm }: LeaseRevokeCommand, term: number): void {
    if (expiryTerm !== 0 && expiryTerm !== term) throw apiError('leaderChanged');
  }

  #leaseRevoke(command: LeaseRevokeCommand, term: number): LeaseRevokeResponse {
    const { id, expiryTerm } = command;
    const { lessor, store } = this.#parts;
    if (lessor.lookup(id) === undefined) throw apiError('leaseNotFound');
    this.checkExpiry(command, term);
    if (expiryTerm !== 0) lessor.counts.expired++;
    for (const key of lessor.revoke(id)) store.deleteRange({ start: key, end: null, single: true });
    return { header: ResponseHeader.create({ revision: store.readRevision }) };
  }

  /** Only the leader that proposed it waits for the answer. */
  private leaseCheckpoint({ term: decidedIn, leases }: LeaseCheckpointCommand, term: number): LeaseGrantResponse {
    if (decidedIn !== term) throw apiError('leaderChanged');
    for (const { id, remaining } of leases) this.#parts.lessor.checkpoint(id, remaining);
    return LeaseGrantResponse.create({ header: this.#header() });
  }

  #alarm({ action, memberId, alarm, byQuota, fullAtBytes }: AlarmCommand): AlarmResponse {
    const { alarms, membership } = this.#parts;
    // A member that was removed meanwhile could no longer clear the alarm.
    if (byQuota && membership.get(memberId) === undefined) return AlarmResponse.create({ header: this.#header() });
    const changed =
      action === AlarmRequestAlarmAction.ACTIVATE
        ? alarms.activate(memberId, alarm, byQuota)
        : alarms.deactivate(memberId, alarm);
    if (fullAtBytes > 0) alarms.setFull(memberId, fullAtBytes);
    return AlarmResponse.create({ header: this.#header(), alarms: changed });
  }

  #header(): ResponseHeader {
    return ResponseHeader.create({ revision: this.#parts.store.readRevision });
  }
}

function answered(response: MaybePromise<object>): CommandResult {
  // The caller may have given up when a read fails; then it must not count as an unhandled rejection.
  if (response instanceof Promise) response.catch(() => undefined);
  return { response };
}

/** Anything but a refusal is a programmer's error, and the state can no longer be trusted. */
function refused(error: unknown): CommandResult {
  if (!(error instanceof ApiError)) throw error;
  return { error };
}
