// A host with --consul-forward before a real Consul with default deny.

import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import { runToEnd } from '../cli/verb-run.ts';
import { eventually } from '../harness/eventually.ts';
import { freePorts } from '../harness/free-ports.ts';
import { consulServerNode, startRealConsul } from '../harness/real-consul.ts';
import {
  execute,
  memoryDirectory,
  serverArgs,
  spawnProgram,
  startRollcall,
  temporaryDirectory,
} from '../harness/rollcall.ts';
import { withTools } from '../harness/tools.ts';

async function site(t: ExecutionContext) {
  const [client, peer, http] = await freePorts(3);
  const [consul] = await Promise.all([
    startRealConsul(t, { acls: true }),
    startRollcall(t, serverArgs(memoryDirectory(t), { client: client!, peer: peer! })),
  ]);
  const endpoints = `--endpoints=http://127.0.0.1:${client}`;
  const startHost = (node: string, port: number, ...flags: readonly string[]) =>
    startRollcall(t, [
      'agent',
      endpoints,
      `--node=${node}`,
      `--http-addr=127.0.0.1:${port}`,
      '--advertise=127.0.0.1',
      ...flags,
    ]);
  const host = await startHost('host-a', http!, `--consul-forward=${consul.url}`);
  const token = await consul.tokenWith(
    'key_prefix "shop/" { policy = "write" } session_prefix "" { policy = "write" } agent_prefix "" { policy = "read" }',
  );
  return { consul, endpoints, host, startHost, token, url: `http://127.0.0.1:${http}` };
}

withTools('consul')('a lock has one holder, whether it is taken through a host or at Consul', async (t) => {
  const { consul, token, url } = await site(t);
  const envFor = (address: string) => ({ CONSUL_HTTP_ADDR: address, CONSUL_HTTP_TOKEN: token });
  for (const [first, second] of [
    [url, consul.url],
    [consul.url, url],
  ] as const) {
    const directory = temporaryDirectory(t);
    const [held, end] = [join(directory, 'held'), join(directory, 'end')];
    const work = `touch ${held}; while [ -e ${held} ] && [ ! -e ${end} ]; do sleep 0.05; done; rm ${held}`;
    const holder = spawnProgram(t, ['consul', 'lock', 'shop/job', work], envFor(first));
    t.teardown(() => writeFileSync(end, ''));
    await eventually('the lock', () => existsSync(held));
    const waiter = spawnProgram(
      t,
      ['consul', 'lock', '-child-exit-code', 'shop/job', `test ! -e ${held}`],
      envFor(second),
    );
    const tried = await execute('consul', ['lock', '-try=500ms', 'shop/job', 'true'], { env: envFor(second) });
    t.regex(tried.stderr, /timeout during lock acquisition/);
    writeFileSync(end, '');
    t.like(await holder.ended, { code: 0 }, holder.output());
    t.like(await waiter.ended, { code: 0 }, waiter.output());
  }
});

withTools('consul')("the caller's token decides, and a host answers as Consul does", async (t) => {
  const { consul, endpoints, host, startHost, token, url } = await site(t);
  const ask = async (base: string, method: string, path: string, secret: string, body?: string) => {
    const answer = await fetch(`${base}/v1/${path}`, {
      method,
      body: body ?? null,
      headers: { 'x-consul-token': secret },
    });
    const header = (name: string): string | null => answer.headers.get(name);
    return {
      status: answer.status,
      index: header('x-consul-index'),
      type: header('content-type'),
      text: await answer.text(),
    };
  };
  const odd = 'shop/a b+c%?#\\é';
  t.is((await ask(url, 'PUT', `kv/${encodeURIComponent(odd)}?token=${token}`, '', 'x'.repeat(5000))).status, 200);
  t.deepEqual((await consul.call('GET', 'kv/?keys')).json, [odd]);
  const cases = [
    ['GET', 'kv/shop/?recurse', token, 200],
    ['GET', 'kv/shop/absent', token, 404],
    ['GET', 'kv/shop/absent', '', 403],
    ['GET', 'kv/shop/absent', 'unknown', 403],
    ['PUT', 'kv/bank/a', token, 403],
    ['GET', 'kv/shop/a?dc=far', token, 500],
    ['PUT', 'txn', token, 409, '[{"KV":{"Verb":"delete","Key":"bank/a"}}]'],
    ['PUT', 'session/create', '', 403],
    ['PUT', 'event/fire/deploy', token, 403],
    ['POST', 'event/fire/deploy', token, 405],
  ] as const;
  for (const [method, path, secret, status, body] of cases) {
    const forwarded = await ask(url, method, path, secret, body);
    t.is(forwarded.status, status, path);
    t.deepEqual(forwarded, await ask(consul.url, method, path, secret, body), path);
  }
  await ask(url, 'PUT', 'event/fire/deploy', consul.rootToken);
  await eventually('the event', async () =>
    /deploy/.test((await ask(url, 'GET', 'event/list', consul.rootToken)).text),
  );
  await ask(url, 'PUT', 'session/create', token);
  t.like((await consul.call('GET', 'session/list')).json, [{ Node: consulServerNode }]);

  await startHost('host-b', 0);
  const report = await eventually('both hosts', async () => {
    const { stdout } = await runToEnd([endpoints, 'doctor']);
    return stdout.includes('PROBLEM  consul') && stdout;
  });
  t.true(report.includes(`consul: hosts that forward keys and locks to Consul: host-a (${consul.url})\n`));
  t.regex(report, /two holders, because these hosts do not forward to Consul: host-b\n/);

  await consul.stop();
  t.is((await ask(url, 'GET', `kv/shop/a?token=${token}`, '')).status, 500);
  await eventually('the warning', () => host.output().includes('does not answer'));
  t.false(host.output().includes(token));
});
