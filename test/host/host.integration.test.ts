// `rollcall host` as its users run it: real processes on loopback, with a core node of their own.

import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { runToEnd } from '../cli/verb-run.ts';
import { dnsClient } from '../harness/dns-client.ts';
import { eventually } from '../harness/eventually.ts';
import { freePorts } from '../harness/free-ports.ts';
import { nextEvent } from '../harness/next-event.ts';
import { memoryDirectory, serverArgs, spawnRollcall, startRollcall } from '../harness/rollcall.ts';
import { startSecureMember } from '../harness/secure-member.ts';
import { withOpenssl } from '../harness/tools.ts';

/** The flags of a host, and the ports that they name. */
interface HostPlan {
  readonly agentFlags: readonly string[];
  readonly flags: readonly string[];
  readonly api: string;
  readonly dns: number;
  readonly proxy: number;
}

async function planHost(node: string): Promise<HostPlan> {
  const [http, dns, proxy] = (await freePorts(3)) as [number, number, number];
  const agentFlags = [`--node=${node}`, '--advertise=127.0.0.1', `--http-addr=127.0.0.1:${http}`];
  const flags = [...agentFlags, `--dns-listen=127.0.0.1:${dns}`, `--proxy-listen-addr=127.0.0.1:${proxy}`];
  return { agentFlags, flags, api: `http://127.0.0.1:${http}`, dns, proxy };
}

/** Returns the flag that names it. */
async function startCore(t: ExecutionContext): Promise<string> {
  const [client, peer] = (await freePorts(2)) as [number, number];
  await startRollcall(t, serverArgs(memoryDirectory(t), { client, peer }));
  return `--endpoints=http://127.0.0.1:${client}`;
}

/** Returns the port of a server that says `hello`. */
async function startWeb(t: ExecutionContext): Promise<number> {
  const server = createServer((_, response) => response.end('hello')).listen(0, '127.0.0.1');
  t.teardown(() => server.close().closeAllConnections());
  await nextEvent(server, 'listening');
  return (server.address() as AddressInfo).port;
}

async function register(t: ExecutionContext, { api }: HostPlan, port: number): Promise<void> {
  const body = JSON.stringify({ Name: 'web', ID: 'web-1', Port: port });
  t.is((await fetch(`${api}/v1/agent/service/register`, { method: 'PUT', body })).status, 200);
}

/** Empty for any error. */
async function resolvedPorts({ dns }: HostPlan): Promise<number[]> {
  const resolver = dnsClient(dns);
  const records = await resolver.resolveSrv('web.service.rollcall.internal').catch(() => []);
  return records.map(({ port }) => port);
}

async function resolved(host: HostPlan, port: number): Promise<void> {
  await eventually(`DNS has port ${port}`, async () => (await resolvedPorts(host)).includes(port));
}

async function succeed(t: ExecutionContext, ...args: readonly string[]): Promise<string> {
  const { exitCode, stdout, stderr } = await runToEnd([...args]);
  t.is(exitCode, 0, `${args.join(' ')}: ${stderr}`);
  return stdout;
}

const textOf = async (url: string): Promise<string> => (await fetch(url)).text();

