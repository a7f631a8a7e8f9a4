// The agent's HTTP API beside a real Consul server, which is an agent as well. Both keep their data
// on disk. Without Consul on PATH, Rollcall is compared with the figures of an earlier run.

import { Resolver } from 'node:dns/promises';
import { Agent, request } from 'node:http';
import { eventually } from '../../harness/eventually.ts';
import { freePorts } from '../../harness/free-ports.ts';
import { refuseOtherVersion } from '../../harness/open-source-versions.ts';
import { spawnProgram, startRollcall, temporaryDirectory } from '../../harness/rollcall.ts';
import { each } from '../filling.ts';
import { type LoadTime, runForRate, runLoad } from '../load.ts';
import { processSeconds, residentBytes } from '../processor-time.ts';
import { consul, versionOf } from '../products.ts';
import { PutClient } from '../put-client.ts';
import { median } from '../statistics.ts';
import { type Run, type Suite, type Unit, units } from '../suite.ts';
import { Target } from '../targets.ts';

const counts = { alone: 300, warming: 3_000, crowd: 2_000, answered: 100, reads: 40_000, blocked: 1_000, idle: 100 };
const quickCounts: typeof counts = {
  ...counts,
  alone: 20,
  warming: 20,
  crowd: 60,
  answered: 5,
  reads: 200,
  blocked: 50,
};
/** How many services change again and again while the agent warms up. */
const changing = 20;
const clients = 20;
const readers = 50;
/** The rate of reads differs by half from second to second on shared machines. */
const readSamples = 7;
const readTime: LoadTime = { warmingMs: 1_000, measuredMs: 3_000 };
const quickReadTime: LoadTime = { warmingMs: 100, measuredMs: 200 };
const instances = 10;
const settleMs = 5_000;

const rows = {
  first: ['registrations, one at a time, by an agent that has just started', units.perSecond],
  alone: ['registrations, one at a time', units.perSecond],
  crowd: [`registrations, ${clients} clients`, units.perSecond],
  cost: [`registrations, ${clients} clients: processor time of each`, units.microseconds],
  answered: ['registration to the first DNS answer, median', units.ms],
  reads: [`health/service, ${readers} connections`, units.perSecond],
  readCost: [`health/service, ${readers} connections: processor time of each`, units.microseconds],
  readsWhileBlocked: [`health/service, ${readers} connections, while ${counts.blocked} clients block`, units.perSecond],
  resident: [`resident with ${counts.idle} services`, units.megabytes],
} as const satisfies Record<string, readonly [string, Unit]>;

interface Parts {
  /** `127.0.0.1:PORT` of the HTTP API. */
  readonly api: string;
  readonly dnsPort: number;
  readonly domain: string;
  readonly agentPid: number;
  readonly pids: readonly number[];
}

export const agent: Suite = {
  name: 'agent',
  title: "Consul's HTTP API",
  ceiling: false,
  peer: consul,
  limitMs: 600_000,
  async run(run: Run): Promise<void> {
    if (run.product === consul && versionOf('consul') === undefined) {
      console.error('consul is not on PATH: its figures are those of earlier runs');
      for (const [row, figure] of Object.entries(recorded)) {
        const [title, unit] = rows[row as keyof typeof rows];
        run.record(title, unit, figure);
      }
      return;
    }
    const n = run.quick ? quickCounts : counts;
    const parts = await (run.product === consul ? startConsul(run) : startAgent(run));
    const client = new PutClient(parts.api, clients);
    run.cleanup.teardown(() => client.close());
    const register = (id: string, name = id, port = 8080) => put(client, { id, name, port });
    const spent = (): number => parts.pids.reduce((sum, pid) => sum + processSeconds(pid), 0);

    await each(0, n.idle, clients, (index) => register(`idle-${index}`));
    await each(0, instances, 1, (index) => register(`web-${index}`, 'web'));
    run.record(...rows.resident, (await settledBytes(parts.agentPid)) / 1e6);

    run.record(...rows.first, await rate(n.alone, 1, (index) => register(`first-${index}`)));
    // Node compiles what runs often; Consul was compiled before. Both get the same work.
    await each(0, n.warming, 1, (index) => register(`warm-${index % changing}`, 'warm', 8080 + index));
    run.record(...rows.alone, await rate(n.alone, 1, (index) => register(`alone-${index}`)));
    const before = spent();
    run.record(...rows.crowd, await rate(n.crowd, clients, (index) => register(`crowd-${index}`)));
    run.record(...rows.cost, ((spent() - before) / n.crowd) * 1e6);
    run.record(...rows.answered, await untilAnswered(n.answered, parts, register));

    const url = `http://${parts.api}`;
    run.record(...rows.reads, await readsPerSecond(run, url));
    const beforeReads = processSeconds(parts.agentPid);
    await runLoad(url, { ...reading, requests: n.reads }, run.cleanup);
    run.record(...rows.readCost, ((processSeconds(parts.agentPid) - beforeReads) / n.reads) * 1e6);
    await block(run, parts.api, n.blocked);
    run.record(...rows.readsWhileBlocked, await readsPerSecond(run, url));
  },
};

