import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { licenceTexts, productLibraries, reviewedParts } from '../../deploy/package/licences.ts';
import { architectures, Parts } from '../../deploy/package/parts.ts';
import { temporaryDirectory } from '../harness/rollcall.ts';
import { root } from './symbol-versions.ts';

test('every version that a package contains has been searched for the code of others', async (t) => {
  const parts = await Parts.open(root, temporaryDirectory(t));
  const contained = new Set([
    ...(await productLibraries(root)).map(({ id }) => id),
    ...architectures.flatMap((architecture) => parts.debianIds(architecture)),
    `node@${parts.nodeVersion}`,
    `libstdcxx@${parts.libstdcxxVersion}`,
  ]);
  t.deepEqual(Object.keys(await reviewedParts(root)).sort(), [...contained].sort(), 'see DEPENDENCIES.md');
});

test('the program is bundled from reviewed libraries only', async (t) => {
  const program = join(root, 'dist/program');
  const known = new Set((await productLibraries(root)).map(({ path }) => path));
  const bundled = readdirSync(program)
    .filter((name) => /\.c?js\.map$/.test(name))
    .flatMap((name): string[] => JSON.parse(readFileSync(join(program, name), 'utf8')).sources)
    .flatMap((source) => /(node_modules\/(?:.*\/node_modules\/)?(?:@[^/]+\/)?[^/]+)/.exec(source)?.[1] ?? []);
  t.true(bundled.includes('node_modules/js-hcl-parser'));
  t.deepEqual(
    // The notice of koa covers the libraries that are a part of its package.
    bundled.filter(
      (path) => !known.has(path) && !/^node_modules\/koa\/lib\/node_modules\/(encodeurl|fresh|vary)$/.test(path),
    ),
    [],
  );
});

test('every notice exists and is needed', async (t) => {
  const needed = new Set(Object.values(await reviewedParts(root)).flat());
  const files = readdirSync(join(root, 'deploy/package/notices')).filter((name) => name !== 'reviewed.json');
  t.deepEqual(files.sort(), [...needed].map((name) => `${name}.txt`).sort());
});

test('the licences cover the code inside libraries, the store and the dashboard', async (t) => {
  const text = await licenceTexts(root);
  const expected = [
    'https://github.com/hashicorp/hcl',
    'Mozilla Public License Version 2.0',
    'The Go Authors',
    'Richard Musiol',
    'The LevelDB Authors',
    'Yann Collet',
    'Node.js API collaborators',
    'Jason Miller',
    'Chris Pettitt',
    '\nstreamx@',
  ];
  t.deepEqual(
    expected.filter((each) => !text.includes(each)),
    [],
  );
  t.true(readFileSync(join(root, 'dist/program/ui/page.js'), 'utf8').includes('Jason Miller'));
  t.true(readFileSync(join(root, 'dist/program/ui/map-layout.js'), 'utf8').includes('Chris Pettitt'));
  await t.throwsAsync(licenceTexts(root, [{ id: 'node@1.0.0' }]), { message: /node@1\.0\.0 is not in/ });
});
