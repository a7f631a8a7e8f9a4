import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { productVersion } from '../../common/version.ts';
import { datedChangelog, nextStep, type Repository, versionedFiles } from '../../deploy/release.ts';

const root = join(import.meta.dirname, '../..');
const read = (path: string): string => readFileSync(join(root, path), 'utf8');

test('the release workflow has the version of Node.js that the packages contain', (t) => {
  const { node } = JSON.parse(read('deploy/package/parts.json'));
  t.true(read('.github/workflows/release.yml').includes(`container: node:${node.version}-`));
});

test('package, changelog and every file that names the version agree', (t) => {
  t.is((JSON.parse(read('package.json')) as { version: string }).version, productVersion);
  t.regex(read('CHANGELOG.md'), new RegExp(`^## ${productVersion.replaceAll('.', '\\.')} \\(`, 'm'));
  for (const path of versionedFiles) t.true(read(path).includes(productVersion), path);
});

test('a release dates the newest heading of the changelog, and only that', (t) => {
  const text = '# Changelog\n\n## 1.2.0 (unreleased)\n\n- new\n\n## 1.1.0 (2026-01-01)\n';
  t.is(datedChangelog(text, '1.2.0', '2026-02-03'), text.replace('unreleased', '2026-02-03'));
  t.throws(() => datedChangelog(text, '1.3.0', '2026-02-03'), { message: /"## 1\.3\.0 \(unreleased\)".*1\.2\.0/ });
});

test('a release says what must be done first, and continues after an interruption', (t) => {
  const ready: Repository = {
    branch: 'main',
    hasChanges: false,
    isTagged: false,
    version: '1.1.0',
    changelog: '# Changelog\n\n## 1.2.0 (unreleased)\n\n## 1.1.0 (2026-01-01)\n',
  };
  const refusal = (version: string, change: Partial<Repository> = {}): string =>
    t.throws(() => nextStep(version, { ...ready, ...change })).message;

  t.is(nextStep('1.2.0', ready), 'prepare');
  t.regex(refusal(''), /usage/);
  t.regex(refusal('1.2.0', { branch: 'topic' }), /made on main; this is "topic"/);
  t.regex(refusal('1.2.0', { isTagged: true }), /v1\.2\.0 is already released/);
  t.regex(refusal('1.2.0', { hasChanges: true }), /uncommitted changes/);
  t.regex(refusal('1.3.0'), /"## 1\.3\.0 \(unreleased\)"/);

  const changelog = datedChangelog(ready.changelog, '1.2.0', '2026-02-03');
  t.is(nextStep('1.2.0', { ...ready, version: '1.2.0', changelog }), 'build');
  t.regex(refusal('1.2.0', { changelog }), /"## 1\.2\.0 \(unreleased\)"/);
});
