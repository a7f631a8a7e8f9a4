// Keeps `put` and `txn` from dropping the lock of an entry of Consul's KV. The lock is a part of the
// stored value, so a bare put would free the key for a second holder. Other keys cost no extra call.

import { retryOnConflict } from '../../common/client/conflicts.ts';
import { unless } from '../../common/wire/api/errors.ts';
import {
  type Compare,
  type KeyValue,
  type PutRequest,
  type PutResponse,
  RangeRequest,
  RequestOp,
  TxnRequest,
  type TxnResponse,
} from '../../common/wire/api/generated/messages.ts';
import { isAbsent, putWith } from '../../common/wire/api/txn.ts';
import { hasSameHead } from '../../registry/kv/same-head.ts';
import { entryName } from '../../registry/records/key-owner.ts';
import { readStoredValue, storedValue } from '../../registry/records/kv/kv-entry.ts';
import { ExitError, exitCodes, failure } from '../exit-error.ts';
import { goQuote } from '../format/go-quote.ts';
import type { Session } from '../session.ts';

/** Sessions may lock and unlock the key at the same time. */
const attemptsMax = 20;
const exhausted = (): Error => failure('other clients change the lock of this key all the time; nothing was changed');

export async function putKeepingLock(session: Session, request: PutRequest): Promise<PutResponse> {
  return retryOnConflict({ attemptsMax, exhausted }, async () => {
    const kvs = await replacedBy(session, request);
    if (kvs === undefined) return session.client.put(request, session.call());
    const [kv] = kvs;
    const change = TxnRequest.create({
      compare: kv === undefined ? [isAbsent(request.key)] : hasSameHead(kv),
      success: [putWith({ ...request, value: kv === undefined ? request.value : withLockOf(kv, request.value) })],
    });
    const { header, responses, succeeded } = await session.client.txn(change, session.call());
    return succeeded ? { ...responses[0]!.responsePut!, header } : undefined;
  });
}

/** A transaction is sent as it was written, so it cannot be made to keep a lock. It is refused instead. */
export async function txnKeepingLocks(session: Session, request: TxnRequest): Promise<TxnResponse> {
  return retryOnConflict({ attemptsMax, exhausted }, async () => {
    const compare = await locksSparedBy(session, request);
    const guarded = TxnRequest.create({ compare, success: [RequestOp.create({ requestTxn: request })] });
    // Without room for the conditions, the check before must do.
    const response =
      compare.length === 0
        ? undefined
        : await unless(['tooManyOps'], async () => session.client.txn(guarded, session.call()));
    if (response === undefined) return session.client.txn(request, session.call());
    return response.succeeded ? { ...response.responses[0]!.responseTxn!, header: response.header } : undefined;
  });
}

/** The conditions under which the transaction drops no lock. Rejects if it would drop one now. */
async function locksSparedBy(session: Session, { failure, success }: TxnRequest): Promise<Compare[]> {
  const compare: Compare[] = [];
  for (const { key, value, ignoreValue } of [...success, ...failure].flatMap((it) => it.requestPut ?? [])) {
    const kvs = await replacedBy(session, { key, ignoreValue });
    if (kvs === undefined) continue;
    const [kv] = kvs;
    compare.push(...(kv === undefined ? [isAbsent(key)] : hasSameHead(kv)));
    const holder = kv && readStoredValue(kv.value).holder;
    if (holder === undefined || holder.session === readStoredValue(value).holder?.session) continue;
    const advice = 'use the put command, which keeps the lock';
    throw new ExitError(exitCodes.error, `${goQuote(key)} is locked by the session ${holder.session}; ${advice}`);
  }
  return compare;
}

/** Undefined if the put replaces no value of an entry, or if the user may only write. */
async function replacedBy(
  session: Session,
  { ignoreValue, key }: Pick<PutRequest, 'ignoreValue' | 'key'>,
): Promise<readonly KeyValue[] | undefined> {
  if (ignoreValue || entryName(key) === undefined) return undefined;
  const request = RangeRequest.create({ key });
  return (await unless(['permissionDenied'], async () => session.client.range(request, session.call())))?.kvs;
}

/** `given` may begin with the line that `get` has shown. Its flags count, but its lock may be outdated. */
function withLockOf(kv: KeyValue, given: Buffer): Buffer {
  const [now, wanted] = [readStoredValue(kv.value), readStoredValue(given)];
  if (now.lockIndex === 0 && now.holder === undefined) return given;
  const hasLine = wanted.value.length < given.length;
  return storedValue({ ...now, value: wanted.value, flags: hasLine ? wanted.flags : now.flags });
}
