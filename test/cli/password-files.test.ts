// What `auth setup` does with password files that exist, and how an operator gets rid of the published passwords.

import { spawnSync } from 'node:child_process';
import { chmodSync, chownSync, mkdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { exposedUsers } from '../../cli/verbs/auth-setup.ts';
import { read, root } from '../docs/project-files.ts';
import { freePorts } from '../harness/free-ports.ts';
import { execute, memoryDirectory, rollcallBin, serverArgs, startRollcall } from '../harness/rollcall.ts';
import { isRoot, missingTools, testUnless } from '../harness/tools.ts';
import { runToEnd } from './verb-run.ts';

const repository = { GIT_DIR: join(root, '.git') };
/** Only the history has the published passwords. */
const published = exposedUsers.map((user) => {
  const env = { ...process.env, ...repository };
  return spawnSync('git', ['show', `b92a7655:credentials/${user}`], { env, encoding: 'utf8' }).stdout?.trim() ?? '';
});
const noHistory = published.includes('') ? 'the clone has no history' : undefined;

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
  for (const user of exposedUsers) write(user, `mine-${user}\r\n`);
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

testUnless(noHistory)('no user gets a published password, whatever its file is called or encoded in', async (t) => {
  const { accepts, path, run, saved, setup, write } = await start(t);
  const files = {
    'rollcall-dns': `${published[0]}\n`,
    'rollcall-proxy': Buffer.from(`\ufeff${published[1]}\r\n`, 'utf16le'),
    'rollcall-reader': `${published[2]} `,
    root: `${published[0]}\n`,
  };
  for (const [user, text] of Object.entries(files)) write(user, text);
  chmodSync(path('rollcall-dns'), 0o644);
  t.is((await setup('--dry-run')).stderr.match(/has a published password/g)?.length, 4);
  t.is(saved('rollcall-dns'), published[0]!, 'a dry run');

  const { exitCode, stderr } = await setup();
  t.is(exitCode, 0);
  t.is(stderr.match(/has a published password/g)?.length, 4);
  t.is(statSync(path('rollcall-dns')).mode & 0o777, 0o600);
  await run('auth', 'enable');
  for (const user of Object.keys(files)) {
    t.true(await accepts(user, saved(user)), user);
    for (const password of published) t.false(await accepts(user, password), user);
  }
});

const withShell = testUnless(missingTools('git', 'openssl') ?? noHistory);

withShell('the upgrade notes find the users with a published password, and change it', async (t) => {
  const { accepts, endpoint, home, path, run, setup, write } = await start(t);
  for (const index of [0, 2]) {
    await run('user', 'add', `${exposedUsers[index]}:${published[index]}`);
    write(exposedUsers[index]!, `${published[index]}\n`);
  }
  t.deepEqual((await setup()).stderr.match(/\w+(?= has a published password, and its user exists)/g), [
    'dns',
    'reader',
  ]);
  await run('auth', 'enable');
  t.true(await accepts('rollcall-dns', published[0]!), 'a running responder keeps its access');

  symlinkSync(rollcallBin, join(home, 'rollcall'));
  const notes = read('docs/reference/upgrading.md').split('## From 0.4.0')[1]!;
  const [check, change] = [...notes.matchAll(/```sh\n(.*?)```/gs)].map(([, script]) => `cd "$0" || exit\n${script}`);
  const asRoot = { ROLLCALL_ENDPOINTS: endpoint, ROLLCALL_USER: 'root', ROLLCALL_PASSWORD_FILE: path('root') };
  const env = { ...repository, ...asRoot, PATH: `${home}:${process.env.PATH}` };
  const before = await execute('sh', ['-c', check!, home], { env });
  t.is(before.stdout, 'rollcall-dns IS AFFECTED\nrollcall-reader IS AFFECTED\n');
  t.is((await execute('sh', ['-c', change!, home], { env })).stdout, 'Password updated\n'.repeat(3));
  const after = await execute('sh', ['-c', check!, home], { env });
  t.deepEqual([after.stdout, after.stderr.match(/^Error: .*authentication failed/gm)?.length], ['', 3]);
  for (const user of exposedUsers) {
    const file = join(home, 'new-passwords', user);
    t.deepEqual([await accepts(user, readFileSync(file, 'utf8').trim()), statSync(file).mode & 0o777], [true, 0o600]);
  }
});
