// `rollcall dev`, which `npm start` runs: a server and a host in one process, for a laptop, for Compose, and beside
// the tests of an application. The directory dev/ has its parts.

import { loadOptions } from '../common/config/load-options.ts';
import { readUserText } from '../common/files/user-file.ts';
import { LogFeed } from '../common/log-feed.ts';
import { UsageError } from '../common/runtime/role.ts';
import { versionText } from '../common/version-text.ts';
import { commandName } from './command-name.ts';
import { runBeside } from './dev/dev-command.ts';
import { devGuide } from './dev/dev-guide.ts';
import { devOptions } from './dev/dev-options.ts';
import { type DevRequest, type RunningDev, startDev } from './dev/dev-roles.ts';
import { devHelp } from './help.ts';
import type { RunContext } from './process-shell.ts';
import { loggerFor } from './run-role.ts';
import { supervise } from './supervise.ts';
import { allocateYoung } from './young-objects.ts';

export async function runDev(argv: readonly string[], context: RunContext): Promise<number> {
  const { shell, clock, random } = context;
  const dashes = argv.includes('--') ? argv.indexOf('--') : argv.length;
  const loaded = loadOptions(devOptions, {
    argv: argv.slice(0, dashes),
    env: shell.env,
    prefixes: ['ROLLCALL_DEV_'],
    readFile: readUserText,
  });
  if (loaded.wantsHelp) return shell.print(devHelp(devOptions));
  if (loaded.wantsVersion) return shell.print(versionText());
  if (dashes === argv.length - 1) throw new UsageError('nothing to run: expected -- CMD …');
  const { origins, values } = loaded;
  const [logFeed, leaving] = [new LogFeed(), new AbortController()];
  const log = loggerFor(values, clock, logFeed);
  for (const warning of loaded.warnings) log.warn(warning);
  const command = commandName({ script: process.argv[1] ?? '', directory: process.cwd(), env: shell.env });
  const environment = { clock, random, log, logFeed, command, leave: () => leaving.abort() };
  const request: DevRequest = { values, given: new Set(origins.keys()), env: shell.env, environment };
  if (dashes < argv.length) return runBeside(request, argv.slice(dashes + 1), leaving.signal);
  return supervise({
    start: () => startDev(request),
    announce(dev) {
      allocateYoung();
      shell.print(devGuide(dev as RunningDev, command));
    },
    leaving: leaving.signal,
    shell,
    log,
    clock,
  });
}
