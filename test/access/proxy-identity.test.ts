// A proxy whose certificate names a user never lets its clients act as that user. And a host does
// not let them use its certificate on a cluster without users, unless the operator has asked for it.

import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { loadOptions } from '../../common/config/load-options.ts';
import { seededRandom } from '../../common/runtime/random.ts';
import { realClock } from '../../common/runtime/real-clock.ts';
import { adapt, options as hostOptions, start as startHost } from '../../host/host.ts';
import { runToEnd } from '../cli/verb-run.ts';
import { Etcd } from '../harness/etcd.ts';
import { eventually } from '../harness/eventually.ts';
import { freePorts } from '../harness/free-ports.ts';
import { RecordingLogger } from '../harness/recording-logger.ts';
import { memoryDirectory, serverArgs, startRollcall, temporaryDirectory } from '../harness/rollcall.ts';
import { withEtcd } from '../harness/tools.ts';

async function certificates(t: ExecutionContext) {
  const directory = join(temporaryDirectory(t), 'certs');
  await runToEnd(['cert', 'create', '--dir', directory, 'member=127.0.0.1', '--client', 'root']);
  const flags = (name: string, [ca, cert, key]: readonly string[]): string[] =>
    Object.entries({ ca, cert, key }).map(([file, flag]) => `--${flag}=${join(directory, name, `${file}.pem`)}`);
  return {
    ofMember: [...flags('member', ['trusted-ca-file', 'cert-file', 'key-file']), '--client-cert-auth'],
    ofRoot: flags('root', ['cacert', 'cert', 'key']),
  };
}

/** Resolves with the flags of a client that has the certificate of root. */
async function startCore(t: ExecutionContext): Promise<string[]> {
  const { ofMember, ofRoot } = await certificates(t);
  const [client, peer] = (await freePorts(2)) as [number, number];
  const endpoint = `https://127.0.0.1:${client}`;
  const urls = [`--listen-client-urls=${endpoint}`, `--advertise-client-urls=${endpoint}`];
  await startRollcall(t, [...serverArgs(memoryDirectory(t), { client, peer }), ...urls, ...ofMember]);
  return [`--endpoints=${endpoint}`, ...ofRoot];
}

async function tryAsStranger(t: ExecutionContext, asRoot: readonly string[]): Promise<string> {
  const root = (...argv: string[]) => runToEnd([...asRoot, ...argv]);
  await eventually('a write', async () => (await root('put', '/rollcall/v2/a', 'untouched')).exitCode === 0);
  for (const command of ['user add root:pw', 'role add root', 'user grant-role root root', 'auth enable']) {
    await root(...command.split(' '));
  }
  const [port] = await freePorts(1);
  await startRollcall(t, ['proxy', `--listen-addr=127.0.0.1:${port}`, ...asRoot]);
  const url = `http://127.0.0.1:${port}`;
  const through = (...argv: string[]) => runToEnd([`--endpoints=${url}`, ...argv]);
  for (const command of ['put /rollcall/v2/a anonymous', 'get /rollcall/v2/a', 'user list', 'watch /rollcall/v2/a']) {
    const { stdout, stderr } = await through(...command.split(' '));
    t.regex(stdout + stderr, /user name is empty|permission denied/, command);
  }
  t.regex((await root('get', '/rollcall/v2/a')).stdout, /untouched/, 'the certificate itself is that user');
  t.regex((await through('--user=root:pw', 'get', '/rollcall/v2/a')).stdout, /untouched/);
  return url;
}

test('on a core node, in the v3 and the v2 API', async (t) => {
  t.timeout(120_000);
  const url = await tryAsStranger(t, await startCore(t));
  const put = async (headers: Record<string, string>) =>
    (await fetch(`${url}/v2/keys/b?value=1`, { method: 'PUT', headers })).status;
  for (const headers of [{}, { authorization: '' }, { 'rollcall-via': '' }]) t.is(await put(headers), 401);
  t.is(await put({ authorization: `Basic ${btoa('root:pw')}` }), 201);
});

