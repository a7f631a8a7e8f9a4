// How to start the client of each row in the table of docs/reference/clients.md.

import type { SrvRecord } from 'node:dns';
import { dispatcher } from '../../../sdk/sdk.ts';
import { dnsClient } from '../../harness/dns-client.ts';
import { missingTools } from '../../harness/installed.ts';
import { type Scope, spawnRollcall } from '../../harness/rollcall.ts';
import { behindEnvoy, behindHaproxy, behindNginx, behindTraefik } from './balancers.ts';
import { missingEnvoy } from './envoy.ts';
import { missingGrpcClient } from './grpc-clients.ts';
import { countingClient, httpClient, type TestClient, type TestInstance } from './http-instance.ts';
import type { GrpcLanguage } from './programs.ts';
import type { XdsSite } from './xds-site.ts';

export interface Surroundings {
  readonly site: XdsSite;
  /** The one that `flags` was given. */
  readonly port: number;
  readonly instances: readonly TestInstance[];
}

export interface TableClient {
  /** The test file that proves its row. */
  readonly file: 'own-clients' | 'balancers' | 'every-client';
  readonly missing?: string | undefined;
  readonly speaksGrpc?: true;
  /** Drains know this client, and warn that they cannot see its requests. */
  readonly isWarnedOf?: true;
  /** What the host needs for this client, given a free port. */
  flags?(port: number): string[];
  start(t: Scope, surroundings: Surroundings): TestClient | Promise<TestClient>;
}

const name = 'web.service.rollcall.internal';
export const withDns = (port: number): string[] => ['--dns=true', `--dns-listen=127.0.0.1:${port}`];

const grpc = (language: GrpcLanguage, file: TableClient['file']): TableClient => ({
  file,
  missing: missingGrpcClient(language),
  speaksGrpc: true,
  start: (_, { site }) => site.dial(language, 'web'),
});

/** RFC 2782, for records of one priority. */
function byWeight(records: readonly SrvRecord[]): SrvRecord {
  let point = Math.random() * records.reduce((sum, { weight }) => sum + weight, 0);
  return records.find(({ weight }) => {
    point -= weight;
    return point < 0;
  })!;
}

/** Runs a command that only prints its variables, as the service `shop`. Resolves with the ports by their prefixes. */
export async function portsOfUses(t: Scope, flags: readonly string[], uses: readonly string[]) {
  const own = ['--service=shop', '--port=0', '--drain=0s', ...uses.map((each) => `--uses=${each}`)];
  const run = spawnRollcall(t, ['run', ...flags, ...own, '--', 'sh', '-c', 'env; echo started; exec sleep 900']);
  t.teardown(async () => void (await run.end('SIGTERM')));
  await run.waitFor('started');
  return Object.fromEntries(run.stdout.matchAll(/^(\w+)_PORT=(\d+)$/gm).map(([, name, port]) => [name, Number(port)]));
}

export const tableClients: Readonly<Record<string, TableClient>> = {
  'a program under `run --uses`': {
    file: 'own-clients',
    async start(t, { site }) {
      const { WEB: port } = await portsOfUses(t, [`--agent=${site.api}`], ['web']);
      return httpClient(t, () => ({ host: '127.0.0.1', port }));
    },
  },
  'the SDK': {
    file: 'own-clients',
    start(t, { site }) {
      const options = { method: 'POST', dispatcher: dispatcher({ agent: site.api, onProblem: () => {} }) };
      t.teardown(() => options.dispatcher.destroy());
      return countingClient(t, async (delayMs) => (await fetch(`http://web/${delayMs}`, options)).text());
    },
  },
  'our proxy': {
    file: 'own-clients',
    flags: (port) => [`--proxy-http-listen=127.0.0.1:${port}`],
    start: (t, { port }) => httpClient(t, () => ({ host: '127.0.0.1', port }), name),
  },
  'DNS, by SRV weights': {
    file: 'own-clients',
    flags: withDns,
    start: (t, { port }) =>
      httpClient(t, async () => {
        const record = byWeight(await dnsClient(port).resolveSrv(name));
        return { host: (await dnsClient(port).resolve4(record.name))[0]!, port: record.port };
      }),
  },
  'DNS, first A record': {
    file: 'own-clients',
    flags: withDns,
    start: (t, { instances, port }) =>
      httpClient(t, async () => {
        const [first] = await dnsClient(port).resolve4(name);
        return instances.find(({ host }) => host === first)!;
      }),
  },
  'gRPC for Go': grpc('go', 'every-client'),
  'gRPC for Java': grpc('java', 'every-client'),
  'gRPC for Python': grpc('python', 'every-client'),
  'gRPC for Node.js': grpc('node', 'own-clients'),
  Envoy: { file: 'every-client', missing: missingEnvoy(), start: (t, { site }) => behindEnvoy(t, site) },
  Traefik: {
    file: 'balancers',
    missing: missingTools('traefik'),
    isWarnedOf: true,
    start: (t, { site }) => behindTraefik(t, site),
  },
  HAProxy: {
    file: 'balancers',
    missing: missingTools('haproxy'),
    flags: withDns,
    start: (t, { port }) => behindHaproxy(t, port),
  },
  nginx: {
    file: 'balancers',
    missing: missingTools('nginx', 'jq'),
    isWarnedOf: true,
    start: (t, { site }) => behindNginx(t, site),
  },
};
