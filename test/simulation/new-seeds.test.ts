// Each simulator and the fuzzer, as a developer starts them, on the seeds from ROLLCALL_TEST_SEED on. A full run
// of CI chooses a new one, so every night tries schedules that no test has had.

import { join } from 'node:path';
import test from 'ava';
import { execute } from '../harness/rollcall.ts';

const seed = process.env.ROLLCALL_TEST_SEED ?? '1';
const timeoutMs = 20 * 60_000;

for (const [script, ...flags] of [
  'simulation/simulate.ts --count=20',
  'simulation/simulate.ts --count=10 --proxied',
  'simulation/simulate.ts --count=10 --secured',
  'simulation/simulate.ts --count=3 --greedy',
  'simulation/simulate.ts --count=2 --crowd',
  'simulation/simulate.ts --count=15 --edge',
  'simulation/simulate.ts --count=5 --sites',
  'simulation/simulate.ts --count=15 --api',
  'simulation/simulate.ts --count=15 --intentions',
  'simulation/simulate.ts --count=5 --join',
  'fuzz/fuzz.ts --count=100000',
].map((line) => line.split(' '))) {
  test.serial(`new seeds: ${script} ${flags.join(' ')}`, async (t) => {
    t.timeout(timeoutMs);
    const args = [join(import.meta.dirname, '..', script!), `--seed=${seed}`, ...flags];
    const { code, stderr, stdout } = await execute(process.execPath, args, { timeoutMs });
    t.is(code, 0, `${stdout}${stderr}`.slice(-4_000));
  });
}
