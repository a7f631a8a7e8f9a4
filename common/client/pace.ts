// Holds back bulk work while the cluster is busy: reading a registry, or registering all services of
// a host. Hosts do not know of each other, so each measures a read of one key. If that is slow, the
// host pauses for a random time and measures again. The cluster's queues then stay short, so the
// calls that do not ask here (keepalives, changes of health, watches) go first, on etcd too.

import { backoffMs } from '../runtime/backoff.ts';
import type { Clock } from '../runtime/clock.ts';
import type { Random } from '../runtime/random.ts';
import { sleep } from '../runtime/wait.ts';
import { RangeRequest } from '../wire/api/generated/messages.ts';
import type { Service } from '../wire/api/generated/service.ts';
import { isDenied } from './is-denied.ts';
import { outgoingCall, requireLeader } from './outgoing-call.ts';

/** A cluster that answers within this time has room. */
const promptMs = 250;
/**
 * That time grows by a share of the time waited, so that a distant or slow cluster is used as well,
 * but by no more than the quickest answer took. After 40 s it grows much more slowly: a large fleet waits
 * for minutes, and would otherwise fill the queues until its calls time out.
 */
const patience = { firstShare: 0.02, firstMsMax: 750, laterShare: 0.001 } as const;
/** After a long wait the pauses grow, because the reads of so many hosts are a load themselves. */
const pauses = { minMs: 200, usualMaxMs: 10_000, maxMs: 30_000, shareOfWait: 0.2 } as const;
/** Work that follows a prompt answer this soon needs no other. */
const validMs = 1_000;
const timeoutMs = 5_000;

export interface PaceOptions {
  readonly service: Pick<Service, 'range'>;
  readonly clock: Clock;
  readonly random: Random;
  /** So much of the quickest answer may be the way to a distant cluster, and not its queue. */
  readonly distanceMsMax?: number;
}

export class Pace {
  readonly #options: PaceOptions;
  readonly #closing = new AbortController();
  #waiting: Promise<void> | undefined;
  #validUntilMs = Number.NEGATIVE_INFINITY;

  constructor(options: PaceOptions) {
    this.#options = options;
  }

  /**
   * Resolves when the cluster has room, or when this is closed. Rejects if the read of `key` fails.
   * Concurrent callers share the wait.
   */
  async room(key: Buffer): Promise<void> {
    if (this.#options.clock.monotonicMs() < this.#validUntilMs) return;
    this.#waiting ??= this.#wait(key).finally(() => {
      this.#waiting = undefined;
    });
    await this.#waiting;
  }

  close(): void {
    this.#closing.abort();
  }

  async #wait(key: Buffer): Promise<void> {
    const { clock, distanceMsMax = 0, random } = this.#options;
    const { signal } = this.#closing;
    const begunMs = clock.monotonicMs();
    let quickestMs = Number.POSITIVE_INFINITY;
    for (let attempts = 0; !signal.aborted; attempts++) {
      const sentMs = clock.monotonicMs();
      await this.#read(key);
      // More means that this process was frozen, which says nothing about the cluster.
      const tookMs = Math.min(clock.monotonicMs() - sentMs, timeoutMs);
      quickestMs = Math.min(quickestMs, tookMs);
      const waitedMs = sentMs - begunMs;
      const excusedMs = Math.min(quickestMs, distanceMsMax + patienceMs(waitedMs));
      if (signal.aborted || tookMs <= promptMs + excusedMs) break;
      // All reads in a long queue are answered together. The longer it was, the more hosts must spread.
      const maxMs = Math.min(pauses.maxMs, Math.max(pauses.usualMaxMs, waitedMs * pauses.shareOfWait));
      const pauseMs = backoffMs(attempts, { minMs: pauses.minMs, maxMs, random }) + 2 * tookMs * random.next();
      await sleep(clock, pauseMs, signal);
    }
    this.#validUntilMs = clock.monotonicMs() + validMs;
  }

  /** Linearizable, so that it also waits for the leader and for the member's backlog. */
  async #read(key: Buffer): Promise<void> {
    const request = RangeRequest.create({ key, countOnly: true });
    try {
      await this.#options.service.range(request, outgoingCall({ metadata: requireLeader, timeoutMs }));
    } catch (error) {
      // The work itself reports that, if it is refused as well.
      if (!isDenied(error)) throw error;
    }
  }
}

function patienceMs(waitedMs: number): number {
  return Math.min(waitedMs * patience.firstShare, patience.firstMsMax + waitedMs * patience.laterShare);
}
