// What a machine can check of the documentation: links lead somewhere.

import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import test from 'ava';

const root = join(import.meta.dirname, '..', '..', '..');
const docs = readdirSync(join(root, 'docs')).map((name) => `docs/${name}`);
const pages = ['README.md', 'ARCHITECTURE.md', 'CONTRIBUTING.md', 'CHANGELOG.md', ...docs];
/** The pages beside the code. */
const inside = ['agent', 'cli', 'common', 'dashboard', 'dns', 'proxy', 'registry', 'server', 'test', 'ui'].flatMap(
  (folder) =>
    readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
      .filter((name) => name.endsWith('.md'))
      .map((name) => join(folder, name)),
);
const read = (path: string): string => readFileSync(join(root, path), 'utf8');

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
  for (const path of [...pages, ...inside]) {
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
