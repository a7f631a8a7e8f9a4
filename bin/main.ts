// The first module of the program. It prints a help text that the build has rendered (help-texts.ts), or loads the
// one bundle that has the command: a `get` loads no server, and a server no verb.

import { readFileSync } from 'node:fs';
import { moduleBeside } from '../common/runtime/module-beside.ts';
import { cacheCode } from './code-cache.ts';
import { mayHaveFlagsFirst, moduleOf } from './commands.ts';
import { installFatalHandlers, writeOutput } from './process-shell.ts';
import { rawArguments } from './raw-arguments.ts';

/** `help X` is `X --help`. */
function withHelpFlag(argv: readonly string[]): readonly string[] {
  const [word, ...rest] = argv;
  if (word === undefined) return ['--help'];
  if (word !== 'help' || rest.join() === 'flags') return argv;
  // `run` would take further words for its command.
  return withHelpFlag([...(rest[0] === 'run' ? ['run'] : rest), '--help']);
}

function renderedHelp(argv: readonly string[]): string | undefined {
  if (argv.at(-1) !== '--help' && argv.at(-1) !== '-h') return undefined;
  const texts: [string, string][] = JSON.parse(readFileSync(new URL('help.json', import.meta.url), 'utf8'));
  return new Map(texts).get(argv.slice(0, -1).join(' '));
}

const load = (source: `${string}.ts`) => import(moduleBeside(import.meta.url, source).href);
const typed = rawArguments(process.argv.slice(2));
const argv = withHelpFlag(mayHaveFlagsFirst(typed) ? (await load('command-first.ts')).withCommandFirst(typed) : typed);
const help = renderedHelp(argv);
if (help === undefined) {
  const module = moduleOf(argv);
  if (module === 'client.ts') cacheCode(process.env);
  await (await load(module)).main(argv);
} else {
  installFatalHandlers('rollcall', { serves: false });
  writeOutput(help);
}
