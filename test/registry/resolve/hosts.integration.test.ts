// What becomes of a host that is drained, restarted and killed, with real processes on loopback.

import test from 'ava';
import { eventually } from '../../harness/eventually.ts';
import { freePorts } from '../../harness/free-ports.ts';
import { memoryDirectory, serverArgs, startRollcall } from '../../harness/rollcall.ts';
import { commands, startCore, startHost } from '../sites/real-sites.ts';

interface Check {
  readonly CheckID: string;
  readonly Node: string;
  readonly Status: string;
}

test('a drained node stays drained until --undo, and a dead one is listed as failed until it is forgotten', async (t) => {
  const core = await startCore(t);
  const { ok, refused } = commands(t, core);
  const [port] = await freePorts(1);
  const args = [
    'agent',
    `--endpoints=${core}`,
    '--node=b',
    '--advertise=127.0.0.1',
    '--lease-ttl=3s',
    '--drop-expired',
  ];
  const startAgent = async (...ports: number[]) => {
    const running = await startRollcall(t, [...args, `--http-addr=127.0.0.1:${port}`]);
    for (const Port of ports) {
      const body = JSON.stringify({ Name: 'web', ID: `web-${Port}`, Port });
      await fetch(`http://127.0.0.1:${port}/v1/agent/service/register`, { method: 'PUT', body });
    }
    return running;
  };
  const host = await startHost(t, core, '--node=a', '--follow=used', '--dns-ttl=0s');
  const checks = async () => (await host.json('/v1/health/service/web')).map(({ Checks }) => Checks as Check[]);
  const members = async () => (await host.json('/v1/agent/members')).map(({ Name, Status }) => `${Name} ${Status}`);
  const first = await startAgent(1);
  await eventually('the instance', async () => (await host.ports()) === '1');

  await ok('node drain b');
  await first.end('SIGINT');
  t.regex(await ok('node list'), /^b .*the node is drained +-$/m);
  const second = await startAgent(1, 2);
  await eventually('both instances', async () => (await checks()).length === 2);
  t.is(await host.ports(), 'ENODATA');
  t.regex(await ok('explain web'), /rollcall node drain b --undo/);
  await refused('service drain web web-1 --undo', /is drained with its whole node/);
  await ok('node drain b --undo');
  await eventually('the answers', async () => (await host.ports())!.length === 3);
  await refused('node forget b', /stop its agent first/);

  second.kill('SIGKILL');
  await eventually('the failure', async () => (await members()).join() === 'a 1,b 4');
  await eventually(
    'its instances',
    async () => (await checks()).flat().filter((it) => it.Status === 'critical').length === 2,
  );
  t.like(await host.json('/v1/health/state/critical'), [{ CheckID: 'serfHealth', Node: 'b' }]);
  t.like(await host.json('/v1/catalog/nodes'), [{ Node: 'a' }, { Node: 'b' }]);
  t.is((await host.json('/v1/catalog/service/web')).length, 2);
  t.deepEqual([await host.json('/v1/health/service/web?passing'), await host.ports()], [[], 'ENODATA']);
  const index = (await host.api('/v1/health/service/web')).headers.get('x-consul-index');
  const forgotten = host.json(`/v1/health/service/web?index=${index}`);
  await ok('node forget b');
  t.deepEqual(await forgotten, []);
  t.deepEqual(await members(), ['a 1']);
  t.notRegex(await ok('node list'), /^b /m);
  t.notRegex(await ok('service list'), /^web +0 +[1-9]/m, 'only its callers may keep the service listed');
  t.is((await host.api('/v1/agent/force-leave/b', {})).status, 404);
});

test('a host that restarts without its cluster does not return what its own checks find dead', async (t) => {
  const [client, peer] = (await freePorts(2)) as [number, number];
  const core = await startRollcall(t, serverArgs(memoryDirectory(t), { client, peer }));
  const host = await startHost(t, `http://127.0.0.1:${client}`, `--data-dir=${memoryDirectory(t)}`);
  for (const Port of [1, 2]) {
    const Check = { TTL: '1h', Status: 'passing' };
    await host.api('/v1/agent/service/register', { Name: 'web', ID: `web-${Port}`, Port, Check });
  }
  await eventually('both instances', async () => (await host.ports())!.length === 3);
  await core.end('SIGKILL');
  await host.api('/v1/agent/check/fail/service:web-1', {});
  await eventually('the failure', async () => (await host.ports()) === '2');
  await host.running.end('SIGTERM');
  await startRollcall(t, host.args);
  await eventually('the saved copy, without the dead instance', async () => (await host.ports()) === '2');
  await host.api('/v1/agent/check/pass/service:web-1', {});
  await eventually('the recovery', async () => (await host.ports())!.length === 3);
  t.is((await host.json('/v1/health/service/web?passing')).length, 2);
});
