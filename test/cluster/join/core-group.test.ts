// Core nodes that all have the same settings (--core-nodes), as the pods of a StatefulSet do.

import { X509Certificate } from 'node:crypto';
import { readdirSync, rmSync } from 'node:fs';
import test from 'ava';
import { runToEnd } from '../../cli/verb-run.ts';
import { eventually } from '../../harness/eventually.ts';
import { coreNode, Machine } from '../../harness/joined-cluster.ts';
import { memoryDirectory, type Scope } from '../../harness/rollcall.ts';

/** Returns the flags for a group of these nodes. The token names none of them. */
async function prepare(t: Scope): Promise<(...nodes: readonly Machine[]) => string[]> {
  const secrets = memoryDirectory(t);
  await runToEnd(['join-token', 'prepare', `--dir=${secrets}`, '127.0.0.1:1']);
  return (...nodes) => ['--init', `--init-dir=${secrets}`, `--core-nodes=${nodes.map(({ endpoint }) => endpoint)}`];
}

const stop = (nodes: readonly Machine[]): Promise<unknown> =>
  Promise.all(nodes.map((node) => node.process.end('SIGKILL')));

test('a group grows from one node, and its first node founds nothing while the others are off', async (t) => {
  t.timeout(180_000);
  const nodes = [await coreNode(t, 'core-0'), await coreNode(t, 'core-1'), await coreNode(t, 'core-2')] as const;
  const [first, ...others] = nodes;
  const group = await prepare(t);
  await first.start(...group(first), '--cert-names=core.example,192.0.2.7');
  t.regex(new X509Certificate(first.file('tls/cert.pem')).subjectAltName!, /core\.example.*192\.0\.2\.7/);
  await first.run('put', 'kept', 'yes');
  await Promise.all(others.map((node) => node.start(...group(...nodes))));
  // Each has applied the promotion of the other.
  for (const node of others) await node.run('put', 'last', node.endpoint);

  await stop(nodes);
  rmSync(first.directory, { recursive: true });
  first.spawn(...group(...nodes));
  await first.logs(/founds no cluster while these may have one/);
  await Promise.all(others.map((node) => node.start(...group(...nodes))));
  await first.process.waitFor('ready');
  t.is(await first.run('get', 'kept'), 'kept\nyes\n');
  t.is((await first.run('member', 'list')).match(/started, core-\d, .*false/g)?.length, 3);
});

test('a group adopts a cluster without TLS, but only while its ports accept plaintext', async (t) => {
  t.timeout(180_000);
  const nodes = [await coreNode(t, 'core-0', 'http'), await coreNode(t, 'core-1', 'http')] as const;
  const peerOf = ({ args }: Machine): string => args.find((arg) => arg.startsWith('--listen-peer'))!.split('=')[1]!;
  const initial = `--initial-cluster=${nodes.map((node, i) => `core-${i}=${peerOf(node)}`)}`;
  await Promise.all(nodes.map((node) => node.start(initial)));
  const put = await runToEnd([`--endpoints=${nodes[0].endpoint}`, '--command-timeout=30s', 'put', 'kept', 'yes']);
  t.is(put.exitCode, 0);
  await stop(nodes);

  const flags = (await prepare(t))(...nodes);
  const [{ args, directory, endpoint }] = nodes;
  const withTls = args.slice(0, -1).map((arg) => arg.replace('http:', 'https:'));
  const secure = new Machine(t, directory, endpoint, withTls);
  t.regex(await secure.refusal(...flags), /would not reach each other with TLS\. Nothing was changed/);
  t.false(readdirSync(directory).includes('tls'));

  await Promise.all(nodes.map((node) => node.start(...flags)));
  await eventually(
    'the members dial each other with TLS',
    async () => (await nodes[0].run('member', 'list')).match(/core-\d, https:/g)?.length === 2,
  );
  await nodes[0].run('auth', 'enable');
  t.is(await nodes[1].run('get', 'kept'), 'kept\nyes\n');
});
