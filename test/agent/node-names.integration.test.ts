// Node names with dots, as DNS, the API, commands and roles see them.

import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { runToEnd } from '../cli/verb-run.ts';
import { dnsClient } from '../harness/dns-client.ts';
import { rollcallEndpoint } from '../harness/endpoints.ts';
import { eventually } from '../harness/eventually.ts';
import { freePorts } from '../harness/free-ports.ts';
import { memoryDirectory, spawnRollcall, startRollcall } from '../harness/rollcall.ts';
import { put } from './agent-host.ts';

const domain = 'rollcall.internal';
/** 230 characters in 12 labels. */
const longest = `${`${'n'.repeat(19)}.`.repeat(11)}0123456789`;

async function cluster(t: ExecutionContext) {
  const endpoints = `--endpoints=${await rollcallEndpoint(t)}`;
  const agent = async (node: string, address: string): Promise<string> => {
    const args = ['agent', endpoints, '--http-addr=0', `--node=${node}`, `--advertise=${address}`];
    return `${await (await startRollcall(t, args)).readyUrl()}/v1`;
  };
  return { endpoints, agent, run: (...args: readonly string[]) => runToEnd([endpoints, ...args]) };
}

test('each node has its own names, services and drains', async (t) => {
  const { agent, endpoints, run } = await cluster(t);
  const [port] = await freePorts(1);
  await startRollcall(t, ['dns', endpoints, `--listen=127.0.0.1:${port}`]);
  const resolver = dnsClient(port);
  const nodes = ['DB1.East', 'db1-east', longest];
  for (const [index, node] of nodes.entries()) {
    const address = `192.0.2.${index + 1}`;
    const api = await agent(node, address);
    const id = `${index}`.repeat(200);
    await put(`${api}/agent/service/register`, { Name: 'db', ID: id, Port: 5432 });
    const records = await eventually('its SRV record', async () => {
      const found = await resolver.resolveSrv(`db.service.${domain}`).catch(() => []);
      return found.length === index + 1 && found;
    });
    t.deepEqual(await resolver.resolve4(records.find(({ name }) => name.startsWith(`${index}`))!.name), [address]);
    t.deepEqual(await resolver.resolve4(`${node}.node.${domain}`), [address]);
    t.deepEqual(await resolver.resolvePtr(`${index + 1}.2.0.192.in-addr.arpa`), [
      `${node.toLowerCase()}.node.${domain}`,
    ]);
    const listed = (await (await fetch(`${api}/catalog/node/${node}`)).json()) as { Node: object; Services: object };
    t.like(listed.Node, { Node: node, Address: address });
    t.deepEqual(Object.keys(listed.Services), [id]);
    t.is(((await (await fetch(`${api}/catalog/nodes`)).json()) as unknown[]).length, index + 1);
  }
  t.deepEqual(await resolver.resolve4(`db1.east.node.${domain}`), ['192.0.2.1']);
  t.like(await run('node', 'drain', 'DB1.East'), { exitCode: 0 });
  t.deepEqual((await resolver.resolve4(`db.service.${domain}`)).sort(), ['192.0.2.2', '192.0.2.3']);
  const flags = ['--node=db1.east', '--address=192.0.2.1', '--port=80'];
  spawnRollcall(t, ['service', 'register', 'web', endpoints, ...flags]);
  const job = spawnRollcall(t, ['run', endpoints, '--service=job', '--check=none', ...flags, '--', 'sleep', '600']);
  t.teardown(() => job.end('SIGTERM').then(() => {}));
  for (const service of ['web', 'job']) {
    const name = `db1-east-${service}-80.${service}.instance.${domain}`;
    await eventually(name, () => resolver.resolve4(name).catch(() => false));
  }
});

test('the role of a node covers no key of a node whose name begins with its own', async (t) => {
  const { agent, run } = await cluster(t);
  const directory = memoryDirectory(t);
  for (const node of ['db1', 'db1.east', longest]) {
    const api = await agent(node, '192.0.2.1');
    await put(`${api}/agent/service/register`, { Name: 'db' });
    await eventually('its instance', async () =>
      (await run('get', '--prefix', '/rollcall/services/')).stdout.includes(`${node}~`),
    );
  }
  t.like(await run('auth', 'setup', '--dir', directory), { exitCode: 0 });
  t.like(await run('auth', 'setup', '--dir', directory, '--agent=db1.west', '--keeper=db1.west'), { exitCode: 0 });
  const keys = (await run('get', '--prefix', '--keys-only', '/rollcall/')).stdout.split('\n');
  // The keeper writes the hints for reverse DNS.
  const ofEast = keys.filter((key) => key.includes('db1.east') && !key.includes('/registry/addresses/'));
  t.true(ofEast.length >= 3);
  await run('auth', 'enable');
  const writes = async (node: string, key: string): Promise<boolean> => {
    const user = `rollcall-agent-${node}`;
    return (await run('--user', user, '--password-file', join(directory, user), 'put', key, 'x')).exitCode === 0;
  };
  for (const key of ofEast) t.deepEqual([await writes('db1', key), await writes('db1.east', key)], [false, true], key);
});

test('doctor reports two machines that use one name', async (t) => {
  const { agent, run } = await cluster(t);
  await agent('db1', '192.0.2.1');
  await agent('db1', '192.0.2.2');
  const report = /PROBLEM +nodes: 2 agents use the node name db1: \S+ at 192\.0\.2\.1, \S+ at 192\.0\.2\.2\n/;
  await t.notThrowsAsync(eventually('the report', async () => report.test((await run('doctor')).stdout)));
});
