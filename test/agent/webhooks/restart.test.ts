// An agent that is stopped and started again delivers to its webhooks what happened meanwhile, and
// nothing twice.

import { existsSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import test from 'ava';
import { runToEnd } from '../../cli/verb-run.ts';
import { eventually } from '../../harness/eventually.ts';
import { freePorts } from '../../harness/free-ports.ts';
import { memoryDirectory, serverArgs, startRollcall } from '../../harness/rollcall.ts';

test('webhooks continue after a restart of the agent where they stopped', async (t) => {
  t.timeout(240_000);
  const [client, peer, dns] = await freePorts(3);
  await startRollcall(t, serverArgs(memoryDirectory(t), { client: client!, peer: peer! }));
  const endpoint = `http://127.0.0.1:${client}`;
  const run = (...argv: string[]) => runToEnd(['--endpoints', endpoint, ...argv]);
  // Writes the journal while there is no agent.
  await startRollcall(t, ['dns', `--endpoints=${endpoint}`, `--listen=127.0.0.1:${dns}`]);
  await eventually('the journal begins', async () =>
    (await run('get', '--prefix', '/rollcall/journal/', '--keys-only')).stdout.includes('/rollcall/journal/'),
  );
  const journalHas = (id: string): Promise<unknown> =>
    eventually(`the journal has ${id}`, async () => (await run('service', 'history', 'web')).stdout.includes(id));

  const got: string[] = [];
  const receiver = createServer((request, response) => {
    t.is(request.headers.authorization, `Basic ${btoa('ann:p@ss')}`);
    const chunks: Buffer[] = [];
    request.on('data', (chunk: Buffer) => chunks.push(chunk));
    request.on('end', () => {
      const { entries } = JSON.parse(Buffer.concat(chunks).toString()) as { entries: { name: string }[] };
      got.push(...entries.map(({ name }) => name));
      response.end();
    });
  });
  await new Promise<void>((resolve) => receiver.listen(0, '127.0.0.1', resolve));
  t.teardown(() => {
    receiver.close();
    receiver.closeAllConnections();
  });
  const url = `http://ann:p%40ss@127.0.0.1:${(receiver.address() as AddressInfo).port}/`;
  const dataDir = memoryDirectory(t);
  const startAgent = () =>
    startRollcall(t, [
      'agent',
      `--endpoints=${endpoint}`,
      '--node=host-a',
      '--advertise=127.0.0.1',
      '--http-addr=127.0.0.1:0',
      `--data-dir=${dataDir}`,
      `--webhook=${url}`,
      '--webhook-on=critical',
    ]);
  const fail = async (id: string): Promise<void> => {
    const value = JSON.stringify({ address: '10.0.0.1', port: 80, status: 'critical' });
    t.is((await run('put', `/rollcall/services/web/${id}`, value)).exitCode, 0);
    await journalHas(id);
  };

  await fail('before-the-first-start');
  const first = await startAgent();
  await eventually('the agent knows where it begins', () => existsSync(join(dataDir, 'webhooks.json')));
  await first.end('SIGKILL');
  await fail('missed-before-any-delivery');
  const second = await startAgent();
  await eventually('the first event', () => got.length > 0);
  await fail('seen');
  await eventually('the second event', () => got.length > 1);
  await second.end('SIGTERM');
  await fail('missed');
  await startAgent();
  await eventually('the third event', () => got.includes('missed'));
  t.deepEqual(got, ['missed-before-any-delivery', 'seen', 'missed']);
});
