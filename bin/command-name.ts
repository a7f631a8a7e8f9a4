// How a user calls this program in a terminal, for the commands that it suggests.

import { realpathSync } from 'node:fs';
import { basename, delimiter, dirname, join, relative } from 'node:path';
import { attempt } from '../common/runtime/attempt.ts';

export interface Call {
  /** The script that Node.js runs: `process.argv[1]`. */
  readonly script: string;
  readonly directory: string;
  readonly env: Readonly<Record<string, string | undefined>>;
}

const name = 'rollcall';

/** `rollcall` if the shell finds this installation by that name, `npx rollcall`, or a path. */
export function commandName({ script, directory, env }: Call): string {
  // npx has this folder on its PATH, but the next terminal has not.
  if (script.endsWith(join('node_modules', '.bin', name))) return `npx ${name}`;
  // The launcher of the packages starts program/main.js.
  const launcher = basename(script) === name ? script : join(dirname(script), '..', 'bin', name);
  const own = realPath(launcher);
  if (own === undefined) return name;
  const first = (env.PATH ?? '')
    .split(delimiter)
    .map((folder) => realPath(join(folder, name)))
    .find((found) => found !== undefined);
  return first === own ? name : relative(directory, launcher);
}

function realPath(path: string): string | undefined {
  return attempt(() => realpathSync(path));
}
