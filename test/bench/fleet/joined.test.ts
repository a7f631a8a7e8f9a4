// The smallest joined fleet goes through all phases of the benchmark. No figure of time is looked at.

import test from 'ava';
import { Cleanup } from '../cleanup.ts';
import { type Plan, planOf } from '../plan.ts';
import { rollcall } from '../products.ts';
import { fleet } from '../suites/fleet.ts';

test('a joined fleet keeps its instances and its answers through a lost leader and a new CA', async (t) => {
  t.timeout(600_000);
  const cleanup = new Cleanup();
  t.teardown(() => cleanup.run());
  const plan = planOf(['--only', 'fleet', '--joined', '--quick', '--hosts', '20'], [fleet]) as Plan;
  const figures = new Map<string, number>();
  const record = (title: string, _: unknown, value: number) => void figures.set(title, value);

  await fleet.run({ ...plan, product: rollcall, cleanup, suiteCleanup: cleanup, record });

  for (const phase of ['100 changes/s', 'errors for all hosts', 'leader killed', 'cert rotate']) {
    const [lost, missing, samples] = ['instances lost', 'changes that did not arrive', 'change to reader, samples'].map(
      (name) => figures.get(`${phase}: ${name}`),
    );
    t.deepEqual([lost, missing, samples! > 0], [0, 0, true], phase);
  }
});
