// Decides which test files matter most for a change, and which of them fit into the time. Pure.
// Nearly every long file starts the whole program, so imports alone would choose almost all.

import { basename, dirname, join } from 'node:path/posix';
import type { Duration, Row } from './table.ts';

/** The files that import each file. All paths are from the project's root. */
export type Importers = ReadonlyMap<string, readonly string[]>;

/** A change matters this much less for each import between it and an area. */
const perImport = 0.35;
const importsMax = 3;
/** A test of the changed code finds about this share of the faults that are left in it. */
const findsShare = 0.3;

/** The project's files that this source text imports at run time. */
export function importsOf(path: string, text: string): string[] {
  const imports = text.matchAll(/^(?:import|export) (?!type )[^;]*?'(\.[^']+)';|\bimport\('(\.[^']+)'\)/gm);
  return [...imports].map(([, early, late]) => join(dirname(path), (early ?? late)!));
}

export function importersOf(texts: Iterable<readonly [path: string, text: string]>): Importers {
  const importers = new Map<string, string[]>();
  for (const [path, text] of texts) {
    for (const imported of importsOf(path, text)) importers.set(imported, [...(importers.get(imported) ?? []), path]);
  }
  return importers;
}

/** The changed file and those that import it, each with a closeness of at most 1. */
function reachedFrom(changed: string, importers: Importers): Map<string, number> {
  const steps = new Map([[changed, 0]]);
  for (const [path, count] of steps) {
    if (count === importsMax) break;
    for (const importer of importers.get(path) ?? []) if (!steps.has(importer)) steps.set(importer, count + 1);
  }
  return new Map([...steps].map(([path, count]) => [path, perImport ** count]));
}

const wordsOf = (path: string): string[] =>
  basename(path)
    .split('.', 1)[0]!
    .match(/[a-z]{4}[a-rt-z]*/g) ?? [];

/** How much the file has to do with a changed file: from 0 to 1. */
function relevanceOf({ areas, file }: Row, changed: string, reached: ReadonlyMap<string, number>): number {
  // A test that imports the changed file itself is as close as a test of its directory.
  let best = (0.5 * (reached.get(`test/${file}.test.ts`) ?? 0)) / perImport;
  // Fixtures and programs in other languages lie beside their tests.
  if (!changed.endsWith('.ts') && changed.startsWith(`test/${dirname(file)}/`)) best = 0.3;
  for (const [index, area] of areas.entries()) {
    for (const [path, closeness] of reached) {
      const isBelow = area === '.' || path.startsWith(`${area}/`);
      const share = path === area ? 1 : !isBelow ? 0 : path.includes('/', area.length + 1) ? 0.3 : 0.5;
      best = Math.max(best, (share * closeness) / (1 + index / 6));
    }
  }
  const isNamedAlike = wordsOf(file).some((word) => wordsOf(changed).includes(word));
  return Math.min(1, isNamedAlike ? 2 * best : best);
}

/**
 * The rows that have to do with the change, the most useful for their time first. `changed` has the
 * weight of each changed file. Each chosen row lowers the weight of the files that it tests, so that
 * all changed files get their turn. A changed test file comes before all others.
 */
export function ranked(rows: readonly Row[], changed: ReadonlyMap<string, number>, importers: Importers): Row[] {
  const paths = [...changed.keys()];
  const reached = paths.map((path) => reachedFrom(path, importers));
  const weights = [...changed.values()];
  const edited = rows.filter(({ file }) => changed.has(`test/${file}.test.ts`));
  const open = rows
    .filter((row) => !edited.includes(row))
    .map((row) => ({ row, relevances: paths.map((path, index) => relevanceOf(row, path, reached[index]!)) }))
    .filter(({ relevances }) => relevances.some((relevance) => relevance > 0));
  const chosen = edited.toSorted((one, other) => costOf(one) - costOf(other));
  while (open.length > 0) {
    const gains = open.map(
      ({ relevances, row }) =>
        relevances.reduce((sum, each, index) => sum + each * weights[index]!, 0) / costOf(row) ** 0.4,
    );
    const { relevances, row } = open.splice(gains.indexOf(Math.max(...gains)), 1)[0]!;
    for (const [index, relevance] of relevances.entries()) weights[index]! *= 1 - findsShare * relevance;
    chosen.push(row);
  }
  return chosen;
}

const cores = 2;
/** Ava's concurrency outside a quick run. */
export const filesAtOnce = 4;

/** The seconds by which a file delays those after it: it takes cores, and one of the places in ava. */
function costOf({ busySeconds, seconds }: Duration): number {
  return Math.max(busySeconds / cores, seconds / filesAtOnce);
}

/** The files that end within the time, if they start in this order. A file that would not is passed over. */
export function fitting<T extends Duration>(files: readonly T[], seconds: number): T[] {
  let [busy, elapsed] = [0, 0];
  return files.filter((file) => {
    const start = costOf({ busySeconds: busy, seconds: elapsed });
    if (start + file.seconds > seconds) return false;
    busy += file.busySeconds;
    elapsed += file.seconds;
    return true;
  });
}
