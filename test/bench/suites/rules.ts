// Traffic rules at the HTTP port: how exact a split is, what it costs, and how `--balance least`
// treats a slow instance beside HAProxy's `leastconn`.

import { writeFileSync } from 'node:fs';
import { Agent, createServer, get, type IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { eventually } from '../../harness/eventually.ts';
import { freePort } from '../../harness/free-ports.ts';
import { nextEvent } from '../../harness/next-event.ts';
import { memoryDirectory, spawnProgram } from '../../harness/rollcall.ts';
import { listening } from '../../proxy/http/port.ts';
import { splitOf } from '../../proxy/routes/registry.ts';
import { changeInBackground } from '../background-changes.ts';
import { haproxy, missingOf } from '../products.ts';
import { type Core, startCore, startRole } from '../roles.ts';
import { median } from '../statistics.ts';
import { type Run, type Suite, units } from '../suite.ts';
import { runVaried } from '../varied-http.ts';
import { appRequests, haproxyConfig, services, startInstances } from './routes.ts';

const percent = { name: '%', digits: 2, of: 'server' } as const;
const ratio = { ...units.times, digits: 3 };
const clients = 30;

interface Site {
  readonly run: Run;
  readonly core: Core;
  readonly port: number;
  readonly pid: number;
}

export const rules: Suite = {
  name: 'rules',
  title: 'splits and --balance least at the HTTP port',
  ceiling: false,
  isAlone: true,
  onlyWhenNamed: true,
  limitMs: 600_000,
  missing: () => missingOf('nginx', 'haproxy', 'wrk'),
  async run(run: Run): Promise<void> {
    const [core, port] = [await startCore(run), await freePort()];
    const flags = [`--listen-addr=127.0.0.1:${await freePort()}`, `--http-listen=127.0.0.1:${port}`];
    const site = { run, core, port, pid: await startRole(run, ['proxy', core.endpoints, ...flags]) };
    await measureCost(site);
    await measureLeast(site);
    await measureSplit(site);
  },
};

/** One proxy gets the same load with and without a split in turns, while its registry changes. */
async function measureCost({ core, pid, port, run }: Site): Promise<void> {
  const ports = await startInstances(run);
  const register = (count: number): Promise<unknown> => {
    const at = Math.floor(count / services.length) % ports.length;
    const instance = { address: '127.0.0.1', port: ports[at], tags: [`build-${count}`, `v${at}`] };
    return core.register(services[count % services.length]!, `i${at}`, instance);
  };
  for (let count = 0; count < services.length * ports.length; count++) await register(count);
  const checkChanges = changeInBackground(run.cleanup, (count) => register(1_000 + count));
  const load = {
    url: `http://127.0.0.1:${port}`,
    pid,
    requests: appRequests(['GET']),
    connections: 50,
    responseBytesMin: 800,
  };
  const rateWith = async (record: object | undefined): Promise<number> => {
    for (const service of services) await core.setRules(service, record);
    return (await runVaried(run, load)).perSecond;
  };
  const pairs: (readonly [number, number])[] = [];
  for (let turn = 0; turn < (run.quick ? 1 : 5); turn++)
    pairs.push([await rateWith(undefined), await rateWith(splitOf({ v0: 5 }))]);
  run.record('GETs without rules', units.perSecond, median(pairs.map(([plain]) => plain)));
  run.record(
    'time for the same GETs with a split, as a multiple',
    ratio,
    median(pairs.map(([plain, split]) => plain / split)),
  );
  checkChanges();
}

async function measureLeast(site: Site): Promise<void> {
  const { core, run } = site;
  const ports = [
    await serve(site, 'uneven', 'slow', 100),
    await serve(site, 'uneven', 'fast', 10),
    await serve(site, 'uneven', 'fast', 10),
  ];
  await core.setRules('uneven', { balance: 'least' });
  const [port, file] = [await freePort(), join(memoryDirectory(run.cleanup), 'haproxy.conf')];
  writeFileSync(file, `${haproxyConfig(port, ports)} mode http\n balance leastconn\n`);
  spawnProgram(run.cleanup, [haproxy.command, ...haproxy.prefix, file]);
  await eventually('HAProxy answers', async () => (await ask(port, 'uneven')) !== 'failed');
  const [ours, theirs] = [await percentsAt(site, 'uneven'), await percentsAt({ ...site, port }, 'uneven')];
  if (ours.failed || theirs.failed) throw new Error('requests have failed');
  run.record('share of the slow instance, least', percent, ours.slow!);
  run.record("share of the slow instance, HAProxy's leastconn", percent, theirs.slow!);
  run.record('share of the slow instance, as a multiple', ratio, ours.slow! / theirs.slow!);
}

async function measureSplit(site: Site): Promise<void> {
  const { core, port, run } = site;
  await core.setRules('shop', splitOf({ canary: 5, green: 30 }));
  for (const tag of ['canary', 'canary', 'canary', 'green', 'blue', 'blue']) await serve(site, 'shop', tag);
  const real = await percentsAt(site, 'shop');
  const errors = Object.entries({ canary: 5, green: 30, blue: 65 }).map(([tag, wanted]) =>
    Math.abs((real[tag] ?? 0) - wanted),
  );
  run.record('largest error of a share, in points', percent, Math.max(...errors));

  const tagOf = (count: number): string => (count % 2 === 0 ? 'green' : 'blue');
  const flip = (count: number) => core.setRules('shop', splitOf({ [tagOf(count)]: 100, [tagOf(count + 1)]: 0 }));
  const ports = [await serve(site, 'pair', tagOf(0)), await serve(site, 'pair', tagOf(1))];
  const move = (count: number) => core.register('moving', 'one', { address: '127.0.0.1', port: ports[count % 2] });
  for (const [title, service, change] of [
    ['a split', 'shop', flip],
    ['a registration', 'moving', move],
  ] as const) {
    const delaysMs: number[] = [];
    for (let count = 0; count < 100; count++) {
      const beganMs = performance.now();
      await change(count);
      while ((await ask(port, service)) !== tagOf(count));
      delaysMs.push(performance.now() - beganMs);
    }
    run.record(`from ${title} to the first request that follows it, median`, units.tenthMs, median(delaysMs));
  }

  const checkChanges = changeInBackground(run.cleanup, flip);
  run.record('requests that fail while the split changes', percent, (await percentsAt(site, 'shop')).failed ?? 0);
  checkChanges();
}

/** Registers an instance that answers with its tag. */
async function serve({ core, run }: Site, service: string, tag: string, delayMs = 0): Promise<number> {
  const port = await listening(
    run.cleanup,
    createServer((_, response) => setTimeout(() => response.end(tag), delayMs)),
  );
  await core.register(service, `i${port}`, { address: '127.0.0.1', port, tags: [tag] });
  return port;
}

/** The percentage of 10,000 requests that got each answer. */
async function percentsAt({ port, run }: Site, service: string): Promise<Record<string, number>> {
  const [requests, agent] = [run.quick ? 500 : 10_000, new Agent({ keepAlive: true })];
  const percents: Record<string, number> = {};
  let left = requests;
  const client = async (): Promise<void> => {
    while (left-- > 0) {
      const answer = await ask(port, service, agent);
      percents[answer] = (percents[answer] ?? 0) + 100 / requests;
    }
  };
  await Promise.all(Array.from({ length: clients }, client));
  agent.destroy();
  return percents;
}

/** Sends a POST, so that no retry hides a failure. */
async function ask(port: number, service: string, agent?: Agent): Promise<string> {
  const headers = { host: `${service}.service.rollcall.internal` };
  const [response] = (await nextEvent(
    get({ host: '127.0.0.1', port, method: 'POST', headers, agent }),
    'response',
  )) as [IncomingMessage];
  const body = await text(response);
  return response.statusCode === 200 ? body : 'failed';
}
