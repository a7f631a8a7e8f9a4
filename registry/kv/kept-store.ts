// Reads and purges the earlier values that are kept, for the dashboard, hosts and commands alike.
// keep-values.ts writes them, and ../sweep removes them when they are old.

import { prefixRange } from '../../common/client/prefix-range.ts';
import type { Call } from '../../common/wire/api/call.ts';
import { isApiError, isTooLarge } from '../../common/wire/api/errors.ts';
import {
  KeyValue,
  RangeRequest,
  type RequestOp,
  type ResponseOp,
  TxnRequest,
} from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { ApiError, Status } from '../../common/wire/api/status.ts';
import { get, put, remove } from '../../common/wire/api/txn.ts';
import { folderOf, historiesIn, type KeptHistory, type KeptValue, nextPurge } from './kept-records.ts';

/** Below etcd's defaults for a request. */
export const requestLimits = { operations: 100, bytes: 1280 * 1024 } as const;
const namesPerCall = 2_000;

export interface StoreAccess {
  readonly service: Pick<Service, 'range' | 'txn'>;
  call(): Call;
}

export function bytesOf({ requestDeleteRange, requestPut, requestRange }: RequestOp): number {
  const range = requestDeleteRange ?? requestRange;
  return requestPut ? requestPut.key.length + requestPut.value.length : 2 * (range?.key.length ?? 0);
}

/** Sends the operations in this order, in as many transactions as the cluster's limits demand. */
export async function sendAll({ call, service }: StoreAccess, operations: readonly RequestOp[]): Promise<ResponseOp[]> {
  const responses: ResponseOp[] = [];
  let countMax: number = requestLimits.operations;
  for (let start = 0; start < operations.length;) {
    let bytes = 0;
    const success = operations.slice(start, start + countMax).filter((operation, at) => {
      bytes += bytesOf(operation);
      return at === 0 || bytes <= requestLimits.bytes;
    });
    try {
      responses.push(...(await service.txn(TxnRequest.create({ success }), call())).responses);
      start += success.length;
    } catch (error) {
      if (!isTooLarge(error) || success.length === 1) throw error;
      countMax = Math.floor(success.length / 2);
    }
  }
  return responses;
}

/** In the order of `keys`. */
export async function historiesOf(access: StoreAccess, keys: readonly Buffer[]): Promise<KeptHistory[]> {
  const folders = keys.map(folderOf);
  const responses = await sendAll(
    access,
    folders.map((folder) => get({ ...prefixRange(folder), keysOnly: true })),
  );
  const found = historiesIn(responses.flatMap(({ responseRange }) => responseRange?.kvs ?? []));
  return folders.map((folder) => found.get(folder) ?? { values: [], purges: [] });
}

/** By folder. `tree` is an area, or a result of `treeOf`. */
export async function historiesBelow({ call, service }: StoreAccess, tree: string): Promise<Map<string, KeptHistory>> {
  const rows: { readonly key: string; readonly modRevision: number }[] = [];
  const { key: first, rangeEnd } = prefixRange(tree);
  for (let key = first; ;) {
    const request = RangeRequest.create({ key, rangeEnd, keysOnly: true, limit: namesPerCall });
    const { kvs, more } = await service.range(request, call());
    for (const kv of kvs) rows.push({ key: kv.key.toString(), modRevision: kv.modRevision });
    if (!more) return historiesIn(rows);
    key = Buffer.concat([kvs.at(-1)!.key, Buffer.of(0)]);
  }
}

/** The key as it was stored. Undefined if the value has been removed meanwhile. */
export async function readKept(
  { call, service }: StoreAccess,
  key: Buffer,
  kept: KeptValue,
): Promise<KeyValue | undefined> {
  const { kvs } = await service.range(RangeRequest.create(prefixRange(kept.name)), call());
  // Part 10 comes after part 9.
  const value = Buffer.concat(kvs.toSorted((a, b) => a.key.length - b.key.length).map((kv) => kv.value));
  if (kvs.length === 0 || value.length !== kept.bytes) return undefined;
  return KeyValue.create({ key, value, modRevision: kept.revision, version: kept.version });
}

/** Compares the bytes too, because a copy from another cluster can have the same revision. */
export async function isCopyOf(access: StoreAccess, kept: KeptValue, kv: KeyValue): Promise<boolean> {
  return kept.revision === kv.modRevision && (await readKept(access, kv.key, kept))?.value.equals(kv.value) === true;
}

export function removalOf({ name }: Pick<KeptValue, 'name'>): RequestOp {
  return remove(prefixRange(name));
}

/** Deletes the kept values of the keys, and hides their revisions. Resolves with the number of those values. */
export async function purgeKeys(access: StoreAccess, keys: readonly Buffer[], nowMs: number): Promise<number> {
  const histories = await historiesOf(access, keys);
  const values = histories.flatMap((history) => history.values);
  // By themselves, because a full store takes only deletions.
  await sendAll(access, values.map(removalOf));
  const marks = histories.flatMap((history, at) => [
    put(nextPurge(keys[at]!, history, nowMs), ''),
    ...history.purges.map(removalOf),
  ]);
  await sendAll(access, marks).catch((error: unknown) => {
    if (!isApiError(error, 'noSpace')) throw error;
    const message =
      'the kept values are deleted, but the store is too full to hide its recent revisions; purge again when it has room';
    throw new ApiError(Status.RESOURCE_EXHAUSTED, message);
  });
  return values.length;
}
