// The bound on excuses fails when it should, and not by chance.

import test from 'ava';
import { ExcuseCounts, excessesOf, excusesFor } from './excuse-counts.ts';

const excuses = excusesFor('jobs never overlap', {
  frozen: { reason: 'a frozen host cannot tell', shareMax: 0.1, of: 'runs' },
  late: { reason: 'the deadline has not passed', shareMax: 0.1, of: 'checks' },
});

/** Runs of 100 checks, of which each uses the excuse `uses` times. */
function runs(count: number, name?: 'frozen' | 'late', uses = 1): { readonly excuses: ExcuseCounts }[] {
  return Array.from({ length: count }, () => {
    const counts = new ExcuseCounts();
    for (let check = 0; check < 100; check++) counts.note(excuses, check < uses && name);
    return { excuses: counts };
  });
}

test('an excuse that more runs use than its share and chance allow is reported with its reason', (t) => {
  t.deepEqual(excessesOf([...runs(19, 'frozen', 100), ...runs(81)]), []);
  t.deepEqual(excessesOf([...runs(20, 'frozen'), ...runs(80)]), [
    'jobs never overlap / frozen: 20 of 100 runs, 20% (at most 10%). It is meant for: a frozen host cannot tell',
  ]);
});

test('a share of the checks has a margin that shrinks with the number of runs', (t) => {
  t.is(excessesOf(runs(4, 'late', 24)).length, 0);
  t.is(excessesOf(runs(4, 'late', 26)).length, 1);
  t.is(excessesOf(runs(100, 'late', 12)).length, 0);
  t.is(excessesOf(runs(100, 'late', 14)).length, 1);
});

test('two runs exceed no share, but three can', (t) => {
  t.is(excessesOf(runs(2, 'late', 100)).length, 0);
  t.is(excessesOf([...runs(2, 'frozen'), ...runs(3)]).length, 0);
  t.is(excessesOf([...runs(3, 'frozen'), ...runs(2)]).length, 1);
});

test('the table has every excuse of a checked rule, also one that was never used', (t) => {
  const sum = new ExcuseCounts();
  for (const run of runs(2, 'late', 3)) sum.add(run.excuses);
  t.deepEqual(sum.table(), [
    'jobs never overlap / frozen: 0 of 2 runs, 0% (at most 10%)',
    'jobs never overlap / late: 6 of 200 checks, 3% (at most 10%)',
  ]);
});
