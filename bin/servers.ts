// The composition root of the roles, the syncs, and the commands that contain their code. Each is loaded on demand.

import { withExamples } from '../cli/examples.ts';
import { realClock } from '../common/runtime/real-clock.ts';
import { UsageError } from '../common/runtime/role.ts';
import { systemRandom } from '../common/runtime/system-random.ts';
import { isMaintain } from './commands.ts';
import { syncHelp } from './help.ts';
import { type ProcessShell, processShell, type RunContext } from './process-shell.ts';
import { roleNames, syncNames } from './roles.ts';
import { runProcess } from './run-process.ts';

/** Commands print their help through it, and so get their examples. */
const shell: ProcessShell = { ...processShell, print: (text) => processShell.print(withExamples(text)) };
const context: RunContext = { shell, clock: realClock, random: systemRandom };

export function main(argv: readonly string[]): Promise<void> {
  const serves = argv[0] !== 'validate';
  const name = isMaintain(argv) ? 'rollcall virtual maintain' : serves ? `rollcall ${argv[0]}` : 'rollcall';
  return runProcess({ name, argv, serves, run: () => dispatch(argv) });
}

async function dispatch([word, ...rest]: readonly string[]): Promise<number> {
  const role = roleNames.find((name) => name === word);
  if (role !== undefined) return (await import('./run-role.ts')).runRole(role, rest, context);
  if (word === 'sync') return dispatchSync(rest);
  if (word === 'guard') return (await import('./guard.ts')).runGuard(rest, context);
  if (word === 'virtual') return (await import('./virtual-maintain.ts')).runMaintain(rest.slice(1), context);
  if (word === 'dev') return (await import('./dev.ts')).runDev(rest, context);
  if (word === 'run') return (await import('./run-wrapped.ts')).runWrapped(rest, context);
  return (await import('./validate.ts')).runValidate(rest, context);
}

async function dispatchSync([source, ...rest]: readonly string[]): Promise<number> {
  const name = syncNames.find((each) => each === `sync ${source}`);
  if (name !== undefined) return (await import('./run-role.ts')).runRole(name, rest, context);
  if (source === '--help' || source === '-h') return shell.print(syncHelp());
  const hint = source?.startsWith('-') ? '; its flags belong after it' : '';
  throw new UsageError(`expected a source: ${syncNames.map((each) => `"rollcall ${each}"`).join(' or ')}${hint}`);
}
