// Waiting for a promise with a time limit. wait.ts waits for a condition.

import type { Clock } from './clock.ts';

/** Resolves when `done` settles, or after `ms` if that comes first. */
export function atMost(clock: Clock, ms: number, done: Promise<unknown>): Promise<void> {
  return new Promise((resolve) => {
    const timer = clock.after(ms, resolve);
    const settled = (): void => {
      timer.cancel();
      resolve();
    };
    done.then(settled, settled);
  });
}

/** Settles like `done`, or after `ms` with what `onLate` returns or throws. By default, it then rejects. */
export function withDeadline<T>(
  clock: Clock,
  ms: number,
  done: Promise<T>,
  onLate: () => T = () => noAnswer(ms),
): Promise<T> {
  return new Promise((resolve, reject) => {
    const timer = clock.after(ms, () => {
      try {
        resolve(onLate());
      } catch (error) {
        reject(error);
      }
    });
    done.then(resolve, reject).finally(() => timer.cancel());
  });
}

/** Throws the error for a cluster that has not answered in time. */
export function noAnswer(ms: number): never {
  throw new Error(`no answer from the cluster within ${ms} ms`);
}
