// Programs that people point at a Consul agent follow the services of ours: Prometheus, Traefik,
// consul-template and fabio. Each is started as its users start it.

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import { type ConsulAgent, startConsulAgent } from '../harness/consul-agent.ts';
import { eventually } from '../harness/eventually.ts';
import { freePort, freePorts } from '../harness/free-ports.ts';
import { withConsulPrometheus } from '../harness/prometheus.ts';
import { type Running, spawnProgram, temporaryDirectory } from '../harness/rollcall.ts';
import { missingTools, testUnless } from '../harness/tools.ts';

/** The addresses to which a program would send work for the service `web`. */
type Followed = () => Promise<readonly string[]>;

function file(t: ExecutionContext, name: string, text: string): string {
  const path = join(temporaryDirectory(t), name);
  writeFileSync(path, text);
  return path;
}

async function json<T>(url: string): Promise<T> {
  return (await (await fetch(url)).json()) as T;
}

/** Registers, reports and deregisters, and expects the program to follow each step. */
async function expectToFollow(agent: ConsulAgent, { output }: Running, followed: Followed): Promise<void> {
  const follows = (...wanted: readonly string[]) => {
    let last: readonly string[] = [];
    return eventually(
      () => `followed ${wanted.join(', ') || 'nothing'}, not ${last}:\n${output()}`,
      async () => {
        last = [...(await followed())].sort();
        return last.join() === wanted.join();
      },
    );
  };
  const register = (id: string, port: number, status: string) =>
    agent.put('agent/service/register', {
      Name: 'web',
      ID: id,
      Port: port,
      Tags: ['urlprefix-/web'],
      Check: { TTL: '10m', Status: status },
    });
  await register('web-1', 8001, 'passing');
  await follows('127.0.0.1:8001');
  await register('web-2', 8002, 'critical');
  await agent.put('agent/check/pass/service:web-2');
  await follows('127.0.0.1:8001', '127.0.0.1:8002');
  await agent.put('agent/check/fail/service:web-1');
  await follows('127.0.0.1:8002');
  await agent.restart();
  await agent.put('agent/check/pass/service:web-1');
  await follows('127.0.0.1:8001', '127.0.0.1:8002');
  await agent.put('agent/service/deregister/web-2');
  await follows('127.0.0.1:8001');
}

withConsulPrometheus('Prometheus finds its targets through consul_sd_configs', async (t) => {
  const agent = await startConsulAgent(t);
  const port = await freePort();
  const config = file(
    t,
    'prometheus.yml',
    `
scrape_configs:
  - job_name: web
    consul_sd_configs: [{ server: '${agent.address}', services: [web], refresh_interval: 1s }]
    relabel_configs: [{ source_labels: [__meta_consul_health], regex: passing, action: keep }]
`,
  );
  const storage = `--storage.tsdb.path=${temporaryDirectory(t)}`;
  const address = `127.0.0.1:${port}`;
  const argv = ['prometheus', `--config.file=${config}`, storage, `--web.listen-address=${address}`];
  interface Targets {
    readonly data: {
      readonly activeTargets: readonly { readonly discoveredLabels: { readonly __address__: string } }[];
    };
  }
  await expectToFollow(agent, spawnProgram(t, argv), async () => {
    const { data } = await json<Targets>(`http://${address}/api/v1/targets`);
    return data.activeTargets.map(({ discoveredLabels }) => discoveredLabels.__address__);
  });
  t.pass();
});

testUnless(missingTools('traefik'))('Traefik finds services in the catalog and routes in the keys', async (t) => {
  const agent = await startConsulAgent(t);
  const [port, entry] = await freePorts(2);
  const api = `http://127.0.0.1:${port}/api/http`;
  const config = file(
    t,
    'traefik.yml',
    `
api: { insecure: true }
global: { checkNewVersion: false, sendAnonymousUsage: false }
entryPoints: { traefik: { address: '127.0.0.1:${port}' }, web: { address: '127.0.0.1:${entry}' } }
providers:
  consulCatalog: { endpoint: { address: '${agent.address}' }, watch: true }
  consul: { endpoints: ['${agent.address}'] }
`,
  );
  const traefik = spawnProgram(t, ['traefik', `--configFile=${config}`]);
  await expectToFollow(agent, traefik, async () => {
    const { serverStatus = {} } = await json<{ serverStatus?: object }>(`${api}/services/web@consulcatalog`);
    return Object.keys(serverStatus).map((url) => new URL(url).host);
  });
  await agent.put('kv/traefik/http/routers/shop/service', 'web@consulcatalog');
  await agent.put('kv/traefik/http/routers/shop/rule', 'Path(`/shop`)');
  await eventually('the route from the keys', async () => {
    const { rule } = await json<{ rule?: string }>(`${api}/routers/shop@consul`);
    return rule === 'Path(`/shop`)';
  });
  t.pass();
});

testUnless(missingTools('consul-template'))('consul-template writes services and keys into files', async (t) => {
  const agent = await startConsulAgent(t);
  await agent.put('kv/shop/colour', 'green');
  await agent.put('kv/shop/size/small', '1');
  const template = file(
    t,
    'web.tpl',
    `{{ range service "web" }}{{ .Address }}:{{ .Port }} {{ end }}
{{ key "shop/colour" }}{{ range ls "shop" }} {{ .Key }}{{ end }}{{ range tree "shop" }} {{ .Key }}{{ end }}`,
  );
  const written = `${template}.out`;
  const argv = ['consul-template', '-consul-addr', agent.address, '-template', `${template}:${written}`];
  const lines = () => readFileSync(written, 'utf8').split('\n');
  await expectToFollow(agent, spawnProgram(t, argv), async () => lines()[0]!.split(' ').filter(Boolean));
  t.is(lines()[1], 'green colour colour size/small');
  await agent.put('kv/shop/colour', 'blue');
  await eventually('the new value', () => lines()[1] === 'blue colour colour size/small');
  t.pass();
});

testUnless(missingTools('fabio'))('fabio routes by tags, and registers itself', async (t) => {
  const agent = await startConsulAgent(t);
  const [proxy, ui] = await freePorts(2);
  const settings = { 'proxy.addr': proxy, 'ui.addr': ui };
  const addresses = Object.entries(settings).flatMap(([name, port]) => [`-${name}`, `127.0.0.1:${port}`]);
  const fabio = spawnProgram(t, ['fabio', '-registry.consul.addr', agent.address, ...addresses]);
  const destinations = async (): Promise<readonly string[]> => {
    const routes = await json<readonly { readonly dst: string }[]>(`http://127.0.0.1:${ui}/api/routes`);
    return routes.map(({ dst }) => new URL(dst).host);
  };
  const services = () => json<Record<string, unknown>>(`http://${agent.address}/v1/agent/services`);
  await eventually('fabio registers', async () => Object.keys(await services()).some((id) => id.startsWith('fabio')));
  await expectToFollow(agent, fabio, destinations);
  const route = 'route add manual /manual http://127.0.0.1:8003/';
  await agent.put('kv/fabio/config', route);
  await eventually('the route from the keys', async () => (await destinations()).length === 2);
  await agent.restart(async () => {
    await eventually('fabio misses the agent', () => fabio.output().includes('Error fetching health state'));
    t.deepEqual([...(await destinations())].sort(), ['127.0.0.1:8001', '127.0.0.1:8003']);
  });
  await fabio.end('SIGTERM');
  t.deepEqual(Object.keys(await services()), ['web-1']);
});
