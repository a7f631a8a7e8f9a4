// What one machine of a fleet pays for all units of Rollcall, beside a machine with a Consul client. Both run at the
// same time, have the same services with HTTP checks, and reach their servers over TLS.

import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { eventually } from '../../harness/eventually.ts';
import { type IsolatedMachine, missingIsolation } from '../../harness/isolated-machine.ts';
import { temporaryDirectory } from '../../harness/rollcall.ts';
import { GuardedWorld } from '../../intentions/guarded-world.ts';
import { rollcall } from '../../virtual/virtual-world.ts';
import { familySeconds, residentBytes } from '../processor-time.ts';
import { missingOf } from '../products.ts';
import { type Run, type Suite, type Unit, units } from '../suite.ts';
import { asUnit } from '../unit-commands.ts';

const counts = { settleMs: 30_000, idleMs: 60_000, restMs: 30_000, queries: 20_000, requests: 5_000 };
const quickCounts: typeof counts = { settleMs: 0, idleMs: 1_000, restMs: 0, queries: 500, requests: 100 };
const services = [0, 1, 2, 3, 4].map((at) => ({
  name: `s${at}`,
  port: 9000 + at,
  check: { http: `http://127.0.0.1:${9000 + at}/`, interval: '10s' },
}));
const msPerSecond: Unit = { name: 'ms/s', digits: 1, of: 'server' };

const ownUnits = ['`rollcall-host`', '`rollcall-guard`', '`rollcall-virtual`'] as const;
const [sum, peer] = ['all units of Rollcall', 'Consul client'];
const columns = {
  idle: 'idle memory',
  burst: 'memory directly after the burst',
  rested: 'memory 30 s later',
  time: 'idle processor time',
} as const;

export const machine: Suite = {
  name: 'machine',
  title: 'the memory and the idle processor time of one machine',
  isAlone: true,
  ceiling: false,
  onlyWhenNamed: true,
  limitMs: 300_000,
  tools: ['consul'],
  tables: [
    {
      heading: ['process', ...Object.values(columns)],
      rows: [...ownUnits, sum, peer].map((row) => [row, ...Object.values(columns).map((it) => `${row}: ${it}`)]),
    },
  ],
  missing: () => missingIsolation('ss', 'curl') ?? missingOf('consul', 'dnsperf', 'h2load'),
  async run(run): Promise<void> {
    const n = run.quick ? quickCounts : counts;
    const world = await GuardedWorld.create(run.cleanup);
    const [ours, theirs] = [await startRollcall(run, world), await startConsul(run, world.machine)];
    const record = (column: string, unit: Unit, figureOf: (pid: number) => number): void => {
      const figures = ours.pids.map(figureOf);
      for (const [at, name] of ownUnits.entries()) run.record(`${name}: ${column}`, unit, figures[at]!);
      run.record(
        `${sum}: ${column}`,
        unit,
        figures.reduce((a, b) => a + b),
      );
      run.record(`${peer}: ${column}`, unit, figureOf(theirs.pid));
    };
    const anonymous = (pid: number): number => residentBytes(pid, 'RssAnon') / 1e6;

    await sleep(n.settleMs);
    const before = new Map([...ours.pids, theirs.pid].map((pid) => [pid, familySeconds(pid)]));
    await sleep(n.idleMs);
    record(columns.time, msPerSecond, (pid) => ((familySeconds(pid) - before.get(pid)!) * 1e6) / n.idleMs);
    record(columns.idle, units.megabytes, anonymous);
    // One after the other, because the faster one would have given memory back while it waited for the slower one.
    await query(run, theirs.machine, { domain: 'consul', port: 8600, count: n.queries });
    const theirBurst = anonymous(theirs.pid);
    await Promise.all([
      query(run, ours.machine, { domain: 'rollcall.internal', port: 53, count: n.queries }),
      request(ours.machine, n.requests),
    ]);
    record(columns.burst, units.megabytes, (pid) => (pid === theirs.pid ? theirBurst : anonymous(pid)));
    await sleep(n.restMs);
    record(columns.rested, units.megabytes, anonymous);
  },
};

