// The agent as its users run it: a separate process against Debian's etcd, with real services to
// check.

import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer, type Server } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import { eventually } from '../harness/eventually.ts';
import { freePort } from '../harness/free-ports.ts';
import { type Running, spawnRollcall } from '../harness/rollcall.ts';
import { withTools } from '../harness/tools.ts';
import { RegistryEtcd } from './registry-etcd.ts';

const test = withTools('etcd').serial;

/** Short, so that an agent that was killed is soon forgotten. */
const leaseTtlSeconds = 2;

async function temporaryDirectory(t: ExecutionContext): Promise<string> {
  const path = await mkdtemp(join(tmpdir(), 'rollcall-agent-'));
  t.teardown(() => rm(path, { recursive: true, force: true }));
  return path;
}

interface Backend {
  readonly port: number;
  kill(): void;
}

async function backend(t: ExecutionContext, port?: number): Promise<Backend> {
  const server: Server = createServer((request, response) => {
    response.writeHead(request.url === '/healthz' ? 200 : 404).end();
  });
  // Another process must not get it while it is closed.
  const own = port ?? (await freePort());
  await new Promise<void>((resolve) => server.listen(own, '127.0.0.1', resolve));
  const kill = (): void => {
    server.closeAllConnections();
    server.close();
  };
  t.teardown(kill);
  return { port: own, kill };
}

function definition(id: string, port: number): string {
  const check = { http: '/healthz', interval: '200ms', timeout: '1s' };
  return JSON.stringify({ service: 'web', id, address: '127.0.0.1', port, checks: [check] });
}

function startAgent(t: ExecutionContext, etcd: RegistryEtcd, args: readonly string[]): Running {
  const fixed = ['--node', 'host-a', '--advertise', '10.0.0.9', '--lease-ttl', `${leaseTtlSeconds}s`];
  return spawnRollcall(t, [
    ...['agent', '--endpoints', etcd.endpoint, '--http-addr', '127.0.0.1:0'],
    ...fixed,
    ...args,
  ]);
}

function holds(etcd: RegistryEtcd, expected: readonly string[]): Promise<true> {
  const wanted = JSON.stringify(expected);
  return eventually(`etcd to hold ${wanted}`, async () => JSON.stringify(await etcd.instances()) === wanted);
}

test('a service from a file is registered, follows its check, and goes at once on SIGTERM', async (t) => {
  const etcd = await RegistryEtcd.start(t);
  const configDir = await temporaryDirectory(t);
  const web = await backend(t);
  await writeFile(join(configDir, 'web.json'), definition('web-1', web.port));
  await writeFile(join(configDir, 'broken.yaml'), 'service: web\nport: none\n');
  const agent = startAgent(t, etcd, ['--config-dir', configDir]);
  await agent.readyUrl();
  await holds(etcd, ['web/web-1 passing']);
  t.regex(agent.stderr, /broken\.yaml:2: port: expected a whole number from 1 to 65535, got \\"none\\"/);
  t.deepEqual(JSON.parse((await etcd.keys('/rollcall/nodes/'))['/rollcall/nodes/host-a']!), {
    ...{ name: 'host-a', address: '10.0.0.9', meta: {}, acls: { mode: 'off' } },
    // For `rollcall doctor`.
    problems: ['broken.yaml:2: port: expected a whole number from 1 to 65535, got "none"'],
  });
  web.kill();
  await holds(etcd, ['web/web-1 critical']);
  await backend(t, web.port);
  await holds(etcd, ['web/web-1 passing']);
  agent.kill('SIGTERM');
  t.deepEqual(await agent.ended, { code: 0, signal: null });
  t.deepEqual(await etcd.registered(), {});
});

test('files that are added, changed and removed are followed, also on SIGHUP', async (t) => {
  const etcd = await RegistryEtcd.start(t);
  const configDir = await temporaryDirectory(t);
  const agent = startAgent(t, etcd, ['--config-dir', configDir]);
  const http = await agent.readyUrl();
  await writeFile(join(configDir, 'a.yaml'), 'service: a\nport: 1\nchecks: []\n');
  await holds(etcd, ['a/host-a-a-1 passing']);
  await writeFile(join(configDir, 'b.yaml'), 'services: [{ service: b, id: b-1, port: 2, checks: [] }]');
  agent.kill('SIGHUP');
  await holds(etcd, ['a/host-a-a-1 passing', 'b/b-1 passing']);
  await writeFile(join(configDir, 'a.yaml'), 'service: a\nport: x\n');
  await eventually('the error to be logged', () =>
    agent.stderr.includes('services kept from its last valid version: 1'),
  );
  const reload = () => fetch(`${http}/v1/agent/reload`, { method: 'PUT' });
  const refused = await reload();
  t.regex(`${refused.status} ${await refused.text()}`, /^500 .*a\.yaml.*port/);
  await rm(join(configDir, 'b.yaml'));
  await holds(etcd, ['a/host-a-a-1 passing']);
  await rm(join(configDir, 'a.yaml'));
  await holds(etcd, []);
  await writeFile(join(configDir, 'README'), 'A skipped file is no error.');
  t.is((await reload()).status, 200);
});

