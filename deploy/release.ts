// `npm run release -- VERSION`: writes the version wherever it stands, dates the changelog,
// commits, builds the packages, and tags what they were built from. Publishing them is left to a
// person. After an interruption, the same command continues.

import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { productVersion } from '../common/version.ts';
import { hasHelm, kubernetesManifests } from './kubernetes-manifests.ts';

/** Files that name the current version. npm changes its own, and helm the plain manifests. */
export const versionedFiles = ['common/version.ts', 'deploy/helm/rollcall/Chart.yaml', 'sdk/package.json'];
const changelog = 'CHANGELOG.md';
const branch = 'main';

export interface Repository {
  readonly branch: string;
  readonly hasChanges: boolean;
  /** Whether the tag of the new version exists. */
  readonly isTagged: boolean;
  readonly version: string;
  readonly changelog: string;
}

/** The next step of a release. Throws if there is something to do first. */
export function nextStep(version: string, repository: Repository): 'prepare' | 'build' {
  if (!/^\d+\.\d+\.\d+(-[a-z0-9.]+)?$/.test(version)) throw new Error('usage: npm run release -- 1.2.3');
  if (repository.branch !== branch) throw new Error(`a release is made on ${branch}; this is "${repository.branch}"`);
  if (repository.isTagged) throw new Error(`v${version} is already released: choose the next version`);
  if (repository.hasChanges) {
    throw new Error('there are uncommitted changes: commit them, or "git restore ." those of an interrupted release');
  }
  const isPrepared = repository.version === version && newestHeading(repository.changelog)?.startsWith(`${version} (2`);
  if (isPrepared) return 'build';
  datedChangelog(repository.changelog, version, '');
  return 'prepare';
}

/**
 * The changelog with the date (2026-12-31) at the heading of this version. Throws unless it is the
 * newest one and has no date yet.
 */
export function datedChangelog(text: string, version: string, date: string): string {
  const heading = newestHeading(text);
  if (heading !== `${version} (unreleased)`) {
    throw new Error(`${changelog}: its first heading must be "## ${version} (unreleased)"; it is "## ${heading}"`);
  }
  return text.replace(`## ${heading}`, `## ${version} (${date})`);
}

function newestHeading(text: string): string | undefined {
  return /^## (.+)$/m.exec(text)?.[1];
}

function release(version: string, root: string): void {
  const run = (command: string, ...args: string[]): void => {
    execFileSync(command, args, { cwd: root, stdio: 'inherit' });
  };
  const git = (...args: string[]): string => execFileSync('git', args, { cwd: root, encoding: 'utf8' }).trim();
  const read = (path: string): string => readFileSync(join(root, path), 'utf8');
  const step = nextStep(version, {
    branch: git('branch', '--show-current'),
    hasChanges: git('status', '--porcelain') !== '',
    isTagged: git('tag', '--list', `v${version}`) !== '',
    version: productVersion,
    changelog: read(changelog),
  });
  if (step === 'prepare') {
    if (!hasHelm()) throw new Error('helm is not installed; it writes the new version into deploy/kubernetes');
    const date = new Date().toISOString().slice(0, 10);
    writeFileSync(join(root, changelog), datedChangelog(read(changelog), version, date));
    for (const path of versionedFiles) {
      writeFileSync(join(root, path), read(path).replaceAll(productVersion, version));
    }
    for (const { path, text } of kubernetesManifests()) writeFileSync(join(root, path), text);
    run('npm', 'version', version, '--no-git-tag-version', '--allow-same-version');
    run('git', 'commit', '--all', '--message', `release: ${version}`);
  }
  run('npm', 'run', 'package');
  run('npm', 'pack', './sdk', '--pack-destination=dist/packages');
  run('git', 'tag', '--annotate', `v${version}`, '--message', `Rollcall ${version}`);
  console.log(nextSteps(version));
}

function nextSteps(version: string): string {
  return `
Rollcall ${version} is committed and tagged here. To publish it:
  git push --follow-tags origin ${branch}
  wait for the workflow Release, and attach all files of its artifact "packages" to the release v${version}
  copy its artifact "repository" to the web server, as docs/reference/packages.md#the-repository says
  for each dist/packages/rollcall-*.tgz, those of the stores first: npm publish FILE
Then begin the next version: add "## NEXT (unreleased)" at the top of ${changelog},
and set lastRelease in test/harness/releases.ts to the commit of v${version}.`;
}

if (import.meta.main) {
  try {
    release(process.argv[2] ?? '', join(import.meta.dirname, '..'));
  } catch (error) {
    console.error(`release: ${(error as Error).message}`);
    process.exitCode = 1;
  }
}
