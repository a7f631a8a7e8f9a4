// What each way to a service adds to one HTTP call of a program for Node.js, beside nginx as a proxy. The instances are
// three ports of another nginx.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Agent, type Dispatcher, request } from 'undici';
import { dispatcher } from '../../../sdk/sdk.ts';
import { eventually } from '../../harness/eventually.ts';
import { freePorts } from '../../harness/free-ports.ts';
import { spawnProgram, temporaryDirectory } from '../../harness/rollcall.ts';
import { exactProcessMs } from '../processor-time.ts';
import { missingOf, programOf } from '../products.ts';
import { startCore, startRole } from '../roles.ts';
import { median } from '../statistics.ts';
import { type Run, type Suite, units } from '../suite.ts';
import { nginxConfig } from './routes.ts';

const ways = ['nginx', "Rollcall's HTTP port", '`run --uses`', 'the SDK'] as const;
const callerCounts = [1, 16] as const;
const headers = { host: 'web.service.rollcall.internal' };
const titleOf = (way: string, callers: number): string => `${way}, ${callers === 1 ? 'one caller' : '16 callers'}`;

interface Way {
  readonly url: () => string;
  readonly dispatcher: Dispatcher;
  /** The processes that work for a call, besides the client and the instances. */
  readonly pids: readonly number[];
}

export const calls: Suite = {
  name: 'calls',
  title: 'one HTTP call from Node.js, by each way to a service',
  ceiling: false,
  isAlone: true,
  onlyWhenNamed: true,
  limitMs: 300_000,
  tools: ['nginx'],
  missing: () => missingOf('nginx'),
  tables: [
    {
      heading: ['processor time of one HTTP call', 'one caller', '16 callers'],
      rows: [
        ['to a fixed address', ...callerCounts.map((count) => titleOf('fixed address', count))],
        ...ways.map((way) => [`added by ${way}`, ...callerCounts.map((count) => titleOf(way, count))] as const),
      ],
    },
  ],
  async run(run: Run): Promise<void> {
    const { fixed, others, server } = await startWays(run);
    const [count, turns] = run.quick ? [50, 1] : [4_000, 7];
    for (const callers of callerCounts) {
      const costs = new Map<string, number[]>();
      // The first turn warms up.
      for (let turn = -1; turn < turns; turn++) {
        const base = await costOf(fixed, { server, callers, count });
        const note = (name: string, cost: number): unknown => turn >= 0 && costs.getOrInsert(name, []).push(cost);
        note('fixed address', base);
        for (const name of ways) note(name, (await costOf(others[name], { server, callers, count })) - base);
      }
      for (const [name, all] of costs) run.record(titleOf(name, callers), units.microseconds, median(all));
    }
  },
};

/** In microseconds of all processes. */
async function costOf(way: Way, { callers, count, server }: Record<'callers' | 'count' | 'server', number>) {
  const spentMs = (): number => [process.pid, server, ...way.pids].reduce((sum, pid) => sum + exactProcessMs(pid), 0);
  const before = spentMs();
  let left = count;
  const keepCalling = async (): Promise<void> => {
    while (left-- > 0) await call(way);
  };
  await Promise.all(Array.from({ length: callers }, keepCalling));
  return ((spentMs() - before) * 1_000) / count;
}

async function call({ dispatcher, url }: Way): Promise<true> {
  const answer = await (await request(url(), { dispatcher, headers })).body.text();
  if (answer.length !== 500) throw new Error(`${url()} answered: ${answer}`);
  return true;
}

async function startWays(
  run: Run,
): Promise<{ fixed: Way; others: Record<(typeof ways)[number], Way>; server: number }> {
  const { cleanup, product } = run;
  const [directory, [api, viaNginx, viaHost, ...ports], core] = [
    temporaryDirectory(cleanup),
    await freePorts(6),
    await startCore(run),
  ];
  const startNginx = (name: string, config: string): number => {
    writeFileSync(join(directory, name), nginxConfig(directory, name, config));
    return spawnProgram(cleanup, ['nginx', '-c', join(directory, name)]).pid;
  };
  const each = (word: string): string => ports.map((port) => `${word} 127.0.0.1:${port};`).join(' ');
  const server = startNginx('instances', `server { ${each('listen')} return 200 "${'x'.repeat(500)}"; }`);
  const nginx = startNginx(
    'relay',
    `upstream web { ${each('server')} keepalive 64; keepalive_requests 1000000; } server { listen 127.0.0.1:${viaNginx};
      location / { proxy_pass http://web; proxy_http_version 1.1; proxy_set_header Connection ""; } }`,
  );
  for (const port of ports) await core.register('web', `${port}`, { address: '127.0.0.1', port, protocol: 'http' });
  const listeners = [
    `--http-addr=127.0.0.1:${api}`,
    `--proxy-http-listen=127.0.0.1:${viaHost}`,
    '--proxy-listen-addr=127.0.0.1:0',
  ];
  const host = await startRole(run, [
    'host',
    core.endpoints,
    `--data-dir=${directory}/host`,
    '--dns=false',
    ...listeners,
  ]);
  const flags = [`--agent=127.0.0.1:${api}`, '--service=shop', '--port=0', '--drain=0s', '--uses=web'];
  const wrapper = spawnProgram(cleanup, [
    product.command,
    ...programOf(product),
    'run',
    ...flags,
    '--',
    'sh',
    '-c',
    'echo $WEB_URL; exec sleep 900',
  ]);
  cleanup.teardown(() => wrapper.end('SIGTERM'));
  await wrapper.waitFor('\n');
  const [plain, sdk] = [new Agent(), dispatcher({ agent: `127.0.0.1:${api}` })];
  cleanup.teardown(() => Promise.all([plain.destroy(), sdk.destroy()]));
  const at = (url: string, ...pids: number[]): Way => ({ url: () => url, dispatcher: plain, pids });
  const others = {
    nginx: at(`http://127.0.0.1:${viaNginx}/`, nginx),
    "Rollcall's HTTP port": at(`http://127.0.0.1:${viaHost}/`, host),
    '`run --uses`': at(`${wrapper.stdout.trim()}/`, wrapper.pid, host),
    'the SDK': { ...at('http://web/', host), dispatcher: sdk },
  };
  for (const way of Object.values(others)) await eventually(way.url(), () => call(way));
  let turn = 0;
  return { fixed: { ...at(''), url: () => `http://127.0.0.1:${ports[turn++ % 3]}/` }, others, server };
}
