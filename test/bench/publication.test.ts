import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { root } from './products.ts';
import { type Measured, publication, suitePublication } from './publication.ts';
import { Report } from './report.ts';
import { costOf, units } from './suite.ts';

const report = new Report({}, 'nginx');
for (const [ours, theirs] of [
  [10_000, 40_000],
  [30_000, 50_000],
  [20_000, 20_000],
] as const) {
  report.add('rollcall', 'rate', units.perSecond, ours);
  report.add('nginx', 'rate', units.perSecond, theirs);
}
report.add('rollcall', costOf('rate'), units.microseconds, 31.26);
report.add('nginx', costOf('rate'), units.microseconds, 12);
report.add('rollcall', 'delay', units.ms, 1);
report.add('nginx', 'delay', units.ms, 2);
const measured: Measured[] = [
  { report, headline: { work: 'GETs', suite: '', line: 'rate', goal: { kind: 'at least', times: 0.5 } } },
  { report, headline: { work: 'p99', suite: '', line: 'delay', goal: { kind: 'at most', times: 0.25 } } },
];
const before = readFileSync(join(root, 'docs', 'reference', 'performance.md'), 'utf8');

test('a published ratio is the median of the rounds, and bold if the peer is better', (t) => {
  const lines = publication(before, [], measured).page.split('\n');
  t.true(lines.includes('| GETs | 20,000 /s | nginx 40,000 /s | **0.60 ×** |  |'));
  t.true(lines.includes('| p99 | 1 ms | nginx 2 ms | 0.50 × |  |'));
  t.true(lines.includes('| GETs | 31.3 µs | 12 µs |  |'));
});

test('publishing replaces the figures and keeps the prose', (t) => {
  const first = publication(before, ['first'], measured).page;
  t.is(publication(first, ['second'], measured).page, first.replace('- first\n', '- second\n'));
  t.true(first.startsWith(before.slice(0, 200)) && first.endsWith(before.slice(-200)));
  t.throws(() => publication('no marks', [], measured));
});

test('publishing one suite replaces only its own tables', (t) => {
  const tables = [{ heading: ['work', 'result'], rows: [['waiting', 'delay'] as const] }];
  const page = suitePublication(before, ['alone'], { name: 'xds', tables }, report);
  const [start, end] = [page.indexOf('| work | result |'), page.lastIndexOf('<!-- end of figures -->')];
  t.is(page.slice(start, end), '| work | result |\n|---|---|\n| waiting | 1 ms |\n\n- alone\n\n');
  t.true(before.startsWith(page.slice(0, start)) && before.endsWith(page.slice(end)));
  t.throws(() => suitePublication(before, [], { name: 'unmarked', tables }, report));
});
