// The earlier releases that tests run beside this build. The runner builds each from git before the tests start.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { cacheDirectory } from './download-cache.ts';
import { isQuick } from './installed.ts';
import { execute } from './rollcall.ts';

/** 0.7.0. CONTRIBUTING.md says when this moves on. */
export const lastRelease = 'fb26ec26';
/** 0.6.0, whose processes this release refuses. */
export const refusedRelease = '5ca2e046';

const buildMs = 15 * 60_000;

export function releaseDirectory(commit: string): string {
  return join(cacheDirectory, 'releases', commit);
}

/** Downloads, unless the release has been built before. */
export async function buildRelease(commit: string): Promise<void> {
  const script = join(import.meta.dirname, '../../.ci/build-release');
  const { code, stderr } = await execute(script, [commit, releaseDirectory(commit)], { timeoutMs: buildMs });
  if (code !== 0) throw new Error(stderr.slice(-2_000));
}

export function releaseBin(commit: string): string {
  return join(releaseDirectory(commit), 'bin/rollcall');
}

/** Why tests that need this release are skipped, or undefined if they can run. */
export function missingRelease(commit: string): string | undefined {
  if (isQuick) return 'only in the full run';
  return existsSync(join(releaseDirectory(commit), 'built-commit')) ? undefined : `not built: release ${commit}`;
}
