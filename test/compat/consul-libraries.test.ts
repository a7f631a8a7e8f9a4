// Runs the applications in libraries/, which use the usual client of Consul in four languages, and stops one of two
// instances while clients send slow orders. Orders are POSTs, which the proxy cannot retry to hide a loss.

import { cpSync } from 'node:fs';
import { createServer, request } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ExecutionContext } from 'ava';
import { shellWord } from '../../common/shell-word.ts';
import { root } from '../docs/project-files.ts';
import { dnsClient } from '../harness/dns-client.ts';
import { eventually, Hopeless } from '../harness/eventually.ts';
import { freePorts } from '../harness/free-ports.ts';
import { inTime, nextEvent } from '../harness/next-event.ts';
import { execute, memoryDirectory, spawnProgram, startRollcall, temporaryDirectory } from '../harness/rollcall.ts';
import { withTools } from '../harness/tools.ts';
import { type Example, examples, offlinePackages } from './library-packages.ts';

const shopName = 'shop.service.rollcall.internal';
/** The default of `--dns-ttl`, on which the examples rely. */
const dnsTtlMs = 5_000;
/** Longer than the second by which the examples outwait the TTL, so requests are open when the port closes. */
const priceDelayMs = 3_000;
const roundPauseMs = 250;
const roundsMax = 240;
/** A build or a JVM is slow beside other tests. */
const slowMs = 300_000;

function copyOfExamples(t: ExecutionContext): string {
  const directory = temporaryDirectory(t);
  cpSync(join(root, 'test/compat/libraries'), directory, { recursive: true });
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

/** Builds the application. Returns a function that starts an instance. */
async function install(t: ExecutionContext, example: Example, agentPort: number) {
  const enter = `cd ${shellWord(join(copyOfExamples(t), example.name))}`;
  const script = `${enter}; ${example.build}`;
  const built = await execute('bash', ['-ec', script], { env: await offlinePackages(example), timeoutMs: slowMs });
  if (built.code !== 0) throw new Error(`${script}\n${built.stdout}${built.stderr}`);
  const env = {
    CONSUL_HTTP_ADDR: `127.0.0.1:${agentPort}`,
    SPRING_CLOUD_CONSUL_HOST: '127.0.0.1',
    SPRING_CLOUD_CONSUL_PORT: `${agentPort}`,
  };
  return (port: number) =>
    spawnProgram(t, ['bash', '-ec', `${enter}; exec ${example.start}`], { ...env, PORT: `${port}` });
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
