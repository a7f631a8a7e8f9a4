// The processor time of a call from a Go client to a Go server, in four ways. The ways take many short turns, so
// that a change of the machine's speed affects them alike.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { eventually } from '../../harness/eventually.ts';
import { freePort } from '../../harness/free-ports.ts';
import { memoryDirectory, rollcallBin, spawnProgram } from '../../harness/rollcall.ts';
import { startGoInstance } from '../../proxy/xds/echo-instance.ts';
import { type GrpcClient, type GrpcClientOptions, startGrpcClient } from '../../proxy/xds/grpc-clients.ts';
import { processSeconds } from '../processor-time.ts';
import { haproxy } from '../products.ts';
import { startCore } from '../roles.ts';
import { median } from '../statistics.ts';
import { type Run, units } from '../suite.ts';
import { haproxyConfig } from '../suites/routes.ts';
import { runTool } from '../tool.ts';
import { startXdsHost } from './host.ts';
import { callerCounts, lines, type Way } from './tables.ts';

const turns = 16;
/** By the number of callers. */
const callsOfTurn = { 1: 1_000, 16: 3_000 } as const;
const warmUpCalls = 20_000;

interface Path {
  readonly way: Way;
  readonly client: GrpcClient;
  /** The server, and the relay or the host that gets the load reports. */
  readonly pids: readonly number[];
}

/** Microseconds for each call. */
interface Turn {
  readonly client: number;
  readonly all: number;
}

export async function measureCalls(run: Run): Promise<void> {
  const paths = await startPaths(run);
  for (const path of paths) await takeTurn(path, run.quick ? 500 : warmUpCalls, 16);
  for (const callers of callerCounts) {
    const taken = new Map(paths.map(({ way }) => [way, [] as Turn[]]));
    for (let turn = 0; turn < (run.quick ? 1 : turns); turn++) {
      for (const path of turn % 2 === 0 ? paths : paths.toReversed())
        taken.get(path.way)!.push(await takeTurn(path, callsOfTurn[callers], callers));
    }
    // Linux counts the time of other processes in ticks, which only a mean evens out.
    for (const [way, own] of taken) {
      for (const part of ['client', 'all'] as const) {
        const mean = own.reduce((sum, turn) => sum + turn[part], 0) / own.length;
        run.record(lines.call(way, callers, part), units.microseconds, mean);
      }
    }
    const fixed = taken.get('fixed address')!;
    const multiples = taken.get('`xds:///`')!.map(({ client }, turn) => client / fixed[turn]!.client);
    run.record(lines.multiple(callers), { ...units.times, digits: 3 }, median(multiples));
  }
}

async function takeTurn({ client, pids, way }: Path, calls: number, callers: number): Promise<Turn> {
  const othersMs = (): number => pids.reduce((sum, pid) => sum + processSeconds(pid) * 1_000, 0);
  const beforeMs = othersMs();
  const { errors, instances, processorMs } = await client.measure(calls, { callers });
  if (instances.web !== calls) throw new Error(`${way}: calls have failed: ${JSON.stringify(errors)}`);
  return { client: (processorMs / calls) * 1_000, all: ((processorMs + othersMs() - beforeMs) / calls) * 1_000 };
}

async function startPaths(run: Run): Promise<Path[]> {
  const { cleanup } = run;
  const [core, server, directory] = [
    await startCore(run),
    await startGoInstance(cleanup, 'web'),
    memoryDirectory(cleanup),
  ];
  await core.register('web', 'one', { address: server.host, port: server.port, protocol: 'grpc' });
  const host = await startXdsHost(run, core);

  const bootstrapPath = join(directory, 'xds.json');
  const command = [rollcallBin, core.endpoints, 'xds', 'bootstrap', `--xds-listen=127.0.0.1:${host.xdsPort}`];
  writeFileSync(bootstrapPath, await runTool(process.execPath, command, { timeoutMs: 30_000, cleanup }));

  // Like the HTTP port, HAProxy then balances each call, and not each connection.
  const [port, file] = [await freePort(), join(directory, 'haproxy.conf')];
  writeFileSync(
    file,
    `${haproxyConfig(port, [server.port]).replaceAll(/^ (bind|server) .*/gm, '$& proto h2')} mode http\n`,
  );
  const relay = spawnProgram(cleanup, [haproxy.command, ...haproxy.prefix, file]);

  const pathOf = async (way: Way, options: GrpcClientOptions, ...pids: number[]): Promise<Path> => {
    const client = await startGrpcClient(cleanup, 'go', options);
    await eventually(`${way}: a call arrives`, async () => (await client.call(1)).errors.length === 0);
    return { way, client, pids: [server.running.pid, ...pids] };
  };
  const env = { CLIENT_AUTHORITY: 'web.service.rollcall.internal' };
  return [
    await pathOf('fixed address', { target: server.address }),
    await pathOf('`xds:///`', { target: 'xds:///web', bootstrapPath }, host.pid),
    await pathOf("Rollcall's HTTP port", { target: `127.0.0.1:${host.httpPort}`, env }, host.pid),
    await pathOf('HAProxy', { target: `127.0.0.1:${port}` }, relay.pid),
  ];
}
