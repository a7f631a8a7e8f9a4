// What reports of use cost, and how soon they arrive. Two hosts get the same requests in short turns, and
// one of them has `--report-usage=false`. Then a fleet of real hosts meets a failing instance.

import { writeFileSync } from 'node:fs';
import { createServer, get } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { runToEnd } from '../../cli/verb-run.ts';
import { eventually } from '../../harness/eventually.ts';
import { freePorts } from '../../harness/free-ports.ts';
import { nextEvent } from '../../harness/next-event.ts';
import { temporaryDirectory } from '../../harness/rollcall.ts';
import { scattered } from '../numbered.ts';
import { processSeconds, residentBytes } from '../processor-time.ts';
import { missingOf } from '../products.ts';
import { type Core, startCore, startRole } from '../roles.ts';
import { median } from '../statistics.ts';
import { type Run, type Suite, units } from '../suite.ts';
import { runTool } from '../tool.ts';
import { runVaried } from '../varied-http.ts';
import { appRequests, services as routed, startInstances } from './routes.ts';

const names = 200;
const turns = 21;
const floodNames = 1_000_000;
const failingHosts = 4;

interface Host {
  readonly pid: number;
  readonly dns: number;
  readonly http: number;
}

const nameOf = (service: string): string => `${service}.service.rollcall.internal`;

export const usage: Suite = {
  name: 'usage',
  title: 'hosts with and without reports of use',
  ceiling: false,
  isAlone: true,
  onlyWhenNamed: true,
  limitMs: 900_000,
  missing: () => missingOf('wrk', 'dnsperf', 'nginx'),
  async run(run: Run): Promise<void> {
    const core = await startCore(run);
    const ports = await startInstances(run);
    for (const service of [...routed, ...Array.from({ length: names }, (_, index) => `s${index}`)]) {
      for (const port of ports) await core.register(service, `i${port}`, { address: '127.0.0.1', port });
    }
    await measureDelays(run, core);
    const hosts = [await startHost(run, core, 'off', '--report-usage=false'), await startHost(run, core, 'on')];
    const known = Array.from(
      { length: 30_000 },
      (_, at) => `${nameOf(`s${scattered(at, names)}`)} ${['A', 'AAAA', 'SRV'][at % 3]}`,
    );
    const mixed = known.flatMap((line, at) => (at % 3 === 0 ? [line, `${nameOf(`x${at}`)} A`] : line));
    for (const [title, lines] of [
      ['DNS', known],
      ['DNS with 25 % unknown names', mixed],
    ] as const) {
      const file = queryFile(run, lines);
      await compare(run, title, hosts, (host) => askDns(run, host, ['-d', file, '-l', '1']));
    }
    const load = { requests: appRequests(['GET']), connections: 50, responseBytesMin: 800 };
    await compare(run, 'HTTP port', hosts, async ({ http, pid }) => {
      return (await runVaried({ ...run, quick: true }, { ...load, pid, url: `http://127.0.0.1:${http}` })).microseconds;
    });
    await measureFlood(run, core, hosts[1]!);
  },
};

async function startHost(run: Run, { endpoints }: Core, node: string, ...flags: string[]): Promise<Host> {
  const [api, dns, proxy, http] = (await freePorts(4)) as [number, number, number, number];
  const pid = await startRole(run, [
    ...['host', endpoints, `--node=${node}`, '--advertise=127.0.0.1', '--log-level=error', '--dns-workers=1'],
    ...[`--http-addr=127.0.0.1:${api}`, `--dns-listen=127.0.0.1:${dns}`, `--proxy-listen-addr=127.0.0.1:${proxy}`],
    ...[`--proxy-http-listen=127.0.0.1:${http}`, ...flags],
  ]);
  return { pid, dns, http };
}

