// Runs one role from arguments to exit code: reads its settings, starts it, reports that it is
// ready, passes signals on, and waits until it ends. process-shell.ts defines the exit codes.

import type { commonOptions } from '../common/config/common-options.ts';
import type { Environment } from '../common/config/environment.ts';
import { formatHostPort, type HostPort } from '../common/config/host-port.ts';
import { environmentNames, loadOptions } from '../common/config/load-options.ts';
import type { OptionTable, OptionValues } from '../common/config/option.ts';
import { withoutValues } from '../common/config/rejected-values.ts';
import { type Logger, silentLogger } from '../common/log.ts';
import { LogFeed } from '../common/log-feed.ts';
import { AwaitedAddresses } from '../common/port/listener/awaited-addresses.ts';
import { bindEarly } from '../common/port/listener/bind.ts';
import { hasAddress } from '../common/port/listener/free-bind.ts';
import { keepSockets, keepSocketsOnRequest, keepsSockets } from '../common/port/listener/kept-sockets.ts';
import { ProxyInstead } from '../common/port/serve/proxy-mode.ts';
import type { Clock } from '../common/runtime/clock.ts';
import { LimitList } from '../common/runtime/limits/limit-list.ts';
import { type RoleEnvironment, type RunningRole, type StopSignal, UsageError } from '../common/runtime/role.ts';
import { TaskList } from '../common/runtime/tasks/task-list.ts';
import { versionText } from '../common/version-text.ts';
import { createLogger } from '../common/winston-log.ts';
import { defaultDataDir } from '../host/default-data-dir.ts';
import { roleHelp } from './help.ts';
import type { RunContext } from './process-shell.ts';
import { loadRoleSettings } from './role-settings.ts';
import { loadRole, roles, roleTable, type ServingName } from './roles.ts';
import { supervise } from './supervise.ts';
import { allocateYoung } from './young-objects.ts';

interface LeaveValues {
  readonly leaveOnTerminate: boolean;
  readonly leaveExitCode: number;
}

/** Clients of the last process wait this long for a start that neither succeeds nor fails. */
const inheritedMsMax = 20_000;

export async function runRole(name: ServingName, argv: readonly string[], context: RunContext): Promise<number> {
  const given: string[] = [];
  try {
    return await run(name, argv, context, given);
  } catch (error) {
    if (error instanceof UsageError) error.message = withoutValues(error.message, given);
    // The settings are wrong, so the next start will fail too, and the clients of the last process would wait for ever.
    if (!keepsSockets()) await (await keepSockets(context.shell.env, silentLogger))?.dropAll();
    throw error;
  }
}

