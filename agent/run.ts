// Composition root of `rollcall run`: one process and its registration, which start and end
// together. The process comes first: it also runs without a cluster, and is registered once the
// cluster is available. On SIGTERM, it leaves the answers before the signal is forwarded, so that
// clients are not sent to a process that is about to stop (gliderlabs/registrator#685). If this
// process is killed, the registration expires, and the wrapped process continues unregistered.

import { addressDecided } from '../common/client/host-address.ts';
import type { OptionValues } from '../common/config/option.ts';
import { systemAddresses } from '../common/host/system-lookup.ts';
import { exitCodeOf, Job, JobStartError, startFailure } from '../common/job/job.ts';
import { hasFromTerminal, onProcessSignals } from '../common/job/job-signals.ts';
import { ownerOf } from '../common/linux/processes.ts';
import { anyPortRange } from '../common/linux/sockets.ts';
import type { Timer } from '../common/runtime/clock.ts';
import { close } from '../common/runtime/close.ts';
import { randomMark } from '../common/runtime/random.ts';
import { type RoleEnvironment, StartError, UsageError } from '../common/runtime/role.ts';
import { realProbes } from './checks/create-probe.ts';
import { probeLookup } from './checks/probe-lookup.ts';
import { type ListeningSocket, listeningSockets } from './exec/listening-sockets.ts';
import { type RunFlags, runDefinition, unportedId } from './exec/run-definition.ts';
import { findServiceName } from './exec/service-name.ts';
import { readUsedNames } from './exec/used-names.ts';
import { waitForDaemon } from './exec/wait-for-daemon.ts';
import { WrappedService } from './exec/wrapped-service.ts';
import { resolveIdentity } from './identity.ts';
import { options } from './run-options.ts';
import { openTarget, type RunSurroundings, type RunTarget } from './run-target.ts';
import { type UsedPorts, type UsesRequest, variablesOfUses } from './run-uses.ts';
import { readKeyVariables, refuseReplacedKeys, tooLargeText } from './run-variables.ts';

/**
 * How long the start of the process waits for its address, which requires an answer from the
 * cluster.
 */
const addressPatienceMs = 250;
/** How long the processes that the command leaves may take to end. Kubernetes gives a pod as much. */
const leftoverPatienceMs = 30_000;

export interface RunRequest {
  readonly values: OptionValues<typeof options>;
  /** Client commands on this host find the cluster without flags. */
  readonly isHostCluster?: boolean;
  readonly surroundings: RunSurroundings;
  /** The arguments after `--`. */
  readonly command: readonly string[];
  readonly environment: RoleEnvironment;
  /** Called only with `--uses`. Rejects with a StartError. */
  readonly openUses: (request: UsesRequest) => Promise<UsedPorts>;
}

/**
 * Resolves with the exit code of the command. Rejects with a UsageError or StartError before anything is started,
 * and with a UsageError after it has stopped a command whose port is unclear.
 */
