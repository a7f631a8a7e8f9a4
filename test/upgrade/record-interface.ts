// `node test/upgrade/record-interface.ts [BIN]`: adds what a build offers to the recorded
// list; by default, this build. It never removes a line.

import { readFileSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { enterOwnNetwork } from '../harness/own-network.ts';
import { rollcallBin } from '../harness/rollcall.ts';
import { withScope } from './installation.ts';
import { offeredInterface, recordedPath } from './offered-interface.ts';

await enterOwnNetwork();

await withScope(async (t) => {
  const recorded = new Set(readFileSync(recordedPath, 'utf8').match(/.+/g));
  const offered = await offeredInterface(t, resolve(process.argv[2] ?? rollcallBin));
  const all = [...new Set([...recorded, ...offered])].sort();
  writeFileSync(recordedPath, `${all.join('\n')}\n`);
  console.log(`${all.length - recorded.size} lines added, ${all.length} in all`);
});
