// `npm run demo`: a tour with real processes. Starts everything on its own ports, registers two
// HTTP servers (one with a file, one with `rollcall run`), looks them up in DNS, finds a broken
// canary, kills a server, and fails over to a second datacenter. It prints what happens and how long
// that takes, and cleans up afterwards.

import { type ChildProcess, spawn } from 'node:child_process';
import { Resolver } from 'node:dns/promises';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { fetchText } from '../common/http/send-request.ts';
import { printableText } from '../common/printable-text.ts';
import { messageOf } from '../common/runtime/error-text.ts';
import { probeTcp } from './dev/dev-ports.ts';

const rollcall = join(import.meta.dirname, '..', 'bin', 'rollcall');
const stepWithinMs = 20_000;
const name = '_web._tcp.service.rollcall.internal';

/** A real HTTP server in one line, so that the tour needs only Node. */
const serverCode = `require('node:http').createServer((q, a) => a.end('hello from ' + process.env.PORT + '\\n')).listen(process.env.PORT, '127.0.0.1')`;

/** It passes its check, and fails every second request of its clients. */
const canaryCode = `let n = 0; require('node:http').createServer((q, a) => a.writeHead(q.url !== '/healthz' && n++ % 2 ? 500 : 200).end()).listen(process.env.PORT, '127.0.0.1')`;

const children: ChildProcess[] = [];

function say(line = ''): void {
  console.log(printableText(line));
}

function start(command: string, args: readonly string[], env: Record<string, string> = {}): ChildProcess {
  const child = spawn(command, [...args], { stdio: ['ignore', 'pipe', 'pipe'], env: { ...process.env, ...env } });
  child.stderr!.resume();
  children.push(child);
  return child;
}

/** Starts `rollcall dev` and waits for the ready line of each of its four roles. */
async function startDev(directory: string, config: string, ports: readonly number[]): Promise<void> {
  const [client, peer, http, dns, proxy, services] = ports;
  const child = start(process.execPath, [
    rollcall,
    'dev',
    `--data-dir=${join(directory, 'data')}`,
    `--config-dir=${config}`,
    `--client-port=${client}`,
    `--peer-port=${peer}`,
    `--http-port=${http}`,
    `--dns-port=${dns}`,
    `--proxy-port=${proxy}`,
    `--services-port=${services}`,
  ]);
  let ready = 0;
  createInterface({ input: child.stdout! }).on('line', (line) => {
    if (!line.startsWith('ready')) return;
    ready++;
    say(`  ${line}`);
  });
  await until('the four roles are ready', () => ready === 4);
}

async function until(what: string, condition: () => boolean | Promise<boolean>): Promise<number> {
  const begun = performance.now();
  while (!(await condition())) {
    if (performance.now() - begun > stepWithinMs) throw new Error(`not within ${stepWithinMs / 1000} s: ${what}`);
    await new Promise((resolve) => setTimeout(resolve, 25));
  }
  return performance.now() - begun;
}

async function instances(dnsPort: number): Promise<{ name: string; port: number }[]> {
  const resolver = new Resolver({ timeout: 1_000, tries: 2 });
  resolver.setServers([`127.0.0.1:${dnsPort}`]);
  const records = await resolver.resolveSrv(name).catch(() => []);
  return records.sort((a, b) => a.port - b.port);
}

async function showInstances(dnsPort: number): Promise<void> {
  const records = await instances(dnsPort);
  if (records.length === 0) say(`  ${name}: no instances`);
  for (const record of records) say(`  ${name} -> ${record.name}:${record.port}`);
}

async function command(args: readonly string[]): Promise<void> {
  say(`  $ rollcall ${args.join(' ')}`);
  const child = start(process.execPath, [rollcall, ...args]);
  createInterface({ input: child.stdout! }).on('line', (line) => say(`  ${line}`));
  await new Promise((resolve) => child.once('close', resolve));
}

async function output(args: readonly string[]): Promise<string> {
  return text(start(process.execPath, [rollcall, ...args]).stdout!);
}

async function findCanary(
  config: string,
  endpoint: string,
  ports: Readonly<Record<'canary' | 'services', number>>,
): Promise<void> {
  const file = join(config, 'canary.yaml');
  const check = `checks:\n  - http: http://127.0.0.1:${ports.canary}/healthz\n    interval: 1s\n`;
  start(process.execPath, ['-e', canaryCode], { PORT: String(ports.canary) });
  writeFileSync(
    file,
    `service: web\nid: web-canary\ntags: [canary]\naddress: 127.0.0.1\nport: ${ports.canary}\n${check}`,
  );
  const headers = { host: 'web.service.rollcall.internal' };
  const request = { url: new URL(`http://127.0.0.1:${ports.services}`), headers, timeoutMs: 5_000, bytesMax: 1_000 };
  const load = setInterval(() => fetchText(request).catch(() => {}), 20);
  try {
    const explain = ['explain', `--endpoints=${endpoint}`];
    const foundMs = await until('the canary is found', async () => (await output(explain)).includes('errors'));
    say(`  its check passes, but the proxy has reported it after ${(foundMs / 1000).toFixed(1)} s`);
    await command(explain);
    await command(['service', 'traffic', 'web', '--duration=4s', `--endpoints=${endpoint}`]);
    await command(['service', 'callers', 'web', `--endpoints=${endpoint}`]);
  } finally {
    clearInterval(load);
  }
  rmSync(file);
}

