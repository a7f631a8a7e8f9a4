// What a machine can check of the documentation: links and other references lead somewhere, and
// the first page of the manual lists all others.

import { existsSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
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
    pages.filter((path) => path.startsWith('docs/') && !read(first).includes(`](${relative('docs', path)})`)),
    [first],
  );
});

test('every page and heading that a message, a comment or a page names exists', (t) => {
  const dead = projectFiles.flatMap((path) =>
    [...read(path).matchAll(/(?:"([^"\n]+)" in )?\b(docs\/[\w/-]+\.md|[\w/-]+\/DESIGN\.md)(?:#([\w-]+))?/g)]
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

test('every guide says what it needs, and how to check its result', (t) => {
  const guides = pages.filter((path) => /^docs\/(guides\/|runbooks\/re(place|store)|runbooks\/lost)/.test(path));
  for (const path of [...guides, 'docs/getting-started.md', 'docs/install.md', 'docs/dashboard.md'])
    t.regex(read(path), /\n## Before you begin\n.*\n## Check the result\n/s, path);
});

test('every alert has a section in the runbook, and names it', (t) => {
  const rules = read('deploy/prometheus/rollcall.rules.yml');
  const alerts = Array.from(rules.matchAll(/- alert: (\w+)/g), ([, name]) => name!.toLowerCase());
  t.deepEqual([...anchors(read('docs/runbooks/alerts.md'))].slice(1), alerts);
  t.deepEqual(
    Array.from(rules.matchAll(/runbook: docs\/runbooks\/alerts\.md#(\w+)/g), ([, name]) => name),
    alerts,
  );
});
