// How the executable selects a one-time mode of `sync consul`.

import test from 'ava';
import { execute, rollcallBin } from '../../harness/rollcall.ts';

const run = (flags: readonly string[], env: Record<string, string> = {}) =>
  execute(process.execPath, [rollcallBin, 'sync', 'consul', ...flags], { env });

test('a flag anywhere selects its mode, which has a help of its own', async (t) => {
  const { code, stdout } = await run(['--export', '--hand-over=host-a', '--help']);
  t.is(code, 0);
  t.regex(stdout, /^rollcall sync consul --hand-over - .*--consul-token-file/s);
});

test('two modes, and a mode that is turned off, are usage errors', async (t) => {
  const two = await run(['--remove', '--copy-keys']);
  t.is(two.code, 2);
  t.regex(two.stderr, /--copy-keys and --remove cannot be used together/);
  const off = await run(['--remove=false', '--consul-addr=127.0.0.1:1', '--endpoints=127.0.0.1:1']);
  t.like(off, { code: 2, stderr: 'Error: --remove takes no value\n' });
});

test("a mode reads the bridge's variables", async (t) => {
  t.regex(
    (await run(['--remove'], { ROLLCALL_SYNC_CLUSTER_NAME: 'Old' })).stderr,
    /--cluster-name must be in lower case/,
  );
});

test('global flags may come before a mode or a role, and other flags get a hint', async (t) => {
  const start = (line: string) => execute(process.execPath, [rollcallBin, ...line.split(' ')]);
  for (const line of [
    '--endpoints a:b:c sync consul --copy-keys',
    'sync --endpoints=a:b:c consul',
    '--endpoints a:b:c dns',
  ])
    t.regex((await start(line)).stderr, /--endpoints.*a:b:c/, line);
  t.regex((await start('--consul-addr x sync consul --remove')).stderr, /belong after its name/);
});