/** `pids` are in the order of `ownUnits`. */
async function startRollcall(run: Run, world: GuardedWorld): Promise<{ machine: IsolatedMachine; pids: number[] }> {
  const flags = [`--config-dir=${writeServices(run)}`];
  const joined = await world.join('machine', { flags, hasGuard: false, isVirtual: true });
  const { host, machine } = joined;
  await serveChecks(machine);
  const privileged = [joined.guardCommand, [...rollcall, 'virtual', 'maintain']].map((argv) =>
    machine.start(asUnit('privileged', argv)),
  );
  await Promise.all(privileged.map((it) => it.waitFor('ready')));
  host.argv = asUnit('host', host.argv);
  await host.restart();
  for (const { name } of services) await joined.sees(name, 1);
  await world.run('service rules set s0 --protocol http');
  await world.run('intention allow 10.9.0.0/24 s4');
  await world.run('intention mode s4 enforce --force');
  return { machine, pids: [host.process.pid, ...privileged.map(({ pid }) => pid)] };
}

/** Its server runs beside the core node. */
async function startConsul(run: Run, core: IsolatedMachine): Promise<{ machine: IsolatedMachine; pid: number }> {
  const [directory, machine] = [temporaryDirectory(run.cleanup), await core.attach('lan9', '10.0.9')];
  await core.shell(`cd ${directory}; consul tls ca create; consul tls cert create -server`);
  await serveChecks(machine);
  const common = { encrypt: randomBytes(32).toString('base64'), disable_update_check: true, ports: { grpc_tls: -1 } };
  const agent = (name: string, settings: object, files: object = {}): string[] => {
    const tls = { defaults: { ca_file: `${directory}/consul-agent-ca.pem`, verify_outgoing: true, ...files } };
    const file = join(directory, `${name}.json`);
    writeFileSync(file, JSON.stringify({ ...common, ...settings, node_name: name, data_dir: `${file}.data`, tls }));
    return ['consul', 'agent', `-config-file=${file}`];
  };
  const own = `${directory}/dc1-server-consul-0`;
  const files = { cert_file: `${own}.pem`, key_file: `${own}-key.pem` };
  core.start(agent('server', { server: true, bootstrap: true, bind_addr: '10.0.9.1' }, files));
  const client = agent('client', { bind_addr: '10.0.9.2', retry_join: ['10.0.9.1'], retry_interval: '1s' });
  const { pid } = machine.start([...client, `-config-dir=${writeServices(run)}`]);
  for (const { name } of services) {
    const passing = ['curl', '-s', `http://127.0.0.1:8500/v1/health/service/${name}?passing`];
    await eventually(`${name} passes in Consul`, async () => (await machine.run(passing)).stdout.startsWith('[{'));
  }
  return { machine, pid };
}

function writeServices({ cleanup }: Run): string {
  const directory = temporaryDirectory(cleanup);
  for (const service of services) writeFileSync(join(directory, `${service.name}.json`), JSON.stringify({ service }));
  return directory;
}

async function serveChecks(machine: IsolatedMachine): Promise<void> {
  const program = `Promise.all(${JSON.stringify(services)}.map(({ port }) =>
    new Promise((done) => http.createServer((_, out) => out.end('x'.repeat(500))).listen(port, done)),
  )).then(() => console.log('ready'))`;
  await machine.start([process.execPath, '-e', program]).waitFor('ready');
}

async function query(
  { cleanup }: Run,
  machine: IsolatedMachine,
  { count, domain, port }: { domain: string; port: number; count: number },
): Promise<void> {
  const file = join(temporaryDirectory(cleanup), 'queries');
  const lines = services.flatMap(({ name }) => ['A', 'SRV'].map((type) => `${name}.service.${domain} ${type}\n`));
  writeFileSync(file, lines.join(''));
  const output = await machine.shell(`dnsperf -s 127.0.0.1 -p ${port} -d ${file} -n ${count / lines.length} -l 60`);
  if (!output.includes(`NOERROR ${count} `)) throw new Error(`not all queries were answered:\n${output}`);
}

async function request(machine: IsolatedMachine, count: number): Promise<void> {
  const output = await machine.shell(`h2load --h1 -n ${count} -c 50 http://s0.virtual.rollcall.internal/`);
  if (!output.includes(`${count} 2xx`)) throw new Error(`not all requests were answered:\n${output}`);
}
