// A few seeds of simulated intentions, and the planted bugs: each must break its own invariant.

import test from 'ava';
import { keepRejections, plant } from '../../../harness/mutation.ts';
import { findPlanted, seedBySeed } from '../../../harness/planted-seeds.ts';
import { excessesOf } from '../../excuse-counts.ts';
import { failureOf } from '../../simulation.ts';
import { intentionMutations } from './mutations.ts';
import { simulateIntentions } from './simulation.ts';

const seedsMax = 300;

test.serial('guards admit allowed callers and refuse denied ones under faults', async (t) => {
  const outcomes = [];
  // In the last one, a host starts with older knowledge, and must report no guard for a port that its kernel has opened.
  for (const seed of [1, 4, 870_088]) outcomes.push(await simulateIntentions(seed));
  t.true(
    outcomes.some(
      ({ acknowledged, admitted, faults, refused }) => Math.min(acknowledged, admitted, faults, refused) > 5,
    ),
  );
  t.deepEqual(excessesOf(outcomes), []);
  t.deepEqual(await simulateIntentions(1), outcomes[0], 'the same seed gives the same run');
});

for (const mutation of intentionMutations) {
  test.serial(`found out: with intentions, ${mutation.title}`, async (t) => {
    t.teardown(plant(mutation));
    t.teardown(keepRejections());
    const search = seedBySeed(t, async (seed) => {
      const failure = await failureOf(simulateIntentions(seed, mutation));
      return failure?.includes(mutation.breaks) ? failure : undefined;
    });
    await findPlanted(t, `intentions: ${mutation.title}`, { first: 1, count: seedsMax }, search);
  });
}
