// The DNS role on real sockets with a registry in memory, and other DNS servers as processes, so
// that real resolvers and clients can talk to each other.

import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { ExecutionContext } from 'ava';
import { loadOptions } from '../../../common/config/load-options.ts';
import { silentLogger } from '../../../common/log.ts';
import { realClock } from '../../../common/runtime/real-clock.ts';
import { systemRandom } from '../../../common/runtime/system-random.ts';
import { options, type RunningDns } from '../../../dns/main.ts';
import { eventually, Hopeless } from '../../harness/eventually.ts';
import { ModelEtcd } from '../../harness/model-etcd.ts';
import { startOn } from './dns-on.ts';
import { keyValues, type Registry } from './zone-view.ts';

const run = promisify(execFile);

export async function startDns(
  t: ExecutionContext,
  argv: readonly string[],
  registry: Registry = {},
): Promise<{ role: RunningDns; port: number; etcd: ModelEtcd }> {
  const etcd = new ModelEtcd(realClock);
  for (const { key, value } of keyValues(registry)) etcd.put(key.toString(), value.toString());
  const { values } = loadOptions(options, { argv: ['--listen', '127.0.0.1:0', ...argv], env: {}, prefixes: ['X_'] });
  const role = await startOn(etcd.service, values, { clock: realClock, random: systemRandom, log: silentLogger });
  t.teardown(() => role.stop());
  await eventually('the registry is loaded', () => role.freshness === 'live');
  return { role, port: Number(/:(\d+)$/.exec(role.addresses[0]!)![1]), etcd };
}

/** The whole output of dig. */
export async function dig(port: number, ...argv: readonly string[]): Promise<string> {
  const { stdout } = await run('dig', ['@127.0.0.1', '-p', String(port), '+tries=1', '+timeout=30', ...argv]);
  return stdout;
}

/** Only the data of the answers, sorted. */
export async function digShort(port: number, ...argv: readonly string[]): Promise<string[]> {
  const lines = (await dig(port, '+short', ...argv)).trim().split('\n');
  return lines.filter((line) => line !== '').toSorted();
}

export interface ServerProgram {
  readonly port: number;
  /** Files of its own directory, by name. */
  readonly files: Readonly<Record<string, string>>;
  readonly command: (directory: string) => readonly [string, ...string[]];
}

/** Starts another DNS server; resolves once it answers anything. It ends with the test. */
export async function startServer(t: ExecutionContext, { port, files, command }: ServerProgram): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), 'rollcall-dns-'));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
  const [program, ...args] = command(directory);
  const child: ChildProcess = spawn(program, args, { stdio: ['ignore', 'pipe', 'pipe'], cwd: directory });
  let output = '';
  for (const stream of [child.stdout!, child.stderr!]) stream.on('data', (bytes) => (output += bytes));
  const ended = new Promise<void>((resolve) => child.once('close', () => resolve()));
  t.teardown(async () => {
    child.kill('SIGKILL');
    await ended;
    rmSync(directory, { recursive: true });
  });
  await eventually(`${program} answers`, async () => {
    if (child.exitCode !== null) throw new Hopeless(`${program} has ended: ${output}`);
    return dig(port, 'version.bind', 'CH', 'TXT', '+timeout=1').then(
      () => true,
      () => false,
    );
  });
}
