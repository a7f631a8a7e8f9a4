// A proxy whose certificate names a user never lets its clients act as that user.

import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { runToEnd } from '../cli/verb-run.ts';
import { Etcd } from '../harness/etcd.ts';
import { eventually } from '../harness/eventually.ts';
import { freePorts } from '../harness/free-ports.ts';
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
  const { ofMember, ofRoot } = await certificates(t);
  const [client, peer] = (await freePorts(2)) as [number, number];
  const endpoint = `https://127.0.0.1:${client}`;
  const urls = [`--listen-client-urls=${endpoint}`, `--advertise-client-urls=${endpoint}`];
  await startRollcall(t, [...serverArgs(memoryDirectory(t), { client, peer }), ...urls, ...ofMember]);
  const url = await tryAsStranger(t, [`--endpoints=${endpoint}`, ...ofRoot]);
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
