// Waiting for a condition with a deadline, and for time alone. However a wait ends, it leaves no timer
// and no listener. at-most.ts limits the wait for a promise.

import type { Clock } from './clock.ts';

/** Calls `look` whenever a condition may have changed, until the result is called. */
export type Changes = (look: () => void) => () => void;

export interface Wait {
  readonly isMet: () => boolean;
  readonly changes: Changes;
  readonly timeoutMs: number;
  /** Ends the wait as if its time were over. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * Resolves with true as soon as the condition is met, and with false if it is not met at the deadline.
 * A condition that is met already costs no timer. Rejects if the condition throws.
 */
export function waitUntil(clock: Pick<Clock, 'after'>, { changes, isMet, signal, timeoutMs }: Wait): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const isMetAlready = isMet();
    if (isMetAlready || signal?.aborted) return resolve(isMetAlready);
    let isOver = false;
    let unsubscribe: (() => void) | undefined;
    const look = (isLast: boolean): void => {
      if (isOver) return;
      try {
        const result = isMet();
        if (!result && !isLast) return;
        resolve(result);
      } catch (error) {
        reject(error);
      }
      isOver = true;
      timer.cancel();
      signal?.removeEventListener('abort', end);
      unsubscribe?.();
    };
    const end = (): void => look(true);
    const timer = clock.after(timeoutMs, end);
    signal?.addEventListener('abort', end);
    unsubscribe = changes(() => look(false));
    // A source may call its listener before it returns.
    if (isOver) unsubscribe();
  });
}

/** The changes of an owner that calls everything in `listeners`. */
export function toldTo(listeners: Set<() => void>): Changes {
  return (look) => {
    listeners.add(look);
    return () => listeners.delete(look);
  };
}

/** The changes of a condition that no event announces. */
export function polled(clock: Pick<Clock, 'every'>, periodMs: number): Changes {
  return (look) => {
    const timer = clock.every(periodMs, look);
    return () => timer.cancel();
  };
}

/** Resolves after `ms`, or as soon as the signal is aborted. */
export function sleep(clock: Pick<Clock, 'after'>, ms: number, signal?: AbortSignal): Promise<unknown> {
  return waitUntil(clock, { isMet: () => false, changes: () => () => {}, timeoutMs: ms, signal });
}
