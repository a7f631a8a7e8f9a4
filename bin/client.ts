// The composition root of the client commands.

import { failureCode } from '../cli/exit-error.ts';
import { isVerb, runVerb } from '../cli/main.ts';
import { verbSummaries } from '../cli/verbs.ts';
import { realClock } from '../common/runtime/real-clock.ts';
import { systemRandom } from '../common/runtime/system-random.ts';
import { versionText } from '../common/version-text.ts';
import { isConsulMode, otherCommands } from './commands.ts';
import { type RunContext, processShell as shell } from './process-shell.ts';
import { runProcess } from './run-process.ts';
import { verbEnvironment } from './verb-environment.ts';

const context: RunContext = { shell, clock: realClock, random: systemRandom };

export function main(argv: readonly string[]): Promise<void> {
  const run = (): Promise<number> => dispatch(argv);
  return runProcess({ name: 'rollcall', argv, serves: false, run, failureCode: (usual) => failureCode(argv, usual) });
}

async function dispatch(argv: readonly string[]): Promise<number> {
  const [word = '', ...rest] = argv;
  if (isConsulMode(argv)) {
    const { runConsulMode } = await import('../cli/consul-modes.ts');
    const { registeredRecords } = await import('../agent/external/registered-records.ts');
    return runConsulMode(rest.slice(1), verbEnvironment(context, []), registeredRecords);
  }
  if (word === '--version') return shell.print(versionText());
  if (word === 'help') return shell.print((await import('../cli/verb-help.ts')).globalFlagsHelp());
  if (word === '--help' || word === '-h')
    return shell.print((await import('./overview.ts')).overview(await verbSummaries()));
  // etcdctl's global flags may come before the verb.
  if (word.startsWith('-') || isVerb(word)) return runVerb(argv, verbEnvironment(context, otherCommands));
  const { unknownCommand } = await import('../cli/command-hints.ts');
  throw unknownCommand(word, rest, [...otherCommands, ...(await verbSummaries()).map(({ name }) => name)]);
}
