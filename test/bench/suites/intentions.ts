// What intentions cost, and how fast they act, in a joined cluster with a real guard. Each machine is a
// network namespace. Most callers are only records, and nothing is sent to their addresses.

import { join } from 'node:path';
import { table } from '../../../network/intentions/guard/nft-table.ts';
import { type CallerRecord, callerKey } from '../../../registry/records/intentions/guard-records.ts';
import { eventually } from '../../harness/eventually.ts';
import { missingIsolation } from '../../harness/isolated-machine.ts';
import { rollcallBin } from '../../harness/rollcall.ts';
import { type GuardedHost, GuardedWorld } from '../../intentions/guarded-world.ts';
import { echo, session } from '../../intentions/programs.ts';
import type { CostOrder } from '../connection-cost.ts';
import { residentBytes } from '../processor-time.ts';
import { median } from '../statistics.ts';
import { type Run, type Suite, type Unit, units } from '../suite.ts';
import { asUnit } from '../unit-commands.ts';
import { settledBytes } from './agent.ts';

const counts = { callers: 10_000, turns: 5_000, revocations: 25, flushes: 10 };
const quickCounts: typeof counts = { callers: 250, turns: 20, revocations: 2, flushes: 2 };
const putsPerTransaction = 125;
const [echoPort, costPort] = [5432, 5433];
const multiple: Unit = { ...units.times, digits: 2 };

interface Scene {
  readonly run: Run;
  readonly n: typeof counts;
  readonly world: GuardedWorld;
  /** The host of the guarded service. */
  readonly data: GuardedHost;
  /** The host of the caller `report`. It has no guard, and is a stranger unless a step allows it. */
  readonly app: GuardedHost;
}

export const intentions: Suite = {
  name: 'intentions',
  title: 'the cost of a guard, a revocation, and a reload of the firewall',
  isAlone: true,
  ceiling: false,
  onlyWhenNamed: true,
  limitMs: 900_000,
  missing: () => missingIsolation('ss', 'curl'),
  async run(run): Promise<void> {
    const world = await GuardedWorld.create(run.cleanup);
    const data = await world.join('data', { hasGuard: false });
    const app = await world.join('app', { hasGuard: false, flags: ['--callers=report'] });
    const scene = { run, n: run.quick ? quickCounts : counts, world, data, app };
    data.guard = data.machine.start(asUnit('privileged', data.guardCommand));
    await data.guard.waitFor('ready');
    data.host.argv = asUnit('host', data.host.argv);
    await data.host.restart();
    const server = await echo(data.machine, [echoPort]);
    for (const port of [echoPort, costPort]) await data.register('db', port, { ID: `db-${port}` });
    await app.sees('db', 2);
    await writeCallers(world, ['10.0.0.1']);
    const change = (words: string): Promise<string> => world.run(`intention ${words} --timeout=60s`);
    await change('allow fleet db');
    await change('mode db enforce');
    await measureMemory(scene, 'small plan');
    await measureFlushes(scene, 'small plan');

    const addresses = Array.from({ length: scene.n.callers - 1 }, (_, at) => `10.100.${at >> 7}.${(at & 127) * 2}`);
    await writeCallers(world, addresses);
    await eventually('all callers in the kernel', async () => {
      const listed = await data.machine.shell(`nft list table ${table}`);
      return new Set(listed.match(/10\.100\.\d+\.\d+/g)).size === addresses.length;
    });
    await measureConnections(scene);
    const times: number[] = [];
    for (let at = 0; at < scene.n.revocations; at++) {
      await change('allow report db');
      const client = await session(app.machine, `${at}.`, { host: data.address, port: echoPort });
      const startMs = performance.now();
      const closed = Promise.all([client.ended, server.waitFor(`ended ${at}.`)]);
      await Promise.all([change('revoke report db'), closed.then(() => times.push(performance.now() - startMs))]);
    }
    recordTimes(run, 'revoke to a closed connection', times);
    await measureMemory(scene, 'large plan');
    const askedMs = performance.now();
    await world.run('get none');
    run.record('a command that only reads one key', units.wholeMs, performance.now() - askedMs);
    await measureFlushes(scene, 'large plan');
  },
};

