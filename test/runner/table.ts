// Reads and writes test/files.tsv, which has the suites, the duration and the areas of every test file.
// It also divides files among shards, and orders them. test/README.md describes the columns.

import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** Each file is in exactly one of these. */
export const suites = ['quick', 'main', 'long', 'nightly', 'machines'] as const;
/** Files of any suite that a stage of CI runs. */
export const selections = ['gate', 'rest', 'edge-on-etcd'] as const;

export interface Duration {
  /** From start to end, beside other files on two cores. */
  readonly seconds: number;
  /** Processor time, with that of the processes that the file starts. */
  readonly busySeconds: number;
}

export interface Row extends Duration {
  /** The path below `test`, without `.test.ts`. */
  readonly file: string;
  /** The file's suite, and then its selections. */
  readonly suites: readonly string[];
  /** The processor time in `npm test`, if that runs only a part of the file. */
  readonly shortSeconds?: number | undefined;
  /** Directories and files of the project that the file tests. The most important come first. */
  readonly areas: readonly string[];
}

const path = 'test/files.tsv';
const heading = 'file\tsuites\tseconds\tbusy\tshort\tareas';

export function readTable(root = '.'): Row[] {
  const [, ...lines] = readFileSync(join(root, path), 'utf8').trimEnd().split(/\r?\n/);
  return lines.map((line, index) => {
    const [file = '', names = '', seconds, busy, short, areas = ''] = line.split('\t');
    const row = { file, suites: names.split(' '), seconds: Number(seconds), busySeconds: Number(busy) };
    const [suite, ...again] = row.suites;
    const refuse = (problem: string): Error => new Error(`${path}:${index + 2}: ${problem}`);
    if (!suites.some((name) => name === suite)) throw refuse(`the suite must be one of ${suites.join(', ')}`);
    if (!again.every((each) => selections.some((name) => name === each))) {
      throw refuse(`only these may follow the suite: ${selections.join(', ')}`);
    }
    if (!(row.seconds > 0 && row.busySeconds > 0)) throw refuse('both durations must be positive, with tabs between');
    const shortSeconds = short === '-' ? undefined : Number(short);
    if (again.includes('rest') ? !(shortSeconds! > 0) : shortSeconds !== undefined) {
      throw refuse('"short" must be positive in the selection rest, and "-" elsewhere');
    }
    return { ...row, shortSeconds, areas: areas.match(/\S+/g) ?? [] };
  });
}

export function writeTable(rows: readonly Row[]): void {
  const tenths = (seconds: number | undefined): string =>
    seconds === undefined ? '-' : Math.max(0.1, seconds).toFixed(1);
  const lines = rows.map((row) => {
    const durations = [row.seconds, row.busySeconds, row.shortSeconds].map(tenths);
    return [row.file, row.suites.join(' '), ...durations, row.areas.join(' ')].join('\t');
  });
  writeFileSync(path, `${[heading, ...lines.sort()].join('\n')}\n`);
}

/** The test files in the source, named as in the table. */
export function testFiles(root = '.'): string[] {
  return readdirSync(join(root, 'test'), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.test.ts'))
    .map((name) => name.slice(0, -'.test.ts'.length));
}

/** Throws unless each test file has exactly one row. A file without one would never run. */
export function checkRows(rows: readonly Row[], files: readonly string[]): void {
  const unseen = new Set(files);
  const problems = rows.flatMap(({ file }) => (unseen.delete(file) ? [] : [`remove the row ${file}`]));
  for (const file of unseen) problems.push(`add a row with: npm run test:record -- test/${file}.test.ts`);
  if (problems.length > 0) throw new Error(`${path} differs from the test files:\n  ${problems.join('\n  ')}`);
}

/** The rows of these suites and selections. */
export function rowsOf(rows: readonly Row[], names: readonly string[]): Row[] {
  const known: readonly string[] = [...suites, ...selections];
  if (!names.every((name) => known.includes(name))) throw new Error(`the suites are ${known.join(', ')}`);
  return rows.filter((row) => row.suites.some((name) => names.includes(name)));
}

/** Such a file may share a process with others, and CI never repeats it. */
export function isShort({ suites: [suite] }: Row): boolean {
  return suite === 'quick' || suite === 'main';
}

/** The rows of one shard, such as `2/4`. Each row is in one shard, and all shards take about as long. */
export function shardOf(rows: readonly Row[], shard: string): Row[] {
  const [, index, count] = (/^(\d{1,3})\/(\d{1,3})$/.exec(shard) ?? []).map(Number);
  if (!(index && count && index <= count)) throw new Error(`a shard is written like 2/4, not "${shard}"`);
  const loads = Array.from({ length: count }, () => 0);
  return longestFirst(rows).filter(({ seconds }) => {
    const lightest = loads.indexOf(Math.min(...loads));
    loads[lightest]! += seconds;
    return lightest === index - 1;
  });
}

/** In this order, no long file runs alone at the end. */
export function longestFirst<T extends Duration>(files: readonly T[]): T[] {
  return files.toSorted((one, other) => other.seconds - one.seconds);
}
