// Moves global flags from before a role, a sync or another command of `bin/` to after it, where that
// command reads them. Client verbs find their flags themselves.

import { globalOptions } from '../cli/settings/global-options.ts';
import { parseFlags } from '../common/config/flags.ts';
import { otherCommands } from './commands.ts';

/** Returns `argv` if it names no such command after global flags. */
export function withCommandFirst(argv: readonly string[]): readonly string[] {
  const [command, flags]: [string[], string[]] = [[], []];
  let rest = argv;
  do {
    let words: readonly string[];
    try {
      words = parseFlags(globalOptions, rest, 'before-rest').positionals;
    } catch {
      return argv; // The command line reports the flag.
    }
    if (words.length === 0) return argv;
    flags.push(...rest.slice(0, rest.length - words.length));
    command.push(words[0]!);
    rest = words.slice(1);
  } while (command.join() === 'sync');
  return otherCommands.includes(command[0]!) ? [...command, ...flags, ...rest] : argv;
}
