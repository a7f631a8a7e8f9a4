// How old a view is that watches keep up to date, and the confirmation that it is current. Keys,
// services, nodes and prepared queries all use this. DESIGN.md has the rules.

import { withDeadline } from '../../runtime/at-most.ts';
import type { Clock } from '../../runtime/clock.ts';

/** Long enough to leave a silent member and to wait for an election. */
const confirmMsMax = 7_000;

export interface WatchedView {
  /** When the view last had every acknowledged change, as far as other traffic shows; on the monotonic clock. */
  readonly currentAtMs: number;
  /** Resolves when the view has every change up to this revision. Rejects if that takes too long. */
  reach(revision: number): Promise<void>;
}

export interface ViewAgeOptions extends Pick<WatchedView, 'reach'> {
  readonly clock: Clock;
  /** The view's `currentAtMs`. */
  readonly watchedAtMs: () => number;
  /** Resolves with the revision of a linearizable read. */
  readonly readRevision: () => Promise<number>;
}

export class ViewAge {
  /** When the last confirmation that succeeded began. */
  confirmedAtMs = Number.NEGATIVE_INFINITY;
  readonly #options: ViewAgeOptions;
  /** The confirmation that has not begun yet. One that has begun may miss what was acknowledged since. */
  #next: Promise<void> | undefined;
  #last: Promise<unknown> = Promise.resolve();

  constructor(options: ViewAgeOptions) {
    this.#options = options;
  }

  /** The view has every change that was acknowledged before this time. */
  get currentAtMs(): number {
    return Math.max(this.confirmedAtMs, this.#options.watchedAtMs());
  }

  /** Resolves when the view has every change that was acknowledged before this call, or rejects. */
  confirm(): Promise<void> {
    const { clock } = this.#options;
    this.#next ??= this.#plan();
    return withDeadline(clock, confirmMsMax, this.#next);
  }

  /** One runs at a time, so that the cost to the cluster does not depend on the number of clients. */
  #plan(): Promise<void> {
    const { clock } = this.#options;
    const round = this.#last
      .then(() => new Promise<void>((resolve) => clock.atTurnEnd(resolve)))
      .then(() => withDeadline(clock, confirmMsMax, this.#round()));
    this.#last = round.catch(() => {}); // its callers get the error
    return round;
  }

  async #round(): Promise<void> {
    const { clock, reach, readRevision } = this.#options;
    const startMs = clock.monotonicMs();
    this.#next = undefined;
    await reach(await readRevision());
    this.confirmedAtMs = Math.max(this.confirmedAtMs, startMs);
  }
}
