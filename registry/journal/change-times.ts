// Decides when a change happened: now, as long as the writer of the journal follows the registry.
// Changes that it reads later, after a change of keepers, a lost connection or a refused watch,
// happened between the moment at which it lost touch and now.

import type { Clock } from '../../common/runtime/clock.ts';

/** When the changes happened: at one moment, or at an unknown one between two. */
export interface ChangeTime {
  readonly firstMs: number;
  readonly atMs: number;
}

/** A shorter absence is not worth mentioning. */
const gapMinMs = 10_000;

export class ChangeTimes {
  readonly #clock: Pick<Clock, 'wallMs'>;
  /** When touch was lost for the last time, in wall-clock ms. */
  #lostMs: number;
  #isLost = true;
  /** Changes up to this revision happened while touch was lost. */
  #missedUntil = 0;

  /** `lostMs`: until when the last keeper followed the registry. */
  constructor(clock: Pick<Clock, 'wallMs'>, lostMs: number) {
    this.#clock = clock;
    this.#lostMs = lostMs;
  }

  /** `received`: the last revision that the writer has seen. */
  lost(received: number): void {
    // If it has not caught up since the last time, the gap goes on.
    if (!this.#isLost && received >= this.#missedUntil) this.#lostMs = this.#clock.wallMs();
    this.#isLost = true;
  }

  /** `revision`: that of the store. Returns whether changes may have been missed for long. */
  regained(revision: number): boolean {
    // A watch also begins again if it only needed a new token.
    if (!this.#isLost) return false;
    this.#isLost = false;
    this.#missedUntil = revision;
    return this.#clock.wallMs() - this.#lostMs > gapMinMs;
  }

  /** For a change at this revision. */
  of(revision: number): ChangeTime {
    return this.asOfNow()(revision);
  }

  /** The same for changes that arrive now, and are read later. */
  asOfNow(): (revision: number) => ChangeTime {
    const [atMs, lostMs] = [this.#clock.wallMs(), this.#lostMs];
    const missedUntil = this.#isLost ? Number.POSITIVE_INFINITY : this.#missedUntil;
    return (revision) => ({ atMs, firstMs: revision <= missedUntil && atMs - lostMs > gapMinMs ? lostMs : atMs });
  }
}

/**
 * What the `since` of an instance says about the time of a change. It is by the clock of the host,
 * which may be wrong, so only a moment within the span counts. `isExact`: the change set it.
 */
export function narrowed(time: ChangeTime, sinceMs: number | undefined, isExact: boolean): ChangeTime {
  if (sinceMs === undefined || sinceMs < time.firstMs || sinceMs > time.atMs) return time;
  return { firstMs: sinceMs, atMs: isExact ? sinceMs : time.atMs };
}
