// The whole path with real programs: nginx instances, registered by an agent, reached with curl and
// node:http through the proxy while instances are killed, frozen, removed and added.

import { rename, writeFile } from 'node:fs/promises';
import { type IncomingMessage, request } from 'node:http';
import { join } from 'node:path';
import { eventually } from '../../harness/eventually.ts';
import { freePorts } from '../../harness/free-ports.ts';
import { nextEvent } from '../../harness/next-event.ts';
import {
  execute,
  memoryDirectory,
  type Running,
  type Scope,
  serverArgs,
  spawnProgram,
  startRollcall,
} from '../../harness/rollcall.ts';
import { withTools } from '../../harness/tools.ts';
import { countOf } from '../routes/registry.ts';
import { web } from './port.ts';

/** An nginx that answers with its port. */
async function startNginx(t: Scope, directory: string, port: number): Promise<Running> {
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'];
  const temporary = paths.map((name) => `${name}_temp_path ${directory}/${name}-${port};`).join(' ');
  const file = join(directory, `${port}.conf`);
  await writeFile(
    file,
    `daemon off; master_process off; pid ${directory}/${port}.pid; error_log stderr crit; events {}
     http { access_log off; ${temporary} server { listen 127.0.0.1:${port}; location / { return 200 "${port}"; } } }`,
  );
  return spawnProgram(t, ['nginx', '-c', file]);
}

/** The body, or a text that says what went wrong. */
async function get(proxyPort: number): Promise<string> {
  const sent = request({ host: '127.0.0.1', port: proxyPort, agent: false, headers: { host: web } });
  sent.end();
  const [response] = (await nextEvent(sent, 'response')) as [IncomingMessage];
  let text = response.statusCode === 200 ? '' : `status ${response.statusCode}: `;
  for await (const chunk of response) text += chunk;
  return text;
}

withTools('nginx', 'curl')('no request fails while instances of a service come and go', async (t) => {
  const directory = memoryDirectory(t);
  const [client, peer, agentPort, etcdPort, proxyPort, a, b, c, d] = (await freePorts(9)) as [
    number,
    number,
    number,
    number,
    number,
    number,
    number,
    number,
    number,
  ];
  const [, , frozen, killed] = await Promise.all([d, c, b, a].map((port) => startNginx(t, directory, port)));
  await startRollcall(t, serverArgs(join(directory, 'data'), { client, peer }));
  const endpoints = `--endpoints=http://127.0.0.1:${client}`;
  const definitions = join(directory, 'services');
  const register = async (...ports: readonly number[]): Promise<void> => {
    const services = ports.map((port) => ({
      service: 'web',
      id: `web-${port}`,
      address: '127.0.0.1',
      port,
      checks: [{ http: '/', interval: '1s', timeout: '1s', fall: 1 }],
    }));
    await writeFile(join(directory, 'next'), JSON.stringify({ services }));
    await rename(join(directory, 'next'), join(definitions, 'web.json'));
  };
  await execute('mkdir', [definitions]);
  await register(a, b, c);
  await startRollcall(t, ['agent', endpoints, `--config-dir=${definitions}`, `--http-addr=127.0.0.1:${agentPort}`]);
  const listen = [`--listen-addr=127.0.0.1:${etcdPort}`, `--http-listen=127.0.0.1:${proxyPort}`];
  await startRollcall(t, ['proxy', endpoints, ...listen]);

  const several = (count: number): Promise<string[]> =>
    Promise.all(Array.from({ length: count }, () => get(proxyPort)));
  const isSpreadOver = async (...ports: readonly number[]): Promise<boolean> => {
    const counts = countOf(await several(30 * ports.length));
    return (
      ports.every((port) => counts[port]! >= 27 && counts[port]! <= 33) && Object.keys(counts).length === ports.length
    );
  };
  await eventually('requests are spread evenly', () => isSpreadOver(a, b, c));

  const url = `http://${web}/`;
  const env = { http_proxy: `http://127.0.0.1:${proxyPort}` };
  t.regex((await execute('curl', ['-sS', url], { env })).stdout, /^\d+$/);
  t.regex((await execute('curl', ['-sS', '--proxytunnel', url], { env })).stdout, /^\d+$/);

  // From here on, every answer counts.
  const answers: string[] = [];
  let isOver = false;
  t.teardown(() => {
    isOver = true;
  });
  const load = Promise.all(
    Array.from({ length: 8 }, async () => {
      while (!isOver) answers.push(await get(proxyPort));
    }),
  );
  await killed!.end('SIGKILL');
  await eventually('the others serve', () => isSpreadOver(b, c));
  frozen!.kill('SIGSTOP');
  await eventually('the frozen instance is left out', () => isSpreadOver(c));
  await register(c, d);
  await eventually('a new instance takes its share', () => isSpreadOver(c, d));
  await register(d);
  await eventually('a removed instance gets no requests', () => isSpreadOver(d));
  isOver = true;
  await load;
  t.deepEqual(
    answers.filter((text) => !/^\d+$/.test(text)),
    [],
  );
  t.true(answers.length > 100);
});
