// What each tier of the checks may cost, in the processor seconds of the table. A test fails when a tier exceeds
// its budget, so a new file has to find room. The figures are for two cores of a Xeon at 2 GHz.

import { type Row, rowsOf } from './table.ts';

/** The suites and selections that `.ci/run` always runs after `npm cit`. */
export const gateNames = ['main', 'rest', 'gate'] as const;

const tiers = [
  {
    // Of its five minutes, the install and the build take nearly one.
    command: 'npm cit',
    budgetSeconds: 420,
    costsOf: (rows: readonly Row[]) => rowsOf(rows, ['quick']).map((row) => row.shortSeconds ?? row.busySeconds),
    advice: 'move a file from the suite quick to main',
  },
  {
    // Of its thirty minutes, these take fifteen. `npm cit` and the linter take five, which leaves ten for changes and repeats.
    command: '.ci/run',
    budgetSeconds: 1650,
    costsOf: (rows: readonly Row[]) => rowsOf(rows, gateNames).map((row) => row.busySeconds),
    advice: 'move a file from the suite main to long, or take one out of the selection gate',
  },
];

/** One line for each tier that costs too much. */
export function exceededBudgets(rows: readonly Row[]): string[] {
  return tiers.flatMap(({ advice, budgetSeconds, command, costsOf }) => {
    const seconds = Math.round(costsOf(rows).reduce((sum, each) => sum + each, 0));
    if (seconds <= budgetSeconds) return [];
    return `the files of ${command} take ${seconds} processor seconds of ${budgetSeconds}: make tests cheaper, or ${advice}`;
  });
}
