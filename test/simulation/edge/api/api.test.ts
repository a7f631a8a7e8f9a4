// A few seeds of the simulated API, and the planted bugs: each must break its own rule.

import test from 'ava';
import { keepRejections, plant } from '../../../harness/mutation.ts';
import { findPlanted, seedBySeed } from '../../../harness/planted-seeds.ts';
import { excessesOf } from '../../excuse-counts.ts';
import { failureOf } from '../../simulation.ts';
import { apiMutations } from './mutations.ts';
import { simulateApi } from './simulation.ts';

const seedsMax = 200;

test.serial('hosts keep their promises about keys, locks and ages under faults', async (t) => {
  const outcomes = [];
  for (let seed = 1; seed <= 3; seed++) outcomes.push(await simulateApi(seed));
  t.true(outcomes.every(({ acknowledged, jobs }) => acknowledged > 5 && jobs > 3));
  t.true(outcomes.some(({ faults }) => faults > 3));
  t.deepEqual(excessesOf(outcomes), []);
  t.deepEqual(await simulateApi(3), outcomes[2], 'the same seed gives the same run');
});

test.serial('a member that was paused or restarted does not make a host take old data for younger', async (t) => {
  for (const seed of [6_702_351, 6_702_361, 6_704_573, 9_100_006]) await t.notThrowsAsync(simulateApi(seed));
});

test.serial('a leader whose disk hangs stops no job', (t) => t.notThrowsAsync(simulateApi(7_310_002)));

for (const mutation of apiMutations) {
  test.serial(`found out: ${mutation.title}`, async (t) => {
    t.teardown(plant(mutation));
    t.teardown(keepRejections());
    const search = seedBySeed(t, async (seed) => {
      const failure = await failureOf(simulateApi(seed, { faults: mutation.faults, rules: [mutation.breaks] }));
      return failure?.includes(mutation.breaks) ? failure : undefined;
    });
    await findPlanted(t, `api: ${mutation.title}`, { first: 1, count: seedsMax }, search);
  });
}
