// What `test/run.ts` says about tests that hang, are skipped or leave something. Its output is all that CI leaves.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import test from 'ava';
import { root } from '../docs/project-files.ts';
import { eventually } from '../harness/eventually.ts';
import { smallProject } from './small-project.ts';

const hasEnded = (pid: string | undefined) => () => {
  try {
    return !process.kill(Number(pid), 0);
  } catch {
    return true;
  }
};

test('a skip that is not expected counts as a failure', async (t) => {
  const { run, write } = smallProject(t, { 'cluster/a': [''] });
  write(
    'test/cluster/a.test.ts',
    `import test from 'ava';
    test('runs', (t) => t.is(1, 1));
    test.skip('one (not installed: fabio)', () => {});
    test.skip('another (not installed: etcd)', () => {});`,
  );
  const { code, stdout } = await run({ ROLLCALL_TEST_SKIPS: join(root, '.ci/expected-skips') });
  t.is(code, 1);
  t.regex(stdout, /^failed: \S+ unexpected skip: another \(not installed: etcd\)\n1 passed, 1 failed, 1 skipped\n$/m);
});

test('a test process that is ended shows the last output of what it started, which ends, too', async (t) => {
  const harness = pathToFileURL(join(import.meta.dirname, '../harness/rollcall.ts'));
  const text = `const { spawnProgram } = await import('${harness}');
    const running = spawnProgram(t, ['sh', '-c', 'echo "I am $$"; exec sleep 1000']);
    await running.waitFor('I am');
    process.kill(process.pid, 'SIGTERM');
    await new Promise(() => {});`;
  const { code, stdout, stderr } = await smallProject(t, { 'cluster/a': [text] }).run();
  t.is(code, 1, stdout + stderr);
  const [, pid] = /^ {2}I am (\d+)$/m.exec(stdout + stderr) ?? [];
  t.truthy(pid, stdout + stderr);
  await eventually('the end of the process', hasEnded(pid));
});

test('a relative path leads out of the checkout, and a process that is left is named with its file', async (t) => {
  const text = `writeFileSync('password', process.cwd());
    const child = spawn('sleep', ['1000'], { stdio: 'ignore' });
    child.unref();
    console.error('in', readFileSync('password', 'utf8'), child.pid);`;
  const { directory, run } = smallProject(t, { 'cluster/a': [text] });
  const { code, stdout, stderr } = await run();
  const [, where, pid] = /^in (\S+) (\d+)$/m.exec(stdout + stderr)!;
  t.deepEqual([code, existsSync(join(directory, 'password')), existsSync(where!)], [0, false, false]);
  if (process.platform !== 'linux') return void process.kill(Number(pid));
  t.regex(stdout, /^left running by test\/cluster\/a.test.ts: sleep 1000$/m);
  await eventually('the end of the process', hasEnded(pid));
});