test('a killed agent is forgotten after its TTL; started again, it is back with its API registrations', async (t) => {
  const etcd = await RegistryEtcd.start(t);
  const [configDir, dataDir] = [await temporaryDirectory(t), await temporaryDirectory(t)];
  await writeFile(join(configDir, 'a.yaml'), 'service: a\nid: a-1\nport: 1\nchecks: []\n');
  const args = ['--config-dir', configDir, '--data-dir', dataDir];
  const first = startAgent(t, etcd, args);
  const http = await first.readyUrl();
  const body = JSON.stringify({ Name: 'api', ID: 'api-1', Port: 9000, Tags: ['v1'], Meta: { a: 'b' } });
  t.is((await fetch(`${http}/v1/agent/service/register`, { method: 'PUT', body })).status, 200);
  await holds(etcd, ['a/a-1 passing', 'api/api-1 passing']);
  t.deepEqual(await etcd.leaseTtls(), [leaseTtlSeconds, leaseTtlSeconds]);
  await first.end('SIGKILL');
  await holds(etcd, []);
  const second = startAgent(t, etcd, args);
  await second.readyUrl();
  await holds(etcd, ['a/a-1 passing', 'api/api-1 passing']);
});

test('an agent that is started again takes its records over without a critical moment', async (t) => {
  const etcd = await RegistryEtcd.start(t);
  const [configDir, dataDir] = [await temporaryDirectory(t), await temporaryDirectory(t)];
  const web = await backend(t);
  await writeFile(join(configDir, 'web.json'), definition('web-1', web.port));
  const args = ['--config-dir', configDir, '--data-dir', dataDir, '--lease-ttl', '60s'];
  const first = startAgent(t, etcd, args);
  await first.readyUrl();
  await holds(etcd, ['web/web-1 passing']);
  first.kill('SIGKILL');
  await first.ended;
  const before = await etcd.revision();
  const second = startAgent(t, etcd, args);
  await eventually('the second agent to register', () =>
    second.stderr.includes('registered key=/rollcall/services/web/'),
  );
  const after = await etcd.revision();
  t.true(after > before);
  for (let revision = before; revision <= after; revision++) {
    t.deepEqual(await etcd.instances(revision), ['web/web-1 passing'], `revision ${revision}`);
  }
});

test('an agent that is restarted within its TTL leaves no gap, and no ghost of what was removed meanwhile', async (t) => {
  const etcd = await RegistryEtcd.start(t);
  const [configDir, dataDir] = [await temporaryDirectory(t), await temporaryDirectory(t)];
  await writeFile(join(configDir, 'a.yaml'), 'service: a\nid: a-1\nport: 1\nchecks: []\n');
  await writeFile(join(configDir, 'b.yaml'), 'service: b\nid: b-1\nport: 1\nchecks: []\n');
  const args = ['--config-dir', configDir, '--data-dir', dataDir, '--lease-ttl', '60s'];
  const first = startAgent(t, etcd, args);
  await first.readyUrl();
  await holds(etcd, ['a/a-1 passing', 'b/b-1 passing']);
  first.kill('SIGKILL');
  await first.ended;
  await rm(join(configDir, 'b.yaml'));
  startAgent(t, etcd, args);
  await holds(etcd, ['a/a-1 passing']);
  t.pass('60 s before the lease of the killed agent would have run out');
});

test('a cluster that comes back empty is filled again', async (t) => {
  const etcd = await RegistryEtcd.start(t);
  const configDir = await temporaryDirectory(t);
  await writeFile(join(configDir, 'a.yaml'), 'service: a\nid: a-1\nport: 1\nchecks: []\n');
  const agent = startAgent(t, etcd, ['--config-dir', configDir]);
  await agent.readyUrl();
  await holds(etcd, ['a/a-1 passing']);
  await etcd.kill();
  etcd.wipe();
  await etcd.restart();
  await holds(etcd, ['a/a-1 passing']);
  t.true('/rollcall/nodes/host-a' in (await etcd.registered()));
});

