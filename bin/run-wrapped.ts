// `rollcall run -- CMD …`: reads the settings for the wrapper in agent/run.ts, which then handles
// signals and the exit code. Without endpoints, it uses the cluster of the host, like the client
// commands, or on a secured host its agent. The host's settings never keep the command from running.

import type { HostSecurity, WayEvidence } from '../agent/exec/choose-way.ts';
import type { RunRequest } from '../agent/run.ts';
import { type ClusterValues, hostSettingsPath, withHostSettings } from '../cli/settings/host-settings.ts';
import type { Origin } from '../common/config/assignment.ts';
import { commonOptions } from '../common/config/common-options.ts';
import { loadOptions } from '../common/config/load-options.ts';
import { defineOptions } from '../common/config/option.ts';
import { readEnvironmentFile } from '../common/files/environment-file.ts';
import { FileProblem } from '../common/files/file-problem.ts';
import { secretPath } from '../common/files/secret-path.ts';
import { readUserText } from '../common/files/user-file.ts';
import { attempt } from '../common/runtime/attempt.ts';
import { messageOf } from '../common/runtime/error-text.ts';
import { UsageError } from '../common/runtime/role.ts';
import { versionText } from '../common/version-text.ts';
import { hasGuardPlan } from '../network/intentions/guard/guard-files.ts';
import { runHelp } from './help.ts';
import type { RunContext } from './process-shell.ts';
import { loggerFor } from './run-role.ts';
import { allocateYoung } from './young-objects.ts';

/** The units make this empty file, so it tells of a host whose token was deleted after its use. */
const joinedMark = '/etc/rollcall/joined';
/** The files in which the units of a host may find their credentials. */
const unitFiles = [hostSettingsPath, '/etc/rollcall/rollcall-host.env', '/etc/rollcall/rollcall-agent.env'];

export async function runWrapped(
  argv: readonly string[],
  context: RunContext,
  readFile: (path: string) => string = readUserText,
): Promise<number> {
  const { shell, clock, random } = context;
  const [{ options }, { run }] = await Promise.all([import('../agent/run-options.ts'), import('../agent/run.ts')]);
  const { 'config-file': _, ...logging } = commonOptions;
  const table = defineOptions({ ...options, ...logging });
  // The command's own arguments must not be read as flags, with or without a `--` before them.
  const loaded = loadOptions(table, { argv, env: shell.env, prefixes: ['ROLLCALL_RUN_'], positionals: 'before-rest' });
  if (loaded.wantsHelp) return shell.print(runHelp(table));
  if (loaded.wantsVersion) return shell.print(versionText());
  if (loaded.positionals.length === 0) throw new UsageError('nothing to run: expected -- CMD …');
  const log = loggerFor(loaded.values, clock);
  for (const warning of loaded.warnings) log.warn(warning);
  const named = namedIn(loaded.origins);
  const { values, isHostCluster, problem, denied } = withHostCluster(loaded.values, loaded.origins, readFile);
  const surroundings = {
    named,
    host: named === 'nothing' ? hostSecurity(denied, shell.env, readFile) : 'open',
    consulAddress: shell.env.CONSUL_HTTP_ADDR ?? '',
    consulTokenFile: secretPath(shell.env.CONSUL_HTTP_TOKEN_FILE ?? ''),
    settingsProblem: problem && `${hostSettingsPath} is not used: ${problem}; name the cluster with --endpoints`,
  };
  const openUses: RunRequest['openUses'] = async (request) => {
    const { openUsedPorts } = await import('../host/used-ports.ts');
    return openUsedPorts(request).finally(allocateYoung);
  };
  const environment = { clock, random, log };
  return run({ values, isHostCluster, surroundings, command: loaded.positionals, environment, openUses });
}

/** A flag counts before a variable, which may be meant for other commands. */
function namedIn(given: ReadonlyMap<string, Origin>): WayEvidence['named'] {
  const flag = ['endpoints', 'discovery-srv', 'user'].find((name) => given.get(name)?.kind === 'flag');
  if (flag !== undefined && given.get('agent')?.kind === 'flag') {
    throw new UsageError(`--agent: cannot be combined with --${flag}, because the agent has its own`);
  }
  if (flag === undefined && given.has('agent')) return 'agent';
  return ['endpoints', 'discovery-srv', 'user', 'cert'].some((name) => given.has(name)) ? 'cluster' : 'nothing';
}

interface HostCluster<Values> {
  readonly values: Values;
  readonly isHostCluster: boolean;
  /** Why the settings of the host are not used. */
  readonly problem?: string;
  /** What this user may not read. */
  readonly denied?: 'settings' | 'certificates';
}

function withHostCluster<Values extends ClusterValues>(
  values: Values,
  given: ReadonlyMap<string, Origin>,
  readFile: (path: string) => string,
): HostCluster<Values> {
  const without = { values, isHostCluster: false };
  try {
    const { access, global, used } = withHostSettings(values, given, readFile, 'cluster');
    if (access === 'denied') return { ...without, problem: 'this user may not read it', denied: 'settings' };
    for (const name of ['cacert', 'cert', 'key'] as const) if (used.has(name)) tryFile(global[name], readFile);
    return { values: global, isHostCluster: used.has('endpoints') || used.has('discovery-srv') };
  } catch (error) {
    const isDenied = (error as NodeJS.ErrnoException).code === 'EACCES';
    return { ...without, problem: messageOf(error), ...(isDenied ? { denied: 'certificates' } : {}) };
  }
}

function hostSecurity(
  denied: HostCluster<unknown>['denied'],
  env: Readonly<NodeJS.Dict<string>>,
  readFile: (path: string) => string,
): HostSecurity {
  const variablesOf = (path: string): NodeJS.Dict<string> =>
    attempt(() => readEnvironmentFile(readFile(path)).variables) ?? {};
  const sources = [env, ...unitFiles.map(variablesOf)];
  const joins = (variables: NodeJS.Dict<string>): boolean =>
    Object.entries(variables).some(([name, value]) => value && /^ROLLCALL_(HOST_)?JOIN(_FILE)?$/.test(name));
  const hasJoined = (): boolean => attempt(() => readFile(joinedMark)) === '';
  if (denied === 'certificates' || sources.some(joins) || hasJoined() || hasGuardPlan()) return 'secured';
  return denied === 'settings' || sources.some((variables) => variables.ROLLCALL_USER) ? 'unsure' : 'open';
}

/** Throws if the file cannot be opened. Its content is judged when it is used. */
function tryFile(path: string, readFile: (path: string) => string): void {
  try {
    readFile(path);
  } catch (error) {
    if (!(error instanceof FileProblem)) throw error;
  }
}
