// `rollcall dev -- CMD …`: runs a command, such as the tests of an application, beside a registry of its own. The
// registry, its data and all processes of the command end with it.

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Environment } from '../../common/config/environment.ts';
import { parseHostPort } from '../../common/config/host-port.ts';
import { exitCodeOf, startFailure } from '../../common/job/job.ts';
import { onProcessSignals } from '../../common/job/job-signals.ts';
import { startWatchedJob, type WatchedJob } from '../../common/job/watched-job.ts';
import { randomMark } from '../../common/runtime/random.ts';
import { StartError } from '../../common/runtime/role.ts';
import { withOwnLibraries } from '../library-path.ts';
import { allocateYoung } from '../young-objects.ts';
import { type DevRequest, type RunningDev, startDev } from './dev-roles.ts';

/** How long the processes that the command leaves may take to end. */
const graceMs = 10_000;
/** The command has no deadline. */
const neverMs = Number.MAX_SAFE_INTEGER;

/** These would lead to another cluster, or take its credentials here. */
const foreignVariable =
  /^(?:ETCDCTL_(?!API$)|CONSUL_(?:HTTP_|CA|CLIENT_|TLS_|NAMESPACE|PARTITION)|ROLLCALL_(?:RUN_)?(?:AGENT(?:$|_TOKEN)|CACERT|CERT|KEY|USER|PASSWORD|DISCOVERY_|ENDPOINTS))/;

/** Resolves with the exit code of the command. */
export async function runBeside(
  request: DevRequest,
  command: readonly string[],
  leaving: AbortSignal,
): Promise<number> {
  const { clock, log, random } = request.environment;
  await using closers = new AsyncDisposableStack();
  let job: WatchedJob | undefined;
  let earlySignal: NodeJS.Signals | undefined;
  const onSignal = (signal: NodeJS.Signals): void => {
    if (job !== undefined) job.relay(signal);
    else if (['SIGHUP', 'SIGINT', 'SIGQUIT', 'SIGTERM'].includes(signal)) earlySignal = signal;
  };
  closers.defer(onProcessSignals(onSignal));
  leaving.addEventListener('abort', () => onSignal('SIGTERM'));
  const dev = closers.adopt(await startDev(await throwAway(request, closers)), (it) => it.stop());
  if (earlySignal !== undefined) return exitCodeOf({ code: null, signal: earlySignal });
  allocateYoung();
  const mark = { name: 'ROLLCALL_JOB', value: randomMark(random) + randomMark(random) };
  const onNews = (): void => log.info('stopping the processes of the command');
  const wanted = { command, env: commandEnvironment(request.env, dev), mark, graceMs, leftMs: neverMs };
  job = startWatchedJob({ ...wanted, clock, onNews }, withOwnLibraries(process.env));
  void dev.failed.then(() => job.endWithin(graceMs));
  const end = await job.ended;
  if (end.kind === 'overdue') throw new StartError((await dev.failed).message);
  if (end.kind === 'exited') return exitCodeOf(end.exit);
  const { exitCode, text } = startFailure(command[0]!, end);
  log.error(text);
  return exitCode;
}

/** With free ports and a temporary directory, unless the user has chosen others. */
async function throwAway({ values, ...request }: DevRequest, closers: AsyncDisposableStack): Promise<DevRequest> {
  const free = ['client', 'peer', 'http', 'dns', 'proxy'].filter((name) => !request.given.has(`${name}-port`));
  const dataDir = request.given.has('data-dir')
    ? values.dataDir
    : closers.adopt(await mkdtemp(join(tmpdir(), 'rollcall-dev-')), (path) => rm(path, { recursive: true }));
  return { ...request, values: { ...values, ...Object.fromEntries(free.map((name) => [`${name}Port`, 0])), dataDir } };
}

function commandEnvironment(inherited: Environment, { places }: RunningDev): Record<string, string | undefined> {
  const agent = parseHostPort(places.agent ?? '');
  return {
    ...Object.fromEntries(Object.entries(inherited).filter(([name]) => !foreignVariable.test(name))),
    ROLLCALL_ENDPOINTS: `http://${places.server}`,
    ETCDCTL_ENDPOINTS: `http://${places.server}`,
    ROLLCALL_RUN_AGENT: places.agent,
    CONSUL_HTTP_ADDR: places.agent,
    SPRING_CLOUD_CONSUL_HOST: agent?.host,
    SPRING_CLOUD_CONSUL_PORT: agent?.port.toString(),
    ROLLCALL_ADDRESS_DNS: places.dns,
    ROLLCALL_ADDRESS_PROXY: places.services,
  };
}
