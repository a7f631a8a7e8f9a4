// Routes to services beside HAProxy and nginx, each with one thread, in front of the same nginx.
// Rollcall's registry changes meanwhile; the peers have a fixed configuration.

import { writeFileSync } from 'node:fs';
import { request } from 'node:http';
import { join } from 'node:path';
import { seededRandom } from '../../../common/runtime/random.ts';
import { eventually } from '../../harness/eventually.ts';
import { freePorts } from '../../harness/free-ports.ts';
import { memoryDirectory, spawnProgram } from '../../harness/rollcall.ts';
import { changeInBackground } from '../background-changes.ts';
import { runLoad } from '../load.ts';
import { numberedValue } from '../numbered.ts';
import { haproxy, limit, missingOf, nginx } from '../products.ts';
import { startCore, startRole } from '../roles.ts';
import { costOf, type Run, recordRate, type Suite, units } from '../suite.ts';
import { libraryHeaders, runVaried, type VariedRequest } from '../varied-http.ts';

export const services = Array.from({ length: 20 }, (_, index) => `web${index}`);
const instancesEach = 3;
const connections = 50;
const prepared = 2_000;
const postBytes = 500;
/** The instances answer each kind of resource with a body of this size. */
const resources = Object.entries({ users: 120, orders: 400, items: 900, search: 2_500 });
const bulkBytes = [500_000, 750_000, 1_000_000, 1_250_000, 1_500_000];

export const bulkRequests = bulkBytes.map((bytes) => ({
  method: 'GET',
  path: `/bulk-${bytes}`,
  headers: { Host: 'web' },
}));

const hostOf = (service: string): string => `${service}.service.rollcall.internal`;

interface Front {
  readonly instance: string;
  readonly url: string;
  readonly pid: number;
  readonly checkChanges: () => void;
}

export const tcpRoute: Suite = {
  name: 'tcp-route',
  title: 'a TCP route to an nginx',
  peer: haproxy,
  limit,
  ceiling: false,
  limitMs: 300_000,
  missing: () => missingOf('nginx', 'haproxy', 'wrk'),
  async run(run: Run): Promise<void> {
    const front = await start(run, 'tcp');
    const bulk = await runVaried(run, { ...front, requests: bulkRequests, connections: 10, responseBytesMin: 900_000 });
    const title = 'answers of 1 MB, 10 connections';
    run.record(title, units.megabytesPerSecond, bulk.bytesPerSecond / 1e6);
    run.record(costOf(title), units.microseconds, bulk.microseconds);
    const direct = await oneAtATime(run, front.instance);
    const routed = await oneAtATime(run, front.url);
    run.record('added to a request, one at a time, median', units.ms, routed.p50Ms - direct.p50Ms);
    run.record('added to a request, one at a time, p99', units.ms, routed.p99Ms - direct.p99Ms);
    front.checkChanges();
  },
};

export const httpRoute: Suite = {
  name: 'http-route',
  title: `an HTTP proxy for ${services.length} services, ${connections} connections`,
  peer: nginx,
  limit,
  ceiling: false,
  limitMs: 300_000,
  missing: () => missingOf('nginx', 'wrk'),
  async run(run: Run): Promise<void> {
    const front = await start(run, 'http');
    const load = { ...front, connections, responseBytesMin: 800 };
    const reads = await runVaried(run, { ...load, requests: appRequests(['GET']) });
    recordRate(run, 'GETs', reads);
    run.record('GETs, p99', units.ms, reads.p99Ms);
    const writes = await runVaried(run, { ...load, requests: appRequests(['POST', 'POST', 'PUT', 'PATCH']) });
    recordRate(run, `POSTs of ${postBytes} B`, writes);
    run.record(`POSTs of ${postBytes} B, p99`, units.ms, writes.p99Ms);
    front.checkChanges();
  },
};

/** Requests between the services of an application: the same ones for every product. */
export function appRequests(methods: readonly string[]): VariedRequest[] {
  const random = seededRandom(29);
  const pick = <T>(items: readonly T[]): T => items[random.below(items.length)]!;
  const text = (length: number): string => numberedValue(random.below(1e6), length).toString('hex', 0, length / 2);
  return Array.from({ length: prepared }, (_, index) => {
    const method = pick(methods);
    const path = `/${pick(resources)[0]}/${random.below(1e6)}${pick(['', '?fields=id,name', `?cursor=${text(16)}`])}`;
    const headers = {
      Host: hostOf(pick(services)),
      ...libraryHeaders(index),
      ...pick([{}, { Authorization: `Bearer ${text(64)}` }, { Cookie: `session=${text(32)}; theme=dark` }]),
      ...pick([{}, { traceparent: `00-${text(32)}-${text(16)}-01` }]),
    };
    if (method === 'GET') return { method, path, headers };
    const body = `{"data":"${text(postBytes).slice('{"data":""}'.length)}"}`;
    return { method, path, headers: { ...headers, 'Content-Type': 'application/json' }, body };
  });
}

