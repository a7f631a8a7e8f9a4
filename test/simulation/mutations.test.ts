// Does the simulator detect bugs? Each mutation of the server must be found by one of the first
// seeds.

import test from 'ava';
import { keepRejections, plant } from '../harness/mutation.ts';
import { mutations } from './mutations.ts';
import { SimulationFailure, simulate } from './simulation.ts';

/** The rarest mutation is found by about one seed in 35. */
const seedsMax = 1_000;
/** For one run, which takes less than a second on an idle machine. */
const runTimeoutMs = 120_000;
const steps = 4_000;
/** Rejections for lack of space would hide the effects of mutations. */
const plentyOfSpace = { quotaBytes: undefined, autoCompactionMs: 0 };

for (const mutation of mutations) {
  test.serial(`found out: ${mutation.title}`, async (t) => {
    const takeOut = plant(mutation);
    t.teardown(takeOut);
    t.teardown(keepRejections());
    const seeds = Array.from({ length: seedsMax }, (_, index) => index + 1);
    for (const seed of [...(mutation.seed === undefined ? [] : [mutation.seed]), ...seeds]) {
      t.timeout(runTimeoutMs);
      try {
        await simulate({ seed, steps, world: { ...plentyOfSpace, ...mutation.world } });
      } catch (error) {
        if (!(error instanceof SimulationFailure)) throw error;
        t.log(error.message.split('\n')[0]!.slice(0, 200));
        t.pass();
        return;
      }
    }
    t.fail(`not found out by ${seedsMax} seeds`);
  });
}
