// What `test/run.mjs` says about tests that hang or are skipped. Its output is all that CI leaves.

import { symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import test, { type ExecutionContext } from 'ava';
import { eventually } from './harness/eventually.ts';
import { execute, temporaryDirectory } from './harness/rollcall.ts';

const project = join(import.meta.dirname, '..', '..');

/** Runs a project whose only test file has this text after its imports. */
function run(t: ExecutionContext, text: string, settings: Record<string, string> = {}) {
  const directory = temporaryDirectory(t);
  symlinkSync(join(project, 'node_modules'), join(directory, 'node_modules'));
  const ava = { files: ['*.test.js'], workerThreads: false };
  writeFileSync(join(directory, 'package.json'), JSON.stringify({ type: 'module', ava }));
  const harness = pathToFileURL(join(import.meta.dirname, 'harness', 'rollcall.js'));
  const imports = `import test from 'ava'; import { spawnProgram } from '${harness}';`;
  writeFileSync(join(directory, 'only.test.js'), imports + text);
  const runner = join(project, 'test', 'run.mjs');
  const options = ['-c', 'cd "$0" && exec "$@"', directory, process.execPath, runner, 'only.test.js'];
  const env = { ROLLCALL_DIST: join(import.meta.dirname, '..'), ...settings };
  return execute('sh', options, { env, timeoutMs: 200_000 });
}

test('a skip that is not expected counts as a failure', async (t) => {
  const text = `test('runs', (t) => t.is(1, 1));
    test.skip('one (not installed: fabio)', () => {});
    test.skip('another (not installed: etcd)', () => {});`;
  const { code, stdout } = await run(t, text, { ROLLCALL_TEST_SKIPS: join(project, '.ci/expected-skips') });
  t.is(code, 1);
  t.regex(stdout, /^failed: unexpected skip: another \(not installed: etcd\)\n1 passed, 1 failed, 1 skipped\n$/m);
});

test('a test process that is ended shows the last output of what it started, which ends, too', async (t) => {
  const text = `test('it hangs', async (t) => {
      const running = spawnProgram(t, ['sh', '-c', 'echo "I am $$"; exec sleep 1000']);
      await running.waitFor('I am');
      process.kill(process.pid, 'SIGTERM');
      await new Promise(() => {});
    });`;
  const { code, stdout, stderr } = await run(t, text);
  t.is(code, 1, stdout + stderr);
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
