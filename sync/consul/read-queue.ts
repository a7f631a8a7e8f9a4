// Decides which service is read next. One that is known to have changed comes first. The others are
// read one at a time, so that a sweep over all of them neither delays it nor loads Consul.

import type { Backoff } from '../../common/runtime/backoff.ts';
import { createBackoff } from '../../common/runtime/backoff.ts';
import type { Timer } from '../../common/runtime/clock.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { retryPauses } from './watched-list.ts';

const readsMax = 8;

export interface ReadQueueOptions extends RoleEnvironment {
  /** If it rejects, all reads pause, and this one is repeated. */
  readonly read: (name: string) => Promise<void>;
  /** `trouble` or `isBehind` may have changed. */
  readonly onState: () => void;
}

export class ReadQueue {
  trouble: string | undefined;
  readonly #options: ReadQueueOptions;
  readonly #backoff: Backoff;
  readonly #urgent = new Set<string>();
  readonly #swept = new Set<string>();
  /** Whether each is urgent. */
  readonly #running = new Map<string, boolean>();
  #isOpen = false;
  #pause: Timer | undefined;

  constructor(options: ReadQueueOptions) {
    this.#options = options;
    this.#backoff = createBackoff({ ...retryPauses, random: options.random });
  }

  /** Some service is known to have changed, and has not been read since. */
  get isBehind(): boolean {
    return this.#urgent.size > 0 || [...this.#running.values()].includes(true);
  }

  isDue(name: string): boolean {
    return this.#urgent.has(name) || this.#running.get(name) === true;
  }

  /** Nothing is read before this. */
  open(): void {
    this.#isOpen = true;
    this.#next();
  }

  close(): void {
    this.#isOpen = false;
    this.#pause?.cancel();
  }

  hurry(names: Iterable<string>): void {
    for (const name of names) this.#urgent.add(name);
    this.#next();
  }

  sweep(names: Iterable<string>): void {
    for (const name of names) this.#swept.add(name);
    this.#next();
  }

  #next(): void {
    if (!this.#isOpen || this.#pause !== undefined) return;
    for (const [names, runningMax] of [[this.#urgent, readsMax] as const, [this.#swept, 1] as const]) {
      for (const name of names) {
        if (this.#running.size >= runningMax) break;
        if (!this.#running.has(name)) void this.#run(name, names === this.#urgent);
      }
    }
  }

  async #run(name: string, isUrgent: boolean): Promise<void> {
    const { clock, onState, read } = this.#options;
    const before = this.trouble;
    this.#urgent.delete(name);
    this.#swept.delete(name);
    this.#running.set(name, isUrgent);
    try {
      await read(name);
      this.trouble = undefined;
      this.#backoff.reset();
    } catch (error) {
      this.#urgent.add(name);
      this.trouble = `cannot read the services of Consul: ${messageOf(error)}`;
      this.#pause ??= clock.after(this.#backoff.nextMs(), () => {
        this.#pause = undefined;
        this.#next();
      });
    }
    this.#running.delete(name);
    this.#next();
    if (this.#isOpen && (before !== this.trouble || (isUrgent && !this.isBehind))) onState();
  }
}
