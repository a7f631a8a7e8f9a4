// Finds the commit from which the program is built, for `rollcall version`.

import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';

/** `git archive` writes the commit here (.gitattributes). npm downloads such archives of GitHub. */
const archivedCommit = '$Format:%H$';
const shownDigits = 12;

/** `002105ba2f3c`, with `-modified` if files differ from it. Empty if it is unknown. */
export function sourceCommit(root: string): string {
  if (/^[0-9a-f]{40,}$/.test(archivedCommit)) return archivedCommit.slice(0, shownDigits);
  // Otherwise git would report another project that contains this directory.
  if (!existsSync(join(root, '.git'))) return '';
  const git = (...args: string[]) => spawnSync('git', args, { cwd: root, encoding: 'utf8' });
  const head = git('rev-parse', 'HEAD');
  if (head.status !== 0) return '';
  // Some versions of npm rewrite the lock file while they install.
  const isModified = git('diff', '--quiet', 'HEAD', '--', '.', ':!package-lock.json').status === 1;
  return `${head.stdout.slice(0, shownDigits)}${isModified ? '-modified' : ''}`;
}
