// Loaded by ava before each test file. It moves the process out of the checkout, marks the processes
// that the file starts, and at the end tells run-ava.ts how long the file took.

import { appendFileSync, chmodSync, existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import test from 'ava';

const path = relative(process.cwd(), fileURLToPath(test.meta.file));
const times = process.env.ROLLCALL_TEST_TIMES;
const tickMs = 10;

process.env.TEST_FILE = path;

// Commands write to relative paths by default, and a file in the checkout may get committed.
const directory = mkdtempSync(join(tmpdir(), `rollcall-test-${process.env.TEST_RUN ?? 0}-`));
// Some tests run programs as other users.
chmodSync(directory, 0o755);
process.chdir(directory);
process.env.PWD = directory;
// Commands must not find the profile or the hosts of the person who runs the tests.
process.env.XDG_STATE_HOME = join(directory, '.state');
process.env.XDG_CONFIG_HOME = join(directory, '.config');

/** Only Linux tells about children: `cutime` and `cstime` in proc_pid_stat(5). */
function childrenMs(): number {
  if (!existsSync('/proc/self/stat')) return 0;
  const fields = readFileSync('/proc/self/stat', 'utf8').split(') ').at(-1)!.split(' ');
  return (Number(fields[13]) + Number(fields[14])) * tickMs;
}

process.once('exit', () => {
  const { user, system } = process.cpuUsage();
  const busyMs = (user + system) / 1000 + childrenMs();
  if (times) appendFileSync(times, `${Math.round(performance.now())} ${Math.round(busyMs)} ${path}\n`);
  rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
});
