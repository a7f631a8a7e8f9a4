// What `auth setup` does with password files that exist, and how an operator gets rid of the published passwords.

import { chmodSync, chownSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { freePorts } from '../harness/free-ports.ts';
import { memoryDirectory, serverArgs, startRollcall } from '../harness/rollcall.ts';
import { isRoot, testUnless } from '../harness/tools.ts';
import { runToEnd } from './verb-run.ts';

async function start(t: ExecutionContext) {
  const [client, peer] = await freePorts(2);
  await startRollcall(t, [...serverArgs(memoryDirectory(t), { client: client!, peer: peer! }), '--bcrypt-cost=4']);
  const home = memoryDirectory(t);
  const path = (user: string) => join(home, 'credentials', user);
  mkdirSync(path(''));
  const endpoint = `127.0.0.1:${client}`;
  const run = (...args: string[]) => runToEnd(['--endpoints', endpoint, ...args]);
  return {
    home,
    endpoint,
    path,
    run,
    write: (user: string, text: string | Buffer) => writeFileSync(path(user), text, { mode: 0o600 }),
    saved: (user: string) => readFileSync(path(user), 'utf8').trim(),
    setup: (...flags: string[]) => run('auth', 'setup', '--dir', path(''), ...flags),
    accepts: async (user: string, password: string) =>
      (await run('--user', `${user}:${password}`, 'get', '/rollcall/none')).exitCode === 0,
  };
}

test('a password file is reused with a remark, and with a warning if others can read it', async (t) => {
  const { accepts, path, run, setup, write } = await start(t);
  for (const user of ['rollcall-dns', 'rollcall-proxy', 'rollcall-reader']) write(user, `mine-${user}\r\n`);
  chmodSync(path('rollcall-proxy'), 0o640);
  chmodSync(path('rollcall-reader'), 0o604);
  const [planned, done] = [await setup('--dry-run'), await setup()];
  t.is(done.exitCode, 0);
  t.is(planned.stderr, done.stderr);
  t.deepEqual(done.stderr.replaceAll(`${path('')}/`, '').match(/^.*? rollcall-\w+/gm), [
    'Reusing the existing password in rollcall-dns',
    'Reusing the existing password in rollcall-proxy',
    'Warning: other users can read rollcall-proxy',
    'Reusing the existing password in rollcall-reader',
    'Warning: other users can read rollcall-reader',
  ]);
  t.is((await setup()).stderr, '', 'the files of existing users are not used');
  await run('auth', 'enable');
  t.deepEqual([await accepts('rollcall-dns', 'mine-rollcall-dns'), await accepts('rollcall-dns', 'x')], [true, false]);
});

test('a blank file gets a password, and a file that cannot be read is named', async (t) => {
  const { path, saved, setup, write } = await start(t);
  write('root', ' \n');
  mkdirSync(path('rollcall-dns'));
  const { exitCode, stderr } = await setup();
  t.not(exitCode, 0);
  t.regex(stderr, /^Error: \S+\/rollcall-dns: /);
  t.regex(saved('root'), /^\w{32}$/);
});

testUnless(isRoot ? undefined : 'only root can give a file away')('the owner of a file can read it', async (t) => {
  const { path, setup, write } = await start(t);
  write('root', 'planted\n');
  chownSync(path('root'), 65534, 65534);
  t.regex((await setup()).stderr, /^Warning: other users can read \S+\/root\./m);
});
