// Frees the keys of sessions that have ended. A session ends when its lease does, and no agent may
// be there to notice. So a key stays locked until an agent has freed it in a transaction of its
// own: the one that sees the session end, or the next that reads the key. Only then does its
// ModifyIndex grow and its lock delay begin, and only after that can another session lock it.

import { retryOnConflict } from '../../common/client/conflicts.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import type { Clock, Timer } from '../../common/runtime/clock.ts';
import { isApiError, unless } from '../../common/wire/api/errors.ts';
import { TxnRequest } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { isUnchanged, put, remove } from '../../common/wire/api/txn.ts';
import { entryOf, readKeys, repeatableCall } from '../../registry/kv/kv-reads.ts';
import { type LockHolder, storedValue } from '../../registry/records/kv/kv-entry.ts';
import { dataKey, delayKey, keyBytes, sessionKey } from '../../registry/records/kv/kv-records.ts';
import { grantLease, revokeLease } from './lease-calls.ts';

/** Other clients may write the key at the same time. */
const attemptsMax = 100;

export interface EndedLocksOptions {
  readonly service: Service;
  readonly clock: Clock;
  /** How much of its lock delay is still needed. */
  readonly delayMsOf: (holder: LockHolder) => number;
}

export class EndedLocks {
  readonly #service: Service;
  readonly #clock: Clock;
  readonly #delayMsOf: EndedLocksOptions['delayMsOf'];
  /** The leases of the delays that this agent has begun, by session. */
  readonly #delays = new Map<string, Promise<bigint>>();
  readonly #timers = new Set<Timer>();

  constructor({ service, clock, delayMsOf }: EndedLocksOptions) {
    this.#delayMsOf = delayMsOf;
    this.#service = service;
    this.#clock = clock;
  }

  /**
   * Resolves when the key is free of this session. A session that exists keeps the key, unless `isEnding`.
   * Resolves with false if the store is full: the first read after that frees the key.
   */
  async free(key: string, session: string, { isEnding = false } = {}): Promise<boolean> {
    const exhausted = (): Error => new Error(`the key ${JSON.stringify(key)} is written too often to free its lock`);
    return retryOnConflict({ attemptsMax, exhausted }, async () => {
      const isFree = await unless(['noSpace'], () => this.#freeOnce(key, session, isEnding));
      return isFree === false ? undefined : isFree === true;
    });
  }

  /** The delays go on: their leases end them. */
  close(): void {
    for (const timer of this.#timers) timer.cancel();
  }

  async #freeOnce(key: string, session: string, isEnding: boolean): Promise<boolean> {
    const { rows } = await readKeys(this.#service, [dataKey(key), sessionKey(session)]);
    const row = rows.find((each) => each.key === dataKey(key));
    const entry = row === undefined ? undefined : entryOf(row);
    const isAlive = rows.length === 2 && !isEnding;
    if (row === undefined || entry?.holder?.session !== session || isAlive) return true;
    const { behavior } = entry.holder;
    const delayMs = this.#delayMsOf(entry.holder);
    const freed =
      behavior === 'delete'
        ? remove(keyBytes(row.key))
        : put(keyBytes(row.key), storedValue({ ...entry, holder: undefined }));
    const delay =
      delayMs > 0 ? [put(keyBytes(delayKey(key)), Buffer.from(session), await this.#delayOf(session, delayMs))] : [];
    const request = TxnRequest.create({
      compare: [isUnchanged(keyBytes(row.key), row.modRevision)],
      success: [freed, ...delay],
    });
    try {
      // A repeat fails its comparison, and the next attempt finds the key free.
      return (await this.#service.txn(request, outgoingCall(repeatableCall))).succeeded;
    } catch (error) {
      if (!isApiError(error, 'leaseNotFound')) throw error;
      // The lease of the delay has ended, or a restored cluster never had it.
      this.#delays.delete(session);
      return false;
    }
  }

  /** One lease for all keys of a session. */
  #delayOf(session: string, delayMs: number): Promise<bigint> {
    let lease = this.#delays.get(session);
    if (lease === undefined) {
      lease = this.#beginDelay(session, delayMs);
      this.#delays.set(session, lease);
      lease.catch(() => this.#delays.delete(session));
    }
    return lease;
  }

  async #beginDelay(session: string, delayMs: number): Promise<bigint> {
    const id = await grantLease(this.#service, delayMs);
    // The cluster ends leases up to seconds too late, and this one only if the agent is gone.
    const timer = this.#clock.after(delayMs, () => {
      this.#timers.delete(timer);
      this.#delays.delete(session);
      // If that fails, the lease expires by itself.
      revokeLease(this.#service, id).catch(() => {});
    });
    this.#timers.add(timer);
    return id;
  }
}
