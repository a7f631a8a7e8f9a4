// etcd's client-side lock (client/v3/concurrency/mutex.go).

import { DeleteRangeRequest, RangeRequest } from '../../common/wire/api/generated/messages.ts';
import { get } from '../../common/wire/api/txn.ts';
import type { Session } from '../session.ts';
import { contenderKey, contenderPrefix, enter, firstCreated, untilFirst } from './contender.ts';

export interface HeldLock {
  readonly key: Buffer;
  /** The store's revision when the lock was acquired. */
  readonly revision: number;
  /** Releases the lock. Returns whether it was still held. */
  unlock(): Promise<boolean>;
}

export interface LockOptions {
  readonly name: Buffer;
  readonly lease: bigint;
  /** Abort this to stop waiting: the contender's key is deleted, and the signal's reason is thrown. */
  readonly signal: AbortSignal;
}

export async function acquireLock(session: Session, { name, lease, signal }: LockOptions): Promise<HeldLock> {
  const prefix = contenderPrefix(name);
  const key = contenderKey(prefix, lease);
  const unlock = async (): Promise<boolean> => {
    const { deleted } = await session.client.deleteRange(DeleteRangeRequest.create({ key }), session.call());
    return deleted > 0;
  };
  const owner = get(firstCreated(prefix));
  const entered = await enter(session, { key, value: Buffer.alloc(0), lease }, [owner]);
  const [mine, holder] = entered.responses;
  const createRevision = mine?.responseRange?.kvs[0]?.createRevision ?? entered.header?.revision ?? 0;
  const first = holder?.responseRange?.kvs[0];
  if (first === undefined || first.createRevision === createRevision) {
    return { key, revision: entered.header?.revision ?? 0, unlock };
  }
  try {
    await untilFirst(session, { prefix, createRevision, signal });
    const { header, kvs } = await session.client.range(RangeRequest.create({ key }), session.call());
    if (kvs.length === 0) throw new Error('mutex: session is expired');
    return { key, revision: header?.revision ?? 0, unlock };
  } catch (error) {
    // If the key cannot be deleted now, it expires with its lease.
    await unlock().catch(() => {});
    throw error;
  }
}
