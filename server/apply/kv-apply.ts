// Put, DeleteRange and Txn on the MVCC state: deterministic and synchronous. A request either makes
// all its changes or, if it is refused (by a thrown error), none. Values that only the answer needs
// may still have to be read, so answers are MaybePromises. They are read only if a caller waits for
// the answer: every member applies every change, and does so again after a restart, but only one of
// them answers.

import type { Steps } from '../../common/runtime/tasks/steps.ts';
import { type MaybePromise, when, whenAll } from '../../common/wire/api/call.ts';
import { apiError } from '../../common/wire/api/errors.ts';
import {
  type Compare,
  CompareCompareResult,
  CompareCompareTarget,
  type DeleteRangeRequest,
  type DeleteRangeResponse,
  type KeyValue,
  type PutRequest,
  type PutResponse,
  type RangeRequest,
  RangeResponse,
  type RequestOp,
  ResponseHeader,
  ResponseOp,
  type TxnRequest,
  TxnResponse,
} from '../../common/wire/api/generated/messages.ts';
import type { Lessor } from '../lease/lessor.ts';
import { keyRange, keyString } from '../mvcc/key-range.ts';
import type { KeyRecord } from '../mvcc/key-record.ts';
import { checkReadRevision, placeholder, readRange } from '../mvcc/mvcc-reader.ts';
import type { Deleted, MvccStore } from '../mvcc/mvcc-store.ts';
import { decodeRow } from '../mvcc/revision-row.ts';
import { type FetchedValues, presentValue } from './needed-values.ts';
import { rangesFit } from './ranges-fit.ts';

export class KvApply {
  readonly #store: MvccStore;
  readonly #lessor: Lessor;

  constructor(store: MvccStore, lessor: Lessor) {
    this.#store = store;
    this.#lessor = lessor;
  }

  /** Changes one key in the open transaction. */
  put(request: PutRequest, work: Work): MaybePromise<PutResponse> {
    this.#checkPut(request);
    return this.#executePut(request, work);
  }

