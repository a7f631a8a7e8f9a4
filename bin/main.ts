// The composition root of the command line: selects the command, which run-process.ts runs.
// All code is loaded on demand, so that `rollcall get` loads no server code.

import { consulModesIn } from '../cli/consul/mode-flags.ts';
import { withExamples } from '../cli/examples.ts';
import { failureCode } from '../cli/exit-error.ts';
import { realClock } from '../common/runtime/real-clock.ts';
import { UsageError } from '../common/runtime/role.ts';
import { systemRandom } from '../common/runtime/system-random.ts';
import { versionText } from '../common/version-text.ts';
import { withCommandFirst } from './command-first.ts';
import { syncHelp } from './help.ts';
import { type ProcessShell, processShell } from './process-shell.ts';
import { rawArguments } from './raw-arguments.ts';
import { roleNames, syncNames } from './roles.ts';
import { runProcess } from './run-process.ts';
import type { RunContext } from './run-role.ts';

/** Commands print their help through it, and so get their examples. */
const shell: ProcessShell = { ...processShell, print: (text) => processShell.print(withExamples(text)) };
const context: RunContext = { shell, clock: realClock, random: systemRandom };

/** Commands that are neither a role nor a client verb. */
const ownCommands = ['guard', 'sync', 'dev', 'run', 'validate', 'help'] as const;

async function dispatch(argv: readonly string[]): Promise<number> {
  const [word, ...rest] = argv;
  const role = roleNames.find((name) => name === word);
  if (role !== undefined) return (await import('./run-role.ts')).runRole(role, rest, context);
  if (isConsulMode(argv)) {
    const { runConsulMode } = await import('../cli/consul-modes.ts');
    const { registeredRecords } = await import('../agent/external/registered-records.ts');
    const { verbEnvironment } = await import('./verb-environment.ts');
    return runConsulMode(rest.slice(1), verbEnvironment(context, []), registeredRecords);
  }
  if (word === 'sync') return dispatchSync(rest);
  if (word === 'guard') return (await import('./guard.ts')).runGuard(rest, context);
  if (isMaintain(argv)) return (await import('./virtual-maintain.ts')).runMaintain(rest.slice(1), context);
  if (word === 'dev') return (await import('./dev.ts')).runDev(rest, context);
  if (word === 'run') return (await import('./run-wrapped.ts')).runWrapped(rest, context);
  if (word === 'validate') return (await import('./validate.ts')).runValidate(rest, context);
  if (word === '--version') return processShell.print(versionText());
  const { verbSummaries, runVerb, isVerb } = await import('../cli/main.ts');
  if (word === 'help' && rest.join() === 'flags')
    return shell.print((await import('../cli/verb-help.ts')).globalFlagsHelp());
  if (word === 'help' && rest.length > 0) return dispatch([...rest, '--help']);
  if (word === undefined || ['help', '--help', '-h'].includes(word)) {
    return shell.print((await import('./overview.ts')).overview(verbSummaries));
  }
  // etcdctl's global flags may come before the verb.
  if (word.startsWith('-') || isVerb(word)) {
    const { verbEnvironment } = await import('./verb-environment.ts');
    return runVerb(argv, verbEnvironment(context, [...roleNames, ...ownCommands]));
  }
  const { unknownCommand } = await import('../cli/command-hints.ts');
  throw unknownCommand(word, rest, [...roleNames, ...ownCommands, ...verbSummaries.map((v) => v.name)]);
}

async function dispatchSync([source, ...rest]: readonly string[]): Promise<number> {
  const name = syncNames.find((each) => each === `sync ${source}`);
  if (name !== undefined) return (await import('./run-role.ts')).runRole(name, rest, context);
  if (source === '--help' || source === '-h') return shell.print(syncHelp());
  const hint = source?.startsWith('-') ? '; its flags belong after it' : '';
  throw new UsageError(`expected a source: ${syncNames.map((each) => `"rollcall ${each}"`).join(' or ')}${hint}`);
}

/** Whether it is `sync consul` with a flag that makes it a client command. */
function isConsulMode([word, source, ...flags]: readonly string[]): boolean {
  return word === 'sync' && source === 'consul' && consulModesIn(flags).length > 0;
}

function isMaintain([word, second]: readonly string[]): boolean {
  return word === 'virtual' && second === 'maintain';
}

/** Whether the command runs until it is stopped, and prints only its log. */
function serves(argv: readonly string[]): boolean {
  if (isMaintain(argv)) return true;
  return !isConsulMode(argv) && ([...roleNames, 'guard', 'sync', 'dev', 'run'] as readonly unknown[]).includes(argv[0]);
}

/** The beginning of error messages: `rollcall server`. */
function commandOf(argv: readonly string[]): string {
  if (isMaintain(argv)) return 'rollcall virtual maintain';
  return serves(argv) ? `rollcall ${argv[0]}` : 'rollcall';
}

const argv = await withCommandFirst(rawArguments(process.argv.slice(2)), [...roleNames, ...ownCommands]);
await runProcess({
  name: commandOf(argv),
  argv,
  serves: serves(argv),
  run: () => dispatch(argv),
  failureCode: (usual) => failureCode(argv, usual),
});
