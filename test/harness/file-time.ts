// Loaded by ava before a test file: when its process ends, reports to `test/run.mjs` how long it
// ran.

import { appendFileSync } from 'node:fs';
import { relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import test from 'ava';

const file = relative(process.cwd(), fileURLToPath(test.meta.file));
const times = process.env.ROLLCALL_TEST_TIMES!;
process.once('exit', () => appendFileSync(times, `${Math.round(performance.now())} ${file}\n`));
