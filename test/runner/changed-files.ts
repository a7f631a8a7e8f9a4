// Asks git which files a change has touched, and reads the imports of the project.

import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { type Importers, importersOf } from './relevance.ts';

export interface Change {
  /** What the files were compared with, in words. */
  readonly base: string;
  /** The weight of each file. The newest part of the change weighs as much as the rest. */
  readonly files: ReadonlyMap<string, number>;
}

/** Undefined if git fails. */
function git(command: string, ...args: readonly string[]): string[] | undefined {
  const { status, stdout } = spawnSync('git', [command, ...args], { encoding: 'utf8', maxBuffer: 64 * 1024 ** 2 });
  return status === 0 ? stdout.split(/[\0\n]/).filter((line) => line !== '') : undefined;
}

function changedSince(commit: string): string[] | undefined {
  const tracked = git('diff', '--name-only', '--no-renames', '-z', commit, '--');
  const all = tracked && [...tracked, ...(git('ls-files', '--others', '--exclude-standard', '-z') ?? [])];
  // CI rewrites this file, which must not count as the newest change.
  return all?.filter((path) => path !== '.ci/last-full-run');
}

/**
 * What differs from `since`. By default, that is the commit at which this branch has left `main` or
 * `origin/main`. If there is none, the change is what is not committed, or else the last commit.
 */
export function changeOf(since: string | undefined): Change {
  const [head] = git('rev-parse', 'HEAD') ?? [];
  if (head === undefined) return { base: 'the start, because this is no git repository', files: new Map() };
  const uncommitted = changedSince('HEAD') ?? [];
  const newest = uncommitted.length > 0 ? 'HEAD' : 'HEAD~';
  const forks = ['main', 'origin/main'].flatMap((branch) => git('merge-base', 'HEAD', branch) ?? []);
  const base = since ?? forks.find((commit) => commit !== head)?.slice(0, 8) ?? newest;
  const all = changedSince(base);
  if (all === undefined && since !== undefined) throw new Error(`--since: git does not know "${since}"`);
  const recent = new Set(changedSince(newest));
  const weightOf = (path: string): number => 1 / all!.length + (recent.has(path) ? 1 / recent.size : 0);
  return { base, files: new Map(all?.map((path) => [path, weightOf(path)])) };
}

export function projectImporters(): Importers {
  const paths = git('ls-files', '--cached', '--others', '--exclude-standard', '-z', '*.ts', '*.tsx') ?? [];
  return importersOf(paths.filter((path) => existsSync(path)).map((path) => [path, readFileSync(path, 'utf8')]));
}
