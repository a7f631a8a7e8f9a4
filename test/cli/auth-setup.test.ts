// Least privilege, on our server and on a real etcd: what a thief can do with the password of one
// agent, and what the parts of Rollcall can still do.

import { readdir, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { Etcd } from '../harness/etcd.ts';
import { eventually } from '../harness/eventually.ts';
import { freePorts } from '../harness/free-ports.ts';
import { memoryDirectory, serverArgs, spawnRollcall, startRollcall } from '../harness/rollcall.ts';
import { withEtcd } from '../harness/tools.ts';
import { runToEnd, type VerbResult } from './verb-run.ts';

async function ownServer(t: ExecutionContext): Promise<string> {
  const [client, peer] = await freePorts(2);
  await startRollcall(t, serverArgs(memoryDirectory(t), { client: client!, peer: peer! }));
  return `http://127.0.0.1:${client}`;
}

const web = '/rollcall/services/web/host-a~web-1~x';
const foreign = '/rollcall/services/db/host-b~db-1~x';

/** What the thief tries. LEASE is that of `foreign`. */
const refusedToAgent = [
  `put ${foreign} stolen`,
  `del ${foreign}`,
  'put /rollcall/services/web/host-b~web-1~x stolen',
  'put /rollcall/services/web/host-a1~web-1~x stolen',
  'put /rollcall/services/db/host-a~db-1~x stolen',
  'put /rollcall/nodes/host-b stolen',
  'put /rollcall/registry/leases/host-b~1 stolen',
  'put /rollcall/registry/keeper stolen',
  'put /rollcall/registry/notes/host-b stolen',
  'put /rollcall/answering/host-on-host-b~1 stolen',
  'put /rollcall/journal/00000000000001 stolen',
  'put /rollcall/acl/mode off',
  'put /rollcall/acl-use/denied/host-b~host stolen',
  'put /rollcall/routing/queries/x stolen',
  'del --prefix /rollcall/services/web/',
  'get /secret',
  'get --prefix /rollcall-kv/',
  'put /rollcall-kv/data/x stolen',
  'put /secret stolen',
  'lease revoke LEASE',
  `put ${web} x --lease LEASE`,
  'user list',
  'role grant-permission rollcall-agent-host-a readwrite /secret',
  'auth disable',
];

async function leastPrivilege(t: ExecutionContext, endpoint: string): Promise<void> {
  const directory = join(memoryDirectory(t), 'credentials');
  const password = (user: string): string[] => ['--user', user, '--password-file', join(directory, user)];
  const as = (user: string, command: string): Promise<VerbResult> =>
    runToEnd(['--endpoints', endpoint, ...(user === '' ? [] : password(user)), ...command.split(' ')]);
  const lease = (await as('', 'lease grant 600')).stdout.split(' ')[1]!;
  for (const put of [
    `${foreign} 10.0.0.2:1 --lease ${lease}`,
    `${web} 10.0.0.1:1`,
    '/secret x',
    '/rollcall/services/\x1b[2J/host-b~x~x 1',
  ]) {
    t.is((await as('', `put ${put}`)).exitCode, 0);
  }

  const planned = await as('', `auth setup --dry-run --dir ${directory}`);
  t.true(planned.stdout.includes('\nrole rollcall-agent-host-b: may write /rollcall/services/db/host-b~*\n'));
  t.false(planned.stdout.includes('\x1b'), 'a name of a service reaches the terminal');
  t.is((await as('', 'user list')).stdout.trim(), '', 'a dry run');
  const done = await as('', `auth setup --dir ${directory}`);
  t.deepEqual([done.exitCode, done.stderr], [0, '']);
  const files = await readdir(directory);
  t.deepEqual(files.sort(), [
    'rollcall-agent-host-a',
    'rollcall-agent-host-b',
    'rollcall-dns',
    'rollcall-proxy',
    'rollcall-reader',
    'root',
  ]);
  for (const file of files) t.is((await stat(join(directory, file))).mode & 0o777, 0o600);
  t.is((await as('', 'auth enable')).exitCode, 0);
  const repeated = await as('root', `auth setup --dir ${directory}`);
  t.regex(repeated.stdout, /^Nothing to do: all users and roles exist.\n/);
  for (const { stdout } of [planned, done, repeated]) t.regex(stdout, /No registered host may.*setup --keeper NODE/s);

  const mistyped = await as('root', `auth setup --dir ${directory} --keeper host-b,hots-a`);
  t.not(mistyped.exitCode, 0);
  t.regex(mistyped.stderr, /--keeper: host "hots-a" has no user/);
  t.is(
    (await as('root', `auth setup --dir ${directory} --keeper host-b,host-b`)).stdout,
    'user rollcall-agent-host-b: has role rollcall-keeper\n',
  );
  t.is((await as('rollcall-agent-host-b', 'put /rollcall/journal/x 1')).exitCode, 0);
  t.is((await as('rollcall-agent-host-b', 'del /rollcall/journal/x')).exitCode, 0);
  t.is((await as('root', `auth setup --dir ${directory}`)).stdout, 'Nothing to do: all users and roles exist.\n');
  const added = await as('root', `auth setup --dir ${directory} --agent host-c --keeper host-c`);
  t.deepEqual(added.stdout.match(/^user .*?: \w+/gm), [
    'user rollcall-agent-host-c: password',
    'user rollcall-agent-host-c: has',
    'user rollcall-agent-host-c: has',
  ]);

  t.is((await as('root', 'user delete rollcall-dns')).exitCode, 0);
  t.regex(
    (await as('root', `auth setup --dir ${directory}`)).stdout,
    /^user rollcall-dns: password in .*dns\n(.*\n){3}$/,
  );
  t.is((await as('rollcall-dns', `get ${web} --print-value-only`)).stdout, '10.0.0.1:1\n', 'the same password');

  const thief = 'rollcall-agent-host-a';
  for (const command of refusedToAgent) {
    const { exitCode, stderr } = await as(thief, command.replace('LEASE', lease));
    t.not(exitCode, 0, command);
    t.regex(stderr, /permission denied/, command);
  }
  t.is((await as('root', `get ${foreign} --print-value-only`)).stdout, '10.0.0.2:1\n');
  t.is((await as(thief, `put ${web} 10.0.0.1:2`)).exitCode, 0);
  for (const user of ['rollcall-reader', thief]) {
    t.is((await as(user, 'service resolve web')).stdout, '10.0.0.1:2\n');
  }
  t.regex((await as('rollcall-reader', `del ${web}`)).stderr, /permission denied/);
  t.regex((await as('rollcall-dns', 'get /secret')).stderr, /permission denied/);
  for (const user of ['rollcall-dns', 'rollcall-proxy', 'rollcall-reader', 'rollcall-agent-host-b']) {
    t.is((await as(user, 'get --prefix /rollcall/acl/')).exitCode, 0, user);
    t.regex((await as(user, 'put /rollcall/acl/mode off')).stderr, /permission denied/, user);
  }
  t.is((await as('rollcall-dns', 'put /rollcall/acl-use/denied/any~dns []')).exitCode, 0);
  t.regex((await as('rollcall-reader', 'put /rollcall/acl-use/tokens/x 1')).stderr, /permission denied/);

  const definitions = memoryDirectory(t);
  await writeFile(
    join(definitions, 'services.yaml'),
    'services: [{service: web, port: 80, checks: []}, {service: cache, port: 81, checks: []}]',
  );
  const agent = spawnRollcall(t, [
    ...['agent', '--endpoints', endpoint, '--http-addr', '127.0.0.1:0', '--node', 'host-a', '--advertise', '10.0.0.1'],
    ...['--config-dir', definitions, ...password(thief)],
  ]);
  const registered = (service: string) => async () =>
    (await as('root', `get --prefix --keys-only /rollcall/services/${service}/`)).stdout.includes('/host-a~host-a-');
  await eventually(() => `web is registered: ${agent.output()}`, registered('web'));
  await eventually('the advice', () => agent.output().includes('rollcall auth setup --agent host-a --services cache'));
  t.false(await registered('cache')());
  const advises = async (command: string) =>
    Object.values(await as('root', command))
      .join()
      .includes('host-a --services cache');
  await eventually('the advice of explain', () => advises('explain cache'));
  const extended = await as('root', 'auth setup --agent host-a --services cache');
  t.is(
    extended.stdout,
    ['registry/drained', 'services']
      .map((part) => `role rollcall-agent-host-a: may write /rollcall/${part}/cache/host-a~*\n`)
      .join(''),
  );
  await eventually(() => `cache is registered: ${agent.output()}`, registered('cache'));

  const register = async (node: string, service: string): Promise<number> => {
    const body = JSON.stringify({ Node: node, Address: '10.0.0.9', Service: { Service: service, Port: 25 } });
    return (await fetch(`${await agent.readyUrl()}/v1/catalog/register`, { method: 'PUT', body })).status;
  };
  t.is(await register('printer', 'mail'), 403);
  const external = await as('root', 'auth setup --agent host-a --external-nodes printer --services mail');
  t.deepEqual(external.stdout.trim().split('\n'), [
    'role rollcall-agent-host-a: may write /rollcall/nodes/printer',
    'role rollcall-agent-host-a: may write /rollcall/services/mail/printer~*',
    'role rollcall-agent-host-a: may write /rollcall/registry/tags/printer/mail/*',
  ]);
  t.deepEqual([await register('printer', 'mail'), await register('printer', 'db')], [200, 403]);
  t.is(await register('other', 'mail'), 403);
}

withEtcd('a stolen password of an agent harms only its own host, on etcd', async (t) => {
  await leastPrivilege(t, (await Etcd.start(t)).endpoint);
});

test('a stolen password of an agent harms only its own host, on our server', async (t) => {
  await leastPrivilege(t, await ownServer(t));
});

test('agents and readers may read the other layouts that auth setup is given, but not write them', async (t) => {
  const endpoint = await ownServer(t);
  const directory = join(memoryDirectory(t), 'credentials');
  const run = (command: string): Promise<VerbResult> => runToEnd(['--endpoints', endpoint, ...command.split(' ')]);
  const layouts = '--skydns-prefix /skydns/local --go-zero-keys user.rpc';
  await run(`put ${web} 10.0.0.1:1`);
  await run('put /skydns/local/shop/x1 {"host":"10.0.0.7","port":80}');
  t.is((await run(`auth setup --dir ${directory} ${layouts}`)).exitCode, 0);
  t.is((await run(`auth setup --dir ${directory} ${layouts} --agent host-b`)).exitCode, 0);
  t.is((await run('auth enable')).exitCode, 0);

  for (const user of ['rollcall-dns', 'rollcall-proxy', 'rollcall-agent-host-a', 'rollcall-agent-host-b']) {
    const login = `--user ${user} --password-file ${join(directory, user)}`;
    t.is((await run(`${login} service resolve shop ${layouts}`)).stdout, '10.0.0.7:80\n', user);
    t.regex((await run(`${login} put /skydns/local/shop/x2 x`)).stderr, /permission denied/, user);
    t.regex((await run(`${login} get /skydns/other`)).stderr, /permission denied/, user);
  }
});
