// Translates keys between a client and the cluster when all its keys have a prefix that it does not
// see. Ranges stay within the prefix, as with etcd's client/v3/namespace.

import { prefixRange } from '../../common/client/prefix-range.ts';
import type {
  Compare,
  DeleteRangeResponse,
  Event,
  KeyValue,
  LeaderKey,
  PutResponse,
  RangeResponse,
  RequestOp,
  ResponseOp,
  TxnRequest,
  TxnResponse,
} from '../../common/wire/api/generated/messages.ts';
import { emptyBytes } from '../../common/wire/protobuf/wire.ts';

interface Interval {
  readonly key: Buffer;
  readonly rangeEnd: Buffer;
}

export class NamespaceKeys {
  readonly #prefix: Buffer;
  /** The first key after all keys with the prefix. */
  readonly #end: Buffer;
  /** Responses that many clients get share their lists: each is translated, and encoded, once. */
  readonly #ownKvs = new WeakMap<readonly KeyValue[], KeyValue[]>();
  readonly #ownEvents = new WeakMap<readonly Event[], Event[]>();

  constructor(prefix: Buffer) {
    this.#prefix = prefix;
    this.#end = prefixRange(prefix).rangeEnd;
  }

  // ---- requests

  add(key: Buffer): Buffer {
    return Buffer.concat([this.#prefix, key]);
  }

  /** An empty key stays as it is: the cluster refuses it. */
  addToKey<T extends { readonly key: Buffer }>(request: T): T {
    return request.key.length === 0 ? request : { ...request, key: this.add(request.key) };
  }

  /** The same for a range; `\0` as its end means all keys from the first one on. */
  addToRange<T extends Interval>(request: T): T {
    return request.key.length === 0 ? request : this.addToInterval(request);
  }

  /** The same where an empty key means the lowest one. */
  addToInterval<T extends Interval>(request: T): T {
    const { key, rangeEnd } = request;
    const isOpen = rangeEnd.length === 1 && rangeEnd[0] === 0;
    const end = isOpen ? this.#end : rangeEnd.length === 0 ? rangeEnd : this.add(rangeEnd);
    return { ...request, key: this.add(key), rangeEnd: end };
  }

  addToTxn(request: TxnRequest): TxnRequest {
    return {
      compare: request.compare.map((compare: Compare) => this.addToRange(compare)),
      success: request.success.map((op) => this.#addToOp(op)),
      failure: request.failure.map((op) => this.#addToOp(op)),
    };
  }

  #addToOp(op: RequestOp): RequestOp {
    const { requestRange, requestPut, requestDeleteRange, requestTxn } = op;
    if (requestRange !== undefined) return { ...op, requestRange: this.addToRange(requestRange) };
    if (requestPut !== undefined) return { ...op, requestPut: this.addToKey(requestPut) };
    if (requestDeleteRange !== undefined) return { ...op, requestDeleteRange: this.addToRange(requestDeleteRange) };
    return requestTxn === undefined ? op : { ...op, requestTxn: this.addToTxn(requestTxn) };
  }

  addToLeader(leader: LeaderKey | undefined): LeaderKey | undefined {
    return leader && this.addToKey({ ...leader, name: this.add(leader.name) });
  }

  // ---- responses

  strip(key: Buffer): Buffer {
    return key.length < this.#prefix.length ? emptyBytes : key.subarray(this.#prefix.length);
  }

  /** The keys that have the prefix, without it. */
  own(keys: readonly Buffer[]): Buffer[] {
    const length = this.#prefix.length;
    return keys.filter((key) => key.subarray(0, length).equals(this.#prefix)).map((key) => key.subarray(length));
  }

  stripKv<T extends KeyValue | undefined>(kv: T): T {
    return kv === undefined ? kv : { ...kv, key: this.strip(kv.key) };
  }

  stripKvs(kvs: readonly KeyValue[]): KeyValue[] {
    return this.#ownKvs.getOrInsertComputed(kvs, () => kvs.map((kv) => this.stripKv(kv)));
  }

  stripEvents(events: readonly Event[]): Event[] {
    return this.#ownEvents.getOrInsertComputed(events, () =>
      events.map((event) => ({ ...event, kv: this.stripKv(event.kv), prevKv: this.stripKv(event.prevKv) })),
    );
  }

  stripRange(response: RangeResponse): RangeResponse {
    return { ...response, kvs: this.stripKvs(response.kvs) };
  }

  stripPut(response: PutResponse): PutResponse {
    return { ...response, prevKv: this.stripKv(response.prevKv) };
  }

  stripDelete(response: DeleteRangeResponse): DeleteRangeResponse {
    return { ...response, prevKvs: this.stripKvs(response.prevKvs) };
  }

  stripTxn(response: TxnResponse): TxnResponse {
    return { ...response, responses: response.responses.map((op) => this.#stripOp(op)) };
  }

  #stripOp(op: ResponseOp): ResponseOp {
    const { responseRange, responsePut, responseDeleteRange, responseTxn } = op;
    if (responseRange !== undefined) return { ...op, responseRange: this.stripRange(responseRange) };
    if (responsePut !== undefined) return { ...op, responsePut: this.stripPut(responsePut) };
    if (responseDeleteRange !== undefined) return { ...op, responseDeleteRange: this.stripDelete(responseDeleteRange) };
    return responseTxn === undefined ? op : { ...op, responseTxn: this.stripTxn(responseTxn) };
  }

  stripLeader(leader: LeaderKey | undefined): LeaderKey | undefined {
    return leader && { ...leader, name: this.strip(leader.name), key: this.strip(leader.key) };
  }
}
