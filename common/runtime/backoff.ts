// Exponential back-off with jitter. All pauses between attempts are computed here. Half of each
// pause is fixed, so that no loop spins. The other half is random, so that clients that failed
// together do not all return at the same time.

import type { Random } from './random.ts';

export interface BackoffOptions {
  readonly minMs: number;
  readonly maxMs: number;
  readonly random: Random;
}

export interface Backoff {
  /** Failures since the last success. */
  readonly failures: number;
  /** The pause after one more failure: from half to all of min(maxMs, minMs * 2^failures). */
  nextMs(): number;
  /** Reports a success: the next pause is the shortest again. */
  reset(): void;
}

/** 2^30 times any useful minimum exceeds any maximum, and the power stays finite. */
const doublingsMax = 30;

/** A random pause between half and all of min(maxMs, minMs * 2^failures). */
export function backoffMs(failures: number, { minMs, maxMs, random }: BackoffOptions): number {
  const wholeMs = Math.min(maxMs, minMs * 2 ** Math.min(failures, doublingsMax));
  return wholeMs / 2 + (random.next() * wholeMs) / 2;
}

/** Counts the failures for a caller that has one sequence of attempts. */
export function createBackoff(options: BackoffOptions): Backoff {
  let failures = 0;
  return {
    get failures() {
      return failures;
    },
    nextMs: () => backoffMs(failures++, options),
    reset() {
      failures = 0;
    },
  };
}
