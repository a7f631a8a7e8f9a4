// The text files of the project, for the tests of what they refer to.

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

export const root = join(import.meta.dirname, '..', '..');
const folders =
  'access agent bin cli common dashboard deploy dns docs host network proxy registry sdk server sync test'.split(' ');

/** Paths from the root. */
export const projectFiles: readonly string[] = [
  ...readdirSync(root),
  ...folders.flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' }).map((name) => join(folder, name)),
  ),
].filter((path) => /\.(md|tsx?|mjs|ya?ml|env|service|timer|css)$|^deploy\/.*\.json$/.test(path));

export const read = (path: string): string => readFileSync(join(root, path), 'utf8');
