// Decides which test files share a process. Starting ava's process takes longer than most files run.

import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Duration, Row } from './table.ts';

/** One process of ava. */
export interface Job extends Duration {
  /** The compiled file, from the project's root. */
  readonly path: string;
  /** The test files that it runs. */
  readonly rows: readonly Row[];
}

function textOf(tests: string, file: string): string {
  return existsSync(join(tests, file)) ? readFileSync(join(tests, file), 'utf8') : '';
}

/** The text of a compiled file and of the helpers that it imports, directly or not, without one of them. */
export function textsOf(tests: string, file: string, without: string): string[] {
  const used = new Map([[file, textOf(tests, file)]]);
  for (const [each, text] of used) {
    for (const [, path] of text.matchAll(/from ['"](\.[^'"]+)/g)) {
      const imported = join(dirname(each), path!);
      if (imported.startsWith('..') || imported === without || used.has(imported)) continue;
      used.set(imported, textOf(tests, imported));
    }
  }
  return [...used.values()];
}

/** Signs that a file does more than compute, and could disturb another or be disturbed by it. */
const ownProcessSigns = [
  // Real time, sockets, processes and threads.
  /'node:(child_process|dgram|https?|http2|net|tls|v8|worker_threads)'/,
  /\b(eventually|realClock|RealClock|setTimeout|setInterval|fetch|t\.timeout)\b/,
  /\b(withTools|withEtcd|withOpenssl|testUnless|startRollcall|spawnRollcall|spawnProgram|execute)\(/,
  // What a whole process shares.
  /\b(memoryUsage|collectGarbage|processorMs|plant|test\.(before|after)\w*|t\.snapshot)\b/,
  /process\.(chdir|umask|on|once|emit|exitCode|env\.\w+ = )/,
  // Ava wants all tests declared in one turn of the event loop.
  /^(\w[^\n{>]*)?\bawait /m,
];
/** Its functions that start processes are signs themselves. */
const processHarness = 'harness/rollcall.js';
const groupMax = 16;

/**
 * The jobs for these files, which are compiled into `tests`. Files of the main suite that only compute
 * are imported by groups, which this function writes. Other files stay alone, so that CI can repeat one.
 */
export function jobsOf(tests: string, rows: readonly Row[]): Job[] {
  const jobs: Job[] = [];
  const groups: { rows: Row[]; titles: string[] }[] = [];
  for (const row of rows) {
    const file = `${row.file}.test.js`;
    const disturbs = (text: string): boolean => ownProcessSigns.some((sign) => sign.test(text));
    if (row.suites[0] !== 'main' || textsOf(tests, file, processHarness).some(disturbs)) {
      jobs.push(jobOf(`${tests}/${file}`, [row]));
      continue;
    }
    // Ava refuses a title that a process has already.
    const titles = [...textOf(tests, file).matchAll(/\btest(?:\.serial)?\(\s*(.+?['"`]),/g)].map(([, title]) => title!);
    const last = groups.at(-1);
    if (last === undefined || last.rows.length === groupMax || titles.some((title) => last.titles.includes(title)))
      groups.push({ rows: [], titles: [] });
    groups.at(-1)!.rows.push(row);
    groups.at(-1)!.titles.push(...titles);
  }
  rmSync(join(tests, 'groups'), { recursive: true, force: true });
  mkdirSync(join(tests, 'groups'));
  for (const { rows: members } of groups) {
    const path = `${tests}/groups/from-${members[0]!.file.replaceAll('/', '-')}.test.js`;
    writeFileSync(path, members.map(({ file }) => `import '../${file}.test.js';\n`).join(''));
    jobs.push(jobOf(path, members));
  }
  return jobs;
}

export function jobOf(path: string, rows: readonly Row[]): Job {
  const sum = (field: keyof Duration): number => rows.reduce((total, row) => total + row[field], 0);
  return { path, rows, seconds: sum('seconds'), busySeconds: sum('busySeconds') };
}
