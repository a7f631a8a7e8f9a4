// `node test/simulation/record-seeds.ts [PATTERN…]`: runs the tests of planted bugs, and writes the
// seeds that showed them to planted-seeds.json. A seed that still shows its bug stays. Patterns select
// tests by their titles, as ava's --match does. A whole run that passes drops the bugs that are gone.

import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { recordedSeeds, seedsPath } from '../harness/planted-seeds.ts';

const files = [
  'mutations',
  'edge/edge',
  'edge/api/api',
  'edge/intentions/intentions',
  'join/join',
  '../server/raft/mutations',
].map((name) => join(import.meta.dirname, `${name}.test.ts`));
const everyBug = ['found out: *', 'it finds the fault *', 'found by random schedules: *'];

const patterns = process.argv.slice(2);
const matches = (patterns.length > 0 ? patterns : everyBug).map((pattern) => `--match=${pattern}`);
const scratch = mkdtempSync(join(tmpdir(), 'rollcall-seeds-'));
// The files run at the same time, so they only append to it.
const findings = join(scratch, 'found');
writeFileSync(findings, '');
const { status } = spawnSync(process.execPath, ['test/run.ts', ...matches, ...files], {
  cwd: join(import.meta.dirname, '../..'),
  env: { ...process.env, ROLLCALL_TEST_FOUND_SEEDS: findings },
  stdio: 'inherit',
});
const found = (readFileSync(findings, 'utf8').match(/.+/g) ?? []).map((line): [string, number] => JSON.parse(line));
rmSync(scratch, { recursive: true });

const before = recordedSeeds();
const kept = status === 0 && patterns.length === 0 ? [] : Object.entries(before);
const seeds = [...new Map([...kept, ...found])].sort(([one], [other]) => (one < other ? -1 : 1));
writeFileSync(seedsPath, `${JSON.stringify(Object.fromEntries(seeds), undefined, 2)}\n`);
console.log(`${found.filter(([name, seed]) => before[name] !== seed).length} of ${found.length} seeds are new`);
process.exitCode = status ?? 1;
