// Callers waiting until an entry is applied on this member. Each wait has a deadline: the member
// may be cut off, or far behind.

import type { MaybePromise } from '../../common/wire/api/call.ts';
import { apiError } from '../../common/wire/api/errors.ts';

interface Waiter {
  readonly index: number;
  readonly deadlineMs: number;
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

export class AppliedWaiters {
  #waiters: Waiter[] = [];

  /**
   * Resolves once `reached` is called with `index` or more, or at once if `applied` is that far.
   * Rejects after the deadline.
   */
  wait(index: number, applied: number, deadlineMs: number): MaybePromise<void> {
    if (applied >= index) return undefined;
    return new Promise((resolve, reject) => this.#waiters.push({ index, deadlineMs, resolve, reject }));
  }

  reached(index: number): void {
    for (const waiter of this.#take((each) => each.index <= index)) waiter.resolve();
  }

  expire(nowMs: number): void {
    for (const waiter of this.#take((each) => each.deadlineMs <= nowMs)) waiter.reject(apiError('timeout'));
  }

  failAll(error: Error): void {
    for (const waiter of this.#take(() => true)) waiter.reject(error);
  }

  #take(isOver: (waiter: Waiter) => boolean): readonly Waiter[] {
    if (this.#waiters.length === 0) return this.#waiters;
    const over = this.#waiters.filter(isOver);
    if (over.length > 0) this.#waiters = this.#waiters.filter((waiter) => !isOver(waiter));
    return over;
  }
}
