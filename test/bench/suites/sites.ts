// Failover between two datacenters that are 100 ms apart, as a DNS client sees it, and what remote
// names and policies cost the responder. The rates take turns in one process, so that they differ
// only in what they are meant to.

import { Resolver } from 'node:dns/promises';
import { writeFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { DeleteRangeRequest, PutRequest } from '../../../common/wire/api/generated/messages.ts';
import { methods } from '../../../common/wire/api/generated/service.ts';
import { eventually } from '../../harness/eventually.ts';
import { freePort } from '../../harness/free-ports.ts';
import { nextEvent } from '../../harness/next-event.ts';
import { temporaryDirectory } from '../../harness/rollcall.ts';
import { callTimeoutMs, openClient } from '../filling.ts';
import { missingOf, rollcall } from '../products.ts';
import { startRole } from '../roles.ts';
import { median, percentile } from '../statistics.ts';
import { type Run, type Suite, units } from '../suite.ts';
import { Target } from '../targets.ts';
import { runTool } from '../tool.ts';

const oneWayMs = 50;
/** Fewer than a host follows singly. */
const services = 150;
const failovers = 300;
const turns = 5;
const domain = 'rollcall.internal';

export const sites: Suite = {
  name: 'sites',
  title: `two datacenters, ${2 * oneWayMs} ms apart`,
  ceiling: false,
  isAlone: true,
  limitMs: 300_000,
  missing: () => missingOf('dnsperf'),
  async run(run: Run): Promise<void> {
    const [near, far] = [await startSite(run), await startSite(run)];
    for (let index = 0; index < services; index++) {
      await near.put(`services/s${index}/a`, { address: '10.1.0.1', port: 80, zone: 'a' });
      await near.put(`services/s${index}/b`, { address: '10.1.0.1', port: 81, zone: 'b' });
      await far.put(`services/s${index}/c`, { address: '10.2.0.1', port: 80 });
    }
    await near.put('routing/datacenters/dc2', { urls: [`127.0.0.1:${await distant(run, far.endpoint)}`] });
    const port = await freePort();
    await startRole(run, ['dns', `--endpoints=${near.endpoint}`, `--listen=127.0.0.1:${port}`, '--zone=a']);
    const resolver = new Resolver({ timeout: 5_000, tries: 1 });
    resolver.setServers([`127.0.0.1:${port}`]);
    const ask = async (name: string) => String(await resolver.resolve4(`${name}.${domain}`).catch(() => []));
    const names = Array.from({ length: services }, (_, index) => `s${index}.service`);
    await Promise.all(names.map((name) => eventually(name, async () => (await ask(`${name}.dc2`)) === '10.2.0.1')));
    const policy = { preferZone: true, failover: ['dc2'], failbackMs: 0 };

    const rates = { local: [] as number[], remote: [] as number[], policy: [] as number[] };
    for (let turn = 0; turn < (run.quick ? 1 : turns); turn++) {
      await near.remove('routing/policies/*');
      rates.local.push(await rate(run, port, names));
      rates.remote.push(
        await rate(
          run,
          port,
          names.map((name) => `${name}.dc2`),
        ),
      );
      await near.put('routing/policies/*', policy);
      rates.policy.push(await rate(run, port, names));
    }
    run.record('queries for local names', units.perSecond, median(rates.local));
    run.record('queries for names in the other datacenter', units.perSecond, median(rates.remote));
    run.record('queries for names with a policy', units.perSecond, median(rates.policy));

    const timesMs: number[] = [];
    for (let count = 0; count < (run.quick ? 10 : failovers); count++) {
      const name = `s${count % services}`;
      await near.remove(`services/${name}/b`);
      await near.put(`services/${name}/a`, { address: '10.1.0.1', port: 80, zone: 'a' });
      await eventually(`${name} is back`, async () => (await ask(`${name}.service`)) === '10.1.0.1');
      const begunMs = performance.now();
      const removed = near.remove(`services/${name}/a`);
      let answer = '10.1.0.1';
      while (answer === '10.1.0.1') answer = await ask(`${name}.service`);
      if (answer !== '10.2.0.1') throw new Error(`${name} was answered with "${answer}" during its failover`);
      timesMs.push(performance.now() - begunMs);
      await removed;
    }
    run.record('last local instance removed to remote answer, median', units.tenthMs, median(timesMs));
    run.record('last local instance removed to remote answer, p99', units.tenthMs, percentile(timesMs, 99));
  },
};

async function startSite({ cleanup }: Run) {
  const { first } = await Target.start(rollcall, 1, cleanup);
  const client = openClient(first.address, cleanup);
  const options = { timeoutMs: callTimeoutMs };
  const keyOf = (path: string): Buffer => Buffer.from(`/rollcall/${path}`);
  return {
    endpoint: first.endpoint,
    put: (path: string, value: object) =>
      client.unary(
        methods.put,
        PutRequest.create({ key: keyOf(path), value: Buffer.from(JSON.stringify(value)) }),
        options,
      ),
    remove: (path: string) =>
      client.unary(methods.deleteRange, DeleteRangeRequest.create({ key: keyOf(path) }), options),
  };
}

/** A port that leads to the endpoint, with a delay in each direction. */
async function distant({ cleanup }: Run, endpoint: string): Promise<number> {
  const relay = (from: Socket, to: Socket): void => {
    from.on('data', (chunk) => setTimeout(() => to.write(chunk), oneWayMs));
    from.on('error', () => {}).on('close', () => to.destroy());
  };
  const server = createServer({ noDelay: true }, (client) => {
    const core = connect({ host: '127.0.0.1', port: Number(new URL(endpoint).port), noDelay: true });
    relay(client, core);
    relay(core, client);
  }).listen(0, '127.0.0.1');
  cleanup.teardown(() => void server.close());
  await nextEvent(server, 'listening');
  return (server.address() as AddressInfo).port;
}

/** Throws unless every name was found. */
async function rate({ cleanup, quick }: Run, port: number, names: readonly string[]): Promise<number> {
  const file = join(temporaryDirectory(cleanup), 'queries');
  writeFileSync(file, names.map((name) => `${name}.${domain} A\n`).join(''));
  const args = ['-s', '127.0.0.1', '-p', port, '-d', file, '-l', quick ? 1 : 2, '-c', 32].map(String);
  const output = await runTool('dnsperf', args, { timeoutMs: 30_000, cleanup });
  if (!/NOERROR \d+ \(100\.00%\)/.test(output)) throw new Error(`some names were not found:\n${output}`);
  return Number(/Queries per second:\s+([\d.]+)/.exec(output)?.[1]);
}
