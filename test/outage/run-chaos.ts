// node test/outage/run-chaos.ts [--seed N] [--seconds S]: prints each fault, and the answers
// that are wrong at the end.

import { developerOptions, wholeNumber } from '../harness/developer-options.ts';
import { enterOwnNetwork } from '../harness/own-network.ts';
import { chaos } from './chaos.ts';

await enterOwnNetwork();

const values = developerOptions('run-chaos [--seed N] [--seconds S] [--agents N] [--instances N]', {
  seed: { type: 'string', default: '1' },
  seconds: { type: 'string', default: '300' },
  agents: { type: 'string', default: '5' },
  instances: { type: 'string', default: '200' },
});
const ends: (() => void | Promise<void>)[] = [];
const startMs = performance.now();
const note = (line: string): void => console.log(`${((performance.now() - startMs) / 1000).toFixed(1)} s  ${line}`);
try {
  await chaos(
    { teardown: (end) => void ends.unshift(end) },
    {
      seed: wholeNumber('seed', values.seed),
      seconds: wholeNumber('seconds', values.seconds),
      agents: wholeNumber('agents', values.agents),
      instances: wholeNumber('instances', values.instances),
      faultMaxMs: 12_000,
      note,
    },
  );
  note('every answer is exact');
} catch (error) {
  process.exitCode = 1;
  console.error(error);
} finally {
  for (const end of ends) await end();
}
