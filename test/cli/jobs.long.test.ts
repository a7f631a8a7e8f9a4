// What a job on a host does without credentials of its own: keys, locks and variables, all through the agent.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { holderRows, modeRow } from '../access/acl/records.ts';
import { eventually } from '../harness/eventually.ts';
import { foundCluster, hostNode } from '../harness/joined-cluster.ts';
import { execute, memoryDirectory, rollcallBin, spawnRollcall } from '../harness/rollcall.ts';
import { withTools } from '../harness/tools.ts';
import { runToEnd } from './verb-run.ts';

function closedFile(): never {
  throw Object.assign(new Error('EACCES: permission denied'), { code: 'EACCES' });
}

async function site(t) {
  t.timeout(180_000);
  const [core] = await foundCluster(t, 1);
  const hostOf = async (node) => (await hostNode(t, node)).start(await core.token('--kv'));
  const hosts = [await hostOf('a'), await hostOf('b')];
  const asUser = (line: string, options = {}) =>
    runToEnd(line.split(' '), { hostSettings: closedFile, agent: hosts[0].endpoint, ...options });
  await eventually('the permission', async () => (await asUser('kv put ready 1')).exitCode === 0);
  const enforce = async (...rules: string[]) => {
    for (const [key, value] of [...holderRows('job', ...rules), modeRow('enforce')]) await core.run('put', key, value);
    await eventually('the ACLs', async () => (await asUser('kv get ready')).exitCode === 1);
  };
  return { asUser, core, enforce, hosts };
}

const rollcall = (args: readonly string[], env = {}) => execute(process.execPath, [rollcallBin, ...args], { env });

test('a user without credentials gets the output of root from each kv command', async (t) => {
  const { asUser, core } = await site(t);
  await asUser('kv put --flags 18446744073709551615 app/größe?#% 1');
  await asUser('kv put app/piped -', { stdin: 'two\nlines' });
  await asUser('kv import [{"key":"app/sub/a","value":"YQ=="},{"key":"app/sub/b"}]');
  for (const value of ['one', 'two']) await core.run('kv', 'put', 'app/mode', value);
  const lines = ['get app/größe?#% --detailed', 'get app/ --recurse', 'list app/', 'export app/', 'history app/mode'];
  for (const line of lines.flatMap((it) => [`kv ${it}`, `kv ${it} -w json`])) {
    t.is((await asUser(line)).stdout, await core.run(...line.split(' ')), line);
  }
  t.is(await core.run('kv', 'get', 'app/piped'), 'two\nlines\n');
  t.regex(await core.run('kv', 'history', 'app/mode'), /\(current\) .* on .* two\n.* on .* one\n$/);
  t.regex((await asUser('kv put --cas app/mode three')).stderr, /the key exists/);
  t.regex((await asUser('kv get app/absent')).stderr, /no key exists/);

  for (const run of [(line) => asUser(line), (line) => core.run(...line.split(' '))]) {
    await run('kv rollback app/mode');
    t.is(await core.run('kv', 'get', 'app/mode'), 'one\n');
    await run('kv delete app/mode');
    await run('kv rollback app/mode');
    t.is(await core.run('kv', 'get', 'app/mode'), 'one\n');
    const { values } = JSON.parse(await core.run('kv', 'history', 'app/mode', '-w', 'json'));
    await run(`kv rollback app/mode --to ${values.find(({ value }) => value === 'two').revision}`);
    t.is(await core.run('kv', 'get', 'app/mode'), 'two\n');
  }
  await asUser('kv delete --recurse app/');
  t.is(await core.run('kv', 'list'), 'ready\n');
});

test('the ACLs of the agent decide about keys and variables, and a partial list says so', async (t) => {
  const { asUser, core, enforce, hosts } = await site(t);
  const values = { 'app/open/DB': 'db', 'app/open/PATH': '/evil', 'app/opened': 'x', 'app/secret': 'x' };
  for (const [key, value] of Object.entries(values)) await core.run('kv', 'put', key, value);
  await enforce('read key app/open/*', 'write service *');
  const env = { CONSUL_HTTP_TOKEN: 'job' };
  t.like(await asUser('kv get app/open/DB', { env }), { stdout: 'db\n', stderr: '' });
  for (const line of ['kv get app/secret', 'kv history app/secret', 'kv put app/open/DB x', 'kv delete app/open/DB']) {
    t.regex((await asUser(line, { env })).stderr, /Permission denied/, line);
  }
  t.regex((await asUser('kv export app/', { env })).stderr, /only the keys that your token may read/);
  t.regex((await asUser('kv list app/')).stderr, /only the keys that may be read without CONSUL_HTTP_TOKEN/);

  const run = (folder: string, variables = env) =>
    rollcall(
      [
        'run',
        `--agent=${hosts[0].endpoint}`,
        '--service=job',
        '--port=0',
        `--env-from=${folder}`,
        '--',
        'sh',
        '-c',
        'echo "<$DB $ed $PATH>"',
      ],
      variables,
    );
  t.regex((await run('app/open')).stderr, /app\/open\/PATH.*a key may not set PATH/);
  await core.run('kv', 'delete', 'app/open/PATH');
  t.like(await run('app/open'), { code: 0, stdout: `<db  ${process.env.PATH}>\n` });
  const file = join(memoryDirectory(t), 'token');
  writeFileSync(file, 'job\n');
  t.regex((await run('app/open', { CONSUL_HTTP_TOKEN_FILE: file })).stdout, /<db /);
  t.like(await run('app'), { code: 1, stdout: '' });
  t.regex((await run('app/open', {})).stderr, /no key below it, or ACLs hide them all/);
});

