// Which programs this machine has. Without ava, so that benchmarks can ask too.

import { accessSync, constants } from 'node:fs';
import { delimiter, join } from 'node:path';
import { refuseOtherVersion } from './open-source-versions.ts';

/** Set by a plain `npm test`, which uses no other products and shortens the longest loops. */
export const isQuick = process.env.ROLLCALL_TEST_QUICK !== undefined;

/** Throws if the program on PATH has a version that the tests must not use. */
export function isInstalled(program: string): boolean {
  const path = isQuick ? undefined : pathOf(program);
  if (path !== undefined) refuseOtherVersion(program, path);
  return path !== undefined;
}

/** Where a shell would find the program. */
export function pathOf(program: string): string | undefined {
  const paths = (process.env.PATH ?? '').split(delimiter).map((directory) => join(directory, program));
  return paths.find((path) => {
    try {
      accessSync(path, constants.X_OK);
      return true;
    } catch {
      return false;
    }
  });
}

/** Why tests that need these programs are skipped, or undefined if they can run. */
export function missingTools(...programs: readonly string[]): string | undefined {
  if (isQuick) return 'only in the full run';
  const missing = programs.filter((program) => !isInstalled(program));
  return missing.length === 0 ? undefined : `not installed: ${missing.join(', ')}`;
}
