// Announces that anything in the key-value store has changed, to clients that wait for a prefix
// without keys. In Consul, each change of the store ends such a wait. Spring Cloud Consul needs
// that, because it asks for its folders one after the other, and most of them do not exist. Others
// ask again at once, so here they hear of it at most once a second.

import type { Clock, Timer } from '../../common/runtime/clock.ts';
import { type Changes, toldTo } from '../../common/runtime/wait.ts';

const intervalMs = 1000;

export class StorePulse {
  readonly #clock: Clock;
  readonly #listeners = new Set<() => void>();
  /** Returns a function that ends the subscription. */
  readonly subscribe: Changes = toldTo(this.#listeners);
  #timer: Timer | undefined;
  #changedAt = 0;
  #revision = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The last change that was announced; 0 if there was none. */
  get revision(): number {
    return this.#revision;
  }

  changed(revision: number): void {
    this.#changedAt = revision;
    this.#timer ??= this.#clock.after(intervalMs, () => {
      this.#timer = undefined;
      this.#revision = this.#changedAt;
      for (const listener of [...this.#listeners]) listener();
    });
  }

  close(): void {
    this.#timer?.cancel();
  }
}