async function writeCallers(world: GuardedWorld, addresses: readonly string[]): Promise<void> {
  const puts = addresses.map((address) => {
    const record: CallerRecord = { addresses: [address], isWhole: true, filters: [] };
    return `put ${callerKey('fleet', address.replaceAll('.', '-'))} ${JSON.stringify(JSON.stringify(record))}`;
  });
  const txn = ['sh', '-c', 'printf "\\n%s\\n\\n\\n" "$PUTS" | "$0" "$1" txn', process.execPath, rollcallBin];
  while (puts.length > 0) {
    const { code, stderr } = await world.machine.run(txn, {
      ...world.admin,
      PUTS: puts.splice(0, putsPerTransaction).join('\n'),
    });
    if (code !== 0) throw new Error(stderr);
  }
}

/** The core node's machine calls both hosts over equal links. Only one of them has a table. */
async function measureConnections({ app, data, n, run, world }: Scene): Promise<void> {
  // Sockets in TIME-WAIT would use up the ports.
  for (const { machine } of [app, data]) await machine.shell('echo 0 > /proc/sys/net/ipv4/tcp_max_tw_buckets');
  const servers = [app, data].map(({ address, host }) => ({ address, pid: host.process.pid }));
  const order: CostOrder = { servers, port: costPort, turns: n.turns };
  const program = join(import.meta.dirname, '../connection-cost.ts');
  const { code, stderr, stdout } = await world.machine.run([process.execPath, program, JSON.stringify(order)]);
  if (code !== 0) throw new Error(stderr);
  const turns = JSON.parse(stdout) as [plain: number, guarded: number][];
  run.record('a connection without a table', units.microseconds, median(turns.map(([plain]) => plain)));
  run.record('a guarded connection', units.microseconds, median(turns.map(([, guarded]) => guarded)));
  run.record('a guarded connection, as a multiple', multiple, median(turns.map(([plain, guarded]) => guarded / plain)));
}

async function measureMemory({ data: { guard, host }, run }: Scene, plan: string): Promise<void> {
  const [ofGuard, ofHost] = await Promise.all([settledBytes(guard.pid), settledBytes(host.process.pid)]);
  run.record(`${plan}: guard, resident`, units.megabytes, ofGuard / 1e6);
  run.record(`${plan}: host, resident`, units.megabytes, ofHost / 1e6);
  run.record(`${plan}: guard, as a multiple of the host`, multiple, ofGuard / ofHost);
  const own = (pid: number): number => residentBytes(pid, 'RssAnon');
  run.record(`${plan}: the same without pages of files`, multiple, own(guard.pid) / own(host.process.pid));
}

/** A stranger sends the time in a datagram each millisecond. The echoes show when the port was open. */
async function measureFlushes({ app, data, n, run }: Scene, plan: string): Promise<void> {
  const program = `let first, quiet;
    const socket = dgram.createSocket('udp4', (time) => {
      first ??= time;
      clearTimeout(quiet);
      quiet = setTimeout(() => console.log(time - first + ' ms'), 500);
    });
    setInterval(() => socket.send(String(performance.now()), ${echoPort}, '${data.address}'), 1);
    console.log('ready')`;
  const times: number[] = [];
  for (let at = 0; at < n.flushes; at++) {
    const stranger = app.machine.start([process.execPath, '-e', program]);
    await stranger.waitFor('ready');
    await data.machine.shell('nft flush ruleset');
    await stranger.waitFor(' ms');
    await stranger.end('SIGKILL');
    times.push(Number.parseFloat(stranger.stdout.split('\n')[1]!));
  }
  recordTimes(run, `${plan}: open after a flush`, times);
}

function recordTimes(run: Run, title: string, times: readonly number[]): void {
  run.record(`${title}, median`, units.wholeMs, median(times));
  run.record(`${title}, longest`, units.wholeMs, Math.max(...times));
}
