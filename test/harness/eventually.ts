// Waiting for a condition of real processes, sockets and files: asks again and again instead of
// sleeping for a guessed time.

const pauseMsMin = 10;
const pauseMsMax = 1_000;
/** Generous, because test machines are busy: a test that passes never waits this long. */
export const deadlineMs = 60_000;

/** Thrown by a condition that can no longer become true: ends the wait at once. */
export class Hopeless extends Error {}

/**
 * Resolves with the first result that is neither undefined nor false. An error counts as "not yet",
 * except `Hopeless`. At the deadline it rejects; the message says `what` was awaited, and the cause
 * is the last error.
 */
export async function eventually<T>(
  what: string | (() => string),
  condition: () => T | Promise<T>,
  withinMs: number = deadlineMs,
): Promise<Exclude<T, undefined | false>> {
  const startMs = performance.now();
  let cause: unknown;
  for (;;) {
    const askedMs = performance.now();
    try {
      const result = await condition();
      if (result !== undefined && result !== false) return result as Exclude<T, undefined | false>;
      cause = undefined;
    } catch (error) {
      if (error instanceof Hopeless) throw error;
      cause = error;
    }
    const nowMs = performance.now();
    if (nowMs - startMs > withinMs) {
      const awaited = typeof what === 'string' ? what : what();
      throw new Error(`not within ${withinMs} ms: ${awaited}`, { cause });
    }
    // In a long wait, a costly question would take the processor from what it waits for.
    const pauseMs = Math.min(pauseMsMax, (nowMs - startMs) / 5, (nowMs - askedMs) * 10);
    await new Promise((resolve) => setTimeout(resolve, Math.max(pauseMsMin, pauseMs)));
  }
}
