// When a part of the world was disturbed. Promises with a deadline count from the end of that.

import type { Timeline } from '../timeline.ts';

/** How often the world is looked at. */
export const lookMs = 250;

export class Trouble {
  readonly #timeline: Timeline;
  #lastMs = Number.NEGATIVE_INFINITY;

  constructor(timeline: Timeline) {
    this.#timeline = timeline;
  }

  note(): void {
    this.#lastMs = this.#timeline.nowMs;
  }

  /** The time since the last disturbance. */
  get calmMs(): number {
    return this.#timeline.nowMs - this.#lastMs;
  }
}
