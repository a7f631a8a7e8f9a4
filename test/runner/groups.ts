// Decides which test files share a process. Starting ava's process takes longer than most files run.

import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { type Duration, isShort, type Row } from './table.ts';

/** One process of ava. */
export interface Job extends Duration {
  /** The file, from the project's root. */
  readonly path: string;
  /** The test files that it runs. */
  readonly rows: readonly Row[];
}

const groupFolder = 'dist/groups';

function textOf(file: string): string {
  return existsSync(join('test', file)) ? readFileSync(join('test', file), 'utf8') : '';
}

/** The text of a file and of the helpers that it imports, directly or not, without one of them. */
export function textsOf(file: string, without: string): string[] {
  const used = new Map([[file, textOf(file)]]);
  for (const [each, text] of used) {
    for (const [, path] of text.matchAll(/from ['"](\.[^'"]+)/g)) {
      const imported = join(dirname(each), path!);
      if (imported.startsWith('..') || imported === without || used.has(imported)) continue;
      used.set(imported, textOf(imported));
    }
  }
  return [...used.values()];
}

/** Signs that a file needs a process of its own. */
const ownProcessSigns = [
  // It uses what a whole process shares.
  /\b(memoryUsage|collectGarbage|processorMs|cpuUsage|plant|metricsPage|test\.(before|after)\w*|t\.snapshot)\b/,
  /process\.(chdir|umask|on|once|emit|exitCode|pid|stdout|stderr|getActive\w+|env\.\w+ = )|\/proc\/self/,
  /'node:(test|v8)'|\bglobalThis\b/,
  // It would leave out the tests of its neighbors.
  /\.only\(/,
  // Ava wants all tests declared in one turn of the event loop.
  /^(\w[^\n{>]*)?\bawait /m,
];
/** Signs of real time, sockets, processes and threads. A neighbor that computes for long would disturb such a file. */
const realSigns = [
  /'node:(child_process|dgram|https?|http2|net|tls|worker_threads)'/,
  /\b(eventually|realClock|RealClock|setTimeout|setInterval|fetch|t\.timeout)\b/,
  /\b(withTools|withEtcd|withOpenssl|testUnless|startRollcall|spawnRollcall|spawnProgram|execute)\(/,
];
/** Its functions that start processes are signs themselves. */
const processHarness = 'harness/rollcall.ts';
/** The most files in a group, by their kind. */
const groupMax = { computes: 16, real: 3 } as const;
/** A file with real time is in a group only if it takes no more processor time than this. */
const realSecondsMax = 2;

interface Group {
  readonly rows: Row[];
  readonly titles: string[];
}

/** Undefined for a file that stays alone. Those of the long suites do, so that CI can repeat one. */
function kindOf(row: Row): keyof typeof groupMax | undefined {
  if (!isShort(row)) return undefined;
  const texts = textsOf(`${row.file}.test.ts`, processHarness);
  const has = (signs: readonly RegExp[]): boolean => texts.some((text) => signs.some((sign) => sign.test(text)));
  if (has(ownProcessSigns)) return undefined;
  if (!has(realSigns)) return 'computes';
  return row.busySeconds <= realSecondsMax ? 'real' : undefined;
}

/** The jobs for these files. It writes a file for each group, which imports its members. */
export function jobsOf(rows: readonly Row[]): Job[] {
  const jobs: Job[] = [];
  const groups: Record<keyof typeof groupMax, Group[]> = { computes: [], real: [] };
  for (const row of rows) {
    const file = `${row.file}.test.ts`;
    const kind = kindOf(row);
    if (kind === undefined) {
      jobs.push(jobOf(`test/${file}`, [row]));
      continue;
    }
    // Ava refuses a title that a process has already.
    const declarations = textOf(file).matchAll(/(?:\btest(?:\.serial)?|^\w+|\))\(\s*(['"`].+?['"`]),/gm);
    const titles = [...declarations].map(([, title]) => title!);
    const last = groups[kind].at(-1);
    if (
      last === undefined ||
      last.rows.length === groupMax[kind] ||
      titles.some((title) => last.titles.includes(title))
    )
      groups[kind].push({ rows: [], titles: [] });
    groups[kind].at(-1)!.rows.push(row);
    groups[kind].at(-1)!.titles.push(...titles);
  }
  rmSync(groupFolder, { recursive: true, force: true });
  mkdirSync(groupFolder, { recursive: true });
  for (const { rows: members } of Object.values(groups).flat()) {
    if (members.length === 1) {
      jobs.push(jobOf(`test/${members[0]!.file}.test.ts`, members));
      continue;
    }
    const path = `${groupFolder}/from-${members[0]!.file.replaceAll('/', '-')}.test.ts`;
    writeFileSync(path, members.map(({ file }) => `import '../../test/${file}.test.ts';\n`).join(''));
    jobs.push(jobOf(path, members));
  }
  return jobs;
}

/** The file of a job that declares the test with this title. Undefined if no file spells the title out. */
export function pathWith({ rows }: Job, title: string): string | undefined {
  const file = rows.map((row) => `${row.file}.test.ts`).find((each) => textOf(each).includes(title));
  return file && `test/${file}`;
}

export function jobOf(path: string, rows: readonly Row[]): Job {
  const sum = (field: keyof Duration): number => rows.reduce((total, row) => total + row[field], 0);
  return { path, rows, seconds: sum('seconds'), busySeconds: sum('busySeconds') };
}
