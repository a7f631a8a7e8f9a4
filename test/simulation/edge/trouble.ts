// When a part of the world was disturbed. Promises with a deadline count from the end of that.

import type { Timeline } from '../timeline.ts';

/** How often the world is looked at. */
export const lookMs = 250;

export class Trouble {
  readonly #timeline: Timeline;
  #lastMs = Number.NEGATIVE_INFINITY;
  #lasting = 0;

  constructor(timeline: Timeline) {
    this.#timeline = timeline;
  }

  note(): void {
    this.#lastMs = this.#timeline.nowMs;
  }

  /** Notes a disturbance that lasts until the result is called. */
  begin(): () => void {
    this.#lasting++;
    return () => {
      this.#lasting--;
      this.note();
    };
  }

  /** The time since the last disturbance. */
  get calmMs(): number {
    return this.#lasting > 0 ? 0 : this.#timeline.nowMs - this.#lastMs;
  }
}
