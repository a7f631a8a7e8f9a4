// The packages have libraries of their own, which the launcher puts first in LD_LIBRARY_PATH. The system
// has read that variable by the time this runs. Script checks and the programs of `rollcall run`
// must get the value that the user gave.

import { join } from 'node:path';

export const ownLibraries: string = join(import.meta.dirname, '../lib');

/** The environment for another process of this Node.js. */
export function withOwnLibraries(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  return { ...env, LD_LIBRARY_PATH: [ownLibraries, env.LD_LIBRARY_PATH].filter(Boolean).join(':') };
}

/** The variable without the launcher's entry; undefined if it was not set. */
export function usersLibraryPath(value: string | undefined, ownDirectory: string): string | undefined {
  if (value === ownDirectory) return undefined;
  return value?.startsWith(`${ownDirectory}:`) ? value.slice(ownDirectory.length + 1) : value;
}