export async function run(request: RunRequest): Promise<number> {
  const { values, isHostCluster = false, surroundings, command, environment } = request;
  if (command.length === 0) throw new UsageError('nothing to run: expected -- CMD …');
  const identity = resolveIdentity({ node: values.node, address: values.address }, '--address');
  const { clock, log, random } = environment;
  const flags = { ...values, service: serviceOf(values.service, environment) };
  if (flags.port === undefined && flags.protocol.toLowerCase() === 'udp') {
    throw new UsageError('--protocol: udp needs --port, because only TCP ports are found automatically');
  }
  if (flags.port === undefined && process.platform !== 'linux') {
    throw new UsageError('--port: is required on this system, because only Linux shows where a process listens');
  }
  // The id of the instance would not do, because two wrappers may have got the same one.
  const mark = { name: 'ROLLCALL_RUN', value: randomMark(random) + randomMark(random) };
  const idMark = randomMark(random);
  // Any port shows the mistakes in the other flags before the process starts.
  const idOn = (node: string): string => {
    const known = { node, mark: idMark };
    return runDefinition({ ...flags, id: flags.id || unportedId(flags, known), port: flags.port ?? 1 }, known).id;
  };
  idOn(identity.node);
  const uses = readUsedNames(values.uses);
  const target = await openTarget({ values, identity, environment }, surroundings);
  const { hostAddress, node } = target;
  const reachFlags = target.usesAgent ? undefined : isHostCluster ? '' : endpointFlags(values.endpoints);
  const defaults = { node, mark: idMark };
  const id = idOn(target.idStart);
  await using closers = new AsyncDisposableStack();
  closers.adopt(target, close);
  const ofKeys = await readKeyVariables(values.envFrom, target, environment);
  let job: Job | undefined;
  let ofUses = {};
  if (uses.length > 0) {
    const isOwnUser = (user: number): boolean =>
      [0, process.getuid?.()].includes(user) || job?.processes().some((pid) => ownerOf(pid) === user) === true;
    const wanted = { names: uses.map(({ name }) => name), source: target.source, caller: flags.service };
    const ports = await request.openUses({ ...wanted, node, zone: values.zone, isOwnUser, environment });
    ofUses = variablesOfUses(uses, closers.adopt(ports, close), { ...process.env, ...ofKeys });
  }
  const signals: SignalRelay = { pending: [], deliver: undefined };
  const forgetSignals = onProcessSignals((signal) => {
    if (signals.deliver === undefined) signals.pending.push(signal);
    else signals.deliver(signal);
  });
  try {
    if (target.seeksAddress) await addressDecided(hostAddress, clock, addressPatienceMs);
    if (flags.port !== undefined && target.announce !== undefined) {
      const stop = (): NodeJS.Signals | undefined => signals.pending.find(isEnding);
      await target.announce(runDefinition({ ...flags, id, port: flags.port }, defaults), () => stop() === undefined);
      if (stop() !== undefined) return exitCodeOf({ code: null, signal: stop()! });
    }
    const env = { ...process.env, ...ofKeys, ...ofUses, ...childEnvironment({ ...flags, id }, hostAddress.current) };
    refuseReplacedKeys(ofKeys, env);
    job = await Job.start({ command, env, mark }, clock);
    log.debug('started', { command: command.join(' '), pid: job.pid });
    return await serve({ job, target, flags: { ...flags, id }, reachFlags, defaults, environment }, signals);
  } catch (error) {
    if (!(error instanceof JobStartError)) throw error;
    if (error.code === 'E2BIG' && values.envFrom.length > 0)
      throw new StartError(`--env-from ${values.envFrom.join(', ')}: ${tooLargeText}`, { cause: error });
    const { exitCode, text } = startFailure(command[0]!, error);
    log.error(text);
    return exitCode;
  } finally {
    forgetSignals();
  }
}

function serviceOf(given: string, { log }: RoleEnvironment): string {
  if (given !== '') return given;
  const found = findServiceName(process.cwd());
  if (found === undefined) throw new UsageError('--service: is required, because the directory has no name');
  log.debug('the name of the service was found', { service: found.name, from: found.from });
  return found.name;
}

interface SignalRelay {
  /** Signals received while the process was starting. */
  readonly pending: NodeJS.Signals[];
  deliver: ((signal: NodeJS.Signals) => void) | undefined;
}

interface Supervised {
  readonly job: Job;
  readonly target: RunTarget;
  /** With the id that the process knows. */
  readonly flags: OptionValues<typeof options>;
  /** See `AnnouncementsOptions.flags`. */
  readonly reachFlags: string | undefined;
  readonly defaults: { readonly node: string; readonly mark: string };
  readonly environment: RoleEnvironment;
}

