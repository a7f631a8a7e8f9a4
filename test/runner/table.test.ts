// The table of test files is complete and true, and shards and records keep it so.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { root } from '../docs/project-files.ts';
import { jobOf } from './groups.ts';
import { isShortened, withDurations } from './record.ts';
import { checkRows, readTable, rowsOf, shardOf, suites, testFiles } from './table.ts';
import { exceededBudgets } from './tiers.ts';

const rows = readTable(root);

test('each test file has exactly one row', (t) => {
  const files = testFiles(root);
  t.notThrows(() => checkRows(rows, files));
  t.throws(() => checkRows(rows, [...files, 'dns/new']), { message: /test:record -- test\/dns\/new\.test\.ts$/ });
  t.throws(() => checkRows([...rows, rows[0]!], files), { message: /remove the row/ });
  t.is(rowsOf(rows, suites).length, files.length);
});

test('every area exists, and every file has one', (t) => {
  const missing = rows.flatMap(({ areas, file }) =>
    areas.filter((it) => !existsSync(join(root, it))).map((it) => `${file}: ${it}`),
  );
  t.deepEqual(missing, []);
  t.deepEqual(
    rows.filter(({ areas }) => areas.length === 0),
    [],
  );
});

test('each file of which `npm test` runs only a part is in the selection rest', (t) => {
  const lost = rowsOf(rows, ['quick']).filter(({ file, suites }) => !suites.includes('rest') && isShortened(file));
  t.deepEqual(lost, []);
});

test('each tier keeps its budget of processor time', (t) => {
  t.deepEqual(exceededBudgets(rows), []);
  const withMore = (...suites: string[]) =>
    exceededBudgets([...rows, { file: 'new', suites, seconds: 500, busySeconds: 500, areas: [] }]).join();
  t.regex(withMore('quick'), /^the files of npm cit take /);
  t.regex(withMore('long', 'gate'), /^the files of \.ci\/run take /);
  t.is(withMore('long'), '');
});

test('npm test has tests of every part, and runs the main job', (t) => {
  const quick = rowsOf(rows, ['quick']).map(({ file }) => file);
  const parts =
    'access agent bin cli common contract dashboard deploy dns docs network proxy registry server simulation sync';
  for (const part of parts.split(' '))
    t.true(
      quick.some((file) => file.startsWith(`${part}/`)),
      part,
    );
  t.true(quick.includes('smoke/dev'));
});

test('each file is in exactly one shard, and the shards take about as long', (t) => {
  const long = rowsOf(rows, ['long']);
  for (const count of [1, 4, 7]) {
    const shards = Array.from({ length: count }, (_, index) => shardOf(long, `${index + 1}/${count}`));
    t.deepEqual(
      shards
        .flat()
        .map(({ file }) => file)
        .sort(),
      long.map(({ file }) => file).sort(),
    );
    const seconds = shards.map((shard) => jobOf('', shard).seconds);
    t.true(Math.max(...seconds) < 1.1 * Math.min(...seconds), String(seconds));
  }
  for (const wrong of ['0/4', '5/4', '2', '']) t.throws(() => shardOf(long, wrong), { message: /like 2\/4/ });
});

test('a record takes only the durations of files that have run whole and passed', (t) => {
  const [a, b, failed, shortened, absent] = ['a', 'b', 'c', 'd', 'e'].map((file) => {
    return { file, suites: file === 'd' ? ['quick', 'rest'] : ['quick'], seconds: 1, busySeconds: 1, areas: [] };
  });
  const jobs = [jobOf('group', [a!, b!]), jobOf('c', [failed!]), jobOf('d', [shortened!])];
  const outcome = { passed: 1, skips: [], problems: [], hasEnded: true, duration: { seconds: 8, busySeconds: 4 } };
  const files = new Map(Object.entries({ group: outcome, c: { ...outcome, problems: ['a timeout'] }, d: outcome }));
  const recorded = withDurations([a!, b!, failed!, shortened!, absent!], jobs, { files, isQuick: true });
  t.deepEqual(
    recorded.map((row) => `${row.seconds} ${row.busySeconds}`),
    ['4 2', '4 2', '1 1', '1 1', '1 1'],
  );
  t.is(recorded[3]!.shortSeconds, 4);
});
