// What `test/run.mjs` says when a test process is ended before its tests, as ava does when they
// hang. Its output is all that CI leaves.

import { symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import test from 'ava';
import { eventually } from './harness/eventually.ts';
import { execute, temporaryDirectory } from './harness/rollcall.ts';

const project = join(import.meta.dirname, '..', '..');

test('a test whose process is ended is named, with the last output of what it started, which ends, too', async (t) => {
  const directory = temporaryDirectory(t);
  symlinkSync(join(project, 'node_modules'), join(directory, 'node_modules'));
  const settings = { files: ['*.test.js'], workerThreads: false };
  writeFileSync(join(directory, 'package.json'), JSON.stringify({ type: 'module', ava: settings }));
  const harness = pathToFileURL(join(import.meta.dirname, 'harness', 'rollcall.js'));
  writeFileSync(
    join(directory, 'hanging.test.js'),
    `import test from 'ava';
    import { spawnProgram } from '${harness}';
    test('it hangs', async (t) => {
      const running = spawnProgram(t, ['sh', '-c', 'echo "I am $$"; exec sleep 1000']);
      await running.waitFor('I am');
      process.kill(process.pid, 'SIGTERM');
      await new Promise(() => {});
    });`,
  );
  const runner = join(project, 'test', 'run.mjs');
  const options = ['-c', 'cd "$0" && exec "$@"', directory, process.execPath, runner, 'hanging.test.js'];
  const env = { ROLLCALL_DIST: join(import.meta.dirname, '..') };
  const { code, stdout, stderr } = await execute('sh', options, { env, timeoutMs: 200_000 });
  t.is(code, 1, stdout + stderr);
  t.regex(stdout, /^failed: it hangs$/m);
  const [, pid] = /^ {2}I am (\d+)$/m.exec(stdout + stderr) ?? [];
  t.truthy(pid, stdout + stderr);
  await eventually('the end of the process', () => {
    try {
      return !process.kill(Number(pid), 0);
    } catch {
      return true;
    }
  });
});