withEtcd('on etcd', async (t) => {
  t.timeout(120_000);
  const { ofMember, ofRoot } = await certificates(t);
  const etcd = await Etcd.launch(t, { scheme: 'https', flags: ofMember });
  await tryAsStranger(t, [`--endpoints=${etcd.endpoint}`, ...ofRoot]);
});

async function lendsOnlyIfAsked(t: ExecutionContext, asRoot: readonly string[]): Promise<void> {
  const root = (command: string) => runToEnd([...asRoot, ...command.split(' ')]);
  await eventually('a write', async () => (await root('put a secret')).exitCode === 0);
  const [chosenPort, unchosenPort] = await freePorts(2);
  const host = ['--agent=false', '--dns=false', ...asRoot];
  await startRollcall(t, ['host', `--proxy-listen-addr=127.0.0.1:${chosenPort}`, ...host]);
  // The default port may be in use on this machine, so the test replaces it after loading.
  const { values } = loadOptions(hostOptions, { argv: host, env: {}, prefixes: [] });
  const unchosen = { ...adapt(values, new Map()).values, proxyListenAddr: { host: '127.0.0.1', port: unchosenPort } };
  const role = await startHost(unchosen, { clock: realClock, random: seededRandom(1), log: new RecordingLogger() });
  t.teardown(() => role.stop('SIGTERM'));
  const through = async (port: number | undefined, command: string): Promise<string> => {
    const { stdout, stderr } = await runToEnd([`--endpoints=127.0.0.1:${port}`, ...command.split(' ')]);
    return stdout + stderr;
  };
  const refusal = /the cluster has no users.*--proxy-listen-addr/;

  t.regex(await through(chosenPort, 'get a'), /secret/);
  for (const command of ['get a', 'put a b', 'user add root:mine', 'watch a', 'member list', '--user=x:y get a']) {
    t.regex(await through(unchosenPort, command), refusal, command);
  }
  const url = `http://127.0.0.1:${unchosenPort}`;
  const range = { method: 'POST', headers: { authorization: 'invented' }, body: '{"key": "YQ=="}' };
  t.regex(await (await fetch(`${url}/v3/kv/range`, range)).text(), refusal);
  t.regex(await (await fetch(`${url}/v2/keys/a`)).text(), refusal);
  for (const path of ['/health', '/metrics', '/proxy/status']) t.is((await fetch(url + path)).status, 200, path);

  for (const command of ['user add root:pw', 'role add root', 'user grant-role root root', 'auth enable']) {
    await root(command);
  }
  t.regex(await through(unchosenPort, '--user=root:pw get a'), /secret/);
  t.regex(await through(unchosenPort, 'get a'), /user name is empty/);

  const login = { method: 'POST', body: '{"name": "root", "password": "pw"}' };
  const { token } = await (await fetch(`${url}/v3/auth/authenticate`, login)).json();
  const watch = { method: 'POST', headers: { authorization: token }, body: '{"create_request": {"key": "YQ=="}}' };
  const events = (await fetch(`${url}/v3/watch`, watch)).text();
  await root('auth disable');
  t.regex(await events, /"created":true.*the cluster has no users/s);
  t.regex(await through(unchosenPort, 'get a'), refusal);
}

test('a host lends its certificate to a cluster without users only on a port that was asked for', async (t) => {
  t.timeout(120_000);
  await lendsOnlyIfAsked(t, await startCore(t));
});

withEtcd('a host lends its certificate to an etcd without users only on a port that was asked for', async (t) => {
  t.timeout(120_000);
  const { ofMember, ofRoot } = await certificates(t);
  const etcd = await Etcd.launch(t, { scheme: 'https', flags: ofMember });
  await lendsOnlyIfAsked(t, [`--endpoints=${etcd.endpoint}`, ...ofRoot]);
});
