// The files that the build makes for the dashboard's page.

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import test from 'ava';
import { PageFiles } from '../../../dashboard/page-files.ts';

const scriptBytesMax = 48 * 1024;

test('the scripts that every page loads have at most 48 KB, compressed', (t) => {
  const sizeOf = (name: string): number =>
    gzipSync(readFileSync(join(import.meta.dirname, '../../../dist/program/ui', name))).length;
  const bytes = sizeOf('page.js') + sizeOf('chunk.js');
  t.true(bytes <= scriptBytesMax, `${bytes} bytes`);
});

test('every file that the build makes for the page is served', (t) => {
  const names = readdirSync(join(import.meta.dirname, '../../../dist/program/ui'));
  t.deepEqual(
    names.filter((name) => !PageFiles.has(name)),
    [],
  );
});

test('the page uses nothing that the type checker knows only from Node.js, or from the newest browsers', (t) => {
  const folder = join(import.meta.dirname, '../../../dist/program/ui');
  for (const name of ['page.js', 'chunk.js', 'keys.js']) {
    const unknown = /getOrInsert|DisposableStack|Temporal\.|\bBuffer\.|\bprocess\.|setImmediate|\.(to|from)Base64\(/;
    t.is(unknown.exec(readFileSync(join(folder, name), 'utf8'))?.[0], undefined, name);
  }
});
