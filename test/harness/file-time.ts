// Loaded by ava before a test file: when its process ends, reports to `test/run.mjs` how long it
// ran, and how much processor time it took with the processes that it started.

import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import { relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import test from 'ava';

const file = relative(process.cwd(), fileURLToPath(test.meta.file));
const times = process.env.ROLLCALL_TEST_TIMES!;
const tickMs = 10;

/** Only Linux tells about children: `cutime` and `cstime` in proc_pid_stat(5). */
function childrenMs(): number {
  if (!existsSync('/proc/self/stat')) return 0;
  const fields = readFileSync('/proc/self/stat', 'utf8').split(') ').at(-1)!.split(' ');
  return (Number(fields[13]) + Number(fields[14])) * tickMs;
}

process.once('exit', () => {
  const { user, system } = process.cpuUsage();
  const busyMs = (user + system) / 1000 + childrenMs();
  appendFileSync(times, `${Math.round(performance.now())} ${Math.round(busyMs)} ${file}\n`);
});
