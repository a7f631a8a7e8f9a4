// Decides which service is read next. One that is known to have changed comes first. The others are
// read one at a time, so that a sweep over all of them neither delays it nor loads Consul.

import { messageOf } from '../../common/runtime/error-text.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { Task } from '../../common/runtime/tasks/task.ts';
import { retryPauses } from './watched-list.ts';

const readsMax = 8;

export interface ReadQueueOptions extends RoleEnvironment {
  /** If it rejects, this read is repeated, and one reader fewer works during the pause. */
  readonly read: (name: string) => Promise<void>;
  /** `trouble` or `isBehind` may have changed. */
  readonly onState: () => void;
}

export class ReadQueue {
  trouble: string | undefined;
  readonly #options: ReadQueueOptions;
  readonly #readers: readonly Task[];
  readonly #urgent = new Set<string>();
  readonly #swept = new Set<string>();
  /** Whether each is urgent. */
  readonly #running = new Map<string, boolean>();
  #isOpen = false;

  constructor(options: ReadQueueOptions) {
    this.#options = options;
    const task = { name: 'read the services of Consul', retry: retryPauses, isReported: () => true };
    this.#readers = Array.from({ length: readsMax }, () => new Task(options, { ...task, run: () => this.#readNext() }));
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
    for (const reader of this.#readers) void reader.stop();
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
    if (!this.#isOpen) return;
    for (const reader of this.#readers) {
      if (reader.isIdle && this.#nextName() !== undefined) void reader.runNow();
    }
  }

  #nextName(): string | undefined {
    for (const name of this.#urgent) if (!this.#running.has(name)) return name;
    return this.#running.size === 0 ? this.#swept.values().next().value : undefined;
  }

  /** Resolves with 0 after a read, because there may be more. */
  async #readNext(): Promise<number | undefined> {
    const { onState, read } = this.#options;
    const name = this.#nextName();
    if (name === undefined) return undefined;
    const isUrgent = this.#urgent.has(name);
    const before = this.trouble;
    this.#urgent.delete(name);
    this.#swept.delete(name);
    this.#running.set(name, isUrgent);
    try {
      await read(name);
      this.trouble = undefined;
      return 0;
    } catch (error) {
      this.#urgent.add(name);
      this.trouble = `cannot read the services of Consul: ${messageOf(error)}`;
      throw error;
    } finally {
      this.#running.delete(name);
      if (this.#isOpen && (before !== this.trouble || (isUrgent && !this.isBehind))) onState();
    }
  }
}
