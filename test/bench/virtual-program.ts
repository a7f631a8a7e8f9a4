// The measurements of suites/virtual.ts. It changes the firewall, so that suite runs it in a network
// namespace. It prints each sample as a line of JSON.

import { Resolver } from 'node:dns/promises';
import { writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { eventually } from '../harness/eventually.ts';
import { execute, spawnProgram, temporaryDirectory } from '../harness/rollcall.ts';
import { Unit } from '../harness/unit.ts';
import { Cleanup } from './cleanup.ts';
import { residentBytes } from './processor-time.ts';
import { programOf, rollcall } from './products.ts';
import { startCore } from './roles.ts';
import { type Run, units } from './suite.ts';
import { bulkRequests, haproxyConfig, startInstances } from './suites/routes.ts';
import { runVaried } from './varied-http.ts';

if (Object.keys(networkInterfaces()).join() !== 'lo') throw new Error('this needs a network namespace of its own');
const cleanup = new Cleanup();
const quick = process.argv[2] === 'true';
const record: Run['record'] = (...sample) => console.log(JSON.stringify(sample));
const run = { product: rollcall, cleanup, quick, record } as Run;
const ratio = { ...units.times, digits: 2 };
const [routePort, haproxyPort, echoPort] = [5001, 5002, 5003];
const [addresses, connections, turns] = quick ? [500, 50, 1] : [10_000, 1_000, 3];
const tagsEach = 100;
const dns = new Resolver();
const resolve = async (name: string): Promise<string> => (await dns.resolve4(`${name}.rollcall.internal`))[0]!;

/** The two ways take turns, so that a change of the machine's speed hits both. */
async function measureConnections(host: Unit, address: string): Promise<void> {
  const requests = ['users', 'orders', 'items'].map((kind) => ({
    method: 'GET',
    path: `/${kind}/1`,
    headers: { Host: 'web', Connection: 'close' },
  }));
  const sums = [0, 0];
  // The first turn warms the host up.
  for (let turn = 0; turn <= turns; turn++) {
    for (const [at, url] of [`http://127.0.0.1:${routePort}`, `http://${address}`].entries()) {
      const load = { url, pid: host.process.pid, requests, connections: 10, responseBytesMin: 200 };
      const { microseconds } = await runVaried(run, load);
      if (turn > 0) sums[at]! += microseconds / turns;
    }
  }
  record('a connection through a route: processor time', units.microseconds, sums[0]!);
  record('a connection to a virtual address: processor time', units.microseconds, sums[1]!);
  record('a connection to a virtual address, as a multiple', ratio, sums[1]! / sums[0]!);
}

async function measureAnswers(host: Unit, address: string, haproxyPid: number): Promise<void> {
  const load = { requests: bulkRequests, connections: 10, responseBytesMin: 900_000 };
  const ours = await runVaried(run, { ...load, url: `http://${address}`, pid: host.process.pid });
  const theirs = await runVaried(run, { ...load, url: `http://127.0.0.1:${haproxyPort}`, pid: haproxyPid });
  record('answers of 1 MB through a virtual address', units.megabytesPerSecond, ours.bytesPerSecond / 1e6);
  record('answers of 1 MB through HAProxy', units.megabytesPerSecond, theirs.bytesPerSecond / 1e6);
}

/** Each connection sends its next message when the last one has come back. */
async function measureRestart(host: Unit): Promise<void> {
  const address = await resolve('echo.virtual');
  let [longestMs, ended] = [0, 0];
  const clients = Array.from({ length: connections }, () => {
    const client = { socket: connect(5432, address).on('error', () => {}), heardMs: performance.now(), count: 0 };
    client.socket.on('close', () => ended++).write('0');
    client.socket.on('data', (chunk) => {
      if (String(chunk) !== String(client.count)) throw new Error(`got ${chunk} instead of ${client.count}`);
      longestMs = Math.max(longestMs, performance.now() - client.heardMs);
      client.heardMs = performance.now();
      client.socket.write(String(++client.count));
    });
    return client;
  });
  const allHeard = (sinceMs: number) =>
    eventually('all connections', () => ended > 0 || clients.every(({ heardMs }) => heardMs > sinceMs));
  await allHeard(performance.now() + 1_000);
  longestMs = 0;
  const beganMs = performance.now();
  await host.restart();
  record('restart: until the host is ready again', units.wholeMs, performance.now() - beganMs);
  await allHeard(performance.now() + 1_000);
  record('restart: longest pause of a busy connection', units.wholeMs, longestMs);
  record('restart: connections that ended', units.count, ended);
  for (const { socket } of clients) socket.destroy();
}

/** A new process asks for every name, first in its plain form, so that only the table makes a difference. */
async function measureTable(host: Unit): Promise<void> {
  const afterAsking = async (kind: string): Promise<number> => {
    await host.restart();
    for (let first = 0; first < addresses; first += 50) {
      await Promise.all(Array.from({ length: 50 }, (_, at) => resolve(`t${first + at}.tagged.${kind}`)));
    }
    await delay(quick ? 0 : 5_000);
    return residentBytes(host.process.pid) / 1e6;
  };
  const without = await afterAsking('service');
  record('added by the addresses, when they are new', units.megabytes, (await afterAsking('virtual')) - without);
  record('added by the addresses, after a restart', units.megabytes, (await afterAsking('service')) - without);
}

async function measure(): Promise<void> {
  const directory = temporaryDirectory(cleanup);
  const [core, ports] = [await startCore(run), await startInstances(run)];
  const echo = `net.createServer((socket) => socket.on('error', () => {}).pipe(socket)).listen({ port: ${echoPort}, backlog: 4096 }, () => console.log('ready'))`;
  await spawnProgram(cleanup, [process.execPath, '-e', echo]).waitFor('ready');
  await core.register('echo', 'a', { address: '127.0.0.1', port: echoPort });
  for (const port of ports) await core.register('web', `i${port}`, { address: '127.0.0.1', port });
  for (let first = 0; first < addresses; first += tagsEach) {
    const tags = Array.from({ length: tagsEach }, (_, at) => `t${first + at}`);
    await core.register('tagged', `i${first}`, { address: '127.0.0.1', port: echoPort, tags });
  }
  writeFileSync(join(directory, 'haproxy.conf'), haproxyConfig(haproxyPort, ports));
  const haproxy = spawnProgram(cleanup, ['haproxy', '-f', join(directory, 'haproxy.conf')]);
  const program = programOf(rollcall);
  await execute(rollcall.command, [...program, 'virtual', 'setup', '--range=198.18.0.0/16', '--host-user=root']);
  const flags = ['--virtual-range=198.18.0.0/16', '--dns-listen=127.0.0.1:53', `--proxy-route=${routePort}=web`];
  const host = await Unit.create(cleanup, [
    rollcall.command,
    ...program,
    'host',
    core.endpoints,
    `--data-dir=${directory}`,
    ...flags,
  ]);
  await host.start();
  const address = await eventually('the address', () => resolve('web.virtual'));
  await measureConnections(host, address);
  await measureAnswers(host, address, haproxy.pid);
  await measureRestart(host);
  await measureTable(host);
}

await measure().finally(() => cleanup.run());
