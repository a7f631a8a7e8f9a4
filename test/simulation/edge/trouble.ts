// When a part of the world was disturbed. Promises with a deadline count from the end of that.

import type { Timeline } from '../timeline.ts';

/** How often the world is looked at. */
export const lookMs = 250;
const recentMs = 30_000;

export class Trouble {
  readonly #timeline: Timeline;
  /** Each stands for up to `lookMs`. */
  readonly #times: number[] = [];

  constructor(timeline: Timeline) {
    this.#timeline = timeline;
  }

  note(): void {
    this.#times.push(this.#timeline.nowMs);
  }

  /** The time since the last disturbance. */
  get calmMs(): number {
    return this.#timeline.nowMs - (this.#times.at(-1) ?? Number.NEGATIVE_INFINITY);
  }

  /** For how long it was disturbed in the last half minute. */
  get recentMs(): number {
    const fromMs = this.#timeline.nowMs - recentMs;
    return (this.#times.length - 1 - this.#times.findLastIndex((atMs) => atMs < fromMs)) * lookMs;
  }
}
