// Which hosts that cannot confirm a drain make it exit with 69, on a secured cluster.

import test, { type ExecutionContext } from 'ava';
import { eventually } from '../harness/eventually.ts';
import { foundCluster, hostNode, type Machine } from '../harness/joined-cluster.ts';
import { runToEnd } from './verb-run.ts';

async function site(t: ExecutionContext) {
  t.timeout(240_000);
  const [core] = await foundCluster(t, 1);
  const token = await core.token();
  const start = async (name: string) => (await hostNode(t, name)).start(token, '--lease-ttl=5s');
  const run = (line: string) => runToEnd([...core.flags(), ...line.split(' ')]);
  const home = await start('home');
  for (const service of ['web', 'db']) await home.register(service);
  await core.hasInstances('db/home', 'web/home');
  const calls = (host: Machine, name: string) =>
    eventually(`${name} is a caller`, async () => {
      await (await fetch(`http://${host.endpoint}/v1/health/service/web`)).text();
      return (await run(`get /rollcall/usage/callers/${name}~host`)).stdout.includes('"name":"web"');
    });
  const fails = (count: number) =>
    eventually('the failure', async () => (await run('status')).stdout.includes(`up, ${count} failed`));
  const onPage = async (): Promise<object> => {
    const slot = (await run('get --prefix --keys-only /rollcall/services/web/')).stdout.trim().split('/').at(-1)!;
    return (
      await fetch(`http://${home.endpoint}/ui/data/drain?${new URLSearchParams({ service: 'web', slot })}`)
    ).json();
  };
  return { calls, fails, onPage, run, start };
}

test.serial('a failed caller is named until it returns or is forgotten', async (t) => {
  const { calls, fails, onPage, run, start } = await site(t);
  const caller = await start('shop');
  await calls(caller, 'shop');
  caller.process.kill('SIGSTOP');
  t.teardown(() => caller.process.kill('SIGCONT'));
  // Its record expires while the command waits.
  const first = await run('service drain web web --timeout 15s');
  t.like(first, { exitCode: 69, stdout: '' });
  t.regex(first.stderr, /Error: cannot verify that no client gets web\/web: shop is silent/);
  await fails(1);
  const ofNode = await run('node drain home --timeout 2s -w json');
  t.like([ofNode, JSON.parse(ofNode.stdout)], [{ exitCode: 69 }, { isDrained: true, silent: ['shop'], unasked: [] }]);
  t.is((await run('service drain db db')).exitCode, 0, 'it has never used db');
  t.like(await onPage(), { missing: ['the silent host shop'] });

  const waiting = run('service drain web web --timeout 1m');
  caller.process.kill('SIGCONT');
  t.is((await waiting).exitCode, 0);

  await caller.process.end('SIGKILL');
  await fails(1);
  t.is((await run('service drain web web --timeout 2s')).exitCode, 69);
  t.is((await run('node forget shop')).exitCode, 0);
  t.is((await run('service drain web web')).exitCode, 0);
});

test.serial(
  'a caller that has left fails no drain, but one that has stopped for a restart may be back unseen',
  async (t) => {
    const { calls, fails, run, start } = await site(t);
    for (const [name, signal] of [
      ['leaver', 'SIGINT'],
      ['restarter', 'SIGTERM'],
    ] as const) {
      const host = await start(name);
      await calls(host, name);
      await host.process.end(signal);
    }
    await fails(1);
    const { exitCode, stderr } = await run('service drain web web --timeout 5s');
    t.is(exitCode, 69, stderr);
    t.regex(stderr, /: restarter is silent/);
  },
);

test.serial('a datacenter that cannot be read leaves a drain unverified', async (t) => {
  const { onPage, run } = await site(t);
  await run('datacenter add dc2 --urls http://127.0.0.1:1 --dial-timeout 1s --command-timeout 3s');
  const { exitCode, stderr } = await run('service drain web web');
  t.is(exitCode, 69);
  t.regex(stderr, /the datacenter dc2 cannot be read from here/);
  t.like(await onPage(), { hasOtherDatacenters: true });
});
