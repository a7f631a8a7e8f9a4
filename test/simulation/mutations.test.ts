// Does the simulator detect bugs? Each mutation of the server must be found by one of the first
// seeds.

import test from 'ava';
import { keepRejections, plant } from '../harness/mutation.ts';
import { findPlanted, seedBySeed } from '../harness/planted-seeds.ts';
import { mutations } from './mutations.ts';
import { failureOf, simulate } from './simulation.ts';

/** The rarest mutation is found by about one seed in 35. */
const seedsMax = 1_000;
const steps = 4_000;
/** Rejections for lack of space would hide the effects of mutations. */
const plentyOfSpace = { quotaBytes: undefined, autoCompactionMs: 0 };

for (const mutation of mutations) {
  test.serial(`found out: ${mutation.title}`, async (t) => {
    const takeOut = plant(mutation);
    t.teardown(takeOut);
    t.teardown(keepRejections());
    const world = { ...plentyOfSpace, ...mutation.world };
    const search = seedBySeed(t, (seed) => failureOf(simulate({ seed, steps, world })));
    await findPlanted(t, `core: ${mutation.title}`, { first: 1, count: seedsMax }, search);
  });
}