/** Adds the values of the settings to `given`, because those of a file are not known before. */
async function run(name: ServingName, argv: readonly string[], context: RunContext, given: string[]): Promise<number> {
  const { shell } = context;
  const hasAgent = name === 'agent' || name === 'host';
  // Loading the role takes a moment, in which a signal would end the process at once.
  let earlySignal: StopSignal | undefined;
  if (hasAgent) shell.onStopSignal((signal) => (earlySignal ??= signal));
  const module = await loadRole(name);
  const table = roleTable(module);
  const { prefixes } = roles[name];
  const loaded = loadRoleSettings(name, module, { argv, env: shell.env });
  if (loaded.wantsHelp) return shell.print(roleHelp(name, table));
  if (loaded.wantsVersion) return shell.print(versionText());
  given.push(...loaded.texts);
  const text = module.print?.(loaded.values as never);
  if (text !== undefined) return shell.print(text);
  const [logFeed, leaving] = [new LogFeed(), new AbortController()];
  const log = loggerFor(loaded.values as unknown as LoggingValues, context.clock, logFeed);
  for (const warning of loaded.warnings) log.warn(warning);
  const environment: RoleEnvironment = {
    clock: context.clock,
    random: context.random,
    log,
    logFeed,
    tasks: new TaskList(),
    limitList: new LimitList(),
    leave: () => leaving.abort(),
  };
  const sockets = await (name === 'server' ? keepSocketsOnRequest : keepSockets)(shell.env, log);
  shell.onStopSignal((signal) => sockets?.leave(signal));
  leaving.signal.addEventListener('abort', () => sockets?.leave('SIGINT'));
  if (earlySignal !== undefined) sockets?.leave(earlySignal);
  const lacksDataDir = hasAgent && !loaded.origins.has('data-dir');
  // Such an agent is often in a container that does not come back, where the default directory ends with it.
  const leaves = lacksDataDir && !loaded.origins.has('leave-on-terminate');
  const values = leaves ? { ...loaded.values, leaveOnTerminate: true } : loaded.values;
  const { leaveExitCode = 0, leaveOnTerminate } = values as Partial<LeaveValues>;
  const flagOf = (place: string): string | undefined => flagWith(place, loaded.values);
  const awaited = name === 'server' ? undefined : new AwaitedAddresses({ ...environment, hasAddress, flagOf });
  bindEarly(awaited);
  const start = async (): Promise<RunningRole> => {
    const defaults = lacksDataDir ? { dataDir: defaultDataDir(values as never, shell.env) } : undefined;
    const role = await module
      .start({ ...values, ...defaults } as never, environment)
      .catch((error: unknown) => startProxyInstead(error, withoutOwn(shell.env, table, prefixes), environment));
    if (defaults) log.info('using the default --data-dir', defaults);
    return role;
  };
  const patience = sockets && context.clock.after(inheritedMsMax, () => sockets.dropUnused());
  const exitCode = await supervise({
    start: () =>
      start()
        .finally(() => patience?.cancel())
        .catch(async (error: unknown) => {
          await sockets?.dropAll();
          throw error;
        }),
    announce: (role) => {
      sockets?.dropUnused();
      void awaited?.start();
      allocateYoung();
      shell.print(`ready: ${role.addresses.join(', ')}\n`);
    },
    deregistersOn: hasAgent ? ['SIGINT', ...(leaveOnTerminate ? (['SIGTERM'] as const) : [])] : [],
    earlySignal,
    leaving: leaving.signal,
    shell,
    log,
    clock: context.clock,
  }).finally(() => {
    void awaited?.close();
    sockets?.exit();
  });
  return leaving.signal.aborted && exitCode === 0 ? leaveExitCode : exitCode;
}

/** The flag whose value has `host:port`: alone, in a URL, or in a route. */
function flagWith(place: string, values: object): string | undefined {
  const textOf = (value: unknown): string =>
    value instanceof Object && 'port' in value ? formatHostPort(value as HostPort) : String(value);
  const [key] =
    Object.entries(values).find(([, value]) => [value].flat().map(textOf).join().split(/[,/=]/).includes(place)) ?? [];
  return key && `--${key.replace(/[A-Z]/g, '-$&').toLowerCase()}`;
}

/**
 * A core node may find that it has to run as a proxy. What its own settings do not cover is set as
 * for `rollcall proxy`.
 */
async function startProxyInstead(error: unknown, env: Environment, environment: RoleEnvironment): Promise<RunningRole> {
  if (!(error instanceof ProxyInstead)) throw error;
  const { options, start } = (await import('../host/presets.ts')).preset('proxy');
  const { values, warnings } = loadOptions(options, { argv: error.argv, env, prefixes: roles.proxy.prefixes });
  for (const warning of warnings) environment.log.warn(warning);
  return start(values, environment, error.mode);
}

/** The variables that are not settings of this table. */
function withoutOwn(env: Environment, table: OptionTable, prefixes: readonly string[]): Environment {
  const own = new Set(Object.entries(table).flatMap(([name, option]) => environmentNames(name, option, prefixes)));
  return Object.fromEntries(Object.entries(env).filter(([name]) => !own.has(name)));
}

/** The logging options, which are in every role's table. */
export type LoggingValues = Pick<OptionValues<typeof commonOptions>, 'logLevel' | 'logFormat' | 'logOutputs' | 'debug'>;

export function loggerFor(values: LoggingValues, clock: Clock, feed?: LogFeed): Logger {
  return createLogger({
    level: values.debug ? 'debug' : values.logLevel,
    format: values.logFormat,
    outputs: values.logOutputs,
    feed,
    clock,
  });
}
