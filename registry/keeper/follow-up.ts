// Feeds one duty that readers do not wait for. Its batches queue up here, so a duty that is slow or
// fails delays neither the keeper's decisions nor another duty.

import type { Task } from '../../common/runtime/tasks/task.ts';
import type { ChangeBatch, Duty } from './duty.ts';
import { keeperTask, type TermContext } from './keeper-calls.ts';

/** A duty that lags by more events misses them. */
const queuedEventsMax = 100_000;

interface Queued {
  readonly batch: ChangeBatch;
  /** The revision of the batch before it. */
  readonly after: number;
}

export class FollowUp {
  readonly #context: TermContext;
  readonly #duty: Duty;
  readonly #task: Task;
  /** The first batch is in progress. */
  readonly #queue: Queued[] = [];
  #queuedEvents = 0;

  constructor(duty: Duty, context: TermContext) {
    this.#duty = duty;
    this.#context = context;
    this.#task = keeperTask(context, duty.name, () => this.#work());
  }

  /** The revision up to which the duty has dealt with all changes; infinite if it does not lag. */
  get done(): number {
    return this.#queue[0]?.after ?? Number.POSITIVE_INFINITY;
  }

  /** Resolves when the queue is empty, or the term is over. */
  get idle(): Promise<void> {
    return this.#task.idle();
  }

  close(): void {
    void this.#task.stop();
  }

  add(batch: ChangeBatch, after: number): void {
    const isOverrun = this.#queuedEvents > queuedEventsMax;
    if (isOverrun) {
      this.#context.log.warn(`the keeper of the registry skips changes: it is too slow to ${this.#duty.name}`);
      this.#queue.length = 1;
      this.#queuedEvents = 0;
    }
    this.#queue.push({ batch: isOverrun ? { ...batch, followsGap: true } : batch, after });
    if (this.#queue.length === 1) void this.#task.runNow();
    else this.#queuedEvents += batch.events.length;
  }

  async #work(): Promise<void> {
    const { term } = this.#context;
    while (this.#queue.length > 0) {
      const { batch } = this.#queue[0]!;
      await this.#duty.handle?.(batch, term);
      if (term.isOver) return;
      this.#queue.shift();
      this.#queuedEvents -= this.#queue[0]?.batch.events.length ?? 0;
    }
  }
}
