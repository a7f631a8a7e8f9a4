// etcd's lock for the verb `lock`: a mutex whose key has a lease that this process renews.

import { isAbsent, put } from '../../common/wire/api/txn.ts';
import { askCluster } from '../cluster-call.ts';
import { failure, orExit } from '../exit-error.ts';
import { bytesOf } from '../format/byte-text.ts';
import type { Session } from '../session.ts';
import { showHolder } from './contender.ts';
import { heldByOther, type JobLock, type LockWish } from './job-lock.ts';
import { openLeaseSession } from './lease-session.ts';
import { acquireLock } from './mutex.ts';

export async function takeEtcdLock(session: Session, wish: LockWish): Promise<JobLock> {
  const stay = await orExit(openLeaseSession(session, { ttlSeconds: wish.ttlSeconds, lostMessage: 'session expired' }));
  const impatience = new AbortController();
  const giveUp = (): void => impatience.abort(heldByOther(wish));
  const timer = wish.waitMs > 0 && Number.isFinite(wish.waitMs) ? session.clock.after(wish.waitMs, giveUp) : undefined;
  // The signal only ends a wait, so a free lock is acquired all the same.
  if (wish.waitMs === 0) giveUp();
  const signal = AbortSignal.any([stay.signal, impatience.signal]);
  const held = await orExit(acquireLock(session, { name: bytesOf(wish.name), lease: stay.lease, signal }))
    .catch((error: unknown) => stay.close().then(() => Promise.reject(error)))
    .finally(() => timer?.cancel());
  stay.dependOn(held.key, held.revision);
  const mark = { name: 'ETCD_LOCK_KEY', value: held.key.toString() };
  return {
    variables: { [mark.name]: mark.value, ETCD_LOCK_REV: String(held.revision) },
    mark,
    lost: stay.lost,
    isLost: stay.isLost,
    async holdUntilInterrupt() {
      const response = await askCluster(session, 'range', { key: held.key });
      if (response.kvs.length === 0) throw failure('lock lost on init');
      showHolder(session, response);
      if ((await stay.over) === 'lost') throw stay.lostError;
    },
    unlock: () => orExit(held.unlock()),
    // The key keeps its place in the queue, and moves to a lease that nobody renews.
    async unlockAfter(ms) {
      const { id } = await askCluster(session, 'leaseGrant', { ttl: Math.ceil(ms / 1000) });
      const move = { compare: [isAbsent(held.key)], failure: [put(held.key, '', id)] };
      return !(await askCluster(session, 'txn', move)).succeeded;
    },
    close: stay.close,
  };
}
