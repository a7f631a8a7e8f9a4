// While the store is too full to elect a keeper, each reader probes the instances that a keeper would
// hold. All readers of a service do that, so a living instance is asked far less often than in a hold.

import type { Clock } from '../../common/runtime/clock.ts';
import { dropsExpired } from '../model/hold-terms.ts';
import type { Instance } from '../model/instance.ts';
import { isProbeable } from './losses.ts';
import { ProbeQueue, type Probes } from './probe-queue.ts';

const periodsMs = { alive: 30_000, dead: 2_000 } as const;

interface Result {
  readonly isAlive: boolean;
  /** Infinite during a probe. */
  readonly dueMs: number;
}

export class OwnProbes {
  readonly #clock: Clock;
  readonly #queue: ProbeQueue;
  /** By address and port. Nothing can register in a full store, so the catalog limits their number. */
  readonly #results = new Map<string, Result>();

  constructor(probes: Probes, clock: Clock) {
    this.#clock = clock;
    this.#queue = new ProbeQueue({ ...probes, clock, onDead: () => {} });
  }

  /** The last result, or true before the first. It starts the next probe when that is due. */
  isAlive(instance: Instance): boolean {
    if (!isProbeable(instance) || instance.dropExpired || dropsExpired(instance.meta)) return false;
    const { address, port } = instance;
    const place = `${address} ${port}`;
    const last = this.#results.get(place) ?? { isAlive: true, dueMs: Number.NEGATIVE_INFINITY };
    if (this.#clock.monotonicMs() < last.dueMs) return last.isAlive;
    this.#results.set(place, { ...last, dueMs: Number.POSITIVE_INFINITY });
    void this.#queue.isFit({ address, port }).then((isAlive) => {
      this.#results.set(place, { isAlive, dueMs: this.#clock.monotonicMs() + periodsMs[isAlive ? 'alive' : 'dead'] });
    });
    return last.isAlive;
  }
}
