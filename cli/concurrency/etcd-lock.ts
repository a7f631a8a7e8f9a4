// etcd's lock for the verb `lock`: a mutex whose key has a lease that this process renews.

import { isAbsent, put } from '../../common/wire/api/txn.ts';
import { askCluster } from '../cluster-call.ts';
import { failure, orExit } from '../exit-error.ts';
import { bytesOf } from '../format/byte-text.ts';
import type { Session } from '../session.ts';
import { contenderPrefix, holdKey, showHolder } from './contender.ts';
import { holdLeftMs, holdValue } from './hold.ts';
import { heldByOther, type JobLock, type LockWish } from './job-lock.ts';
import { openLeaseSession } from './lease-session.ts';
import { acquireLock } from './mutex.ts';

interface Hold {
  readonly value: string;
  /** Nobody renews it. It ends the hold for clients that do not read the value. */
  readonly lease: bigint;
}

export async function takeEtcdLock(session: Session, wish: LockWish): Promise<JobLock> {
  let listener = (): void => {};
  const options = { ...wish, lostMessage: 'session expired', onChange: () => listener() };
  const stay = await orExit(openLeaseSession(session, options));
  const giveBack = (error: unknown): Promise<never> => stay.close().then(() => Promise.reject(error));
  const impatience = new AbortController();
  const giveUp = (): void => impatience.abort(heldByOther(wish));
  const timer = wish.waitMs > 0 && Number.isFinite(wish.waitMs) ? session.clock.after(wish.waitMs, giveUp) : undefined;
  // The signal only ends a wait, so a free lock is acquired all the same.
  if (wish.waitMs === 0) giveUp();
  const signal = AbortSignal.any([stay.signal, impatience.signal]);
  const held = await orExit(acquireLock(session, { name: bytesOf(wish.name), lease: stay.lease, signal }))
    .catch(giveBack)
    .finally(() => timer?.cancel());
  stay.dependOn(held.key, held.revision);
  /** Resolves with whether the lock was still held. */
  const putIfHeld = async (key: Buffer, { value, lease }: Hold): Promise<boolean> =>
    !(await askCluster(session, 'txn', { compare: [isAbsent(held.key)], failure: [put(key, value, lease)] })).succeeded;
  const beginHold = async (): Promise<Hold> => {
    const value = holdValue(session.clock, wish.holdMs);
    const { id: lease } = await askCluster(session, 'leaseGrant', { ttl: Math.ceil(wish.holdMs / 1000) });
    if (!(await putIfHeld(holdKey(contenderPrefix(bytesOf(wish.name))), { value, lease }))) throw stay.lostError;
    return { value, lease };
  };
  const hold = wish.holdMs > 0 ? await beginHold().catch(giveBack) : undefined;
  const mark = { name: 'ETCD_LOCK_KEY', value: held.key.toString() };
  return {
    variables: { [mark.name]: mark.value, ETCD_LOCK_REV: String(held.revision) },
    mark,
    safeUntilMs: stay.safeUntilMs,
    onChange(next) {
      listener = next;
    },
    async holdUntilInterrupt() {
      const response = await askCluster(session, 'range', { key: held.key });
      if (response.kvs.length === 0) throw failure('lock lost on init');
      showHolder(session, response);
      if ((await stay.over) === 'lost') throw stay.lostError;
    },
    // The key keeps its place in the queue, before the clients that know nothing of holds and are waiting already.
    unlock: () => (hold && holdLeftMs(session.clock, hold.value) ? putIfHeld(held.key, hold) : orExit(held.unlock())),
    close: stay.close,
  };
}
