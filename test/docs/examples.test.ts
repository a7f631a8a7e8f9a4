// Runs the applications of docs/examples with the commands of docs/guides/applications.md, and stops one of two
// instances while clients send slow orders. Orders are POSTs, which the proxy cannot retry to hide a loss.

import { cpSync } from 'node:fs';
import { createServer, request } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import test, { type ExecutionContext } from 'ava';
import { shellWord } from '../../common/shell-word.ts';
import { dnsClient } from '../harness/dns-client.ts';
import { eventually, Hopeless } from '../harness/eventually.ts';
import { freePorts } from '../harness/free-ports.ts';
import { inTime, nextEvent } from '../harness/next-event.ts';
import { execute, memoryDirectory, spawnProgram, startRollcall, temporaryDirectory } from '../harness/rollcall.ts';
import { withTools } from '../harness/tools.ts';
import { runSteps, stepsOf } from './console-session.ts';
import { type Example, examples, offlinePackages } from './example-packages.ts';
import { read, root } from './project-files.ts';

const page = read('docs/guides/applications.md');
const shopName = 'shop.service.rollcall.internal';
/** The default of `--dns-ttl`, on which the examples rely. */
const dnsTtlMs = 5_000;
/** Longer than the second by which the examples outwait the TTL, so requests are open when the port closes. */
const priceDelayMs = 3_000;
const roundPauseMs = 250;
const roundsMax = 240;
/** A build or a JVM is slow beside other tests. */
const slowMs = 300_000;

