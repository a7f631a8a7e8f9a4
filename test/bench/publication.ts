// Turns the samples of one run into the figures of docs/reference/performance.md: the text between two marks
// of the page, and its plot. A suite with tables of its own has its own marks. The rest
// of the page is prose, which stays. Pure.

import type { Headline } from './headlines.ts';
import { type Bar, ratioPlot } from './ratio-plot.ts';
import type { Line, Report } from './report.ts';
import { median } from './statistics.ts';
import { costOf, type Suite } from './suite.ts';

export const plotFile = 'performance.svg';
const marks = ['<!-- figures: written by npm run bench:publish -->', '<!-- end of figures -->'] as const;

export interface Measured {
  readonly headline: Headline;
  readonly report: Report;
}

/** `conditions`: sentences about machine and versions. Throws if the page has no marks. */
export function publication(
  page: string,
  conditions: readonly string[],
  measured: readonly Measured[],
): { readonly page: string; readonly plot: string } {
  const figures = [
    `![Rollcall's ratio to its peer in each row of the table below](${plotFile})`,
    table(['work', 'Rollcall', 'peer', 'ratio', 'limit'], measured.map(resultRow)),
    'Processor time of the server for each request, all threads and members together:',
    table(['work', 'Rollcall', 'peer', 'limit'], measured.flatMap(costRow)),
    list(conditions),
  ];
  return { page: replaced(page, marks, figures), plot: ratioPlot(measured.map(barOf)) };
}

/** The page with new figures in the suite's own tables. Throws if the page has no marks for them. */
export function suitePublication(
  page: string,
  conditions: readonly string[],
  { name, tables = [] }: Pick<Suite, 'name' | 'tables'>,
  report: Report,
): string {
  const start = `<!-- figures: written by npm run bench:publish -- --only ${name} -->`;
  const cellOf = (title: string): string => figure(report.line(title)!, 'rollcall');
  const texts =
    typeof tables === 'function'
      ? tables(report)
      : tables.map(({ heading, rows }) => [heading, ...rows.map(([text, ...titles]) => [text, ...titles.map(cellOf)])]);
  const filled = texts.map(([heading, ...rows]) => table(heading!, rows));
  return replaced(page, [start, marks[1]], [...filled, list(conditions)]);
}

function replaced(page: string, [first, last]: readonly [string, string], paragraphs: readonly string[]): string {
  const start = page.indexOf(first);
  const end = page.indexOf(last, start);
  if (start < 0 || end < 0) throw new Error(`the page needs the lines ${first} and ${last}`);
  return `${page.slice(0, start)}${[first, ...paragraphs].join('\n\n')}\n\n${page.slice(end)}`;
}

function list(items: readonly string[]): string {
  return items.map((item) => `- ${item}`).join('\n');
}

/** Rollcall's figure divided by the peer's, for each round: the two ran one after the other. */
function ratiosOf({ headline, report }: Measured): number[] {
  const { samples } = report.line(headline.line)!;
  return samples.get(report.peer)!.map((theirs, round) => samples.get('rollcall')![round]! / theirs);
}

function resultRow(measured: Measured): string[] {
  const { headline, report } = measured;
  const { work, goal } = headline;
  const line = report.line(headline.line)!;
  const ratio = median(ratiosOf(measured));
  const isWorse = goal.kind === 'at least' ? ratio < 1 : ratio > 1;
  const times = `${ratio.toFixed(2)} ×`;
  return [
    work,
    figure(line, 'rollcall'),
    `${report.peer} ${figure(line, report.peer)}`,
    isWorse ? `**${times}**` : times,
    figure(line, 'limit'),
  ];
}

function costRow({ headline, report }: Measured): string[][] {
  const line = report.line(costOf(headline.line));
  return line ? [[headline.work, ...['rollcall', report.peer, 'limit'].map((name) => figure(line, name))]] : [];
}

function barOf(measured: Measured): Bar {
  const { work, goal } = measured.headline;
  const advantageOf = (ratio: number): number => (goal.kind === 'at least' ? ratio : 1 / ratio);
  const ratios = ratiosOf(measured);
  return {
    label: `${work} (${measured.report.peer})`,
    advantage: advantageOf(median(ratios)),
    rounds: ratios.map(advantageOf),
  };
}

function figure({ samples, unit }: Line, product: string): string {
  const own = samples.get(product);
  return own ? `${median(own).toLocaleString('en-US', { maximumSignificantDigits: 3 })} ${unit.name}` : '';
}

function table(heading: readonly string[], rows: readonly (readonly string[])[]): string {
  const lineOf = (cells: readonly string[]): string => `| ${cells.join(' | ')} |`;
  return [lineOf(heading), `|${'---|'.repeat(heading.length)}`, ...rows.map(lineOf)].join('\n');
}
