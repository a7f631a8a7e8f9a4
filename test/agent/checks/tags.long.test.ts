// Tags that follow checks, and checks of the node, with real hosts and a real Redis on a secured cluster.

import { writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import test from 'ava';
import { eventually } from '../../harness/eventually.ts';
import { freePorts } from '../../harness/free-ports.ts';
import { foundCluster } from '../../harness/joined-cluster.ts';
import { nextEvent } from '../../harness/next-event.ts';
import { execute, memoryDirectory, spawnProgram, startRollcall } from '../../harness/rollcall.ts';
import { withTools } from '../../harness/tools.ts';
import { startHost, startWeb } from '../../registry/sites/real-sites.ts';

/** The name is empty if this process has seen the tag go, and unknown otherwise. */
const noInstance = /^(ENODATA|ENOTFOUND)$/;

async function joinedHost(t, core, node: string, files: Record<string, object>, ...flags: string[]) {
  const [config, data] = [memoryDirectory(t), memoryDirectory(t)];
  for (const [name, content] of Object.entries(files)) writeFileSync(join(config, name), JSON.stringify(content));
  const own = [`--node=${node}`, `--config-dir=${config}`, `--data-dir=${data}`, '--enable-local-script-checks'];
  return startHost(t, '', await core.token(), ...own, ...flags);
}

withTools('redis-server', 'redis-cli')(
  'primary.redis follows a failover, and all instances stay healthy',
  async (t) => {
    t.timeout(180_000);
    const [core] = await foundCluster(t, 1);
    const [first, second, route] = await freePorts(3);
    const redis = async (port, ...words) => (await execute('redis-cli', ['-p', `${port}`, ...words])).stdout.trim();
    for (const port of [first, second]) {
      const flags = ['--port', `${port}`, '--bind', '127.0.0.1', '--dir', memoryDirectory(t)];
      await spawnProgram(t, ['redis-server', ...flags]).waitFor('Ready to accept');
    }
    await redis(second, 'replicaof', '127.0.0.1', `${first}`);
    const files = (port) => {
      const role = { script: `redis-cli -p ${port} role | grep -qx master`, interval: '200ms', tag: 'primary' };
      return { 'redis.json': { service: 'redis', port, checks: [{ tcp: `:${port}` }, role] } };
    };
    const a = await joinedHost(t, core, 'a', files(first));
    const b = await joinedHost(t, core, 'b', files(second), `--proxy-route=${route}=redis?tag=primary`);
    const primaryIs = (port) =>
      eventually(`the primary ${port}`, async () => (await b.ports('primary.redis.service')) === `${port}`);
    await core.run('service', 'rules', 'set', 'redis', '--unmatched-timeout=1s');
    await core.run('service', 'wait', 'redis', '--count=2');
    await primaryIs(first);
    t.regex(await core.run('status'), /Services: 1 ok, 0 failing/);
    t.is((await b.json('/v1/health/service/redis?passing')).length, 2);
    t.deepEqual(await b.json('/v1/health/state/critical'), []);
    t.notRegex(JSON.stringify(await b.json('/v1/agent/checks')), /critical/);
    t.regex(await core.run('explain', 'redis'), /\n {2}has the tag primary\n.*\n {2}lacks the tag primary: script: /s);

    await core.hasJournal();
    const pooled = connect(route, '127.0.0.1');
    pooled.on('error', () => {}).write('PING\r\n');
    await nextEvent(pooled, 'data');
    await redis(second, 'replicaof', 'no', 'one');
    await redis(first, 'replicaof', '127.0.0.1', `${second}`);
    await primaryIs(second);
    await eventually('the reset of the connection to the former primary', () => pooled.destroyed);
    t.is(await redis(route, 'set', 'a', 'b'), 'OK');
    const history = await eventually('the history', async () => {
      const text = await core.run('service', 'history', 'redis');
      return (
        /tags-changed .* a .*lacks the tag primary/.test(text) && /tags-changed .* b .*has the tag/.test(text) && text
      );
    });
    t.notRegex(history, /passing > critical/);
    t.is(await a.ports('primary.redis.service'), `${second}`);
  },
);

test('after a restart, an instance lacks its tag until the check has passed again', async (t) => {
  t.timeout(120_000);
  const [core] = await foundCluster(t, 1);
  const files = { 'db.json': { service: 'db', id: 'db', port: 5432, checks: [{ ttl: '1h', tag: 'primary' }] } };
  const host = await joinedHost(t, core, 'a', files);
  const primaryIs = (ports) => eventually(`${ports}`, async () => ports.test(await host.ports('primary.db.service')));
  await core.run('service', 'wait', 'db');
  for (const signal of ['SIGKILL', 'SIGTERM'] as const) {
    t.true((await host.api('/v1/agent/check/pass/service:db:ttl', {})).ok);
    await primaryIs(/^5432$/);
    await host.running.end(signal);
    host.running = await startRollcall(t, host.args);
    await primaryIs(noInstance);
    t.is(await host.ports('db.service'), '5432');
  }
});

test('nor does it get the tag from the saved registry, if the host restarts while the cluster is away', async (t) => {
  t.timeout(120_000);
  const [core] = await foundCluster(t, 1);
  const db = { service: 'db', id: 'db', port: 5432, checks: [{ ttl: '1h', tag: 'primary' }] };
  const host = await joinedHost(t, core, 'a', { 'db.json': db });
  await host.api('/v1/agent/check/pass/service:db:ttl', {});
  await eventually('the tag', async () => (await host.ports('primary.db.service')) === '5432');
  await core.process.end('SIGKILL');
  await host.running.end('SIGTERM');
  // Without the flag, only the cluster can tell the host its address.
  await startRollcall(
    t,
    host.args.filter((flag) => !flag.startsWith('--advertise')),
  );
  await eventually('the saved copy', async () => (await host.ports('db.service')) === '5432');
  t.regex(await host.ports('primary.db.service'), noInstance);
});

test('a warning of the node keeps its instances, unless the policy says otherwise', async (t) => {
  t.timeout(120_000);
  const [core] = await foundCluster(t, 1);
  const [code, port] = [join(memoryDirectory(t), 'code'), await startWeb(t, 'hello')];
  writeFileSync(code, '1');
  const host = await joinedHost(t, core, 'a', {
    'node.json': { checks: [{ id: 'disk', script: `echo 80 %; exit $(cat ${code})`, interval: '200ms' }] },
    'web.json': { service: 'web', port },
    'busy.json': { service: 'web', id: 'busy', port: 1, checks: [{ script: 'exit 1' }] },
  });
  const webIs = (ports) => eventually(ports, async () => (await host.ports()) === ports);
  await core.run('service', 'wait', 'web');
  await webIs(`${port}`);
  t.is(await host.through('web.service'), 'hello');
  t.deepEqual(await host.json('/v1/health/service/web?passing'), [], 'as in Consul');
  t.regex(await core.run('explain', 'web'), /1 of 2 available.*warning +node check disk: 80 %.*look at the machine/s);

  for (const [flags, ports, exported] of [
    [['--warning=skip'], 'ENODATA', /policy:\n +warning: skip\n$/],
    [['--warning=use', '--node-warning=skip'], '1', / warning: use\n +node-warning: skip\n$/],
  ]) {
    await core.run('service', 'policy', 'set', '*', ...flags);
    await webIs(ports);
    t.regex(await core.run('export'), exported);
    await core.run('service', 'policy', 'unset', '*', '--warning', '--node-warning');
    await webIs(`${port}`);
  }
  writeFileSync(code, '2');
  await webIs('ENODATA');
});
