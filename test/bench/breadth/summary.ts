// Turns the figures of all jobs into tables: every row, a summary by kind of job, and the worst rows. Pure.

import type { TextTable } from '../suite.ts';

/** Milliseconds of processor time for one operation. A quick run has only one size. */
export interface Figures {
  readonly usual: number | undefined;
  readonly large: number;
}

export interface Row {
  readonly name: string;
  readonly peer: 'consul' | 'etcd';
  readonly grows: boolean;
  readonly ours: Figures;
  readonly theirs: Figures | undefined;
}

/** The large size, as a multiple of the usual one. */
export const scale = 10;
/** In a mean, no job counts as cheaper than this, so that a few cached answers cannot hide the other jobs. */
const ratioMin = 0.1;
const slowerRatio = 1.25;
const worstCount = 5;

const kinds = {
  servers: 'jobs of the servers',
  consul: 'commands that Consul has too',
  etcd: 'commands of etcdctl',
  starts: 'starts of a process',
} as const;

function kindOf({ name, peer }: Row): keyof typeof kinds {
  return name.startsWith('start:') ? 'starts' : name.startsWith('command:') ? peer : 'servers';
}

const ratioOf = ({ ours, theirs }: Row): number | undefined => theirs && ours.large / theirs.large;
const growthOf = ({ ours }: Row): number | undefined => ours.usual && ours.large / ours.usual;
const isSteep = (row: Row): boolean => (growthOf(row) ?? 0) > 2 * (row.grows ? scale : 1);
const times = (ratio: number | undefined): string => (ratio === undefined ? '-' : `${ratio.toFixed(2)} ×`);
const ms = (figure: number | undefined): string =>
  figure === undefined ? '-' : `${figure.toLocaleString('en-US', { maximumSignificantDigits: 3 })} ms`;

export function allRows(rows: readonly Row[]): TextTable {
  const cellsOf = (row: Row): string[] => {
    const { name, ours, theirs } = row;
    const ratios = [ratioOf(row), theirs?.usual && ours.usual! / theirs.usual, growthOf(row)];
    const remarks = [(ratioOf(row) ?? 0) > slowerRatio && 'slower', isSteep(row) && 'steep'].filter(Boolean);
    return [name, ms(ours.large), ms(theirs?.large), ...ratios.map(times), remarks.join(', ')];
  };
  return [['job', 'Rollcall', 'peer', 'ratio', 'at the usual size', 'growth', ''], ...rows.map(cellsOf)];
}

/** The ratios by kind, the worst rows, and the rows that grow too fast. */
export function summary(rows: readonly Row[]): TextTable[] {
  const ranked = rows.filter(({ theirs }) => theirs).toSorted((a, b) => ratioOf(b)! - ratioOf(a)!);
  const byKind = Object.entries(kinds).flatMap(([kind, title]) => {
    const own = ranked.filter((row) => kindOf(row) === kind);
    if (own.length === 0) return [];
    const ratios = own.map((row) => ratioOf(row)!);
    const mean = Math.exp(ratios.reduce((sum, ratio) => sum + Math.log(Math.max(ratio, ratioMin)), 0) / own.length);
    return [[title, `${own.length}`, times(mean), `${ratios.filter((it) => it > 2).length}`, times(ratios[0])]];
  });
  // Node.js alone needs more time to start than etcd or etcdctl, so those kinds would fill the list for ever.
  const worst = ranked.filter((row) => ['servers', 'consul'].includes(kindOf(row))).slice(0, worstCount);
  const steep = rows.filter(isSteep).map((row) => [row.name, ms(row.ours.usual), ms(row.ours.large)]);
  return [
    [['kind', 'jobs with a peer', 'geometric mean', 'above twice the peer', 'highest'], ...byKind],
    [
      ['the worst jobs', 'Rollcall', 'peer', 'ratio'],
      ...worst.map((row) => [
        row.name,
        ms(row.ours.large),
        `${row.peer} ${ms(row.theirs!.large)}`,
        times(ratioOf(row)),
      ]),
    ],
    [
      ['time that grows over twice as fast as its job', 'usual size', 'large size'],
      ...(steep.length > 0 ? steep : [[`none of ${rows.length} jobs`, '', '']]),
    ],
  ];
}