for (const kind of ['Consul', 'etcd']) {
  const lockOn = ({ core, hosts }, host: number) => [
    'lock',
    ...(kind === 'Consul' ? [`--agent=${hosts[host].endpoint}`] : core.flags()),
  ];

  test(`one line on all hosts runs once under a lock of ${kind}, and again after the hold`, async (t) => {
    const cluster = await site(t);
    const job = (host: number, name: string, ...flags: string[]) =>
      rollcall([...lockOn(cluster, host), ...flags, name, '--', 'echo', 'ran']);
    const all = await Promise.all([0, 1, 0, 1].map((host) => job(host, 'nightly', '--hold=1h')));
    t.deepEqual(all.map(({ code, stdout }) => `${code} ${stdout}`).sort(), ['0 ran\n', '73 ', '73 ', '73 ']);
    t.like(await job(1, 'nightly', '--no-wait'), { code: 73, stdout: '' });
    t.like(await job(1, 'nightly', '--timeout=1s'), { code: 73, stdout: '' });

    const beganMs = Date.now();
    t.is((await job(0, 'short', '--hold=5s')).code, 0);
    t.like(await job(1, 'short'), { code: 0, stdout: 'ran\n' });
    t.true(Date.now() - beganMs >= 5_000);
    t.is((await job(0, 'short', '--no-wait')).code, 0);
  });
}

test('a job is stopped when its Consul lock is deleted, or its agent stays away', async (t) => {
  const { core, hosts } = await site(t);
  const losses = {
    deleted: () => core.run('kv', 'delete', 'deleted/.lock'),
    away: () => hosts[0].process.end('SIGKILL'),
  };
  for (const [name, lose] of Object.entries(losses)) {
    const job = spawnRollcall(t, [
      'lock',
      `--agent=${hosts[0].endpoint}`,
      name,
      '--',
      'sh',
      '-c',
      'echo began; sleep 600',
    ]);
    await job.waitFor('began');
    await lose();
    t.is((await job.ended).code, 75, name);
  }
  t.is((await rollcall(['lock', `--agent=${hosts[1].endpoint}`, '--no-wait', 'away', '--', 'true'])).code, 73);
});

/** Leaves the first host stopped. */
async function jobWithoutAgent(t) {
  const { hosts } = await site(t);
  const gate = join(memoryDirectory(t), 'gate');
  const lock = (host: number) => ['lock', `--agent=${hosts[host].endpoint}`, '--ttl=60', '--hold=1h', 'nightly', '--'];
  const job = spawnRollcall(t, [
    ...lock(0),
    'sh',
    '-c',
    `echo began; until [ -e ${gate} ]; do sleep 0.1; done; echo ended`,
  ]);
  await job.waitFor('began');
  await hosts[0].process.end('SIGTERM');
  writeFileSync(gate, '');
  await job.waitFor('ended');
  return { hosts, job, lock };
}

test('a job that ends while its agent restarts still keeps its lock', async (t) => {
  const { hosts, job, lock } = await jobWithoutAgent(t);
  await hosts[0].start();
  t.is((await job.ended).code, 0);
  t.is((await rollcall([...lock(1), 'true'])).code, 73);
});

test('a lock that is lost after its job has ended is not reported as lost during the job', async (t) => {
  const { hosts, job } = await jobWithoutAgent(t);
  t.true((await fetch(`http://${hosts[1].endpoint}/v1/kv/nightly/.lock`, { method: 'DELETE' })).ok);
  await hosts[0].start();
  t.is((await job.ended).code, 0);
});

test('a user who is refused learns of --agent, and gets no other lock instead', async (t) => {
  const { asUser, core } = await site(t);
  const hostSettings = () =>
    `ROLLCALL_ENDPOINTS=https://${core.endpoint}\nROLLCALL_CACERT=${core.directory}/tls/ca.pem\n`;
  for (const options of [{}, { hostSettings }]) {
    const { exitCode, stderr } = await asUser('lock nightly -- true', {
      ...options,
      env: { ETCDCTL_COMMAND_TIMEOUT: '2s' },
    });
    t.is(exitCode, 1);
    t.regex(stderr, /lock --agent 127.0.0.1:8500" needs no user/);
  }
});

withTools('consul')('lock --agent and consul lock block each other', async (t) => {
  const { hosts } = await site(t);
  const consul = ['lock', `-http-addr=${hosts[1].endpoint}`];
  const ours = ['lock', `--agent=${hosts[0].endpoint}`];
  await spawnRollcall(t, [...ours, '/first']).waitFor('first/.lock');
  t.regex(
    (await execute('consul', [...consul, '-timeout=1s', 'first', 'echo ran'])).stderr,
    /timeout during lock acquisition/,
  );
  const { code, stdout } = await execute('consul', [
    ...consul,
    '-child-exit-code',
    'second',
    `${process.execPath} ${rollcallBin} ${ours.join(' ')} --no-wait second -- true; echo $?`,
  ]);
  t.deepEqual([code, stdout.trim()], [0, '73']);
});