for (const follow of ['auto', 'used']) {
  test(`a host registers, resolves and proxies, and has one /metrics, with --follow ${follow}`, async (t) => {
    const [core, host, web] = await Promise.all([startCore(t), planHost('host-a'), startWeb(t)]);
    const [route, probes] = await freePorts(2);
    const more = [`--proxy-route=${route}=web`, `--dns-listen-metrics-urls=http://127.0.0.1:${probes}`];
    await startRollcall(t, ['host', core, ...host.flags, ...more, `--follow=${follow}`]);
    // Kubernetes sends no query before this passes.
    await eventually('DNS is ready', async () => (await fetch(`http://127.0.0.1:${probes}/readyz`)).ok);

    await register(t, host, web);

    await resolved(host, web);
    await eventually('the route', async () => (await textOf(`http://127.0.0.1:${route}/`)) === 'hello');
    const through = `--endpoints=http://127.0.0.1:${host.proxy}`;
    t.is(await succeed(t, through, 'service', 'resolve', 'web'), `127.0.0.1:${web}\n`);
    t.regex(await textOf(`http://127.0.0.1:${probes}/metrics`), /^rollcall_agent_services\{status="passing"\} 1$/m);
    const names = (await textOf(`${host.api}/metrics`)).match(/(?<=^# TYPE )\S+/gm)!;
    t.is(new Set(names).size, names.length, 'Prometheus refuses a metric that is declared twice');
    for (const name of ['agent_has_lease', 'dns_responses_total', 'proxy_endpoints_ready', 'registry_age_seconds']) {
      t.true(names.includes(`rollcall_${name}`), name);
    }
  });
}

test('a part that is turned off opens no port', async (t) => {
  const [core, host] = await Promise.all([startCore(t), planHost('host-a')]);
  await succeed(t, core, 'put', '/rollcall/services/web/web-1', '127.0.0.1:8080');

  await startRollcall(t, ['host', core, ...host.flags, '--agent=false', '--proxy=false']);

  await resolved(host, 8080);
  await t.throwsAsync(fetch(`${host.api}/livez`));
  await t.throwsAsync(fetch(`http://127.0.0.1:${host.proxy}/livez`));
  // Its ports are free for another host, which leaves the port of DNS to the first.
  await startRollcall(t, ['host', core, ...host.flags, '--dns=false']);
  t.notRegex(await textOf(`${host.api}/metrics`), /rollcall_dns_/);
});

test('errors name the flags as the host has them', async (t) => {
  const [core, host, taken] = await Promise.all([startCore(t), planHost('host-a'), startWeb(t)]);
  const cases: readonly (readonly [flags: string, code: number, message: RegExp])[] = [
    ['--proxy-route=web', 2, /--proxy-route/],
    ['--dns-tls-listen=127.0.0.1:0', 2, /--dns-tls-listen.*--dns-cert-file/],
    ['--dns-print-forwarding=resolv.conf', 2, /add --dns-listen/],
    ['--agent=false --dns=false --proxy=false', 2, /nothing would run/],
    [`--proxy-http-listen=127.0.0.1:${taken}`, 1, /in use.*--proxy-http-listen/],
  ];
  for (const [flags, code, message] of cases) {
    const running = spawnRollcall(t, ['host', core, ...host.flags, ...flags.split(' ')]);
    t.is((await running.ended).code, code, flags);
    t.regex(running.stderr, message);
  }
});

test('validate gives the new names of the variables of the separate roles', async (t) => {
  const file = join(memoryDirectory(t), 'old.env');
  const lines = ['AGENT_NODE=a', 'DNS_TTL=1s', 'DNS_DOMAIN=consul', 'PROXY_ROUTE=80=web', 'HOST_WHITELIST=a'];
  writeFileSync(file, lines.map((line) => `ROLLCALL_${line}\n`).join(''));

  const running = spawnRollcall(t, ['validate', '--role=host', `--env-file=${file}`]);

  t.is((await running.ended).code, 0);
  const names = running.stdout.match(/(?<=reads ROLLCALL_HOST_)\w+/g)!;
  t.deepEqual(names.toSorted(), ['DNS_TTL', 'DOMAIN', 'NODE', 'PROXY_ROUTE']);
  t.regex(running.stdout, /old\.env:2: warning: ROLLCALL_DNS_TTL: ignored/);
  t.regex(running.stdout, /warnings: 4\n/);
});

test("a host takes over an agent's data directory without a gap, and deregisters on SIGINT", async (t) => {
  const [core, host] = await Promise.all([startCore(t), planHost('host-a')]);
  const kept = [core, `--data-dir=${memoryDirectory(t)}`, '--lease-ttl=2m'];
  const fields = (): Promise<string> => succeed(t, core, 'get', '--prefix', '/rollcall/services/web/', '-w', 'fields');
  const field = async (name: string): Promise<string | undefined> =>
    new RegExp(`"${name}" : (.+)`).exec(await fields())?.[1];
  const agent = await startRollcall(t, ['agent', ...kept, ...host.agentFlags]);
  await register(t, host, 8080);
  const created = await eventually('the key', () => field('CreateRevision'));
  const lease = await field('Lease');

  await agent.end('SIGTERM');
  const successor = await startRollcall(t, ['host', ...kept, ...host.flags]);

  await eventually('the lease of the host', async () => (await field('Lease')) !== lease);
  t.is(await field('CreateRevision'), created, 'the key was never deleted');
  await resolved(host, 8080);
  t.regex(await textOf(`${host.api}/v1/agent/services`), /web-1/);
  t.is((await successor.end('SIGINT')).code, 0);
  t.is(await field('CreateRevision'), undefined);
});

withOpenssl('with TLS and one least credential each, hosts confirm a drain, and one is the keeper', async (t) => {
  const [{ url, ca, client }, a, b] = await Promise.all([startSecureMember(t), planHost('host-a'), planHost('host-b')]);
  const cluster = ['--endpoints', url, '--cacert', ca, '--cert', client.cert, '--key', client.key];
  const directory = join(memoryDirectory(t), 'credentials');
  const as = (user: string): string[] => [...cluster, '--user', user, '--password-file', join(directory, user)];
  const setup = [...cluster, 'auth', 'setup', '--dir', directory];
  await succeed(t, ...setup);
  await succeed(t, ...setup, '--agent=host-a', '--services=web');
  await succeed(t, ...setup, '--agent=host-b', '--keeper=host-b');
  await succeed(t, ...cluster, 'auth', 'enable');
  const hosts = await Promise.all([
    startRollcall(t, ['host', ...as('rollcall-agent-host-a'), ...a.flags, '--dns-ttl=0s', '--follow=used']),
    startRollcall(t, ['host', ...as('rollcall-agent-host-b'), ...b.flags, '--dns-ttl=0s']),
  ]);
  const read = (prefix: string): Promise<string> => succeed(t, ...as('root'), 'get', '--prefix', prefix);
  await register(t, a, 8080);
  for (const host of [a, b]) await resolved(host, 8080);
  await eventually('both follow web', async () => /host-a.*"web".*host-b/s.test(await read('/rollcall/answering/')));

  const drained = await succeed(t, ...as('root'), 'service', 'drain', 'web', 'web-1');

  t.regex(drained, /: 2 .* confirmed it/);
  for (const host of [a, b]) t.deepEqual(await resolvedPorts(host), []);
  await eventually('the keeper', async () => (await read('/rollcall/registry/keeper')).includes('host on host-b'));
  await eventually('its journal', async () => (await read('/rollcall/journal/')) !== '');
  t.notRegex(hosts[1].output(), /permission denied/);
});

test('a host is ready only when all its ports listen', async (t) => {
  const [[client, peer], host] = await Promise.all([freePorts(2), planHost('host-a')]);
  spawnRollcall(t, ['host', ...host.flags, `--data-dir=${memoryDirectory(t)}`, `--endpoints=127.0.0.1:${client}`]);
  spawnRollcall(t, serverArgs(memoryDirectory(t), { client, peer }));
  await eventually('readiness', async () => (await fetch(`${host.api}/readyz`).catch(() => undefined))?.ok === true);
  for (const port of [host.dns, host.proxy]) {
    const socket = connect(port, '127.0.0.1');
    await t.notThrowsAsync(nextEvent(socket, 'connect'));
    socket.destroy();
  }
});
