// Changes at a steady rate while a load runs, because a registry in use never stands still, and a
// cache that is never invalidated flatters its owner.

import type { Cleanup } from './cleanup.ts';

export const changesPerSecond = 10;

/**
 * Makes one change after another until the run ends. Returns a check that throws if one has failed.
 */
export function changeInBackground(cleanup: Cleanup, change: (count: number) => Promise<unknown>): () => void {
  let count = 0;
  let isBusy = false;
  let failure: unknown;
  const timer = setInterval(async () => {
    if (isBusy) return;
    isBusy = true;
    await change(count++).catch((error) => {
      failure ??= error;
    });
    isBusy = false;
  }, 1000 / changesPerSecond);
  cleanup.teardown(() => clearInterval(timer));
  return () => {
    if (failure !== undefined) throw failure;
  };
}