/** The machine's speed drifts, so each turn is compared with its neighbor. The first turns warm up. */
async function compare(run: Run, title: string, hosts: readonly Host[], costOf: (host: Host) => Promise<number>) {
  const pairs: number[][] = [];
  for (let turn = run.quick ? turns - 1 : -4; turn < turns; turn++) {
    const pair = [0, 0];
    for (const at of turn % 2 === 0 ? [0, 1] : [1, 0]) pair[at] = await costOf(hosts[at]!);
    if (turn >= 0) pairs.push(pair);
  }
  run.record(`${title}: processor time without reports`, units.microseconds, median(pairs.map(([off]) => off!)));
  run.record(
    `${title}: with reports, as a multiple`,
    { ...units.times, digits: 3 },
    median(pairs.map(([off, on]) => on! / off!)),
  );
}

function queryFile({ cleanup }: Run, lines: readonly string[]): string {
  const file = join(temporaryDirectory(cleanup), 'queries');
  writeFileSync(file, `${lines.join('\n')}\n`);
  return file;
}

/** Resolves with the processor time of a query. */
async function askDns({ cleanup }: Run, { dns, pid }: Host, args: readonly string[]): Promise<number> {
  const before = processSeconds(pid);
  const output = await runTool('dnsperf', ['-s', '127.0.0.1', '-p', String(dns), '-c', '32', ...args], {
    timeoutMs: 120_000,
    cleanup,
  });
  return ((processSeconds(pid) - before) / Number(/Queries completed:\s+(\d+)/.exec(output)![1])) * 1e6;
}

const command = async ({ endpoints }: Core, line: string): Promise<string> =>
  (await runToEnd([endpoints, ...line.split(' ')])).stdout;
const revisionOf = async (core: Core): Promise<number> =>
  JSON.parse(await command(core, 'get x -w json')).header.revision;

async function measureFlood(run: Run, core: Core, host: Host): Promise<void> {
  const lines = Array.from({ length: run.quick ? 1_000 : floodNames }, (_, at) => `${nameOf(`r${at}`)} A`);
  const [revision, bytes] = [await revisionOf(core), residentBytes(host.pid, 'VmRSS')];
  await askDns(run, host, ['-d', queryFile(run, lines), '-n', '1']);
  run.record('a million random names: writes', units.count, (await revisionOf(core)) - revision);
  run.record(
    'a million random names: more resident',
    units.megabytes,
    (residentBytes(host.pid, 'VmRSS') - bytes) / 1e6,
  );
}

/** Each host sends 20 requests a second, and then one of two instances fails every second request. */
async function measureDelays(run: Run, core: Core): Promise<void> {
  let failsEvery = Infinity;
  for (const id of ['stable', 'canary']) {
    let count = 0;
    const server = createServer((_, response) =>
      response.writeHead(id === 'canary' && ++count % failsEvery === 0 ? 500 : 200).end(),
    );
    await nextEvent(server.listen(0, '127.0.0.1'), 'listening');
    run.cleanup.teardown(() => server.close().closeAllConnections());
    await core.register('shop', id, { address: '127.0.0.1', port: (server.address() as AddressInfo).port });
  }
  const hosts: Host[] = [];
  for (let index = 0; index < failingHosts; index++) hosts.push(await startHost(run, core, `h${index}`));
  const headers = { host: nameOf('shop') };
  const load = setInterval(() => {
    for (const { http } of hosts)
      get({ host: '127.0.0.1', port: http, headers }, (it) => it.resume()).on('error', () => {});
  }, 50);
  const timed = async (title: string, line: string, pattern: RegExp, sinceMs: number): Promise<void> => {
    await eventually(title, async () => pattern.test(await command(core, line)));
    run.record(title, units.seconds, (performance.now() - sinceMs) / 1000);
  };
  try {
    await timed('new callers to service callers', 'service callers shop', /(\nh\d .*){4}/, performance.now());
    failsEvery = 2;
    const [failedMs, revision] = [performance.now(), await revisionOf(core)];
    await timed('failing instance to explain', 'explain shop', /sees? errors/, failedMs);
    await timed('failing instance to history', 'service history shop', / errors /, failedMs);
    await new Promise((resolve) => setTimeout(resolve, run.quick ? 0 : failedMs + 60_000 - performance.now()));
    run.record(
      'writes of four hosts and the journal in its first minute',
      units.count,
      (await revisionOf(core)) - revision,
    );
  } finally {
    clearInterval(load);
  }
  for (const { pid } of hosts) process.kill(pid, 'SIGTERM');
}
