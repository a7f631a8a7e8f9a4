// Instances whose leases have expired. The keeper remembers them for one lease time, to notice that
// most of a service vanishes one by one.

import type { Instance } from '../records/instances/instance.ts';
import type { SilentAgent } from '../records/leases/held-record.ts';
import type { LeaseRecord } from '../records/leases/lease-record.ts';
import type { Silent } from './succession.ts';

const lossesMax = 50_000;

export interface Loss extends Silent {
  /** The key and the last value of the instance. */
  readonly key: string;
  readonly value: string;
  readonly lease: LeaseRecord;
  readonly expiredRevision: number;
  readonly agent: SilentAgent | undefined;
  /** When the keeper saw the expiry, on its monotonic clock. */
  readonly atMs: number;
}

export class RecentLosses {
  /** By the key of the instance, the oldest first. */
  readonly #losses = new Map<string, Loss>();

  add(loss: Loss): void {
    this.#losses.delete(loss.key);
    this.#losses.set(loss.key, loss);
  }

  /** The instance is back, or its hold is over: it must not be held with later losses. */
  forget(key: string): void {
    this.#losses.delete(key);
  }

  has(loss: Loss): boolean {
    return this.#losses.get(loss.key) === loss;
  }

  /** The losses of the last lease time. */
  byService(nowMs: number): ReadonlyMap<string, readonly Loss[]> {
    for (const [key, { atMs, lease }] of this.#losses) {
      if (atMs + lease.ttlSeconds * 1000 < nowMs || this.#losses.size > lossesMax) this.#losses.delete(key);
    }
    return Map.groupBy(this.#losses.values(), serviceOf);
  }
}

export function serviceOf({ instance }: Loss): string {
  return instance.service;
}

export function isProbeable({ port, protocol }: Instance): boolean {
  return port !== 0 && protocol !== 'udp';
}
