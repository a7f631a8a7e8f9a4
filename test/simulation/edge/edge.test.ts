// A few seeds of the simulated edge, and the planted bugs: each must break its own invariant.

import test from 'ava';
import { keepRejections, plant } from '../../harness/mutation.ts';
import { findPlanted, seedBySeed } from '../../harness/planted-seeds.ts';
import { excessesOf } from '../excuse-counts.ts';
import { failureOf } from '../simulation.ts';
import { edgeMutations } from './mutations.ts';
import { simulateEdge } from './simulation.ts';

/** A bug that one seed in ten finds escapes these seeds about once in a billion changes of the product. */
const seedsMax = 200;
const failoverSeeds = { min: 2, max: 20 } as const;

test.serial('agents and readers keep their promises under faults', async (t) => {
  const outcomes = [];
  for (let seed = 1; seed <= 5; seed++) outcomes.push(await simulateEdge(seed));
  t.true(outcomes.some(({ acknowledged }) => acknowledged > 5));
  t.true(outcomes.some(({ faults }) => faults > 5));
  t.true(outcomes.some(({ refusals }) => refusals > 0));
  t.deepEqual(excessesOf(outcomes), []);
});

test.serial('a host fails over between two sites, and back, under faults', async (t) => {
  let failovers = 0;
  // About one run in four has no failover.
  for (let seed = 1; seed <= failoverSeeds.min || (failovers === 0 && seed <= failoverSeeds.max); seed++) {
    failovers += (await simulateEdge(seed, undefined, 2)).failovers;
  }
  t.true(failovers > 0, `no failover in ${failoverSeeds.max} seeds`);
});

test.serial('an agent with a lost directory does not recover a service from a hold of its own', (t) =>
  t.notThrowsAsync(simulateEdge(880075, undefined, 2)),
);

test.serial('a reader waits for the keeper between its snapshot and its watch', (t) =>
  t.notThrowsAsync(simulateEdge(880440)),
);

test.serial('the same seed gives the same run', async (t) => {
  t.deepEqual(await simulateEdge(13), await simulateEdge(13));
});

for (const mutation of edgeMutations) {
  test.serial(`found out: ${mutation.title}`, async (t) => {
    t.teardown(plant(mutation));
    t.teardown(keepRejections());
    const search = seedBySeed(t, async (seed) => {
      const failure = await failureOf(
        simulateEdge(seed, mutation.faults, 1, {
          hasSyncs: false,
          isCareless: false,
          hasRules: false,
          ...mutation.world,
        }),
      );
      return failure?.includes(mutation.breaks) ? failure : undefined;
    });
    await findPlanted(t, `edge: ${mutation.title}`, { first: 1, count: seedsMax }, search);
  });
}
