// Rations the probes that a server may have seen, because servers count empty connections against a
// client: fail2ban bans it after 5 in ten minutes, and MariaDB after 100 in a row. Probes that the
// server has not seen are free. Callers ask as often as they like. Pure.
//
// Example: a caller asks every 3 s, and the server sees every probe. The probes go out after 0 s,
// 15 s, 135 s, 615 s and 4,215 s, and then no more.

import type { Clock } from '../../common/runtime/clock.ts';
import type { ProbePort, Reach } from './tcp-reach.ts';

/** The pause after each seen probe. Any three in a row add up to more than ten minutes. */
const pausesMs: readonly number[] = [15_000, 120_000, 480_000, 3_600_000];
/** A place gets a new ration when no caller has asked about it for this long. */
const memoryMs = 24 * 3_600_000;
const sweepPeriodMs = 3_600_000;
/** Beyond it, no other place is probed: forgetting one would give it a new ration. */
export const placesMax = 100_000;

interface Spent {
  readonly seen: number;
  /** Infinite when the ration is used up. */
  readonly dueMs: number;
  askedMs: number;
}

export class ProbeRation {
  readonly #probe: ProbePort;
  readonly #clock: Clock;
  /** By address and port; only places that have seen a probe. */
  readonly #spent = new Map<string, Spent>();
  /** Instances at the same place share a probe. The callers limit how many run. */
  readonly #running = new Map<string, Promise<Reach>>();
  #sweepMs = Number.NEGATIVE_INFINITY;

  constructor(probe: ProbePort, clock: Clock) {
    this.#probe = probe;
    this.#clock = clock;
  }

  /** A place that may not be probed now counts as alive, as it was at its last probe. Never rejects. */
  reach(address: string, port: number): Promise<Reach> {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs >= this.#sweepMs) this.#sweep(nowMs);
    const place = `${address} ${port}`;
    const spent = this.#spent.get(place);
    if (spent !== undefined) spent.askedMs = nowMs;
    const running = this.#running.get(place);
    if (running !== undefined) return running;
    const mayProbe = spent === undefined ? this.#spent.size + this.#running.size < placesMax : nowMs >= spent.dueMs;
    if (!mayProbe) return Promise.resolve('alive');
    const probe = this.#probe(address, port).then((result) => {
      this.#running.delete(place);
      if (result !== 'seen') return result;
      this.#spend(place);
      return 'alive';
    });
    this.#running.set(place, probe);
    return probe;
  }

  #spend(place: string): void {
    const nowMs = this.#clock.monotonicMs();
    const seen = this.#spent.get(place)?.seen ?? 0;
    const dueMs = nowMs + (pausesMs[seen] ?? Number.POSITIVE_INFINITY);
    this.#spent.set(place, { seen: seen + 1, dueMs, askedMs: nowMs });
  }

  #sweep(nowMs: number): void {
    this.#sweepMs = nowMs + sweepPeriodMs;
    for (const [place, { askedMs }] of this.#spent) if (nowMs - askedMs >= memoryMs) this.#spent.delete(place);
  }
}
