// What a machine can check of the documentation: links and other references lead somewhere, and
// the first page of the manual lists all others.

import { existsSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import test from 'ava';
import { projectFiles, read, root } from './project-files.ts';

const pages = projectFiles.filter((path) => path.endsWith('.md'));

/** As GitHub makes them. */
function anchors(page: string): Set<string> {
  const headings = [...page.replace(/^```[\s\S]*?^```/gm, '').matchAll(/^#+ (.*)$/gm)].map(([, text]) => text!);
  return new Set(
    headings.map((text) =>
      text
        .toLowerCase()
        .replace(/[^\w\- ]/g, '')
        .replaceAll(' ', '-'),
    ),
  );
}

test('every link within the project leads to a file and a heading that exist', (t) => {
  for (const path of pages) {
    for (const [, target] of read(path).matchAll(/\]\(([^)\s]+)\)/g)) {
      if (/^https?:/.test(target!)) continue;
      const [file, anchor] = target!.split('#');
      const linked = file === '' ? path : join(dirname(path), file!);
      t.true(existsSync(join(root, linked)), `${path}: ${target}`);
      if (anchor !== undefined && existsSync(join(root, linked))) {
        t.true(anchors(read(linked)).has(anchor), `${path}: ${target}`);
      }
    }
  }
});

test('the README leads to the first page of the manual, which lists every other page', (t) => {
  const first = 'docs/README.md';
  t.true(read('README.md').includes(`](${first})`));
  t.deepEqual(
    pages.filter((path) => path.startsWith('docs/') && !read(first).includes(`](${basename(path)})`)),
    [first],
  );
});

test('every page and heading that a message, a comment or a page names exists', (t) => {
  const dead = projectFiles.flatMap((path) =>
    [...read(path).matchAll(/(?:"([^"\n]+)" in )?\b(docs\/[\w-]+\.md|[\w/-]+\/DESIGN\.md)(?:#([\w-]+))?/g)]
      .filter(([, heading, name, anchor]) => {
        // The path of a design page may be relative.
        const page = pages.find((each) => `/${each}`.endsWith(`/${name!.replace(/^\//, '')}`));
        if (page === undefined) return true;
        if (heading !== undefined && !read(page).includes(`# ${heading}\n`)) return true;
        return anchor !== undefined && !anchors(read(page)).has(anchor);
      })
      .map(([reference]) => `${path}: ${reference}`),
  );
  t.deepEqual(dead, []);
});

test('every source file that a page names exists', (t) => {
  const dead = pages.flatMap((path) =>
    [...read(path).matchAll(/`(?:\.\.\/)*([\w][\w./-]*\.(?:tsx?|mjs|css))`/g)]
      .filter(([, name]) => !name!.includes('NAME') && !projectFiles.some((file) => `/${file}`.endsWith(`/${name}`)))
      .map(([reference]) => `${path}: ${reference}`),
  );
  t.deepEqual(dead, []);
});
