// Starts Envoy, Traefik, HAProxy and nginx in front of the service `web`, each with the configuration that the manual
// prints. Only addresses and paths differ, and Traefik has no TLS.

import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import { read } from '../../docs/project-files.ts';
import { eventually } from '../../harness/eventually.ts';
import { freePort } from '../../harness/free-ports.ts';
import { type Scope, spawnProgram, spawnRollcall, temporaryDirectory } from '../../harness/rollcall.ts';
import { startEnvoy } from './envoy.ts';
import { httpClient, type TestClient } from './http-instance.ts';
import type { XdsSite } from './xds-site.ts';

/** The code block of a page that has this line. */
export function blockOf(page: string, line: string): string {
  const blocks = Array.from(read(`docs/${page}.md`).matchAll(/^```\w+\n(.*?)^```/gms), ([, body]) => body!);
  const block = blocks.find((body) => body.split('\n').includes(line));
  if (block === undefined) throw new Error(`${page} has no block with the line ${line}`);
  return block;
}

function saved(directory: string, name: string, text: string): string {
  writeFileSync(join(directory, name), text, { mode: 0o755 });
  return join(directory, name);
}

const clientAt = (t: Scope, port: number): TestClient => httpClient(t, () => ({ host: '127.0.0.1', port }));

export async function behindEnvoy(t: Scope, site: XdsSite, token?: string): Promise<TestClient> {
  const yaml = blockOf('guides/envoy', '# envoy.yaml')
    .replace(/\b(8502|10000)\b/g, (port) => (port === '8502' ? String(site.xdsPort) : '0'))
    .replace(/# (initial_metadata.*)SECRET/, token === undefined ? '$&' : `$1${token}`);
  return clientAt(t, await (await startEnvoy(t, yaml)).portOf('http'));
}

/** `service` takes the place of `web`. */
export async function behindTraefik(
  t: Scope,
  site: XdsSite,
  { service = 'web', token }: { service?: string; token?: string } = {},
): Promise<TestClient> {
  const [directory, port] = [temporaryDirectory(t), await freePort()];
  const page = 'guides/traefik';
  const routers = blockOf(page, '# /etc/traefik/routers.yaml').replace('web@http', `${service}@http`);
  saved(directory, 'routers.yaml', routers);
  const headers =
    token === undefined ? '' : /`(headers: .*?)`/.exec(read(`docs/${page}.md`))![1]!.replace('SECRET', token);
  const { global, providers } = parse(
    `${blockOf(page, '# /etc/traefik/traefik.yaml')}    ${headers}`
      .replaceAll('/etc/traefik', directory)
      .replace('http://127.0.0.1:8500', site.api)
      .replace('service=web', `service=${service}`),
  );
  const config = JSON.stringify({ global, providers, entryPoints: { http: { address: `127.0.0.1:${port}` } } });
  spawnProgram(t, ['traefik', `--configFile=${saved(directory, 'traefik.yaml', config)}`]);
  return clientAt(t, port);
}

export async function behindHaproxy(t: Scope, dnsPort: number): Promise<TestClient> {
  const port = await freePort();
  const config = `defaults
    mode http
    timeout connect 1m
    timeout client 10m
    timeout server 10m
frontend www
    bind 127.0.0.1:${port}
    default_backend web
${blockOf('reference/other-resolvers', 'backend web').replace(':8600', `:${dnsPort}`)}`;
  spawnProgram(t, ['haproxy', '-db', '-f', saved(temporaryDirectory(t), 'haproxy.cfg', config)]);
  return clientAt(t, port);
}

export async function behindNginx(t: Scope, site: XdsSite, env: Record<string, string> = {}): Promise<TestClient> {
  const [directory, port] = [temporaryDirectory(t), await freePort()];
  const page = 'guides/nginx';
  const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((it) => `${it}_temp_path ${directory};`);
  const http = `http { access_log off; ${temporary.join(' ')} include ${directory}/*.conf; }`;
  const main = saved(directory, 'main', `daemon off; pid ${directory}/pid; events {} ${http}`);
  const nginx = ['nginx', '-e', 'stderr', '-c', main];
  const server = spawnProgram(t, nginx);
  // SIGKILL would leave its workers.
  t.teardown(async () => void (await server.end('SIGTERM')));
  const script = blockOf(page, '# /usr/local/sbin/nginx-upstream')
    .replace('/etc/nginx/conf.d', directory)
    .replace(/^nginx /gm, `${nginx.join(' ')} `);
  saved(directory, 'nginx-upstream', script);
  await eventually('the start of nginx', () => existsSync(join(directory, 'pid')));
  saved(directory, 'www.conf', blockOf(page, '# /etc/nginx/conf.d/www.conf').replace(' 80;', ` 127.0.0.1:${port};`));
  const [, line] = /^ExecStart=rollcall (.*)/m.exec(blockOf(page, '[Service]'))!;
  const words = line!.replaceAll('%i', 'web').replace('/usr/local/sbin', directory).split(' ');
  spawnRollcall(t, words, { CONSUL_HTTP_ADDR: site.api, ...env });
  return clientAt(t, port);
}
