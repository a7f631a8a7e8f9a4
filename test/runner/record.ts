// What `npm run test:record` writes into the table: a first row for a new file, and measured durations.

import { existsSync, readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { type Job, textsOf } from './groups.ts';
import { importsOf } from './relevance.ts';
import type { FileOutcome } from './run-ava.ts';
import type { Row } from './table.ts';

/** What asks harness/tools.ts whether the run is a quick one. */
const quickSign = /\b(isQuick|isInstalled|missingTools|withTools|withEtcd|withOpenssl)\b/;

/** Whether `npm test` leaves out some of the file's work, so that CI must run it again. */
export function isShortened(file: string): boolean {
  return textsOf(`${file}.test.ts`, 'harness/tools.ts').some((text) => quickSign.test(text));
}

/** A proposal: the quick suite, and as areas the directory that the file mirrors and those that it imports. */
export function newRow(file: string): Row {
  const path = `test/${file}.test.ts`;
  const imported = importsOf(path, readFileSync(path, 'utf8')).filter((name) => !name.startsWith('test/'));
  const areas = [...new Set([file, ...imported].map(dirname))].filter((area) => area !== '.' && existsSync(area));
  const row = { file, suites: ['quick'], seconds: 1, busySeconds: 1, areas };
  return isShortened(file) ? { ...row, suites: ['quick', 'rest'], shortSeconds: 1 } : row;
}

/** The rows with the durations of the jobs that have passed. The files of a group share its time evenly. */
export function withDurations(
  rows: readonly Row[],
  jobs: readonly Job[],
  { files, isQuick }: { files: ReadonlyMap<string, FileOutcome>; isQuick: boolean },
): Row[] {
  return rows.map((row) => {
    const job = jobs.find((each) => each.rows.includes(row));
    const outcome = files.get(job?.path ?? '');
    if (!job || !outcome?.duration || outcome.problems.length > 0) return row;
    const seconds = outcome.duration.seconds / job.rows.length;
    const busySeconds = outcome.duration.busySeconds / job.rows.length;
    if (isQuick && row.suites.includes('rest')) return { ...row, shortSeconds: busySeconds };
    // A file that has skipped all its tests has not shown what it costs.
    return outcome.passed === 0 ? row : { ...row, seconds, busySeconds };
  });
}
