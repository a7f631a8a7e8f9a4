// The KV calls of a core node: each is checked first, then becomes either a linearized read of the
// applied state or a command in the log.

import { type Call, type Inbound, type MaybePromise, type Outbound, when } from '../../common/wire/api/call.ts';
import { apiError, isApiError } from '../../common/wire/api/errors.ts';
import { foldingIn } from '../../common/wire/api/folded-range.ts';
import {
  type CompactionRequest,
  CompactionResponse,
  type DeleteRangeRequest,
  type DeleteRangeResponse,
  type PutRequest,
  type PutResponse,
  type RangeRequest,
  RangeResponse,
  type RangeStreamResponse,
  ResponseHeader,
  ResponseOp,
  type TxnRequest,
  type TxnResponse,
} from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { largeAnswersBytesMax } from '../../common/wire/api/large-answers.ts';
import { isFiltered, isKeyOrder } from '../../common/wire/api/range-filters.ts';
import { KvApply } from '../apply/kv-apply.ts';
import { type FetchedValues, NeededValues } from '../apply/needed-values.ts';
import { rangeBytes } from '../apply/ranges-fit.ts';
import { putCost, putsOf, txnCost } from '../apply/request-cost.ts';
import type { Alarms } from '../cluster/alarms.ts';
import type { Quota } from '../cluster/quota.ts';
import { emptyCommand } from '../commands/empty-command.ts';
import type { Command } from '../commands/generated/commands.ts';
import type { Lessor } from '../lease/lessor.ts';
import type { Compactor } from '../mvcc/compactor.ts';
import { IndexedRange, readIndexed } from '../mvcc/indexed-range.ts';
import { sliceLimits } from '../mvcc/kv-slice.ts';
import { type RangeResult, readRange } from '../mvcc/mvcc-reader.ts';
import type { MvccStore } from '../mvcc/mvcc-store.ts';
import { readFolded } from '../mvcc/read-folded.ts';
import type { Replica } from '../replica/replica.ts';
import type { Callers, Check } from './callers.ts';
import type { Clients } from './client-limits.ts';
import type { Headers } from './headers.ts';
import { isLook, LookLimit } from './look-limit.ts';
import { RangeStream } from './range-stream.ts';
import type { ReadTurns, SlicedRead } from './read-turns.ts';
import { checkDeleteRange, checkPut, checkRange, checkTxn, isReadOnly, isSerializable } from './request-checks.ts';
import { isSliceable, readSliced } from './sliced-range.ts';
import { checkTxnWork } from './txn-work.ts';

/**
 * How often a read-only transaction is tried until all values that it compares are in memory at the
 * same time and no compaction interrupts it.
 */
const readRoundsMax = 100;

export interface KvParts {
  readonly callers: Callers;
  readonly clients: Pick<Clients, 'nameOf'>;
  readonly store: MvccStore;
  readonly lessor: Lessor;
  readonly replica: Replica;
  readonly compactor: Compactor;
  readonly alarms: Alarms;
  readonly quota: Quota;
  readonly headers: Headers;
  readonly turns: ReadTurns;
  readonly txnOpsMax: number;
}

export class KvService implements Pick<Service, 'range' | 'rangeStream' | 'put' | 'deleteRange' | 'txn' | 'compact'> {
  readonly #parts: KvParts;
  readonly #reads: KvApply;
  readonly #looks: LookLimit;

  constructor(parts: KvParts) {
    this.#parts = parts;
    this.#reads = new KvApply(parts.store, parts.lessor);
    this.#looks = new LookLimit(parts.store);
  }

  range(request: RangeRequest, call: Call): MaybePromise<RangeResponse> {
    checkRange(request);
    const wait = request.serializable ? undefined : this.#parts.replica.linearize();
    const check: Check = (permissions, requester) => permissions.read(requester, request.key, request.rangeEnd);
    return when(wait, () => this.#parts.callers.read(call, check, () => this.#readNow(request, call)));
  }

  #readNow(request: RangeRequest, call: Call): MaybePromise<RangeResponse> {
    if (this.#parts.alarms.corrupt) throw apiError('corrupt');
    if (request.rangeEnd.length === 0) return this.#answer(readRange(this.#parts.store, request));
    const isPlain = request.keysOnly && !request.countOnly && isKeyOrder(request) && !isFiltered(request);
    const folding = isPlain ? foldingIn(call.metadata) : undefined;
    return this.#parts.turns.begin(call, (work) =>
      folding === undefined
        ? this.#readList(request, work)
        : this.#answer(readFolded(this.#parts.store, request, folding)),
    );
  }

