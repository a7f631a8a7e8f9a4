// What clients see of an agent that stops and starts again. The test checks every revision of a
// real etcd, so it finds even the shortest gap.

import { spawn } from 'node:child_process';
import { chmod, copyFile, mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { eventually } from '../harness/eventually.ts';
import { withTools } from '../harness/tools.ts';
import { type Agent, ended, host, put, settled, temporaryDirectory } from './agent-host.ts';

const test = withTools('etcd').serial;

test('restarts by SIGTERM and SIGKILL in a row leave no gap, whatever kind of check a service has', async (t) => {
  const { dataDir, etcd, start, holds, heldSince } = await host(t);
  const web = createServer((_, response) => response.end('ok')).listen(0, '127.0.0.1');
  t.teardown(() => web.close());
  await eventually('the service to listen', () => web.listening);
  const { port } = web.address() as AddressInfo;
  let agent = await start();
  const checks = [
    { CheckID: 'alive', TTL: '90s' },
    { HTTP: `http://127.0.0.1:${port}/`, Interval: '60s' },
    { TCP: `localhost:${port}`, Interval: '60s' },
  ];
  await put(`${agent.http}/v1/agent/service/register`, { Name: 'web', ID: 'web-1', Port: port, Checks: checks });
  await put(`${agent.http}/v1/agent/service/register`, { Name: 'api', ID: 'api-1', Port: port });
  await put(`${agent.http}/v1/agent/check/pass/alive?note=fine`);
  const all = ['api/api-1 passing', 'web/web-1 passing'];
  await holds(all);
  await eventually('the states to be saved', async () => {
    const saved = await readFile(join(dataDir, 'checks.json'), 'utf8');
    return (saved.match(/"memory":{"status":"passing"/g) ?? []).length === 3;
  });
  const before = await etcd.revision();
  for (const signal of ['SIGTERM', 'SIGKILL', 'SIGTERM', 'SIGTERM'] as const) {
    await ended(agent, signal);
    agent = await start();
  }
  await settled(agent);
  await heldSince(before, all);
  const detail = (await (await fetch(`${agent.http}/v1/agent/checks`)).json()) as { alive: { Output: string } };
  t.is(detail.alive.Output, 'fine');
  await ended(agent, 'SIGINT');
  t.deepEqual(await etcd.registered(), {}, 'SIGINT takes everything back');
});

test('a TTL check that nobody reports to keeps its deadline over a restart', async (t) => {
  const { dataDir, etcd, start, holds } = await host(t);
  const first = await start();
  const register = (name: string, TTL: string): Promise<void> => {
    const check = { CheckID: `${name}-alive`, TTL, Status: 'passing' };
    return put(`${first.http}/v1/agent/service/register`, { Name: name, ID: `${name}-1`, Port: 1, Check: check });
  };
  await register('long', '1h');
  await register('short', '3s');
  await ended(first, 'SIGTERM');
  const path = join(dataDir, 'checks.json');
  const leftMs = async (): Promise<number> => {
    const { checks } = JSON.parse(await readFile(path, 'utf8')) as {
      checks: { service: string; memory: { silence: { leftMs: number } } }[];
    };
    return checks.find(({ service }) => service === 'long-1')!.memory.silence.leftMs;
  };
  // As if the process had been silent for half of the hour.
  const halfMs = 1_800_000;
  const saved = await readFile(path, 'utf8');
  await writeFile(path, saved.replace(`"leftMs":${await leftMs()}`, `"leftMs":${halfMs}`));
  t.is(await leftMs(), halfMs);
  const second = await start();
  await holds(['long/long-1 passing', 'short/short-1 critical']);
  await ended(second, 'SIGTERM');
  const left = await leftMs();
  t.true(left > 0 && left < halfMs, `${left} ms are left`);
  t.is((await etcd.instances()).length, 2);
});

test('without a next agent the registrations end with their lease; --leave-on-terminate takes them back at once', async (t) => {
  const { etcd, start, holds } = await host(t);
  const first = await start();
  await put(`${first.http}/v1/agent/service/register`, { Name: 'web', ID: 'web-1', Port: 1 });
  await holds(['web/web-1 passing']);
  await ended(first, 'SIGTERM');
  t.deepEqual(await etcd.instances(), ['web/web-1 passing']);
  await etcd.revokeLeases();
  t.deepEqual(await etcd.registered(), {}, 'nothing stays without its lease');
  const second = await start('--leave-on-terminate');
  await holds(['web/web-1 passing']);
  await ended(second, 'SIGTERM');
  t.deepEqual(await etcd.registered(), {});
});

test('an agent that comes back under another name leaves no ghost of the old one', async (t) => {
  const { etcd, start, holds } = await host(t);
  const first = await start();
  await put(`${first.http}/v1/agent/service/register`, { Name: 'web', ID: 'web-1', Port: 1 });
  await holds(['web/web-1 passing']);
  await ended(first, 'SIGTERM');
  await settled(await start('--node', 'host-b'));
  await holds(['web/web-1 passing']);
  const nodes = async () => Object.keys(await etcd.keys('/rollcall/nodes/'));
  t.true(await eventually('the old node to go', async () => (await nodes()).join() === '/rollcall/nodes/host-b'));
});

test('a definition file that was broken while the agent was away keeps its last good services', async (t) => {
  const { etcd, start, holds, heldSince } = await host(t);
  const configDir = await temporaryDirectory(t);
  await writeFile(join(configDir, 'a.yaml'), 'service: a\nid: a-1\nport: 1\nchecks: []\n');
  await writeFile(join(configDir, 'b.yaml'), 'service: b\nid: b-1\nport: 1\nchecks: []\n');
  const first = await start('--config-dir', configDir);
  await holds(['a/a-1 passing', 'b/b-1 passing']);
  await ended(first, 'SIGTERM');
  const before = await etcd.revision();
  await writeFile(join(configDir, 'a.yaml'), 'service: a\nid: a-1\nport: one\n');
  const second = await start('--config-dir', configDir);
  await settled(second);
  await heldSince(before, ['a/a-1 passing', 'b/b-1 passing']);
  t.regex(second.process.stderr, /a\.yaml: services kept from its last valid version: 1/);
  await rm(join(configDir, 'a.yaml'));
  await holds(['b/b-1 passing']);
});

test('an agent that restarts without its definition directory keeps what it had, but needs its scripts', async (t) => {
  const { etcd, start, holds, heldSince } = await host(t);
  const configDir = await temporaryDirectory(t);
  await writeFile(join(configDir, 'a.yaml'), 'service: a\nid: a-1\nport: 1\nchecks: [{ script: "true" }]\n');
  const first = await start('--config-dir', configDir, '--enable-local-script-checks');
  await holds(['a/a-1 passing']);
  await ended(first, 'SIGTERM');
  const before = await etcd.revision();
  await rm(configDir, { recursive: true });
  const second = await start('--config-dir', configDir, '--enable-local-script-checks');
  await settled(second);
  await heldSince(before, ['a/a-1 passing']);
  t.regex(second.process.stderr, /ERROR cannot read the definition directory; keeping the services of the last agent/);
  await ended(second, 'SIGTERM');
  await start('--config-dir', configDir);
  await holds(['a/a-1 critical']);
});

test('registrations that the data directory has lost are taken over from the registry', async (t) => {
  const { dataDir, etcd, start, holds, heldSince } = await host(t);
  const web = createServer((_, response) => response.end('ok')).listen(0, '127.0.0.1');
  t.teardown(() => web.close());
  await eventually('the service to listen', () => web.listening);
  const { port } = web.address() as AddressInfo;
  const first = await start();
  const check = { CheckID: 'alive', TTL: '90s', Status: 'passing' };
  const services = `${first.http}/v1/agent/service`;
  await put(`${services}/register`, { Name: 'web', ID: 'web-1', Port: port, Tags: ['blue'], Check: check });
  await put(`${services}/register`, { Name: 'api', ID: 'api-1', Port: port });
  await put(`${services}/maintenance/api-1?enable=true&reason=upgrade`);
  // Nothing accepts connections there: it could be a port of UDP.
  await put(`${services}/register`, { Name: 'dns', ID: 'dns-1', Port: 1 });
  const all = ['api/api-1 critical', 'dns/dns-1 passing', 'web/web-1 passing'];
  await holds(all);
  await ended(first, 'SIGTERM');
  const before = await etcd.revision();
  const path = join(dataDir, 'registrations.log');
  const whole = await readFile(path);
  await writeFile(path, whole.subarray(0, 0));
  const second = await start();
  await settled(second);
  await put(`${second.http}/v1/agent/check/pass/alive`);
  await heldSince(before, all);
  t.regex(second.process.stderr, /WARN +recovered services from the registry services="(\S+-1 ?){3}"/);
  const { 'web-1': recovered } = (await (await fetch(`${second.http}/v1/agent/services`)).json()) as {
    'web-1': { Tags: unknown };
  };
  t.deepEqual(recovered.Tags, ['blue']);
  await put(`${second.http}/v1/agent/service/deregister/web-1`);
  await holds(all.slice(0, 2));
  await ended(second, 'SIGTERM');
  await writeFile(path, whole);
  await start();
  await holds(all);
});

test('an agent with an empty data directory takes over the records of its node and address', async (t) => {
  const { etcd, start, holds, heldSince } = await host(t);
  const withEmptyDirectory = async (...args: readonly string[]) => {
    const agent = await start('--data-dir', await temporaryDirectory(t), ...args);
    await settled(agent);
    const ids = Object.keys((await (await fetch(`${agent.http}/v1/agent/services`)).json()) as object);
    return { agent, ids };
  };
  const first = await start();
  const Check = { TTL: '90s', Status: 'passing' };
  await put(`${first.http}/v1/agent/service/register`, { Name: 'db', Address: '127.0.0.3', Check });
  await holds(['db/db passing']);
  const before = await etcd.revision();
  t.deepEqual((await withEmptyDirectory()).ids, [], 'its agent still runs');
  await ended(first, 'SIGKILL');
  t.deepEqual((await withEmptyDirectory('--advertise', '127.0.0.2')).ids, [], 'a clone');
  const { agent, ids } = await withEmptyDirectory();
  t.deepEqual(ids, ['db']);
  await heldSince(before, ['db/db passing']);
  await put(`${agent.http}/v1/agent/service/deregister/db`);
  await holds([]);
});

test('tags from the catalog stay over restarts, also if the agent has not seen them yet', async (t) => {
  const { etcd, start, holds } = await host(t);
  const tagsOf = async (agent: Agent): Promise<unknown> => {
    await settled(agent);
    const [stored = '{}'] = Object.values(await etcd.keys('/rollcall/services/'));
    return [
      JSON.parse(stored).tags,
      ((await (await fetch(`${agent.http}/v1/agent/service/db`)).json()) as { Tags: unknown }).Tags,
    ];
  };
  const first = await start();
  await put(`${first.http}/v1/agent/service/register`, { Name: 'db', Tags: ['replica'], EnableTagOverride: true });
  await holds(['db/db passing']);
  const Service = { Service: 'db', Tags: ['primary'] };
  await put(`${first.http}/v1/catalog/register`, { Node: 'host-a', SkipNodeUpdate: true, Service });
  await ended(first, 'SIGKILL');
  const second = await start();
  t.deepEqual(await tagsOf(second), [['primary'], ['primary']]);
  await ended(second, 'SIGINT');
  await holds([]);
  t.deepEqual(await tagsOf(await start()), [['primary'], ['primary']]);
});

test('registrations that did not fit on the disk survive a restart', async (t) => {
  const { dataDir, etcd, start, holds, heldSince } = await host(t);
  const path = join(dataDir, 'registrations.log');
  const first = await start();
  await holds([]);
  await settled(first);
  await ended(first, 'SIGTERM');
  const sound = await readFile(path);
  // As with a full disk: the rest of the directory works.
  await rm(path);
  await mkdir(path);
  const second = await start();
  const unsaved = put(`${second.http}/v1/agent/service/register`, { Name: 'web', ID: 'web-1' });
  await t.throwsAsync(unsaved, { message: /: 500 this is in effect/ });
  await holds(['web/web-1 passing']);
  const before = await etcd.revision();
  await ended(second, 'SIGTERM');
  await rm(path, { recursive: true });
  await writeFile(path, sound);
  await settled(await start());
  await heldSince(before, ['web/web-1 passing']);
});

test('a copied data directory does not end the registrations of the original', async (t) => {
  const { dataDir, etcd, start, holds, heldSince } = await host(t);
  const original = await start();
  await put(`${original.http}/v1/agent/service/register`, { Name: 'web', ID: 'web-1', Port: 1 });
  await holds(['web/web-1 passing']);
  const copy = await temporaryDirectory(t);
  for (const name of ['leases.json', 'checks.json']) await copyFile(join(dataDir, name), join(copy, name));
  const before = await etcd.revision();
  await settled(await start('--data-dir', copy, '--node', 'host-b'));
  await settled(original);
  await heldSince(before, ['web/web-1 passing']);
});

test('the systemd unit leaves the registrations at a restart and takes them back at a stop', async (t) => {
  const { etcd, start, holds } = await host(t);
  const unit = await readFile(join(import.meta.dirname, '../../deploy/systemd/rollcall-agent.service'), 'utf8');
  const [, command] = /^ExecStop=\+\/bin\/sh -c '(.*)'$/m.exec(unit) ?? [];
  const bin = await temporaryDirectory(t);
  const systemctl = join(bin, 'systemctl');
  /** Stops the agent as systemd does: ExecStop, then SIGTERM to the remaining processes. */
  const stopBySystemd = async (agent: Agent, job: string): Promise<void> => {
    await writeFile(systemctl, `#!/bin/sh\necho "1234 rollcall-agent.service ${job} running"\n`);
    await chmod(systemctl, 0o755);
    const shell = command!.replaceAll('$$', '$').replaceAll('%n', 'rollcall-agent.service');
    const env = { PATH: `${bin}:${process.env.PATH}`, MAINPID: String(agent.process.pid) };
    const { status } = await run(shell, env);
    t.is(status, 0);
    await ended(agent, 'SIGTERM');
  };
  const first = await start();
  await put(`${first.http}/v1/agent/service/register`, { Name: 'web', ID: 'web-1', Port: 1 });
  await holds(['web/web-1 passing']);
  await stopBySystemd(first, 'restart');
  t.deepEqual(await etcd.instances(), ['web/web-1 passing']);
  const second = await start();
  await settled(second);
  await stopBySystemd(second, 'stop');
  t.deepEqual(await etcd.registered(), {});
});

/** Not spawnSync: the agent is a child of this process, which must reap it. */
function run(shell: string, env: Readonly<Record<string, string>>): Promise<{ readonly status: number | null }> {
  return new Promise((resolve) => {
    spawn('/bin/sh', ['-c', shell], { env, stdio: 'ignore' }).once('exit', (status) => resolve({ status }));
  });
}