test('an agent that starts before its cluster is ready, says that it is not registered, and registers later', async (t) => {
  const etcd = await RegistryEtcd.start(t);
  await etcd.kill();
  const configDir = await temporaryDirectory(t);
  await writeFile(join(configDir, 'a.yaml'), 'service: a\nid: a-1\nport: 1\nchecks: []\n');
  const agent = startAgent(t, etcd, ['--config-dir', configDir]);
  const http = await agent.readyUrl();
  const before = await fetch(`${http}/health`);
  t.deepEqual(
    [before.status, await before.json()],
    [...[503, { health: 'false', reason: 'no lease: the cluster is not reachable' }]],
  );
  t.is((await fetch(`${http}/livez`)).status, 200);
  await etcd.restart();
  await holds(etcd, ['a/a-1 passing']);
  await eventually('health', async () => (await fetch(`${http}/readyz`)).status === 200);
});

test('cloned machines with one host name and one definition file have an instance each', async (t) => {
  const etcd = await RegistryEtcd.start(t);
  const configDir = await temporaryDirectory(t);
  await writeFile(join(configDir, 'web.yaml'), 'service: web\nid: web-1\nport: 80\nchecks: []\n');
  const agents = ['10.0.0.1', '10.0.0.2', '10.0.0.3'].map((address) =>
    startAgent(t, etcd, ['--config-dir', configDir, '--advertise', address]),
  );
  for (const agent of agents) {
    const url = `${await agent.readyUrl()}/v1/agent/service/register`;
    t.is((await fetch(url, { method: 'PUT', body: JSON.stringify({ Name: 'worker' }) })).status, 200);
  }
  await holds(etcd, [...Array(3).fill('web/web-1 passing'), ...Array(3).fill('worker/worker passing')]);
  await eventually('the warning about the name', () =>
    agents.some((agent) => agent.stderr.includes('another agent has the same node name')),
  );
});

test('an agent whose data directory cannot be used registers its services, and says what a restart loses', async (t) => {
  const etcd = await RegistryEtcd.start(t);
  const agent = startAgent(t, etcd, ['--data-dir', '/proc/rollcall']);
  const http = await agent.readyUrl();
  const registration = { method: 'PUT', body: JSON.stringify({ Name: 'web', ID: 'web-1', Port: 80 }) };
  const response = await fetch(`${http}/v1/agent/service/register`, registration);
  t.is(response.status, 500);
  t.regex(await response.text(), /^this is in effect, but the agent cannot save it in its --data-dir/);
  await holds(etcd, ['web/web-1 passing']);
  t.regex(agent.stderr, /ERROR cannot write a file of --data-dir path=\/proc\/rollcall\/registrations\.log/);
  t.regex(await (await fetch(`${http}/metrics`)).text(), /^rollcall_agent_data_dir_failing_files [1-9]/m);
  await eventually('the problem in the registry', async () =>
    Object.values(await etcd.keys('/rollcall/nodes/')).some((value) => /--data-dir: cannot write/.test(value)),
  );
});

test('settings that cannot work end with one line that names them', async (t) => {
  const etcd = await RegistryEtcd.start(t);
  const taken = await backend(t);
  const cases: readonly (readonly [args: readonly string[], code: number, line: RegExp])[] = [
    [['--config-dir', '/nowhere'], 2, /^rollcall agent: --config-dir \/nowhere: does not exist/],
    [['--node', 'not a name'], 2, /^rollcall agent: --node: name "not \.\.\." cannot be a DNS label/],
    [['--advertise', '0.0.0.0'], 2, /^rollcall agent: --advertise: "0\.0\.0\.0" means all interfaces/],
    [['--advertise', '1.2.3'], 2, /^rollcall agent: --advertise: "1\.2\.3" is neither an IP address nor a host name/],
    [['--lease-ttl', '1s'], 2, /^rollcall agent: --lease-ttl: "1s" is not valid: expected a duration from 2s to 24h/],
    [
      ['--http-addr', `127.0.0.1:${taken.port}`],
      1,
      new RegExp(
        `^rollcall agent: --http-addr 127\\.0\\.0\\.1:${taken.port}: the address is in use by another process`,
      ),
    ],
  ];
  for (const [args, code, line] of cases) {
    const agent = startAgent(t, etcd, args);
    t.deepEqual(await agent.ended, { code, signal: null }, args.join(' '));
    t.regex(agent.stderr, line);
    t.is(agent.stderr.trimEnd().split('\n').length, 1, agent.stderr);
  }
});