/**
 * Figures of Consul 1.14.5 on a machine with two cores. Only those that depend little on the
 * machine's disk and on what else it does.
 */
const recorded: Partial<Readonly<Record<keyof typeof rows, number>>> = {
  resident: 92,
  cost: 7283,
  answered: 2.5,
  readCost: 400,
};

export async function startConsul({ cleanup }: Run): Promise<Parts> {
  refuseOtherVersion('consul', 'consul');
  const [http, dns, server, lan, wan] = (await freePorts(5)) as [number, number, number, number, number];
  const ports = { http, dns, server, serf_lan: lan, serf_wan: wan, grpc: -1, grpc_tls: -1 };
  const { pid } = spawnProgram(cleanup, [
    'consul',
    'agent',
    '-server',
    '-bootstrap-expect=1',
    `-data-dir=${temporaryDirectory(cleanup)}`,
    '-bind=127.0.0.1',
    '-log-level=error',
    '-hcl=disable_update_check=true',
    '-hcl=limits{http_max_conns_per_client=10000}',
    ...Object.entries(ports).map(([name, port]) => `-hcl=ports{${name}=${port}}`),
  ]);
  const api = `127.0.0.1:${http}`;
  await eventually('Consul has a leader and knows itself', async () => {
    const nodes = await fetch(`http://${api}/v1/catalog/nodes`).then((response) => response.json());
    return Array.isArray(nodes) && nodes.length === 1;
  });
  return { api, dnsPort: dns, domain: 'service.consul', agentPid: pid, pids: [pid] };
}

async function startAgent({ product, cleanup }: Run): Promise<Parts> {
  const { first } = await Target.start(product, 1, cleanup);
  const [http, dns] = (await freePorts(2)) as [number, number];
  const api = `127.0.0.1:${http}`;
  const endpoints = `--endpoints=${first.endpoint}`;
  const dataDir = `--data-dir=${temporaryDirectory(cleanup)}`;
  const local = await startRollcall(cleanup, ['agent', endpoints, `--http-addr=${api}`, dataDir, '--log-level=error']);
  const responder = await startRollcall(cleanup, ['dns', endpoints, `--listen=127.0.0.1:${dns}`]);
  await eventually('the agent is registered', async () => (await fetch(`http://${api}/readyz`)).ok);
  const pids = [local.pid, responder.pid, first.pid];
  return { api, dnsPort: dns, domain: 'service.rollcall.internal', agentPid: local.pid, pids };
}

interface Registered {
  readonly id: string;
  readonly name: string;
  readonly port: number;
}

/** Registers a service with a check, as clients do. */
function put(client: PutClient, { id, name, port }: Registered): Promise<void> {
  const check = { TTL: '1h', Status: 'passing' };
  const service = { ID: id, Name: name, Port: port, Address: '10.0.0.1', Tags: ['v1'], Check: check };
  return client.put('/v1/agent/service/register', JSON.stringify(service));
}

async function rate(count: number, atATime: number, work: (index: number) => Promise<void>): Promise<number> {
  const begunMs = performance.now();
  await each(0, count, atATime, work);
  return (count / (performance.now() - begunMs)) * 1000;
}

/** From the start of the request, in milliseconds. */
async function untilAnswered(count: number, parts: Parts, register: (id: string) => Promise<void>): Promise<number> {
  const resolver = new Resolver({ timeout: 1_000, tries: 1 });
  resolver.setServers([`127.0.0.1:${parts.dnsPort}`]);
  const samples: number[] = [];
  await each(0, count, 1, async (index) => {
    const begunMs = performance.now();
    await register(`answered-${index}`);
    const name = `answered-${index}.${parts.domain}`;
    while ((await resolver.resolve4(name).catch(() => [])).length === 0);
    samples.push(performance.now() - begunMs);
  });
  return median(samples);
}

const reading = {
  path: '/v1/health/service/web?passing',
  connections: readers,
  headers: [],
  body: undefined,
  streams: 1,
  http1: true,
};

/** The median of several samples, after one that does not count. */
async function readsPerSecond({ quick, cleanup }: Run, url: string): Promise<number> {
  const time = quick ? quickReadTime : readTime;
  const samples: number[] = [];
  await each(0, 1 + readSamples, 1, async () => {
    samples.push(await runForRate(url, reading, time, cleanup));
  });
  return median(samples.slice(1));
}

/** Clients that wait for services that do not change. */
async function block({ cleanup }: Run, api: string, count: number): Promise<void> {
  const http = new Agent({ keepAlive: true });
  cleanup.teardown(() => http.destroy());
  await each(0, count, clients, async (index) => {
    const url = `http://${api}/v1/health/service/idle-${index % counts.idle}`;
    const known = await fetch(url);
    await known.arrayBuffer();
    const waiting = request(`${url}?index=${known.headers.get('x-consul-index')}&wait=10m`, { agent: http });
    waiting.once('error', () => {}).end();
  });
}

/** Memory after the garbage of the registrations is gone. */
export async function settledBytes(pid: number): Promise<number> {
  await new Promise((resolve) => setTimeout(resolve, settleMs));
  return residentBytes(pid);
}
