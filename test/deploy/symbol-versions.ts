// Which versions of the system's libraries binaries name, and which the documentation admits.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';

export const root = join(import.meta.dirname, '../..');

/** The greatest N among the symbol versions `SERIES.N` that these files need or define. */
export function newestVersion(series: string, files: readonly Buffer[]): number {
  const prefix = `\0${series}.`;
  let newest = 0;
  for (const file of files) {
    for (let at = file.indexOf(prefix); at !== -1; at = file.indexOf(prefix, at + 1)) {
      const start = at + prefix.length;
      newest = Math.max(newest, Number.parseInt(file.toString('latin1', start, start + 4), 10) || 0);
    }
  }
  return newest;
}

/** The minor version of the oldest glibc that docs/install.md admits. */
export function admittedGlibc(): number {
  const text = readFileSync(join(root, 'docs/install.md'), 'utf8');
  return Math.min(...[...text.matchAll(/glibc\s2\.(\d+)/g)].map(([, minor]) => Number(minor)));
}
