// The answers that wait for a datacenter. All that wait for the same thing share one promise.

import type { Clock } from '../../common/runtime/clock.ts';

interface Wait {
  readonly done: Promise<boolean>;
  readonly isOver: () => boolean;
  end(wasInTime: boolean): void;
}

export class Waits {
  readonly #clock: Pick<Clock, 'after'>;
  readonly #waits = new Map<string, Wait>();

  constructor(clock: Pick<Clock, 'after'>) {
    this.#clock = clock;
  }

  /** Resolves with true as soon as `wake` finds that it is over, or with false after `maxMs`. */
  until(key: string, maxMs: number, isOver: () => boolean): Promise<boolean> {
    const known = this.#waits.get(key);
    if (known !== undefined) return known.done;
    let resolve: (wasInTime: boolean) => void;
    const done = new Promise<boolean>((settle) => {
      resolve = settle;
    });
    const timer = this.#clock.after(maxMs, () => end(false));
    const end = (wasInTime: boolean): void => {
      timer.cancel();
      this.#waits.delete(key);
      resolve(wasInTime);
    };
    this.#waits.set(key, { done, isOver, end });
    return done;
  }

  wake(): void {
    for (const wait of this.#waits.values()) if (wait.isOver()) wait.end(true);
  }

  close(): void {
    for (const wait of this.#waits.values()) wait.end(false);
  }
}
