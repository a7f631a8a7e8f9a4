// `rollcall agent`, `dns` and `proxy` join a secured cluster as a host does.

import { createServer } from 'node:http';
import test from 'ava';
import { loadRoleSettings } from '../../bin/role-settings.ts';
import { preset } from '../../host/presets.ts';
import { ownNodeName } from '../../registry/records/names/node-name.ts';
import { dnsClient } from '../harness/dns-client.ts';
import { eventually } from '../harness/eventually.ts';
import { freePorts } from '../harness/free-ports.ts';
import { foundCluster, Machine } from '../harness/joined-cluster.ts';
import { nextEvent } from '../harness/next-event.ts';
import { execute, memoryDirectory, rollcallBin } from '../harness/rollcall.ts';

test.serial('a sidecar, a DNS responder and a proxy each join with a token, and start again without it', async (t) => {
  t.timeout(180_000);
  const [core] = await foundCluster(t, 1);
  const [api, dns, etcd, http] = (await freePorts(4)).map((port) => `127.0.0.1:${port}`);
  const [agent, responder, proxy] = [
    ['agent', `--http-addr=${api}`, '--advertise=127.0.0.1'],
    ['dns', `--listen=${dns}`],
    ['proxy', `--listen-addr=${etcd}`, `--route=${http}=web`],
  ].map((args) => new Machine(t, memoryDirectory(t), api, args[0] === 'agent' ? [...args, '--node=agent-1'] : args));
  for (const each of [agent, responder, proxy]) await each.start(await core.token('--services=web'));
  const web = createServer((_, response) => response.end()).listen(0, '127.0.0.1');
  t.teardown(() => web.close().closeAllConnections());
  await nextEvent(web, 'listening');
  const service = { Name: 'web', Port: web.address().port };
  await fetch(`http://${api}/v1/agent/service/register`, { method: 'PUT', body: JSON.stringify(service) });

  const works = async (): Promise<void> => {
    const resolver = dnsClient(Number(dns.split(':')[1]));
    await eventually(
      'the answer',
      async () => (await resolver.resolve4('web.service.rollcall.internal').catch(() => [])).length > 0,
    );
    await eventually('the call', async () => (await fetch(`http://${http}/`)).ok);
  };
  await works();
  for (const each of [agent, responder, proxy]) {
    await each.process.end('SIGTERM');
    await each.start();
  }
  await works();
  await core.hasInstances('web/agent-1');
  await t.throwsAsync(core.run('node', 'forget', `${ownNodeName()}-dns`), { message: /-dns is running/ });
  for (const each of [agent, responder, proxy]) t.notRegex(each.process.output(), /denied/);
});

test('a preset with credentials of its own leaves the shared token to the host', (t) => {
  const env = { ROLLCALL_JOIN: 'token' };
  const tokenOf = (name, argv) => loadRoleSettings(name, preset(name), { argv, env }).values.join;
  for (const name of ['agent', 'dns', 'proxy']) {
    t.is(tokenOf(name, ['--cert=a', '--key=b']), '');
    t.is(tokenOf(name, []), 'token');
  }
});

test('a preset names its own flags, and takes none of another part', async (t) => {
  const said = async (...args: string[]) => (await execute(process.execPath, [rollcallBin, ...args])).stderr;
  t.regex(await said('dns', '--join=nonsense'), /--join: the token/);
  t.regex(await said('proxy', '--route=nonsense'), / --route/);
  t.regex(await said('agent', '--dns-listen=127.0.0.1:0'), /unknown flag/);
});