/** Runs from the start of the process to its end. */
async function serve(supervised: Supervised, signals: SignalRelay): Promise<number> {
  const { job, defaults, environment, flags, reachFlags, target } = supervised;
  const { clock, log } = environment;
  const wanted = Number(process.env.PORT);
  const sockets = (): readonly ListeningSocket[] => listeningSockets(job.processes());
  let refusal: string | undefined;
  const service = new WrappedService({
    probeFor: realProbes(probeLookup(environment.clock, systemAddresses)),
    publish: target.publish,
    environment,
    hostAddress: target.hostAddress,
    node: defaults.node,
    service: flags.service,
    hasOwnAddress: flags.address !== '',
    definitionAt: (port: number) => runDefinition({ ...flags, port }, defaults),
    port: flags.port,
    reachFlags,
    sockets,
    wantedPort: Number.isInteger(wanted) && wanted > 0 ? wanted : undefined,
    anyPortRange: anyPortRange(),
    onSeveralPorts: (ports) => {
      refusal = `--port: is required, because the command listens on several ports: ${ports.join(', ')}`;
      log.error(`${refusal}; stopping it`);
      stop('SIGTERM', { isDelivered: false, timeoutMs: flags.stopTimeout ?? leftoverPatienceMs });
    },
  });
  let isDraining = false;
  let stopSignal: NodeJS.Signals | undefined;
  let isOver = false;
  let kill: Timer | undefined;
  const exited = job.exited.then(async ({ code, signal }) => {
    if (code !== 0) return exitCodeOf({ code, signal });
    await waitForDaemon({
      clock,
      isRunning: () => job.processes().length > 0,
      sockets,
      port: () => service.port,
      wasPassing: () => service.wasPassing,
      isStopping: () => stopSignal !== undefined,
    });
    return code;
  });
  function stop(signal: NodeJS.Signals, { isDelivered, timeoutMs }: Stop): void {
    isDraining = true;
    void service.drain(flags.drain, exited).then(() => {
      if (isOver) return;
      if (timeoutMs !== undefined) {
        kill = clock.after(timeoutMs, () => {
          log.warn('the process did not end within --stop-timeout: killing it');
          void job.stop(() => true);
        });
      }
      stopSignal = signal;
      if (!isDelivered) job.signal(signal);
    });
  }
  const deliver = (signal: NodeJS.Signals, isDelivered: boolean): void => {
    // A second request to stop is forwarded at once.
    if (isEnding(signal) && !isDraining) {
      log.info('draining before the process stops', { signal });
      stop(signal, { isDelivered, timeoutMs: flags.stopTimeout });
    } else if (!isDelivered) job.signal(signal);
  };
  signals.deliver = (signal) => deliver(signal, hasFromTerminal(job.pid, signal));
  for (const signal of signals.pending.splice(0)) deliver(signal, false);
  const exitCode = await exited;
  isOver = true;
  const closed = service.close({ hasFailed: exitCode !== 0 && !isDraining });
  if (await job.hasLeftovers()) {
    const killMs = clock.monotonicMs() + (flags.stopTimeout ?? leftoverPatienceMs);
    if (!isDraining) log.warn('the command has left processes running: stopping them');
    await job.stop(() => clock.monotonicMs() >= killMs);
  }
  kill?.cancel();
  await closed;
  if (refusal !== undefined) throw new UsageError(refusal);
  return exitCode;
}

interface Stop {
  /** The terminal has sent the signal to the command. */
  readonly isDelivered: boolean;
  readonly timeoutMs: number | undefined;
}

function isEnding(signal: NodeJS.Signals): boolean {
  return signal === 'SIGTERM' || signal === 'SIGINT';
}

function endpointFlags(endpoints: readonly string[]): string {
  const given = endpoints.join(',');
  return given === options.endpoints.default ? '' : ` --endpoints ${given}`;
}

/**
 * Environment variables that describe the registration. The address is omitted while it is unknown.
 */
function childEnvironment(
  { service, port, id }: Pick<RunFlags, 'service' | 'port' | 'id'>,
  address: string | undefined,
): Record<string, string> {
  return {
    ...(port === undefined || port === 0 ? {} : { PORT: String(port) }),
    ROLLCALL_SERVICE: service,
    ROLLCALL_INSTANCE_ID: id,
    ...(address === undefined ? {} : { ROLLCALL_ADDRESS: address }),
  };
}
