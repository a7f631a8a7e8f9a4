// Remembers between runs which test files have failed, and which have passed in each stage of CI.
// Git ignores the directory, so a clean clone remembers nothing. `.ci/run` forgets what has passed,
// unless it resumes.

import { createHash } from 'node:crypto';
import { appendFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const directory = '.test-results';

function linesOf(name: string): string[] {
  const path = join(directory, name);
  return existsSync(path) ? (readFileSync(path, 'utf8').match(/.+/g) ?? []) : [];
}

function pathFor(name: string): string {
  mkdirSync(directory, { recursive: true });
  return join(directory, name);
}

/** The files whose last run failed. */
export function lastFailures(): string[] {
  return linesOf('failed');
}

export function noteResult(file: string, hasFailed: boolean): void {
  const failed = new Set(lastFailures());
  if (failed.has(file) === hasFailed) return;
  if (!failed.delete(file)) failed.add(file);
  writeFileSync(pathFor('failed'), [...failed].join('\n'));
}

/** With the digest of the file's source, so that an edited file runs again. */
function passedLine(file: string): string {
  const source = readFileSync(`test/${file}.test.ts`);
  return `${createHash('sha256').update(source).digest('hex')} ${file}`;
}

export function notePassed(stage: string, file: string): void {
  appendFileSync(pathFor(`passed-${stage}`), `${passedLine(file)}\n`);
}

/** Returns whether a file has passed in the stage, and has not been edited since. */
export function hasPassedIn(stage: string): (file: string) => boolean {
  const passed = new Set(linesOf(`passed-${stage}`));
  return (file) => passed.size > 0 && passed.has(passedLine(file));
}