async function tour(directory: string): Promise<void> {
  const [client, peer, http, dns, proxy, services, one, two, canary] = await freePorts(9);
  const config = join(directory, 'services');
  mkdirSync(config);
  const has = (port: number) => async () => (await instances(dns!)).some((record) => record.port === port);

  say('1. A core node, an agent, a DNS responder and a proxy, in one process:');
  await startDev(directory, config, [client!, peer!, http!, dns!, proxy!, services!]);

  say(`\n2. An HTTP server on port ${one}; a file tells the agent about it, and the agent checks it every second:`);
  const first = start(process.execPath, ['-e', serverCode], { PORT: String(one) });
  writeFileSync(
    join(config, 'web.yaml'),
    `service: web\nid: web-1\naddress: 127.0.0.1\nport: ${one}\nchecks:\n  - http: http://127.0.0.1:${one}/\n    interval: 1s\n`,
  );
  say(`  in DNS after ${Math.round(await until('web-1 is in DNS', has(one!)))} ms`);

  say(`\n3. Another one on port ${two}, started by "rollcall run": registered for as long as it runs:`);
  const run = [
    'run',
    '--service=web',
    '--id=web-2',
    '--address=127.0.0.1',
    `--port=${two}`,
    '--check=http:/',
    '--interval=1s',
  ];
  const endpoint = `http://127.0.0.1:${client}`;
  say(`  $ rollcall ${run.join(' ')} -- node -e '…'`);
  const wrapper = start(process.execPath, [
    rollcall,
    ...run,
    `--endpoints=${endpoint}`,
    '--',
    process.execPath,
    '-e',
    serverCode,
  ]);
  say(`  in DNS after ${Math.round(await until('web-2 is in DNS', has(two!)))} ms`);

  say('\n4. What DNS says:');
  await showInstances(dns!);

  say('\n5. What the registry says, through the proxy:');
  await command(['service', 'show', 'web', `--endpoints=http://127.0.0.1:${proxy}`]);

  say('\n6. A canary that fails half of its requests, and a client that uses the proxy:');
  await findCanary(config, endpoint, { canary: canary!, services: services! });
  await until('the canary has left DNS', async () => !(await has(canary!)()));

  say('\n7. kill -9 to the first server; its check notices:');
  first.kill('SIGKILL');
  say(`  gone from DNS after ${Math.round(await until('web-1 has left DNS', async () => !(await has(one!)())))} ms`);
  await showInstances(dns!);

  say('\n8. A second datacenter with an instance of its own, and a policy that names it:');
  const far = await startSecondDatacenter(directory);
  await command(['datacenter', 'add', 'dc2', `--urls=${far.url}`, `--endpoints=${endpoint}`]);
  await command(['service', 'policy', 'set', 'web', '--failover=dc2', `--endpoints=${endpoint}`]);
  await showInstances(dns!);

  say('\n9. SIGTERM to the wrapper; it deregisters the last instance here, and the name fails over:');
  wrapper.kill('SIGTERM');
  say(`  answered from dc2 after ${Math.round(await until('web-3 is in DNS', has(far.port)))} ms`);
  await showInstances(dns!);
  await command(['explain', 'web', `--endpoints=${endpoint}`]);
}

/** A core node, and an HTTP server that is registered there. */
async function startSecondDatacenter(directory: string): Promise<{ readonly url: string; readonly port: number }> {
  const [client, peer, port] = await freePorts(3);
  const [url, peerUrl] = [`http://127.0.0.1:${client}`, `http://127.0.0.1:${peer}`];
  const urls = [`--listen-client-urls=${url}`, `--advertise-client-urls=${url}`, `--listen-peer-urls=${peerUrl}`];
  start(process.execPath, [rollcall, 'server', `--data-dir=${join(directory, 'dc2')}`, ...urls]);
  const service = ['--service=web', '--id=web-3', '--address=127.0.0.1', `--port=${port}`, '--drain=0s'];
  start(process.execPath, [
    rollcall,
    'run',
    ...service,
    `--endpoints=${url}`,
    '--',
    process.execPath,
    '-e',
    serverCode,
  ]);
  await command(['service', 'wait', 'web', '--timeout=20s', `--endpoints=${url}`]);
  return { url, port: port! };
}

function freePorts(count: number): Promise<number[]> {
  return Promise.all(Array.from({ length: count }, async () => (await probeTcp('127.0.0.1', 0))!));
}

async function endAll(): Promise<void> {
  const running = children.filter((child) => child.exitCode === null && child.signalCode === null);
  for (const child of running) child.kill('SIGTERM');
  const ended = Promise.all(running.map((child) => new Promise((resolve) => child.once('exit', resolve))));
  const patience = setTimeout(() => {
    for (const child of running) child.kill('SIGKILL');
  }, 10_000);
  await ended;
  clearTimeout(patience);
}

const directory = mkdtempSync(join(tmpdir(), 'rollcall-demo-'));
try {
  await tour(directory);
  say('\nThat is all; everything has been stopped. Start it yourself with `npm start`.');
} catch (error) {
  console.error(`the demo failed: ${messageOf(error)}`);
  process.exitCode = 1;
} finally {
  await endAll();
  rmSync(directory, { recursive: true, force: true });
}
