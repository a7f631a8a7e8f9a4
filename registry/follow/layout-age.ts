// How old the catalog's state of one key layout is. It does not belong to a connection, so neither a
// new connection nor a restart makes the state younger.

import type { Clock, Timer } from '../../common/runtime/clock.ts';
import type { Freshness } from '../catalog/source.ts';

export interface LayoutAgeOptions {
  readonly clock: Clock;
  /** How long the last known state may be used while the cluster is unavailable. */
  readonly staleForMs: number;
  readonly onExpired: () => void;
}

export class LayoutAge {
  freshness: Freshness = 'loading';
  /** Why the layout cannot be read; undefined while it can, or before the first failure. */
  problem: string | undefined;
  readonly #options: LayoutAgeOptions;
  #lostAtMs: number | undefined;
  #expiry: Timer | undefined;

  constructor(options: LayoutAgeOptions) {
    this.#options = options;
  }

  get hasState(): boolean {
    return this.freshness === 'live' || this.freshness === 'stale';
  }

  get lostForMs(): number {
    return this.#lostAtMs === undefined ? 0 : this.#options.clock.monotonicMs() - this.#lostAtMs;
  }

  live(): void {
    this.reset();
    this.freshness = 'live';
  }

  failed(problem: string): void {
    this.problem = problem;
    this.#lostAtMs ??= this.#options.clock.monotonicMs();
  }

  /** The catalog has a state that was current `ageMs` ago, and is not kept current. */
  stale(ageMs: number): void {
    const { clock, onExpired, staleForMs } = this.#options;
    this.freshness = 'stale';
    this.#lostAtMs = clock.monotonicMs() - ageMs;
    this.#expiry = clock.after(staleForMs - ageMs, () => {
      this.freshness = 'expired';
      onExpired();
    });
  }

  reset(): void {
    this.#expiry?.cancel();
    this.freshness = 'loading';
    this.problem = undefined;
    this.#lostAtMs = undefined;
  }
}
