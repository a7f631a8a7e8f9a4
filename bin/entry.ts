// The first module of the bundled program. It prints a help text that the build has rendered
// (help-texts.ts), because loading the program takes several times as long as starting Node.js.
// For everything else, it loads main.ts or privileged.ts.

import { readFileSync } from 'node:fs';
import { installFatalHandlers, writeOutput } from './process-shell.ts';

function renderedHelp(argv: readonly string[]): string | undefined {
  const hasFlag = argv.at(-1) === '--help' || argv.at(-1) === '-h';
  if (argv.length > 0 && argv[0] !== 'help' && !hasFlag) return undefined;
  const command = (hasFlag ? argv.slice(0, -1) : argv.slice(1)).join(' ');
  const texts: [string, string][] = JSON.parse(readFileSync(new URL('help.json', import.meta.url), 'utf8'));
  return new Map(texts).get(command);
}

/** main.ts has the same commands, with the examples for their help. */
function isPrivileged(argv: readonly string[]): boolean {
  const [word, second] = argv;
  if (argv.some((each) => /^--?h(elp)?(=|$)/.test(each))) return false;
  return word === 'guard' || (word === 'virtual' && second === 'maintain');
}

const help = renderedHelp(process.argv.slice(2));
if (help !== undefined) {
  installFatalHandlers('rollcall', { serves: false });
  writeOutput(help);
} else if (isPrivileged(process.argv.slice(2))) await import(new URL('privileged.js', import.meta.url).href);
else await import('./main.ts');