/** The first load warms everything up. */
async function oneAtATime({ quick, cleanup }: Run, url: string) {
  const requests = quick ? 300 : 5_000;
  const load = { path: '/users/1', requests, connections: 1, headers: [], body: undefined, streams: 1, http1: true };
  await runLoad(url, load, cleanup);
  return runLoad(url, load, cleanup);
}

/** Resolves with their ports. */
export async function startInstances({ cleanup }: Run): Promise<readonly number[]> {
  const directory = memoryDirectory(cleanup);
  const ports = await freePorts(instancesEach);
  for (const bytes of bulkBytes) writeFileSync(join(directory, `bulk-${bytes}`), Buffer.alloc(bytes, 'b'));
  writeFileSync(join(directory, 'instances.conf'), instancesConfig(directory, ports));
  spawnProgram(cleanup, ['nginx', '-c', join(directory, 'instances.conf')]);
  await eventually('the instances answer', () => answers(`http://127.0.0.1:${ports[0]}`));
  return ports;
}

/** Starts the instances and the product that leads to them. */
async function start(run: Run, protocol: 'tcp' | 'http'): Promise<Front> {
  const { product, cleanup } = run;
  const directory = memoryDirectory(cleanup);
  const instances = await startInstances(run);
  const [port, listen] = (await freePorts(2)) as [number, number];
  const configured = (name: string, text: string): string => {
    const file = join(directory, name);
    writeFileSync(file, text);
    return file;
  };
  const instance = `http://127.0.0.1:${instances[0]}`;
  let pid: number;
  let checkChanges = (): void => {};
  if (product === limit) pid = await startRole(run, ['relay', String(port), String(instances[0])]);
  else if (product.name === 'rollcall') {
    const core = await startCore(run);
    const register = (count: number): Promise<unknown> => {
      const index = Math.floor(count / services.length) % instancesEach;
      const value = { address: '127.0.0.1', port: instances[index], tags: [`build-${count}`] };
      return core.register(services[count % services.length]!, `i${index}`, value);
    };
    for (let count = 0; count < services.length * instancesEach; count++) await register(count);
    const lead = protocol === 'tcp' ? `--route=${port}=${services[0]}` : `--http-listen=127.0.0.1:${port}`;
    pid = await startRole(run, ['proxy', core.endpoints, `--listen-addr=127.0.0.1:${listen}`, lead]);
    checkChanges = changeInBackground(cleanup, (count) => register(1_000 + count));
  } else {
    const text = product === haproxy ? haproxyConfig(port, instances) : proxyConfig(directory, port, instances);
    ({ pid } = spawnProgram(cleanup, [product.command, ...product.prefix, configured('route.conf', text)]));
  }
  const url = `http://127.0.0.1:${port}`;
  await eventually('the route leads to an instance', () => answers(url));
  return { instance, url, pid, checkChanges };
}

export function haproxyConfig(port: number, instances: readonly number[], host = '127.0.0.1'): string {
  const servers = instances.map((instance) => ` server i${instance} ${host}:${instance}\n`);
  return `global\n nbthread 1\ndefaults\n mode tcp\n timeout connect 5s\n timeout client 60s\n timeout server 60s
listen web\n bind 127.0.0.1:${port}\n${servers.join('')}`;
}

function instancesConfig(directory: string, ports: readonly number[]): string {
  const listens = ports.map((port) => `listen 127.0.0.1:${port};`);
  const locations = resources.map(([name, bytes]) => `location /${name}/ { return 200 "${'x'.repeat(bytes)}"; }`);
  const server = `server { ${listens.join(' ')} root ${directory}; sendfile on; default_type application/json;
    add_header X-Request-Id $http_x_request_id; add_header Cache-Control no-store; ${locations.join('\n')} }`;
  return nginxConfig(directory, 'instances', server);
}

function proxyConfig(directory: string, port: number, instances: readonly number[]): string {
  const servers = instances.map((instance) => `server 127.0.0.1:${instance};`).join(' ');
  const sites = services.map(
    (service) => `upstream ${service} { ${servers} keepalive 100; keepalive_requests 1000000; }
      server { listen 127.0.0.1:${port}; server_name ${hostOf(service)};
        location / { proxy_pass http://${service}; proxy_http_version 1.1; proxy_set_header Connection ""; } }`,
  );
  return nginxConfig(directory, 'route', `server_names_hash_bucket_size 128; ${sites.join('\n')}`);
}

export function nginxConfig(directory: string, name: string, server: string): string {
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'];
  const temporary = paths.map((path) => `${path}_temp_path ${directory}/${name}-${path};`).join(' ');
  return `daemon off; master_process off; pid ${directory}/${name}.pid; error_log stderr crit;
    events { worker_connections 4096; }
    http { access_log off; keepalive_requests 1000000; ${temporary} ${server} }`;
}

function answers(url: string): Promise<boolean> {
  return new Promise((resolve) => {
    const asked = request(`${url}/users/1`, { agent: false, headers: { host: hostOf(services[0]!) } }, (response) => {
      response.resume();
      resolve(response.statusCode === 200);
    });
    asked.on('error', () => resolve(false));
    asked.end();
  });
}
