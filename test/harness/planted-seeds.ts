// Decides which seeds a test of a planted bug tries: first the one that showed the bug last time, and
// then all others. So a change of the product that shifts the seeds costs time, but fails no test.
// `node test/simulation/record-seeds.ts` rewrites the recorded seeds.

import { appendFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';

export const seedsPath: string = join(import.meta.dirname, '../../test/simulation/planted-seeds.json');

/** Reads the recorded seeds, by the names of their bugs. */
export function recordedSeeds(): Record<string, number> {
  return JSON.parse(readFileSync(seedsPath, 'utf8'));
}

export interface Seeds {
  readonly first: number;
  readonly count: number;
}

export interface Finding {
  readonly seed: number;
  /** The rule that the run has broken. */
  readonly report: string;
}

/** Runs the seeds in order, up to the first that shows the bug. Undefined if none does. */
export type Search = (seeds: Seeds) => Promise<Finding | undefined>;

/** For one run, which takes about a second on an idle machine. */
const runTimeoutMs = 120_000;

/** Makes a search from `run`, which resolves with a report if its seed shows the bug. */
export function seedBySeed(t: ExecutionContext, run: (seed: number) => Promise<string | undefined>): Search {
  return async ({ first, count }) => {
    for (let seed = first; seed < first + count; seed++) {
      t.timeout(runTimeoutMs);
      const report = await run(seed);
      if (report !== undefined) return { seed, report };
    }
    return undefined;
  };
}

/** Passes if the recorded seed of the bug `name` shows it, or else one of `seeds`. */
export async function findPlanted(t: ExecutionContext, name: string, seeds: Seeds, search: Search): Promise<void> {
  const recorded = recordedSeeds()[name];
  const again = recorded === undefined ? undefined : await search({ first: recorded, count: 1 });
  const found = again ?? (await search(seeds));
  if (found === undefined) return t.fail(`not found by ${seeds.count} seeds`);
  t.log(found.report.split('\n')[0]!.slice(0, 200));
  if (again === undefined) t.log(`record the seed ${found.seed}: node test/simulation/record-seeds.ts`);
  const findings = process.env.ROLLCALL_TEST_FOUND_SEEDS;
  if (findings !== undefined) appendFileSync(findings, `${JSON.stringify([name, found.seed])}\n`);
  t.pass();
}
