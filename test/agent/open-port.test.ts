// The agent as a process whose API is open to other hosts. Requests to an address of this machine
// other than loopback come from that address, as if from another host.

import { appendFile } from 'node:fs/promises';
import { get } from 'node:http';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { eventually } from '../harness/eventually.ts';
import { ownAddress as outside } from '../harness/own-network.ts';
import { spawnRollcall, temporaryDirectory } from '../harness/rollcall.ts';
import { testUnless } from '../harness/tools.ts';

const hasOutside = Object.values(networkInterfaces()).some((all) => all!.some(({ address }) => address === outside));
const test = testUnless(hasOutside ? undefined : 'needs a network namespace with a link');

const secret = 'a-token-of-the-operator';
const started = ['agent', '--http-addr', '0.0.0.0:0', '--node', 'host-a', '--endpoints', 'http://127.0.0.1:1'];

async function status(url: string, path: string, headers: Record<string, string> = {}): Promise<number> {
  return (await fetch(`${url}${path}`, { headers })).status;
}

test('without a token, an open port serves only its own host', async (t) => {
  const agent = spawnRollcall(t, started);
  const { port } = new URL(await agent.readyUrl());
  t.is(await status(`http://127.0.0.1:${port}`, '/v1/agent/services'), 200);
  t.is(await status(`http://${outside}:${port}`, '/v1/agent/services'), 403);
  t.is(await status(`http://${outside}:${port}`, '/livez'), 200);
  t.regex(agent.stderr, /refuses requests from other hosts until the agent has a token/);
});

test('a token that is added to the file opens the port for its owner', async (t) => {
  const file = join(temporaryDirectory(t), 'tokens');
  await appendFile(file, '# none yet\n');
  const agent = spawnRollcall(t, [...started, '--http-token-file', file]);
  const { port } = new URL(await agent.readyUrl());
  const headers = { 'x-consul-token': secret };
  t.is(await status(`http://${outside}:${port}`, '/v1/agent/services', headers), 403);
  await appendFile(file, `read ${secret}\n`);
  await eventually('the token works', async () => {
    return (await status(`http://${outside}:${port}`, '/v1/agent/services', headers)) === 200;
  });
  t.is(await status(`http://127.0.0.1:${port}`, '/v1/agent/services'), 403);
  t.false(agent.output().includes(secret));
});

test('each of several addresses has the rules of its own kind', async (t) => {
  const socketPath = join(temporaryDirectory(t), 'api.sock');
  const agent = spawnRollcall(t, [...started, '--http-addr', `127.0.0.1:0, ${outside}:0,unix://${socketPath}`]);
  const ready = await eventually('the ready line', () => /^ready: .*\n/m.exec(agent.stdout)?.[0]);
  const [local = '', open = ''] = ready.match(/http:\/\/[\d.:]+/g) ?? [];
  t.deepEqual([await status(local, '/v1/agent/self'), await status(open, '/v1/agent/self')], [200, 403]);
  const overSocket = await new Promise((resolve, reject) => {
    get({ socketPath, path: '/v1/agent/self', agent: false }, (response) => resolve(response.resume().statusCode)).on(
      'error',
      reject,
    );
  });
  t.is(overSocket, 200);
  t.regex(agent.stderr, /refuses requests from other hosts until the agent has a token/);
});