function sectionOf(heading: string): string {
  const section = page.split(/^#+ /m).find((part) => part.startsWith(`${heading}\n`));
  if (section === undefined) throw new Error(`the guide has no section "${heading}"`);
  return section;
}

function copyOfExamples(t: ExecutionContext): string {
  const directory = temporaryDirectory(t);
  cpSync(join(root, 'docs/examples'), directory, { recursive: true });
  return directory;
}

async function startDev(t: ExecutionContext) {
  const names = ['client', 'peer', 'http', 'dns', 'proxy', 'services'] as const;
  const free = await freePorts(names.length);
  const flags = names.map((name, index) => `--${name}-port=${free[index]}`);
  await startRollcall(t, ['dev', `--data-dir=${memoryDirectory(t)}`, ...flags], { readyLines: 4 });
  return Object.fromEntries(names.map((name, index) => [name, free[index]])) as Record<(typeof names)[number], number>;
}

/** Registers a slow `prices`, and a second instance that is critical and must get no call. */
async function startPrices(t: ExecutionContext, agent: string, price: string): Promise<void> {
  const [port, closedPort] = await freePorts(2);
  const server = createServer((_, response) => void setTimeout(() => response.end(price), priceDelayMs));
  t.teardown(() => server.close().closeAllConnections());
  await nextEvent(server.listen(port, '127.0.0.1'), 'listening');
  const instances = [
    { ID: 'prices-up', Port: port },
    { ID: 'prices-down', Port: closedPort, Check: { TTL: '1h' } },
  ];
  for (const instance of instances) {
    const body = JSON.stringify({ Name: 'prices', ...instance });
    t.true((await fetch(`${agent}/v1/agent/service/register`, { method: 'PUT', body })).ok);
  }
}

/** Runs the section's commands but the last, which starts an instance. Returns a function that runs that one. */
async function install(t: ExecutionContext, example: Example, agentPort: number) {
  const commands = stepsOf(sectionOf(example.heading)).map(({ command }) => command);
  const enter = `cd ${shellWord(copyOfExamples(t))}; ${commands[0]}`;
  const script = [enter, ...commands.slice(1, -1)].join('\n');
  const built = await execute('bash', ['-ec', script], { env: await offlinePackages(example), timeoutMs: slowMs });
  if (built.code !== 0) throw new Error(`${script}\n${built.stdout}${built.stderr}`);
  const [, start] = /^PORT=9001 (.*) &$/.exec(commands.at(-1)!)!;
  const env = {
    CONSUL_HTTP_ADDR: `127.0.0.1:${agentPort}`,
    SPRING_CLOUD_CONSUL_HOST: '127.0.0.1',
    SPRING_CLOUD_CONSUL_PORT: `${agentPort}`,
  };
  return (port: number) => spawnProgram(t, ['bash', '-ec', `${enter}; exec ${start}`], { ...env, PORT: `${port}` });
}

/** Uses a new connection. Resolves with the status and the body, or with the error. */
function order(host: string, port: number): Promise<string> {
  return new Promise((resolve) => {
    request({ host, port, method: 'POST', path: '/orders', headers: { host: shopName }, agent: false }, (response) => {
      resolve(text(response).then((body) => `${response.statusCode} ${body.trim()}`, String));
    })
      .on('error', (error) => resolve(String(error)))
      .end();
  });
}

/** Node.js ignores the addresses that come with SRV records, and an instance may leave before the second question. */
async function addressesInDns(dnsPort: number): Promise<{ host: string; port: number }[]> {
  const dns = dnsClient(dnsPort);
  const found = (await dns.resolveSrv(shopName)).map(async ({ name, port }) => {
    try {
      return (await dns.resolve4(name)).map((host) => ({ host, port }));
    } catch (error) {
      if ((await dns.resolveSrv(shopName)).some((record) => record.name === name)) throw error;
      return [];
    }
  });
  return (await Promise.all(found)).flat();
}

/** In each round, orders through the proxy, and directly at every address that a DNS cache could still have. */
function startOrders(t: ExecutionContext, ports: { dns: number; services: number }) {
  const proxied: Promise<string>[] = [];
  const direct: Promise<string>[] = [];
  /** Direct orders at an address that DNS no longer returned. */
  const stale: Promise<string>[] = [];
  const cache = new Map<number, { host: string; askedMs: number }>();
  let isOver = false;
  const sending = (async () => {
    for (let round = 0; round < roundsMax && !isOver; round++) {
      const nowMs = performance.now();
      for (const { host, port } of await addressesInDns(ports.dns)) cache.set(port, { host, askedMs: nowMs });
      for (const [port, { host, askedMs }] of cache) {
        if (performance.now() - askedMs < dnsTtlMs) (askedMs === nowMs ? direct : stale).push(order(host, port));
      }
      proxied.push(order('127.0.0.1', ports.services));
      await sleep(roundPauseMs);
    }
  })();
  const stop = (): Promise<void> => {
    isOver = true;
    return sending;
  };
  t.teardown(stop);
  const finish = async () => {
    await stop();
    const distinct = async (answers: Promise<string>[]) => [...new Set(await Promise.all(answers))].sort();
    return { proxied: await distinct(proxied), direct: await distinct(direct), stale: await distinct(stale) };
  };
  return { finish };
}

for (const example of examples) {
  const { heading, programs } = example;

  test(`${heading}: the code in the guide is in the file that the text before it links to`, (t) => {
    const shown = /\]\(\.\.\/(examples\/[^)]+)\).*?^```(?!console)\w+\n(.*?)^```/gms;
    const excerpts = [...sectionOf(heading).matchAll(shown)];
    const unindented = (code: string): string => code.replace(/^[ \t]+/gm, '');

    t.true(excerpts.length > 0);
    t.is(excerpts.length, sectionOf(heading).match(/^```(?!console)\w+/gm)!.length);
    for (const [, path, code] of excerpts) {
      const file = unindented(read(`docs/${path}`));
      for (const part of unindented(code!).split('…\n')) t.true(file.includes(`\n${part}`), `${path} lacks:\n${part}`);
    }
  });

  withTools(...programs).serial(`${heading}: the example calls prices, and loses no order when it stops`, async (t) => {
    t.timeout(2 * slowMs);
    const ports = await startDev(t);
    const agent = `http://127.0.0.1:${ports.http}`;
    const price = `${ports.http}.99`;
    await startPrices(t, agent, price);
    const start = await install(t, example, ports.http);
    const [leavingPort, stayingPort] = (await freePorts(2)) as [number, number];
    const [leaving, staying] = [start(leavingPort), start(stayingPort)];
    const sold = (port: number): string => `200 shop-${port} sold one item for ${price}`;
    const both = [sold(leavingPort), sold(stayingPort)].sort();
    const registered = async (): Promise<string[]> => {
      const checks = (await (await fetch(`${agent}/v1/health/checks/shop`)).json()) as Record<string, string>[];
      return checks.map(({ ServiceID, Status, Type }) => `${ServiceID} ${Type} ${Status}`);
    };
    await eventually(
      'both instances are in DNS',
      async () => {
        if ([leaving, staying].some(({ child }) => child.exitCode !== null)) throw new Hopeless('an instance ended');
        return (await addressesInDns(ports.dns)).length === 2;
      },
      slowMs,
    );
    // A JVM answers its first request slowly, and orders would pile up meanwhile.
    t.deepEqual((await Promise.all([leavingPort, stayingPort].map((port) => order('127.0.0.1', port)))).sort(), both);

    const orders = startOrders(t, ports);
    await eventually('the proxy uses the instance', async () => {
      const answers = await Promise.all([1, 2].map(() => order('127.0.0.1', ports.services)));
      return answers.includes(sold(leavingPort));
    });
    const exit = await leaving.end('SIGTERM');
    const answers = await inTime('the answers to all orders', orders.finish());

    t.deepEqual(answers, { proxied: both, direct: both, stale: [sold(leavingPort)] });
    t.deepEqual(exit, { code: 0, signal: null });
    t.deepEqual(await registered(), [`shop-${stayingPort} http passing`]);
    t.deepEqual(await addressesInDns(ports.dns), [{ host: '127.0.0.1', port: stayingPort }]);
  });
}

withTools('npm', 'curl', 'script').serial('the guide to applications prints what it shows', async (t) => {
  t.timeout(slowMs);
  const documented = [2379, 2380, 8500, 8600, 23790, 8080, 9000, 9001];
  const free = await freePorts(documented.length);
  const port = (number: number): string => String(free[documented.indexOf(number)] ?? number);
  const [node] = examples;
  const headings = ['1. Start Rollcall and a service to call', node!.heading, 'Check the result'];
  const sections = headings.map(sectionOf).join('');
  const steps = stepsOf(sections.replace(/\b\d{4,5}\b/g, (number) => port(Number(number))));
  const env = {
    ...(await offlinePackages(node!)),
    ROLLCALL_DEV_CLIENT_PORT: port(2379),
    ROLLCALL_DEV_PEER_PORT: port(2380),
    ROLLCALL_DEV_HTTP_PORT: port(8500),
    ROLLCALL_DEV_DNS_PORT: port(8600),
    ROLLCALL_DEV_PROXY_PORT: port(23790),
    ROLLCALL_ENDPOINTS: `127.0.0.1:${port(2379)}`,
    CONSUL_HTTP_ADDR: `127.0.0.1:${port(8500)}`,
    http_proxy: '',
  };

  await runSteps(t, [{ command: `cd ${shellWord(copyOfExamples(t))}`, output: '' }, ...steps], { env });

  const others = examples.slice(1).flatMap(({ heading }) => stepsOf(sectionOf(heading)));
  t.is(steps.length + others.length, stepsOf(page).length, 'every command of the guide runs in this file');
});