  deleteRange(request: DeleteRangeRequest, work: Pick<Work, 'isAnswered'>): MaybePromise<DeleteRangeResponse> {
    const deleted = this.#store.deleteRange(keyRange(request.key, request.rangeEnd));
    const header = this.#header();
    const answer = (prevKvs: KeyValue[]): DeleteRangeResponse => ({ header, deleted: deleted.length, prevKvs });
    return request.prevKv && work.isAnswered ? when(this.#previousKvs(deleted), answer) : answer([]);
  }

  /** Like `deleteRange`. Each step looks at `keysMax` keys. */
  *deleteInSteps(request: DeleteRangeRequest, work: SlicedWork): Steps<MaybePromise<DeleteRangeResponse>> {
    const previous: MaybePromise<KeyValue[]>[] = [];
    let deleted = 0;
    for (const part of this.#store.deleteInSteps(keyRange(request.key, request.rangeEnd), work.keysMax)) {
      deleted += part.length;
      if (request.prevKv && work.isAnswered) previous.push(this.#previousKvs(part));
      // A read may fail before anybody waits for it.
      Promise.resolve(previous.at(-1)).catch(() => undefined);
      yield;
    }
    const header = this.#header();
    return whenAll(previous, (parts) => ({ header, deleted, prevKvs: ([] as KeyValue[]).concat(...parts) }));
  }

  /**
   * Runs a transaction. Its comparisons, including nested ones, see the state before it. May throw
   * `answerTooLarge` after the transaction has taken effect.
   */
  txn(request: TxnRequest, work: Work): MaybePromise<TxnResponse> {
    const { fits, plan } = this.#begin(request, work);
    return this.#end(this.#executePlan(plan, fits ? work : { ...work, isAnswered: false }), fits);
  }

  /** Like `txn`, with its deletions in steps. */
  *txnInSteps(request: TxnRequest, work: SlicedWork): Steps<MaybePromise<TxnResponse>> {
    const { fits, plan } = this.#begin(request, work);
    return this.#end(yield* this.#executeInSteps(plan, fits ? work : { ...work, isAnswered: false }), fits);
  }

  #begin(request: TxnRequest, work: Work): { readonly plan: Plan; readonly fits: boolean } {
    this.#store.counts.txns++;
    const plan = this.#plan(request, work.fetched);
    this.#checkPlan(plan);
    return { plan, fits: !work.isAnswered || rangesFit(this.#store, rangesOf(plan)) };
  }

  #end(answer: MaybePromise<TxnResponse>, fits: boolean): MaybePromise<TxnResponse> {
    if (!fits) throw apiError('answerTooLarge');
    const header = this.#header();
    return when(answer, (response) => ({ ...response, header }));
  }

  /**
   * The ranges that a read-only transaction reads: those of the branch that its comparisons select,
   * to be read at the current revision. Throws the same errors as `txn`.
   */
  chosenRanges(
    request: TxnRequest,
    fetched: FetchedValues,
  ): Pick<TxnResponse, 'succeeded'> & { ranges: RangeRequest[] } {
    this.#store.counts.txns++;
    const plan = this.#plan(request, fetched);
    this.#checkPlan(plan);
    const ranges = [...rangesOf(plan)];
    if (!rangesFit(this.#store, ranges)) throw apiError('answerTooLarge');
    return { succeeded: plan.succeeded, ranges };
  }

  // ---- comparisons

  #plan(request: TxnRequest, fetched: FetchedValues): Plan {
    const succeeded = request.compare.every((compare) => this.#holds(compare, fetched));
    const ops = (succeeded ? request.success : request.failure).map((op) => ({
      op,
      nested: op.requestTxn === undefined ? undefined : this.#plan(op.requestTxn, fetched),
    }));
    return { succeeded, ops };
  }

  /**
   * The comparison must hold for every key of the range. An empty range compares like a key whose
   * numbers are all 0, but a comparison by value never holds for it.
   */
  #holds(compare: Compare, fetched: FetchedValues): boolean {
    let any = false;
    let all = true;
    this.#store.keys.visit(keyRange(compare.key, compare.rangeEnd), (record) => {
      if (!record.live) return true;
      any = true;
      all = resultHolds(compare.result, this.#compareRecord(compare, record, fetched));
      return all;
    });
    if (any) return all;
    if (compare.target === CompareCompareTarget.VALUE) return false;
    return resultHolds(compare.result, compareNumbers(0, wantedNumber(compare)));
  }

  #compareRecord(compare: Compare, record: KeyRecord, fetched: FetchedValues): number {
    switch (compare.target) {
      case CompareCompareTarget.VERSION:
        return compareNumbers(record.version, compare.version);
      case CompareCompareTarget.CREATE:
        return compareNumbers(record.createRevision, compare.createRevision);
      case CompareCompareTarget.MOD:
        return compareNumbers(record.modRevision, compare.modRevision);
      case CompareCompareTarget.LEASE:
        return compareNumbers(record.lease, compare.lease);
      case CompareCompareTarget.VALUE:
        return Buffer.compare(presentValue(this.#store, record, fetched), compare.value);
      default:
        // An unknown target compares as equal (etcd's switch falls through to 0).
        return 0;
    }
  }

  // ---- checks against the state, before any change

  #checkPlan(plan: Plan): void {
    for (const { op, nested } of plan.ops) {
      if (op.requestRange !== undefined) this.#checkRevision(op.requestRange.revision);
      else if (op.requestPut !== undefined) this.#checkPut(op.requestPut);
      else if (nested !== undefined) this.#checkPlan(nested);
    }
  }

  /**
   * Only outside of transactions does etcd read the newest revision for any negative one. Here it
   * compares with the compact revision, which is -1 before the first compaction.
   */
  #checkRevision(revision: number): void {
    if (revision < 0 && (revision < -1 || this.#store.compactRevision > 0)) throw apiError('compacted');
    checkReadRevision(this.#store, revision);
  }

  #checkPut(request: PutRequest): void {
    if (request.lease !== 0n && this.#lessor.lookup(request.lease) === undefined) throw apiError('leaseNotFound');
    if (!request.ignoreValue && !request.ignoreLease) return;
    if (this.#store.keys.get(keyString(request.key))?.live !== true) throw apiError('keyNotFound');
  }

  // ---- changes

  #executePlan(plan: Plan, work: Work): MaybePromise<TxnResponse> {
    return answerOf(
      plan,
      plan.ops.map(({ op, nested }) => this.#executeOp(op, nested, work)),
    );
  }

  *#executeInSteps(plan: Plan, work: SlicedWork): Steps<MaybePromise<TxnResponse>> {
    const responses: MaybePromise<ResponseOp>[] = [];
    for (const { op, nested } of plan.ops) {
      if (op.requestDeleteRange !== undefined) {
        const deletion = yield* this.deleteInSteps(op.requestDeleteRange, work);
        responses.push(when(deletion, (responseDeleteRange) => ResponseOp.create({ responseDeleteRange })));
      } else if (nested !== undefined) {
        const answer = yield* this.#executeInSteps(nested, work);
        responses.push(when(answer, (responseTxn) => ResponseOp.create({ responseTxn })));
      } else responses.push(this.#executeOp(op, nested, work));
      Promise.resolve(responses.at(-1)).catch(() => undefined);
    }
    return answerOf(plan, responses);
  }

  #executeOp(op: RequestOp, nested: Plan | undefined, work: Work): MaybePromise<ResponseOp> {
    if (op.requestRange !== undefined) {
      if (!work.isAnswered) return ResponseOp.create();
      return when(readRange(this.#store, op.requestRange), ({ revision, kvs, more, count }) => {
        const header = ResponseHeader.create({ revision });
        return ResponseOp.create({ responseRange: RangeResponse.create({ header, kvs, more, count }) });
      });
    }
    if (op.requestPut !== undefined) {
      return when(this.#executePut(op.requestPut, work), (responsePut) => ResponseOp.create({ responsePut }));
    }
    if (op.requestDeleteRange !== undefined) {
      return when(this.deleteRange(op.requestDeleteRange, work), (responseDeleteRange) =>
        ResponseOp.create({ responseDeleteRange }),
      );
    }
    if (nested !== undefined)
      return when(this.#executePlan(nested, work), (responseTxn) => ResponseOp.create({ responseTxn }));
    return ResponseOp.create();
  }

  #executePut(request: PutRequest, work: Work): MaybePromise<PutResponse> {
    const key = keyString(request.key);
    const record = request.ignoreValue || request.ignoreLease ? this.#store.keys.get(key) : undefined;
    const value = request.ignoreValue ? presentValue(this.#store, record!, work.fetched) : request.value;
    const lease = request.ignoreLease ? record!.lease : request.lease;
    const previous = this.#store.put(key, value, lease);
    const header = this.#header();
    if (!request.prevKv || previous === null || !work.isAnswered) return { header, prevKv: undefined };
    return when(this.#previousKvs([{ key, previous }]), ([prevKv]) => ({ header, prevKv }));
  }

  /** The previous states of keys; values that are no longer in memory are read together. */
  #previousKvs(changed: readonly Deleted[]): MaybePromise<KeyValue[]> {
    const { rows } = this.#store;
    const missing: { readonly main: number; readonly sub: number; readonly at: number }[] = [];
    const kvs = changed.map(({ key, previous }, at): KeyValue => {
      const { createRevision, modRevision, modSub, version, lease, value } = previous;
      if (value !== null)
        return { key: Buffer.from(key, 'latin1'), createRevision, modRevision, version, value, lease };
      const row = rows.overlayRow(modRevision, modSub);
      if (row !== undefined) return decodeRow(row);
      missing.push({ main: modRevision, sub: modSub, at });
      return placeholder;
    });
    if (missing.length === 0) return kvs;
    return rows.fetch(missing).then((found) => {
      for (const [i, { at }] of missing.entries()) kvs[at] = decodeRow(found[i]!);
      return kvs;
    });
  }

  #header(): ResponseHeader {
    return ResponseHeader.create({ revision: this.#store.readRevision });
  }
}

/** The context of a request. */
export interface Work {
  /** Values that the request may need and that are not in memory. */
  readonly fetched: FetchedValues;
  /** Whether a caller waits for the answer; if not, nothing is read that only the answer needs. */
  readonly isAnswered: boolean;
}

export interface SlicedWork extends Work {
  readonly keysMax: number;
}

/** A transaction whose branches have been selected. */
interface Plan {
  readonly succeeded: boolean;
  readonly ops: readonly { readonly op: RequestOp; readonly nested: Plan | undefined }[];
}

function answerOf({ succeeded }: Plan, responses: MaybePromise<ResponseOp>[]): MaybePromise<TxnResponse> {
  return whenAll(responses, (all) =>
    TxnResponse.create({ header: ResponseHeader.create(), succeeded, responses: all }),
  );
}

/** The ranges that the selected branches read. */
function* rangesOf(plan: Plan): Generator<RangeRequest> {
  for (const { op, nested } of plan.ops) {
    if (op.requestRange !== undefined) yield op.requestRange;
    else if (nested !== undefined) yield* rangesOf(nested);
  }
}

function wantedNumber(compare: Compare): number | bigint {
  switch (compare.target) {
    case CompareCompareTarget.VERSION:
      return compare.version;
    case CompareCompareTarget.CREATE:
      return compare.createRevision;
    case CompareCompareTarget.MOD:
      return compare.modRevision;
    case CompareCompareTarget.LEASE:
      return compare.lease;
    default:
      return 0;
  }
}

function compareNumbers(a: number | bigint, b: number | bigint): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

function resultHolds(wanted: number, result: number): boolean {
  switch (wanted) {
    case CompareCompareResult.EQUAL:
      return result === 0;
    case CompareCompareResult.NOT_EQUAL:
      return result !== 0;
    case CompareCompareResult.GREATER:
      return result > 0;
    case CompareCompareResult.LESS:
      return result < 0;
    default:
      return true;
  }
}
