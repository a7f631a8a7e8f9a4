// Feeds one task that readers do not wait for. Its batches queue up here, so a task that is slow or
// fails delays neither the keeper's decisions nor another task.

import { type TermContext, untilDone } from './keeper-calls.ts';
import type { ChangeBatch, KeeperTask } from './keeper-task.ts';

/** A task that lags by more events misses them. */
const queuedEventsMax = 100_000;

interface Queued {
  readonly batch: ChangeBatch;
  /** The revision of the batch before it. */
  readonly after: number;
}

export class FollowUp {
  readonly #context: TermContext;
  readonly #task: KeeperTask;
  /** The first batch is in progress. */
  readonly #queue: Queued[] = [];
  #queuedEvents = 0;
  #idle: Promise<void> = Promise.resolve();

  constructor(task: KeeperTask, context: TermContext) {
    this.#task = task;
    this.#context = context;
  }

  /** The revision up to which the task has dealt with all changes; infinite if it does not lag. */
  get done(): number {
    return this.#queue[0]?.after ?? Number.POSITIVE_INFINITY;
  }

  /** Resolves when the queue is empty, or the term is over. */
  get idle(): Promise<void> {
    return this.#idle;
  }

  add(batch: ChangeBatch, after: number): void {
    const isOverrun = this.#queuedEvents > queuedEventsMax;
    if (isOverrun) {
      this.#context.log.warn(`the keeper of the registry skips changes: it is too slow ${this.#task.name}`);
      this.#queue.length = 1;
      this.#queuedEvents = 0;
    }
    this.#queue.push({ batch: isOverrun ? { ...batch, followsGap: true } : batch, after });
    if (this.#queue.length === 1) this.#idle = this.#work();
    else this.#queuedEvents += batch.events.length;
  }

  async #work(): Promise<void> {
    const { term } = this.#context;
    while (this.#queue.length > 0) {
      const { batch } = this.#queue[0]!;
      await untilDone(this.#context, this.#task.name, async () => this.#task.handle?.(batch, term));
      if (term.isOver) return;
      this.#queue.shift();
      this.#queuedEvents -= this.#queue[0]?.batch.events.length ?? 0;
    }
  }
}
