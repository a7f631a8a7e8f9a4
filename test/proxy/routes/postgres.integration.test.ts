// PostgreSQL servers as instances of a service: registered by the agent and reached through a route
// by psql.

import { existsSync, realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { eventually } from '../../harness/eventually.ts';
import { execute, type Running, type Scope, spawnProgram, temporaryDirectory } from '../../harness/rollcall.ts';
import { isRoot, pathOf, withTools } from '../../harness/tools.ts';
import { checkChanges, startRegisteredService } from '../registered-service.ts';

/** PostgreSQL refuses to run as root. */
const asUser = isRoot ? ['setpriv', '--reuid=nobody', '--regid=nogroup', '--clear-groups'] : [];
const tools = ['initdb', 'postgres', 'psql', 'sh', ...asUser.slice(0, 1)];

/** A directory with an empty database in `empty`, which each server copies, because initdb is slow. */
async function initialize(t: Scope): Promise<string> {
  const directory = temporaryDirectory(t);
  if (isRoot) await execute('chown', ['nobody:nogroup', directory]);
  const [program, ...args] = [...asUser, 'initdb', '-D', `${directory}/empty`, '-A', 'trust', '-U', 'app', '-N'];
  const { code, stderr } = await execute(program!, args, { timeoutMs: 120_000 });
  if (code !== 0) throw new Error(`initdb failed: ${stderr}`);
  return directory;
}

async function startPostgres(t: Scope, directory: string, port: number): Promise<Running> {
  const script = `cp -Rp ${directory}/empty ${directory}/${port} &&
    exec postgres -D ${directory}/${port} -p ${port} -k ${directory} -c listen_addresses=127.0.0.1 -c fsync=off`;
  const process = spawnProgram(t, [...asUser, 'sh', '-c', script]);
  await eventually(`PostgreSQL on ${port}`, async () => (await ask(port)) === String(port));
  return process;
}

/** Debian's `psql` is a Perl script that takes five times as long as the program beside the server. */
function psql(): string {
  const beside = join(dirname(realpathSync(pathOf('postgres')!)), 'psql');
  return existsSync(beside) ? beside : 'psql';
}

/** The port of the server that answers. */
async function ask(port: number): Promise<string> {
  const query = ['-h', '127.0.0.1', '-p', String(port), '-U', 'app', '-d', 'postgres', '-Atc', 'show port'];
  const { code, stdout, stderr } = await execute(psql(), query);
  if (code !== 0) throw new Error(stderr);
  return stdout.trim();
}

withTools(...tools)('psql reaches a PostgreSQL while servers are killed, frozen, drained and added', async (t) => {
  const service = await startRegisteredService(t, 'answer-timeout=3s');
  const directory = await initialize(t);
  const start = (port: number): Promise<Running> => startPostgres(t, directory, port);
  await checkChanges(t, service, { start, ask: () => ask(service.routePort), isRepeated: true });
});
