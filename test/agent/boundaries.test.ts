// What a host with default settings refuses, and what it keeps.

import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { runToEnd } from '../cli/verb-run.ts';
import { rollcallEndpoint } from '../harness/endpoints.ts';
import { eventually } from '../harness/eventually.ts';
import { freePorts } from '../harness/free-ports.ts';
import { foundCluster, hostNode } from '../harness/joined-cluster.ts';
import { execute, spawnRollcall, startRollcall, temporaryDirectory } from '../harness/rollcall.ts';

async function hostOf(endpoint, ...flags) {
  const [port] = await freePorts(1);
  const args = [
    'host',
    `--endpoints=${endpoint}`,
    `--http-addr=127.0.0.1:${port}`,
    '--dns=false',
    '--proxy=false',
    ...flags,
  ];
  const url = `http://127.0.0.1:${port}/v1/`;
  const ask = async (path, init = {}) => {
    const response = await fetch(url + path, init);
    return { status: response.status, text: await response.text() };
  };
  const put = (path, body) => ask(path, { method: 'PUT', body: JSON.stringify(body) });
  return { args, url, ask, put };
}

test.serial(
  'without --data-dir, registrations survive a restart, and neither a second process nor another cluster gets them',
  async (t) => {
    const endpoint = await rollcallEndpoint(t);
    const env = { XDG_STATE_HOME: temporaryDirectory(t) };
    const host = await hostOf(endpoint, '--node=a');
    const first = await startRollcall(t, host.args, { env });
    await host.put('agent/service/register', { Name: 'web', Port: 80 });
    const second = spawnRollcall(t, (await hostOf(endpoint, '--node=a')).args, env);
    t.is((await second.ended).code, 1);
    t.regex(second.output(), /runs this node already, in .*rollcall\/nodes\/a@/);
    await first.end('SIGINT');

    const elsewhere = await hostOf(await rollcallEndpoint(t), '--node=a');
    for (const { args } of [host, elsewhere]) await startRollcall(t, args, { env });

    const servicesOf = async ({ ask }) => Object.keys(JSON.parse((await ask('agent/services')).text));
    t.deepEqual([await servicesOf(host), await servicesOf(elsewhere)], [['web'], []]);
  },
);

test.serial('a file of Consul that asks for ACLs or TLS closes the host for as long as it lacks them', async (t) => {
  const [endpoint, directory] = [await rollcallEndpoint(t), temporaryDirectory(t)];
  const rollcall = (...args) => runToEnd([`--endpoints=${endpoint}`, ...args]);
  const file = join(directory, 'consul.hcl');
  await rollcall('kv', 'put', 'password', 'x');
  writeFileSync(file, 'acl { enabled = true }');
  const host = await hostOf(endpoint, `--config-dir=${directory}`);
  await startRollcall(t, host.args);
  const comesTo = (status) =>
    eventually(`status ${status}`, async () => (await host.ask('kv/password')).status === status);

  t.is((await host.ask('kv/password')).status, 403);
  await eventually('doctor names the file', async () =>
    /consul\.hcl: "acl" asks for ACLs/.test((await rollcall('doctor')).stdout),
  );
  rmSync(file);
  await comesTo(200);
  writeFileSync(file, 'ports { http = -1 }');
  await comesTo(403);
  t.regex((await host.ask('catalog/nodes')).text, /"ports" asks for HTTPS only/);
});

test.serial(
  'an open cluster refuses a host of another datacenter, also without other hosts, until it is renamed',
  async (t) => {
    const [endpoint, directory] = [await rollcallEndpoint(t), temporaryDirectory(t)];
    const keys = async () =>
      (await runToEnd([`--endpoints=${endpoint}`, 'get', '--prefix', '--keys-only', '/rollcall/'])).stdout;
    writeFileSync(join(directory, 'web.yaml'), '{ service: web, port: 80, checks: [] }');
    const first = await startRollcall(t, (await hostOf(endpoint, '--node=a')).args);
    await eventually('the first host', async () => (await keys()).includes('nodes/a'));
    await first.end('SIGINT');
    const { args } = await hostOf(endpoint, '--node=b', '--datacenter=staging', `--config-dir=${directory}`);

    const refused = spawnRollcall(t, args);

    t.is((await refused.ended).code, 1);
    t.regex(refused.output(), /this cluster is the datacenter dc1, not staging/);
    t.notRegex(await keys(), /services\/web|nodes\/b/);
    await runToEnd([`--endpoints=${endpoint}`, 'datacenter', 'rename', 'staging']);
    await startRollcall(t, args);
    await eventually('the instance', async () => (await keys()).includes('services/web'));
  },
);

test.serial('a host of another datacenter gets no certificate, and uses up no token', async (t) => {
  const [core] = await foundCluster(t, 1);
  const token = await core.token('--uses=2');
  await (await hostNode(t, 'a')).start(token, '--datacenter=EU');

  t.regex(await (await hostNode(t, 'b')).refusal(token), /this cluster is the datacenter eu, not dc1/);

  t.notRegex(await core.run('get', '--prefix', '--keys-only', '/rollcall-join/hosts/'), /hosts\/b/);
  t.regex((await runToEnd([...core.flags(), 'doctor'])).stdout, /b has a join token .* refused as a host of dc1/);
  await (await hostNode(t, 'c')).start(token, '--datacenter=eu');
});

const asRoot = process.platform === 'linux' && process.getuid() === 0 ? test.serial : test.serial.skip;

asRoot('an ordinary account cannot stop the host, neither itself nor through a check', async (t) => {
  const host = await hostOf(await rollcallEndpoint(t));
  const running = await startRollcall(t, host.args);
  const leave = `${host.url}agent/leave`;
  const asNobody = `process.setuid(65534); console.log((await fetch('${leave}', { method: 'PUT' })).status)`;

  t.is((await execute(process.execPath, ['--input-type=module', '-e', asNobody])).stdout.trim(), '403');
  await host.put('agent/check/register', { Name: 'stop', HTTP: leave, Method: 'PUT', Interval: '1s' });
  await eventually('the check is refused', async () =>
    /403/.test(JSON.parse((await host.ask('agent/checks')).text).stop.Output),
  );

  t.is((await host.put('agent/leave')).status, 200);
  t.is((await running.ended).code, 0);
});
