// `rollcall run -- CMD …`: reads the settings for the wrapper in agent/run.ts, which then handles
// signals and the exit code. Without endpoints, it uses the cluster of the host, like the client
// commands. The host's settings never keep the command from running.

import { type ClusterValues, hostSettingsPath, withHostSettings } from '../cli/host-settings.ts';
import type { Origin } from '../common/config/assignment.ts';
import { commonOptions } from '../common/config/common-options.ts';
import { loadOptions } from '../common/config/load-options.ts';
import { defineOptions } from '../common/config/option.ts';
import { FileProblem } from '../common/files/file-problem.ts';
import { readUserText } from '../common/files/user-file.ts';
import type { Logger } from '../common/log.ts';
import { messageOf } from '../common/runtime/error-text.ts';
import { UsageError } from '../common/runtime/role.ts';
import { versionText } from '../common/version-text.ts';
import { runHelp } from './help.ts';
import { loggerFor, type RunContext } from './run-role.ts';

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
  const { values, isHostCluster } = withHostCluster(loaded.values, loaded.origins, log, readFile);
  return run({ values, isHostCluster, command: loaded.positionals, environment: { clock, random, log } });
}

function withHostCluster<Values extends ClusterValues>(
  values: Values,
  given: ReadonlyMap<string, Origin>,
  log: Logger,
  readFile: (path: string) => string,
): { readonly values: Values; readonly isHostCluster: boolean } {
  const withoutFile = (problem: string): void =>
    log.warn(`${hostSettingsPath} is not used: ${problem}; name the cluster with --endpoints`);
  try {
    const { access, global, used } = withHostSettings(values, given, readFile, 'cluster');
    for (const name of ['cacert', 'cert', 'key'] as const) if (used.has(name)) tryFile(global[name], readFile);
    if (access === 'denied') withoutFile('this user may not read it');
    return { values: global, isHostCluster: used.has('endpoints') || used.has('discovery-srv') };
  } catch (error) {
    withoutFile(messageOf(error));
    return { values, isHostCluster: false };
  }
}

/** Throws if the file cannot be opened. Its content is judged when it is used. */
function tryFile(path: string, readFile: (path: string) => string): void {
  try {
    readFile(path);
  } catch (error) {
    if (!(error instanceof FileProblem)) throw error;
  }
}
