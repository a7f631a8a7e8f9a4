// Passes the inputs to a target, one after the other, and stops at the first one that makes it
// fail.

import { inspect } from 'node:util';
import { fuzzInput } from './mutate.ts';
import { type FuzzTarget, isRefusal } from './target.ts';

/**
 * Processor time, so that a busy machine fails nothing. Linear readers need a small part of it for
 * the longest input, quadratic ones many times as much.
 */
const slowMs = 2_000;

export interface FuzzRun {
  readonly seed: number;
  /** Number of the first input. */
  readonly from: number;
  readonly count: number;
  /** Called with the number of each input before it is read. */
  readonly before?: (index: number) => void;
}

export interface FuzzFailure {
  readonly target: string;
  readonly seed: number;
  readonly index: number;
  readonly reason: string;
  readonly input: Buffer;
}

export interface FuzzOutcome {
  readonly inputs: number;
  readonly refused: number;
  /** The duration and the number of the slowest input. */
  readonly slowest: { readonly index: number; readonly ms: number };
  readonly failure: FuzzFailure | undefined;
}

export async function runTarget(target: FuzzTarget, { seed, from, count, before }: FuzzRun): Promise<FuzzOutcome> {
  const seeds = await target.seeds();
  let refused = 0;
  let slowest = { index: from, ms: 0 };
  for (let index = from; index < from + count; index++) {
    const input = fuzzInput(seeds, seed, index);
    before?.(index);
    const started = process.cpuUsage();
    let reason: string | undefined;
    try {
      const reading = target.read(input);
      if (reading instanceof Promise) await reading;
    } catch (error) {
      if (isRefusal(error, target)) refused++;
      // Including its causes.
      else reason = inspect(error);
    }
    const ms = process.cpuUsage(started).user / 1000;
    if (ms > slowMs) reason ??= `it took ${ms.toFixed(0)} ms of processor time`;
    if (reason !== undefined) {
      const failure = { target: target.name, seed, index, reason, input: fuzzInput(seeds, seed, index) };
      return { inputs: index - from + 1, refused, slowest, failure };
    }
    if (ms > slowest.ms) slowest = { index, ms };
  }
  return { inputs: count, refused, slowest, failure: undefined };
}

export function replayCommand({ target, seed, index }: Pick<FuzzFailure, 'target' | 'seed' | 'index'>): string {
  return `npm run fuzz -- --only '${target}' --seed ${seed} --from ${index} --count 1`;
}