  #readList(request: RangeRequest, work: SlicedRead): MaybePromise<RangeResponse> {
    const { store, headers } = this.#parts;
    if (!isSliceable(request)) return this.#answer(readRange(store, request));
    const page = readIndexed(store, request);
    if (page !== undefined) return new IndexedRange(headers.at(store.readRevision), page);
    if (!areLarge(store, [request])) return this.#answer(readSliced(store, work, request));
    return work.next(1).then(() => this.#answer(readSliced(store, work, request)));
  }

  #answer(result: MaybePromise<RangeResult>): MaybePromise<RangeResponse> {
    if (result instanceof Promise) return result.then((read) => this.#answer(read));
    const { kvs, more, count, revision } = result;
    return { header: this.#parts.headers.at(revision), kvs, more, count };
  }

  rangeStream(call: Call, out: Outbound<RangeStreamResponse>): Inbound<RangeRequest> {
    const { callers, turns } = this.#parts;
    const admit = ({ key, rangeEnd }: RangeRequest): MaybePromise<unknown> =>
      callers.admit(call, (permissions, requester) => permissions.read(requester, key, rangeEnd));
    return new RangeStream({ ...this.#parts, admit, turn: () => turns.next(call) }, out);
  }

  put(request: PutRequest, call: Call): Promise<PutResponse> {
    checkPut(request);
    if (!isLook(request)) return this.#put(request, call);
    return this.#looks.admit([request], this.#parts.clients.nameOf(call), () => this.#put(request, call));
  }

  #put(request: PutRequest, call: Call): Promise<PutResponse> {
    const { quota } = this.#parts;
    const command = { ...emptyCommand, put: request };
    const cost = putCost(request);
    if (quota.hasRoom(cost)) return this.#propose(command, call);
    return quota.admit(cost, () => this.#propose(command, call), { puts: [request] });
  }

  deleteRange(request: DeleteRangeRequest, call: Call): Promise<DeleteRangeResponse> {
    checkDeleteRange(request);
    return this.#propose({ ...emptyCommand, deleteRange: request }, call);
  }

  txn(request: TxnRequest, call: Call): MaybePromise<TxnResponse> {
    checkTxn(request, this.#parts.txnOpsMax);
    const onlyReads = isReadOnly(request);
    checkTxnWork(this.#parts.store, request, onlyReads);
    if (onlyReads) return this.#readTxn(request, call);
    const puts = putsOf(request);
    const cost = txnCost(request);
    const write = (): Promise<TxnResponse> => this.#writeTxn(request, call);
    const { clients, quota } = this.#parts;
    const admit = (): Promise<TxnResponse> =>
      cost === 0 || quota.hasRoom(cost) ? write() : quota.admit(cost, write, { puts });
    return puts.some(isLook) ? this.#looks.admit(puts, clients.nameOf(call), admit) : admit();
  }

  /**
   * Applying never yields. So only one transaction that reads a lot is applied at a time, or a few
   * that read less.
   */
  #writeTxn(request: TxnRequest, call: Call): Promise<TxnResponse> {
    const write = (): Promise<TxnResponse> => this.#propose({ ...emptyCommand, txn: request }, call);
    const readBytes = bytesOfRanges(this.#parts.store, [...rangesOfTxn(request)]);
    return readBytes <= sliceLimits.bytesMax ? write() : this.#parts.turns.next(call, readBytes).then(write);
  }

  /** Needs no log entry, because every operation is a read. */
  async #readTxn(request: TxnRequest, call: Call): Promise<TxnResponse> {
    const { replica, alarms, callers, turns } = this.#parts;
    if (!isSerializable(request)) await replica.linearize();
    if (alarms.corrupt) throw apiError('corrupt');
    const check: Check = (permissions, requester) => permissions.txn(requester, request);
    return callers.read(call, check, () => turns.begin(call, (work) => this.#readDecided(request, work)));
  }

  async #readDecided(request: TxnRequest, work: SlicedRead): Promise<TxnResponse> {
    const { store, headers } = this.#parts;
    const fetched: FetchedValues = new Map();
    let isAdmitted = false;
    for (let round = 0; round < readRoundsMax; round++) {
      // Comparisons look at the newest state of each key.
      while (store.whenWhole !== undefined) await store.whenWhole;
      const needed = new NeededValues(store, fetched);
      needed.txn(request);
      const loading = needed.fetch();
      // Values may change while others are being read, so only a turn that finds all of them
      // decides.
      if (loading !== undefined) {
        await loading;
        continue;
      }
      const header = headers.now();
      const { succeeded, ranges } = this.#reads.chosenRanges(request, fetched);
      if (!isAdmitted && areLarge(store, ranges)) {
        await work.next(1);
        isAdmitted = true;
        continue;
      }
      try {
        return { header, succeeded, responses: await readRanges(store, work, ranges) };
      } catch (error) {
        // A compaction interrupted the read. The next round reads at a newer revision.
        if (!isApiError(error, 'compacted')) throw error;
      }
    }
    throw apiError('timeout');
  }

  async compact(request: CompactionRequest, call: Call): Promise<CompactionResponse> {
    const { headers, compactor, callers } = this.#parts;
    const command = { ...emptyCommand, compact: { revision: request.revision } };
    await callers.propose(command, call, (permissions, requester) => permissions.compact(requester));
    if (request.physical) await compactor.finish();
    return CompactionResponse.create({ header: headers.now() });
  }

  #propose<T extends { header: RangeResponse['header'] }>(command: Command, call: Call): Promise<T> {
    const { callers, headers } = this.#parts;
    return callers.proposeThen(command, call, (result) => headers.complete(result as T));
  }
}

/** Whether the ranges take more than one slice together, judged by their current content. */
function areLarge(store: MvccStore, ranges: readonly RangeRequest[]): boolean {
  return bytesOfRanges(store, ranges, sliceLimits.bytesMax) > sliceLimits.bytesMax;
}

/** Approximate size of the responses to the ranges. Stops counting beyond `bytesMax`. */
function bytesOfRanges(store: MvccStore, ranges: readonly RangeRequest[], bytesMax = largeAnswersBytesMax): number {
  let bytes = 0;
  for (const range of ranges) {
    if (isSliceable(range)) bytes += rangeBytes(store, range, bytesMax - bytes);
    if (bytes > bytesMax) break;
  }
  return bytes;
}

/** Every range that a transaction may read, in both branches. */
function* rangesOfTxn({ success, failure }: TxnRequest): Generator<RangeRequest> {
  for (const { requestRange, requestTxn } of [...success, ...failure]) {
    if (requestRange !== undefined) yield requestRange;
    if (requestTxn !== undefined) yield* rangesOfTxn(requestTxn);
  }
}

/** How many ranges are read in one turn. Each may count all keys. */
const rangesPerTurn = 4;

/**
 * Reads the ranges of a read-only transaction one after the other, large ones in slices, all at the revision of the
 * turn in which the transaction was decided. So it delays others no more than the same number of separate ranges.
 * Throws `compacted` if a compaction interrupts it.
 */
async function readRanges(
  store: MvccStore,
  work: SlicedRead,
  requests: readonly RangeRequest[],
): Promise<ResponseOp[]> {
  const revisionNow = store.readRevision;
  const header = ResponseHeader.create({ revision: revisionNow });
  const responses: ResponseOp[] = [];
  let readInTurn = 0;
  for (const each of requests) {
    if (each.rangeEnd.length > 0 && readInTurn++ === rangesPerTurn) {
      await work.next(0);
      readInTurn = 1;
    }
    const request = each.revision > 0 ? each : { ...each, revision: revisionNow };
    const reading = isSliceable(request) ? readSliced(store, work, request) : readRange(store, request);
    const { kvs, more, count } = reading instanceof Promise ? await reading : reading;
    responses.push(ResponseOp.create({ responseRange: RangeResponse.create({ header, kvs, more, count }) }));
  }
  return responses;
}
