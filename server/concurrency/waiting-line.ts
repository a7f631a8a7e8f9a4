// The waiting line for locks and elections. Each contender has a key, `<name>/<lease id in hex>`,
// and the one whose key was created first holds the lock or is the leader. Every other contender
// waits for the key before its own to be deleted, so a release wakes one waiter, not all of them.
// Layout and order are those of etcd's clientv3/concurrency, so contenders using this service and
// those using client libraries share one line.

import { prefixRange } from '../../common/client/prefix-range.ts';
import type { Call } from '../../common/wire/api/call.ts';
import { apiError } from '../../common/wire/api/errors.ts';
import {
  DeleteRangeRequest,
  type KeyValue,
  LeaseGrantRequest,
  LeaseRevokeRequest,
  RangeRequest,
  RangeRequestSortOrder,
  RangeRequestSortTarget,
  type ResponseHeader,
  TxnRequest,
  type TxnResponse,
} from '../../common/wire/api/generated/messages.ts';
import { ApiError, Status } from '../../common/wire/api/status.ts';
import { createdAt, get, put, remove } from '../../common/wire/api/txn.ts';
import { type InnerService, innerCall } from './inner-call.ts';
import { waitForDeletion } from './key-watch.ts';

/**
 * TTL in seconds of the lease that is granted to callers without one (etcd
 * concurrency.defaultSessionTTL). Nobody renews it.
 */
const sessionTtlSeconds = 60;

/** A contender's place in the line. */
export interface LinePosition {
  readonly key: Buffer;
  readonly lease: bigint;
  /**
   * Determines the order in the line, and distinguishes this place from a later one with the same
   * key.
   */
  readonly createRevision: number;
  /** True if nobody was ahead when the place was read. */
  readonly first: boolean;
  /**
   * The lease already had the first place before this call, and keeps it no matter how the call
   * ends.
   */
  readonly held: boolean;
  readonly value: Buffer;
  readonly header: ResponseHeader;
}

export class WaitingLine {
  readonly #service: InnerService;
  readonly #call: Call;
  readonly #inner: Call;
  readonly #prefix: Buffer;
  /** The lease granted for this call; its caller does not know it until the call returns. */
  #ownLease = 0n;

  constructor(service: InnerService, call: Call, name: Buffer) {
    this.#service = service;
    this.#call = call;
    this.#inner = innerCall(call);
    this.#prefix = linePrefix(name);
  }

  /**
   * Joins the line, or finds the place that the lease already has. Lease 0 requests a new lease.
   */
  async join(lease: bigint, value: Buffer): Promise<LinePosition> {
    const id = await this.session(lease);
    // Joining costs more the longer the line is, so do not join for a client that has left.
    this.checkCancelled();
    const key = Buffer.concat([this.#prefix, Buffer.from(id.toString(16))]);
    const own = get(RangeRequest.create({ key }));
    const holder = get(inCreationOrder(this.#prefix, RangeRequestSortOrder.ASCEND));
    const write = put(key, value, id);
    const response = await this.txn({
      compare: [createdAt(key, 0)],
      success: [write, holder],
      failure: [own, holder],
    });
    const { succeeded, responses, header } = response;
    const found = succeeded ? undefined : rangeKv(response, 0);
    const createRevision = found?.createRevision ?? header!.revision;
    const first = responses[1]?.responseRange?.kvs[0]?.createRevision === createRevision;
    return {
      key,
      lease: id,
      createRevision,
      first,
      held: first && !succeeded,
      value: found?.value ?? value,
      header: header!,
    };
  }

  /** Returns the lease of the call. For 0, grants one, which `leave` revokes. */
  async session(lease: bigint): Promise<bigint> {
    if (lease !== 0n) return lease;
    const request = LeaseGrantRequest.create({ ttl: sessionTtlSeconds });
    this.#ownLease = (await this.#service.leaseGrant(request, this.#inner)).id;
    return this.#ownLease;
  }

  /**
   * Waits until nobody is ahead of `place`; resolves with the header of the read that showed it.
   * Rejects if the call is canceled or the place is lost (etcd notices the loss only when the wait
   * ends).
   */
  async turn(place: LinePosition): Promise<ResponseHeader> {
    let stop: ((error: Error) => void) | undefined;
    this.#call.onCancel(() => stop?.(apiError('requestCancelled')));
    for (;;) {
      this.checkCancelled();
      const ahead = inCreationOrder(this.#prefix, RangeRequestSortOrder.DESCEND);
      ahead.maxCreateRevision = place.createRevision - 1;
      const look = await this.txn({ success: [get(ahead), get(RangeRequest.create({ key: place.key }))] });
      if (rangeKv(look, 1)?.createRevision !== place.createRevision) throw new PlaceLost();
      const before = rangeKv(look, 0);
      if (before === undefined) return look.header!;
      this.checkCancelled();
      const wait = waitForDeletion(this.#service, this.#inner, [before.key, place.key], look.header!.revision + 1);
      stop = wait.cancel;
      await wait.done;
    }
  }

  /**
   * Gives up `place`, if there is one, and revokes the lease granted for it, which nobody else
   * knows. If that fails, the lease expires by itself.
   */
  async leave(place: LinePosition | undefined): Promise<void> {
    try {
      if (this.#ownLease !== 0n) {
        await this.#service.leaseRevoke(LeaseRevokeRequest.create({ id: this.#ownLease }), this.#inner);
      } else if (place !== undefined) await this.remove(place.key, place.createRevision);
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
    }
  }

  /** Deletes a contender's key, unless it now belongs to another contender. */
  remove(key: Buffer, createRevision: number): Promise<TxnResponse> {
    const requestDeleteRange = DeleteRangeRequest.create({ key });
    return this.txn({
      compare: [createdAt(key, createRevision)],
      success: [remove(requestDeleteRange)],
    });
  }

  /** The client has left, or its deadline has passed; the transport has already answered it. */
  checkCancelled(): void {
    if (this.#call.cancelled) throw apiError('requestCancelled');
  }

  async txn(request: Partial<TxnRequest>): Promise<TxnResponse> {
    return this.#service.txn(TxnRequest.create(request), this.#inner);
  }
}

/**
 * The contender's key was deleted while it was waiting: its lease ended, or a client deleted it.
 */
export class PlaceLost extends Error {}

export function linePrefix(name: Buffer): Buffer {
  return Buffer.concat([name, Buffer.from('/')]);
}

/** The range of the one contender that was created first (ASCEND) or last (DESCEND). */
export function inCreationOrder(prefix: Buffer, sortOrder: RangeRequestSortOrder): RangeRequest {
  const sortTarget = RangeRequestSortTarget.CREATE;
  return RangeRequest.create({ ...prefixRange(prefix), limit: 1, sortOrder, sortTarget });
}

function rangeKv(response: TxnResponse, index: number): KeyValue | undefined {
  return response.responses[index]?.responseRange?.kvs[0];
}

/**
 * Converts an error of the underlying calls as etcd's Lock and Election do: the message stays, the
 * code becomes UNKNOWN. Errors that invite a retry keep their code here, because clients and
 * proxies use it to switch to another member.
 */
export function asEtcdTells(error: unknown): unknown {
  if (!(error instanceof ApiError)) return error;
  const kept: readonly Status[] = [Status.UNAVAILABLE, Status.CANCELLED, Status.DEADLINE_EXCEEDED, Status.UNKNOWN];
  return kept.includes(error.status) ? error : new ApiError(Status.UNKNOWN, error.message, { cause: error });
}
