// Retries a conditional write that has lost against another writer. Each conflict means that somebody else has
// made progress, so `attemptsMax` is the number of writers that can be sure to get through together.

export interface ConflictPolicy {
  readonly attemptsMax: number;
  /** Is awaited after each conflict, so that writers do not meet again. `attempt` counts from 0. */
  readonly pause?: ((attempt: number) => Promise<unknown>) | undefined;
  /** Makes the error that follows the last attempt. */
  readonly exhausted: () => Error;
}

/** `attempt` reads, decides and writes. It resolves with undefined if what it has read was changed meanwhile. */
export async function retryOnConflict<T>(
  { attemptsMax, exhausted, pause }: ConflictPolicy,
  attempt: (number: number) => Promise<T | undefined>,
): Promise<T> {
  for (let number = 0; number < attemptsMax; number++) {
    const result = await attempt(number);
    if (result !== undefined) return result;
    if (pause !== undefined) await pause(number);
  }
  throw exhausted();
}
