// Running clusters that were set up by hand change over to joining, one machine after the other.

import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { runToEnd } from '../../cli/verb-run.ts';
import { eventually } from '../../harness/eventually.ts';
import { coreNode, hostNode, type Machine } from '../../harness/joined-cluster.ts';
import { memoryDirectory } from '../../harness/rollcall.ts';

const names = ['core-1', 'core-2', 'core-3'];

async function run(t: ExecutionContext, ...argv: string[]): Promise<string> {
  const { exitCode, stdout, stderr } = await runToEnd([...argv, '--command-timeout=30s', '--dial-timeout=20s']);
  t.is(exitCode, 0, stderr);
  return stdout;
}

function initialCluster(cores: readonly Machine[]): string {
  const peerUrl = ({ args }: Machine): string =>
    args.find((arg) => arg.startsWith('--listen-peer-urls='))!.split('=')[1]!;
  return `--initial-cluster=${cores.map((core, i) => `${names[i]}=${peerUrl(core)}`).join()}`;
}

/** The revision at which the instance of the host was created. It changes if the instance was gone. */
async function createdAt(t: ExecutionContext, flags: readonly string[]): Promise<number> {
  const read = async () => JSON.parse(await run(t, ...flags, 'get', '--prefix', '/rollcall/services/', '-w', 'json'));
  return eventually('the instance', async () => (await read()).kvs?.[0].create_revision);
}

async function restart(machine: Machine, ...flags: string[]): Promise<void> {
  await machine.process.end('SIGTERM');
  await machine.start(...flags);
}

test('a cluster with certificates and passwords keeps its CA, its users and its instances', async (t) => {
  t.timeout(240_000);
  const cores = await Promise.all(names.map((name) => coreNode(t, name)));
  const [first] = cores as [Machine];
  const [certs, passwords] = [memoryDirectory(t), memoryDirectory(t)];
  await run(t, 'cert', 'create', `--dir=${certs}`, ...names.map((name) => `${name}=127.0.0.1`), '--client=host-4');
  const byHand = (i: number): string[] => [
    initialCluster(cores),
    ...['', 'peer-'].flatMap((prefix) =>
      Object.entries({ cert: 'cert', key: 'key', 'trusted-ca': 'ca' }).map(
        ([flag, file]) => `--${prefix}${flag}-file=${join(certs, names[i]!, file)}.pem`,
      ),
    ),
  ];
  await Promise.all(cores.map((core, i) => core.start(...byHand(i))));
  const tls = [
    `--endpoints=${cores.map(({ endpoint }) => `https://${endpoint}`).join()}`,
    ...Object.entries({ cacert: 'ca', cert: 'cert', key: 'key' }).map(
      ([flag, file]) => `--${flag}=${certs}/host-4/${file}.pem`,
    ),
  ];
  await run(t, ...tls, 'auth', 'setup', `--dir=${passwords}`);
  await run(t, ...tls, 'auth', 'setup', `--dir=${passwords}`, '--agent=host-4', '--services=web');
  await run(t, ...tls, 'auth', 'enable');
  const as = (user: string): string[] => [...tls, `--user=${user}`, `--password-file=${passwords}/${user}`];
  const host = await (await hostNode(t, 'host-4')).start(...as('rollcall-agent-host-4'), '--lease-ttl=60s');
  await host.register('web');
  const created = await createdAt(t, as('root'));

  await first.process.end('SIGTERM');
  t.regex(await first.refusal(...byHand(0), '--init'), /has certificates of another CA/);
  await first.start(...byHand(0), '--init', `--init-dir=${certs}`);
  const token = await first.token('--core');
  for (const i of [1, 2]) await restart(cores[i]!, ...byHand(i), token);
  const forHosts = await first.token('--services=db');
  t.regex(await (await hostNode(t, 'host-4')).refusal(forHosts), /is taken/);
  await t.throwsAsync(first.run('cert', 'rotate'), { message: /have not joined, and would lose their access: host-4/ });
  await restart(host, ...as('rollcall-agent-host-4'), '--lease-ttl=60s', forHosts);
  await host.register('db');
  await first.hasInstances('db/host-4', 'web/host-4');
  t.regex(
    await run(t, ...as('root'), 'get', '--prefix', '/rollcall/services/web/', '-w', 'json'),
    new RegExp(`"create_revision":${created},`),
  );
});

test('an open cluster gets TLS and authentication', async (t) => {
  t.timeout(240_000);
  const cores = await Promise.all(names.map((name) => coreNode(t, name, 'http')));
  const [first] = cores as [Machine];
  await Promise.all(cores.map((core) => core.start(initialCluster(cores))));
  const plain = `--endpoints=${cores.map(({ endpoint }) => `http://${endpoint}`).join()}`;
  const host = await (await hostNode(t, 'host-4')).start(plain, '--lease-ttl=60s');
  await host.register('web');
  const created = await createdAt(t, [plain]);

  await restart(first, '--init');
  const token = await first.token('--core');
  for (const core of cores.slice(1)) await restart(core, token);
  await restart(host, plain, '--lease-ttl=60s', await first.token());
  t.is(await createdAt(t, [plain]), created);
  await eventually(
    'members dial with TLS',
    async () => (await first.run('member', 'list')).match(/, https:/g)?.length === 3,
  );
  for (const core of cores)
    await restart(core, ...core.args.filter((arg) => /-urls=/.test(arg)).map((arg) => arg.replace('http:', 'https:')));
  await first.run('auth', 'enable');
  await host.register('db');
  await first.hasInstances('db/host-4', 'web/host-4');
  const web = await first.run('get', '--prefix', '/rollcall/services/web/', '-w', 'json');
  t.is(JSON.parse(web).kvs[0].create_revision, created);
  t.not((await runToEnd([plain, 'get', 'a'])).exitCode, 0);
});
