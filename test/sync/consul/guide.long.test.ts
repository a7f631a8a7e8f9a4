// The steps of docs/guides/moving-from-consul.md with mistakes and a dying bridge, between a real Consul with default
// deny and a secured cluster, while clients keep asking both. test/docs runs the commands of the page itself.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { dnsClient } from '../../harness/dns-client.ts';
import { freePorts } from '../../harness/free-ports.ts';
import { foundCluster, hostNode } from '../../harness/joined-cluster.ts';
import { startRealConsul } from '../../harness/real-consul.ts';
import { execute, rollcallBin, startRollcall, temporaryDirectory } from '../../harness/rollcall.ts';
import { withTools } from '../../harness/tools.ts';
import { bridgeRules, comesTo } from './bridged-site.ts';

const readAll = 'service_prefix "" { policy = "read" } node_prefix "" { policy = "read" }';
const services = [
  { ID: 'web-1', Name: 'web', Address: '127.0.1.1', Port: 80 },
  { ID: 'web-2', Name: 'web', Address: '127.0.1.2', Port: 80 },
  { ID: 'payroll', Name: 'payroll', Address: '127.0.1.3', Port: 80 },
];

withTools('consul')('a move by the guide fails no lookup, ends no drain, and gives no token a right', async (t) => {
  t.timeout(600_000);
  const [consul, [core]] = await Promise.all([startRealConsul(t, { acls: true }), foundCluster(t, 1)]);
  const agent = await consul.joinAgent('host-a');
  const send = (url: string, method: string, token: string, body?: unknown) =>
    fetch(url, {
      method,
      headers: { 'X-Consul-Token': token },
      body: body === undefined ? null : JSON.stringify(body),
    });
  for (const service of services)
    await send(`${agent.url}/v1/agent/service/register`, 'PUT', consul.rootToken, service);
  await consul.call('PUT', 'catalog/register', {
    Node: 'rds',
    Address: '127.0.1.9',
    Service: { Service: 'orders-db', Port: 5432 },
  });
  const app = await consul.tokenWith(
    `${readAll} service "payroll" { policy = "deny" } key_prefix "app/" { policy = "write" } session_prefix "" { policy = "write" }`,
  );
  const newSession = async () =>
    ((await consul.call('PUT', 'session/create', { LockDelay: '1ms' }, app)).json as { ID: string }).ID;
  const [holder, rival] = [await newSession(), await newSession()];
  t.is((await consul.call('PUT', `kv/app/leader?acquire=${holder}`, 'first', app)).json, true);
  await consul.call('PUT', 'kv/other/password', 'hidden');

  const tokenFlags = (secret: string) => [
    `--consul-addr=${consul.url}`,
    `--consul-token-file=${consul.tokenFile(secret)}`,
  ];
  const management = tokenFlags(consul.rootToken);
  const ofBridge = tokenFlags(await consul.tokenWith(`${bridgeRules} agent_prefix "" { policy = "read" }`));
  const run = async (code: number, ...args: string[]): Promise<string> => {
    const result = await execute(rollcallBin, [
      ...args,
      ...core.flags(),
      '--command-timeout=30s',
      '--dial-timeout=20s',
    ]);
    t.is(result.code, code, `${args.join(' ')}: ${result.stdout}${result.stderr}`);
    return `${result.stdout}${result.stderr}`;
  };

  // 1. Start the bridge.
  const bridgeToken = await core.token('--sync=consul', '--queries');
  const startBridge = () => startRollcall(t, ['sync', 'consul', ...ofBridge, '--export', bridgeToken]);
  let bridge = await startBridge();

  // 2. Take over the ACLs.
  await run(0, 'acl', 'import', ...management);
  await run(0, 'acl', 'enable');
  const defaultToken = `--acl-default-token-file=${consul.tokenFile(app)}`;
  const [dnsPort] = await freePorts(1);
  await startRollcall(t, [
    'dns',
    ...core.flags(),
    `--listen=127.0.0.1:${dnsPort}`,
    '--domain=consul',
    '--ttl=1s',
    defaultToken,
  ]);
  const dns = dnsClient(dnsPort!);
  const here = (name: string) =>
    dns.resolve4(`${name}.service.consul`).then(
      (all) => String(all.sort()),
      ({ code }) => code,
    );
  const there = async (name: string): Promise<string> => {
    const rows = (await consul.call('GET', `health/service/${name}?passing`, undefined, app)).json as {
      Node: { Address: string };
      Service: { Address: string };
    }[];
    return String([...new Set(rows.map(({ Node, Service }) => Service.Address || Node.Address))].sort());
  };
  await comesTo(() => Promise.all([here('web'), here('orders-db')]), ['127.0.1.1,127.0.1.2', '127.0.1.9']);

  t.regex(await run(1, 'service', 'drain', 'web', 'web-1'), /consul maint -enable -service web-1/);
  await send(`${agent.url}/v1/agent/service/maintenance/web-1?enable=true`, 'PUT', consul.rootToken);
  await comesTo(() => there('web'), '127.0.1.2');
  await run(0, 'service', 'drain', 'web', 'web-1');

  const host = await hostNode(t, 'host-a');
  const api = `http://${host.endpoint}/v1`;
  const wrong = new Set<string>();
  const expect = (what: string, found: unknown, ...allowed: unknown[]): void => {
    if (!allowed.includes(found)) wrong.add(`${what}: ${found}`);
  };
  let [isOver, hasConsul, rounds] = [false, true, 0];
  const asking = (async () => {
    for (; !isOver; rounds++) {
      for (const [name, answer] of Object.entries({ web: '127.0.1.2', 'orders-db': '127.0.1.9' })) {
        expect(`${name} in DNS`, await here(name), answer);
        const inConsul = await there(name);
        if (hasConsul) expect(`${name} in Consul`, inConsul, answer);
      }
      expect('payroll in DNS', await here('payroll'), 'ENOTFOUND');
      expect('payroll in Consul', await there('payroll'), '');
      const text = (path: string) =>
        send(`${api}/${path}`, 'GET', app)
          .then((it) => it.text())
          .catch(() => '');
      expect('a hidden key', (await text('kv/other/password?raw')) === 'hidden', false);
      expect('payroll on the host', (await text('health/service/payroll')).includes('127.0.1.3'), false);
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
  })();
  t.teardown(() => {
    isOver = true;
  });

  // 3. Move the host, while the bridge is dead.
  await bridge.end('SIGKILL');
  const definitions = temporaryDirectory(t);
  writeFileSync(join(definitions, 'services.json'), JSON.stringify({ services }));
  const hostFlags = [await core.token('--kv'), `--config-dir=${definitions}`, defaultToken];
  await host.start(...hostFlags, `--consul-forward=${consul.url}`);
  await comesTo(
    async () => (await core.run('get', '--prefix', '--keys-only', '/rollcall/services/')).match(/\/host-a~/g)?.length,
    3,
  );
  t.is(await (await send(`${api}/kv/app/leader?acquire=${rival}`, 'PUT', app, 'second')).json(), false);
  t.regex(await run(1, 'service', 'drain', 'payroll', 'payroll', '--timeout=1s'), /not confirmed by .*consul\.sync/);
  await run(0, 'service', 'drain', 'payroll', 'payroll', '--undo');
  bridge = await startBridge();
  const isLeading = () => comesTo(async () => /in sync/.test(bridge.output()), true);
  await isLeading();
  await run(0, 'sync', 'consul', ...ofBridge, '--hand-over=host-a');
  await bridge.end('SIGKILL');
  await agent.stop();
  bridge = await startBridge();
  await isLeading();
  await comesTo(
    async () => (await core.run('get', '--prefix', '--keys-only', '/rollcall/services/web/')).includes('.sync'),
    false,
  );

  // 4. Switch the keys.
  t.regex(await run(1, 'sync', 'consul', ...management, '--copy-keys'), /"app\/leader" in Consul, by session/);
  await consul.call('PUT', `kv/app/leader?release=${holder}`, 'first', app);
  await run(0, 'sync', 'consul', ...management, '--copy-keys');
  await host.process.end('SIGTERM');
  await host.start(...hostFlags);
  await comesTo(async () => (await send(`${api}/kv/app/leader?raw`, 'GET', app)).text(), 'first');

  // 5. Stop Consul. The external service was forgotten.
  await bridge.end('SIGTERM');
  t.regex(await run(1, 'sync', 'consul', ...ofBridge, '--remove'), /orders-db.*--copy-services/s);
  await run(0, 'sync', 'consul', ...ofBridge, '--copy-services');
  hasConsul = false;
  await run(0, 'sync', 'consul', ...ofBridge, '--remove');
  const removedAt = rounds;
  await comesTo(async () => rounds > removedAt + 10, true);
  isOver = true;
  await asking;
  t.deepEqual([...wrong], []);
  t.is(await core.run('get', '--prefix', '--keys-only', '/rollcall/registry/syncs/'), '');
  await run(0, 'service', 'drain', 'web', 'web-1', '--undo');
  await comesTo(() => here('web'), '127.0.1.1,127.0.1.2');
});
