// The earlier releases that tests run beside this build. `.ci/build-release COMMIT DIR` builds each before the
// tests start, because it downloads. Without ava, so that such a step can import the list.

import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { isQuick } from './installed.ts';

/** 0.5.0. CONTRIBUTING.md says when this moves on. */
export const lastRelease = 'f7f478a0';
/** 0.1.0, whose members do not check what users may do. */
export const releaseWithoutAuth = '50371cf';
export const neededReleases: readonly string[] = [lastRelease, releaseWithoutAuth];

export function releaseDirectory(commit: string): string {
  return join(process.env.XDG_CACHE_HOME || join(homedir(), '.cache'), 'rollcall/releases', commit);
}

export function releaseBin(commit: string): string {
  return join(releaseDirectory(commit), 'bin/rollcall');
}

/** Why tests that need this release are skipped, or undefined if they can run. */
export function missingRelease(commit: string): string | undefined {
  if (isQuick) return 'only in the full run';
  return existsSync(join(releaseDirectory(commit), 'built-commit')) ? undefined : `not built: release ${commit}`;
}
