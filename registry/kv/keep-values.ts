// Commits a change together with copies of the values that it replaces or deletes. The caller decides
// which values are kept. DESIGN.md has the rules.

import { hash } from 'node:crypto';
import { isApiError, isTooLarge } from '../../common/wire/api/errors.ts';
import {
  type KeyValue,
  type RequestOp,
  TxnRequest,
  type TxnResponse,
} from '../../common/wire/api/generated/messages.ts';
import { put, type TxnParts } from '../../common/wire/api/txn.ts';
import { areaOf, chargeOf, excessIn, keptLimits, nextValue, partsOf } from './kept-records.ts';
import {
  bytesOf,
  historiesBelow,
  historiesOf,
  isCopyOf,
  removalOf,
  requestLimits,
  type StoreAccess,
  sendAll,
} from './kept-store.ts';

/** The mean size of the copies between two sweeps. */
const sweepEveryBytes = 1024 * 1024;
/** Writers keep only the limits of size: one host with a wrong clock must not expire the values of all keys. */
const noExpiry = 0;

export interface EndingValue {
  readonly kv: KeyValue;
  readonly isDeleted: boolean;
}

export interface KeptChange {
  readonly response: TxnResponse;
  /** False if a value has no copy. */
  readonly isKept: boolean;
}

interface Copies {
  readonly operations: readonly RequestOp[];
  readonly isWhole: boolean;
  readonly mustSweep: boolean;
}

/** The cluster has not made this write, and would not take it again. */
export function isRefusedWrite(error: unknown): boolean {
  return isApiError(error, 'permissionDenied') || isApiError(error, 'noSpace') || isTooLarge(error);
}

/** All of `ending` are entries, or all are plain keys. The change is never repeated in doubt. */
export async function commitKeeping(
  access: StoreAccess,
  change: TxnParts,
  ending: readonly EndingValue[],
  nowMs: number,
): Promise<KeptChange> {
  const commit = async (more: readonly RequestOp[] = []): Promise<TxnResponse> =>
    access.service.txn(
      TxnRequest.create({ compare: [...change.compare], success: [...change.success, ...more] }),
      access.call(),
    );
  if (ending.length === 0) return { response: await commit(), isKept: true };
  let copies: Copies;
  let response: TxnResponse | undefined;
  try {
    copies = await planCopies(access, ending, nowMs);
    if (fitsOneRequest([...change.success, ...copies.operations])) {
      response = await commit(copies.operations).catch((error) =>
        isTooLarge(error) ? undefined : Promise.reject(error),
      );
    }
    if (response === undefined) await sendAll(access, copies.operations);
  } catch (error) {
    if (!isRefusedWrite(error)) throw error;
    return { response: await commit(), isKept: false };
  }
  response ??= await commit();
  // The client must learn of its change. A later writer makes up for a failure.
  if (copies.mustSweep) await makeRoom(access, areaOf(ending[0]!.kv.key)).catch(() => {});
  return { response, isKept: copies.isWhole };
}

/** Deletes the values of an area that are purged, or beyond a limit of size. */
async function makeRoom(access: StoreAccess, area: string): Promise<void> {
  await sendAll(access, excessIn((await historiesBelow(access, area)).values(), noExpiry).map(removalOf));
}

function fitsOneRequest(operations: readonly RequestOp[]): boolean {
  const bytes = operations.reduce((sum, operation) => sum + bytesOf(operation), 0);
  return operations.length <= requestLimits.operations && bytes <= requestLimits.bytes;
}

async function planCopies(access: StoreAccess, ending: readonly EndingValue[], nowMs: number): Promise<Copies> {
  const { bytes: bytesMax, leastBytes, partBytes } = keptLimits;
  const histories = await historiesOf(
    access,
    ending.slice(0, bytesMax / leastBytes).map(({ kv }) => kv.key),
  );
  const operations: RequestOp[] = [];
  let bytes = 0;
  for (const [at, history] of histories.entries()) {
    const { isDeleted, kv } = ending[at]!;
    const value = nextValue(history, kv, isDeleted, nowMs);
    bytes += chargeOf(value);
    if (bytes > bytesMax) break;
    for (let part = 0; part < partsOf(value); part++) {
      operations.push(put(value.name + part, kv.value.subarray(part * partBytes, (part + 1) * partBytes)));
    }
    const values = [value, ...history.values];
    // An attempt that failed may have left a copy.
    if (values[1] && (await isCopyOf(access, values[1], kv))) operations.push(...values.splice(1, 1).map(removalOf));
    operations.push(...excessIn([{ ...history, values }], noExpiry).map(removalOf));
  }
  const { key, modRevision } = ending[0]!.kv;
  const lot = hash('sha256', `${modRevision} ${key}`, 'buffer').readUInt32BE() % sweepEveryBytes;
  return { operations, isWhole: bytes <= bytesMax && histories.length === ending.length, mustSweep: lot < bytes };
}
