// Knows since when the instances of services with a slow start have been available, and how much of
// its share each gets by now. For an instance that was there at the first look, its record says that.

import type { Clock } from '../../common/runtime/clock.ts';
import type { Selection } from '../../registry/catalog/selection.ts';
import type { Instance } from '../../registry/records/instances/instance.ts';

/** Above 0, so that instances that are all new share the traffic. */
const warmthMin = 0.01;

interface Arrivals {
  readonly whole: Selection;
  readonly version: number;
  /** By slot, on the monotonic clock. */
  readonly sinceMs: ReadonlyMap<string, number>;
  readonly latestMs: number;
}

export class Warmups {
  readonly #clock: Clock;
  /** By the name of the service's load. */
  #arrivals = new Map<string, Arrivals>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Looks at the instances of these services, and forgets all others. */
  review(services: readonly (readonly [name: string, whole: Selection])[]): void {
    this.#arrivals = new Map(services.map(([name, whole]) => [name, this.#look(name, whole)]));
  }

  /** Gives each instance a factor of up to 1. Undefined if all have their whole share. */
  warmthIn(name: string, whole: Selection, slowStartMs: number): ((instance: Instance) => number) | undefined {
    const { latestMs, sinceMs } = this.#look(name, whole);
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - latestMs >= slowStartMs) return undefined;
    return ({ slot }) => Math.max(warmthMin, Math.min(1, (nowMs - (sinceMs.get(slot) ?? -Infinity)) / slowStartMs));
  }

  #look(name: string, whole: Selection): Arrivals {
    const before = this.#arrivals.get(name);
    if (before?.whole === whole && before.version === whole.version) return before;
    const [nowMs, wallMs] = [this.#clock.monotonicMs(), this.#clock.wallMs()];
    const sinceMs = new Map<string, number>();
    let latestMs = -Infinity;
    for (const { instance } of whole.members()) {
      const { since = -Infinity, slot, status } = instance;
      if (status !== 'passing') continue;
      const ms = before?.sinceMs.size ? (before.sinceMs.get(slot) ?? nowMs) : nowMs - Math.max(0, wallMs - since);
      sinceMs.set(slot, ms);
      latestMs = Math.max(latestMs, ms);
    }
    const arrivals = { whole, version: whole.version, sinceMs, latestMs };
    this.#arrivals.set(name, arrivals);
    return arrivals;
  }
}
