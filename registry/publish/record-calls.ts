// The calls that registration makes, in terms of keys and leases. Each has a deadline, and none
// is repeated after an error; the loop in registrar.ts does that with its current state.

import { Gatherer } from '../../common/client/gatherer.ts';
import { orderedWriter } from '../../common/client/ordered-writes.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import type { KeyRange } from '../../common/client/prefix-range.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { Call } from '../../common/wire/api/call.ts';
import { unless } from '../../common/wire/api/errors.ts';
import {
  type Compare,
  LeaseTimeToLiveRequest,
  PutRequest,
  type PutResponse,
  type RequestOp,
  TxnRequest,
} from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { get, hasLease, isUnchanged, putWith, remove } from '../../common/wire/api/txn.ts';
import { withOptionalNote } from '../records/journal/change-note.ts';
import type { Observation } from './reconcile.ts';

const callTimeoutMs = 5000;
/** etcd's default --max-txn-ops is 128. */
const keysPerObservation = 100;

export interface PutOutcome {
  readonly modRevision: number;
  readonly clusterId: bigint;
  /** The lease to which the key belonged before; 0n if the key was missing or had no lease. */
  readonly previousLeaseId: bigint;
  /** Empty if the key was missing. */
  readonly previousValue: string;
}

export interface RecordPut {
  readonly key: string;
  readonly value: string;
  readonly leaseId: bigint;
}

export interface RecordPutter {
  put(put: RecordPut): Promise<PutOutcome>;
  /** Undefined, without a put, if there is a key in this range. */
  putUnless(put: RecordPut, range: KeyRange): Promise<PutOutcome | undefined>;
}

/** The puts of one turn share a transaction. One that was given up cannot overwrite a later one. */
export function recordPutter(service: Service, clock: Clock): RecordPutter {
  const write = orderedWriter(service, () => outgoingCall({ timeoutMs: callTimeoutMs }));
  type Put = { readonly request: PutRequest; readonly range: KeyRange | undefined };
  type Result = { readonly outcome?: PutOutcome };
  // The conditions are not nested, because older etcds check no permission within a nested transaction.
  const all = async (puts: readonly Put[]): Promise<Result[]> => {
    const conditional = puts.filter(({ range }) => range !== undefined);
    const { header, responses, succeeded } = await write(
      puts.map(({ request }) => putWith(request)),
      conditional.map(({ range }) => range!),
    );
    if (succeeded)
      return responses.map(({ responsePut }) => ({ outcome: outcomeOf({ header, prevKv: responsePut?.prevKv }) }));
    const barred = new Set(conditional.filter((_, at) => responses[at]!.responseRange!.count > 0));
    const rest = puts.filter((put) => !barred.has(put));
    const results = rest.length === 0 ? [] : await all(rest);
    return puts.map((put) => results[rest.indexOf(put)] ?? {});
  };
  const gatherer = new Gatherer<Put, Result>({ clock, all, one: async (put) => (await all([put]))[0]! });
  const send = async (put: RecordPut, range?: KeyRange): Promise<PutOutcome | undefined> => {
    const request = requestOf(put);
    const bytes = request.key.length + request.value.length;
    return (await gatherer.send({ request, range }, bytes, range === undefined ? 1 : 2)).outcome;
  };
  return { put: async (put) => (await send(put))!, putUnless: send };
}

function requestOf({ key, value, leaseId }: RecordPut): PutRequest {
  return PutRequest.create({ key: Buffer.from(key), value: Buffer.from(value), lease: leaseId, prevKv: true });
}

function outcomeOf({ header, prevKv }: Pick<PutResponse, 'header' | 'prevKv'>): PutOutcome {
  return {
    modRevision: header?.revision ?? 0,
    clusterId: header?.clusterId ?? 0n,
    previousLeaseId: prevKv?.lease ?? 0n,
    previousValue: prevKv?.value.toString() ?? '',
  };
}

/** Undefined if a condition is not met. */
export async function putIf(service: Service, put: RecordPut, ...compare: Compare[]): Promise<PutOutcome | undefined> {
  const request = TxnRequest.create({ compare, success: [putWith(requestOf(put))] });
  const { header, responses, succeeded } = await service.txn(request, outgoingCall({ timeoutMs: callTimeoutMs }));
  return succeeded ? outcomeOf({ header, prevKv: responses[0]?.responsePut?.prevKv }) : undefined;
}

/**
 * Deletes the key only if it still belongs to `leaseId`. Resolves with the revision of the
 * deletion, 0 if there was none. `note` is written with it, if the cluster takes it.
 */
export async function deleteOwned(
  service: Service,
  key: string,
  { leaseId, note }: { readonly leaseId: bigint; readonly note?: RequestOp | undefined },
): Promise<number> {
  const name = Buffer.from(key);
  const { header, succeeded } = await withOptionalNote(note, (notes) => {
    const request = TxnRequest.create({ compare: [hasLease(name, leaseId)], success: [remove(name), ...notes] });
    return service.txn(request, outgoingCall({ timeoutMs: callTimeoutMs }));
  });
  return succeeded ? (header?.revision ?? 0) : 0;
}

/** Whether all keys have these revisions. The answers have no values. */
export async function areUnchanged(
  service: Service,
  revisions: ReadonlyMap<string, number>,
  metadata?: Call['metadata'],
): Promise<boolean> {
  const all = Array.from(revisions, ([key, modRevision]) => isUnchanged(key, modRevision));
  for (let start = 0; start < all.length; start += keysPerObservation) {
    const compare = all.slice(start, start + keysPerObservation);
    // Without an operation, etcd would compare with whatever a lagging member has.
    const success = [get({ key: compare[0]!.key, countOnly: true })];
    const request = TxnRequest.create({ compare, success });
    if (!(await service.txn(request, outgoingCall({ metadata, timeoutMs: callTimeoutMs }))).succeeded) return false;
  }
  return true;
}

export interface StoredKey extends Observation {
  readonly value: Buffer;
}

/**
 * Reads each existing key, with one call per keysPerObservation keys. An audit reads the values as
 * well, because etcd 3.7 leaves the lease out of keys-only reads (etcd-io/etcd#22209).
 */
export async function readKeys(service: Service, keys: readonly string[]): Promise<ReadonlyMap<string, StoredKey>> {
  const seen = new Map<string, StoredKey>();
  for (let start = 0; start < keys.length; start += keysPerObservation) {
    const success = keys.slice(start, start + keysPerObservation).map((key) => get(key));
    const { responses } = await service.txn(TxnRequest.create({ success }), outgoingCall({ timeoutMs: callTimeoutMs }));
    for (const { responseRange } of responses) {
      const kv = responseRange?.kvs[0];
      if (kv !== undefined)
        seen.set(kv.key.toString(), { modRevision: kv.modRevision, leaseId: kv.lease, value: kv.value });
    }
  }
  return seen;
}

/** Empty if the permissions of this process do not allow it. */
export async function keysOfLease(service: Service, id: bigint): Promise<readonly string[]> {
  const request = LeaseTimeToLiveRequest.create({ id, keys: true });
  const ask = () => service.leaseTimeToLive(request, outgoingCall({ timeoutMs: callTimeoutMs }));
  return (await unless(['permissionDenied'], ask))?.keys.map(String) ?? [];
}
