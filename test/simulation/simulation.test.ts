// Whole clusters with faults: many short runs. `npm run simulate -- --seed N` replays one
// that failed; `npm run simulate -- --seed 1 --count 10000` is a longer run.

import test, { type ExecutionContext } from 'ava';
import { seededRandom } from '../../common/runtime/random.ts';
import { isQuick } from '../harness/tools.ts';
import { Caller } from './caller.ts';
import { SimCluster } from './cluster.ts';
import { excessesOf } from './excuse-counts.ts';
import { Healing } from './healing.ts';
import { Journal } from './journal.ts';
import {
  crowdedWorld,
  greedyWorld,
  noFaults,
  proxiedWorld,
  securedWorld,
  type WorldOverrides,
  worldOf,
} from './options.ts';
import { type RunOutcome, SimulationFailure, simulate } from './simulation.ts';
import { Timeline } from './timeline.ts';

const seeds = isQuick ? 12 : 100;
const proxiedSeeds = isQuick ? 12 : 40;
const securedSeeds = isQuick ? 6 : 16;
const greedySeeds = isQuick ? 4 : 16;
const crowdedSeeds = isQuick ? 1 : 4;
const steps = 2_500;
/** For one run, which takes less than a second on an idle machine. */
const runTimeoutMs = 120_000;

test.serial('the same seed gives the same events, and another seed different ones', async (t) => {
  const hashes = [];
  for (const seed of [11, 11, 12]) hashes.push((await simulate({ seed, steps: 3_000 })).hash);
  t.is(hashes[0], hashes[1]);
  t.not(hashes[0], hashes[2]);
});

test.serial('seed 6009028, whose last fault is a stop that outlasts the faults, passes', async (t) => {
  await t.notThrowsAsync(simulate({ seed: 6_009_028 }));
});

test.serial('a member that is still stopping when the faults end is judged after its restart', async (t) => {
  const timeline = new Timeline();
  const caller = new Caller(timeline, seededRandom(1));
  const cluster = new SimCluster({
    world: worldOf(1, { members: 3, faults: noFaults, network: { delayMsMin: 0, delayMsMax: 1, lossRate: 0 } }),
    timeline,
    journal: new Journal(() => timeline.nowMs),
    random: seededRandom(1),
    onEnded: (member, process) => {
      caller.ended(process);
      timeline.after(10, () => member.start());
    },
    onLeaseEnd: () => {},
  });
  t.teardown(() => cluster.close());
  const step = async (): Promise<void> => {
    await timeline.step();
    cluster.check();
  };
  const healing = new Healing({ cluster, timeline, caller, watchers: [], administrator: undefined, step });
  await healing.run();
  for (const member of cluster.present) {
    member.stop();
    await healing.run();
    t.like(member, { life: 2, isRunning: true });
  }
});

/** Returns no outcomes after a failure. */
async function play(
  t: ExecutionContext,
  count: number,
  overridesOf: (seed: number) => WorldOverrides = () => ({}),
): Promise<RunOutcome[]> {
  const outcomes: RunOutcome[] = [];
  for (let seed = 1; seed <= count; seed++) {
    // Without this, ava gives up on a busy machine: it hears nothing until all seeds are done.
    t.timeout(runTimeoutMs);
    const world = overridesOf(seed);
    try {
      outcomes.push(await simulate({ seed, steps, world }));
    } catch (error) {
      if (!(error instanceof SimulationFailure)) throw error;
      t.log(error.last.join('\n'));
      const options = `--seed ${seed} --steps ${steps}${world.proxied ? ' --proxied' : ''}${world.secured ? ' --secured' : ''}${world.greedyClients ? ' --greedy' : ''}${world.crowd ? ' --crowd' : ''}`;
      t.fail(`${error.message}\nreplay: npm run simulate -- ${options}`);
      return [];
    }
  }
  t.deepEqual(excessesOf(outcomes), []);
  return outcomes;
}

function total(outcomes: readonly RunOutcome[], of: (outcome: RunOutcome) => number): number {
  return outcomes.reduce((sum, outcome) => sum + of(outcome), 0);
}

test.serial('clusters keep their promises under faults, and recover', async (t) => {
  const outcomes = await play(t, seeds);
  // A few runs need not contain every kind of event.
  if (isQuick) return;
  const sum = (of: (outcome: RunOutcome) => number): number => total(outcomes, of);
  // The runs were not idle: all of this happened often.
  t.true(sum(({ elections }) => elections) > 2 * seeds);
  t.true(sum(({ crashes }) => crashes) > 2 * seeds);
  t.true(sum(({ snapshots }) => snapshots) > seeds / 2);
  t.true(sum(({ memberChanges }) => memberChanges) > seeds / 2);
  t.true(sum(({ leaseExpiries }) => leaseExpiries) > seeds);
  t.true(sum(({ leaseCheckpoints }) => leaseCheckpoints) > seeds);
  t.true(sum(({ spaceAlarms }) => spaceAlarms) > seeds / 10);
  t.true(sum(({ acknowledged }) => acknowledged) > 20 * seeds);
  t.true(sum(({ watchEvents }) => watchEvents) > 20 * seeds);
});

test.serial(
  'clients of a proxy get the same guarantees while its upstreams fail, and never go back in time',
  async (t) => {
    const outcomes = await play(t, proxiedSeeds, () => proxiedWorld);
    t.true(total(outcomes, ({ cachedReads }) => cachedReads) > proxiedSeeds);
    t.true(total(outcomes, ({ crashes }) => crashes) > proxiedSeeds);
    t.true(total(outcomes, ({ watchEvents }) => watchEvents) > 20 * proxiedSeeds);
  },
);

test.serial('nothing is written or read without permission while users, roles and authentication change', async (t) => {
  const outcomes = await play(t, securedSeeds, () => securedWorld);
  t.true(total(outcomes, ({ acknowledged }) => acknowledged) > 10 * securedSeeds);
  t.true(total(outcomes, ({ userChanges }) => userChanges) > 5 * securedSeeds);
  t.true(total(outcomes, ({ watchEvents }) => watchEvents) > 10 * securedSeeds);
});

test.serial('greedy clients break no promise, cause no election, and leave others their turn', async (t) => {
  const outcomes = await play(t, greedySeeds, greedyWorld);
  t.true(total(outcomes, ({ modestAnswers }) => modestAnswers) > 2 * greedySeeds);
});

test.serial('a crowd that returns all at once deposes no leader, and causes no long turn', async (t) => {
  const outcomes = await play(t, crowdedSeeds, () => crowdedWorld);
  t.is(
    total(outcomes, ({ resumedHosts }) => resumedHosts),
    3 * crowdedWorld.crowd! * crowdedSeeds,
  );
});
