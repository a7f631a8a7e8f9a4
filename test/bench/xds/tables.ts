// The titles under which the suite `xds` records its figures, and their places in docs/reference/performance.md.

import type { PublishedTable } from '../suite.ts';

export const ways = ['fixed address', '`xds:///`', "Rollcall's HTTP port", 'HAProxy'] as const;
export type Way = (typeof ways)[number];
export const callerCounts = [1, 16] as const;

const callersOf = (count: number): string => (count === 1 ? 'one caller' : `${count} callers`);

export const lines = {
  call: (way: Way, callers: number, part: 'client' | 'all') => `${way}, ${callersOf(callers)}: ${part}`,
  multiple: (callers: number) => `client's time by xDS, ${callersOf(callers)}, as a multiple`,
  splitMedian: 'changed split to the last acknowledgment, median',
  splitP99: 'changed split to the last acknowledgment, p99',
  resident: 'host: growth of resident memory',
  live: 'host: growth of the live heap and buffers',
  reports: 'host: processor time for load reports',
} as const;

export const xdsTables: readonly PublishedTable[] = [
  {
    heading: [
      'processor time of a call',
      ...callerCounts.flatMap((count) => [`${callersOf(count)}: client`, `${callersOf(count)}: all processes`]),
    ],
    rows: ways.map((way) => [
      way,
      ...callerCounts.flatMap((count) => [lines.call(way, count, 'client'), lines.call(way, count, 'all')]),
    ]),
  },
  {
    heading: ['what was measured', 'result'],
    rows: [
      ...callerCounts.map((count): [string, string] => [
        `the client's processor time with \`xds:///\`, divided by that with a fixed address, ${callersOf(count)}`,
        lines.multiple(count),
      ]),
      ['time from a changed split until 200 clients have acknowledged it, median', lines.splitMedian],
      ['time from a changed split until 200 clients have acknowledged it, p99', lines.splitP99],
      ["growth of the host's resident memory with 1,000 clients", lines.resident],
      ["growth of the host's live heap and buffers with 1,000 clients", lines.live],
      ["the host's processor time while 1,000 clients report their load", lines.reports],
    ],
  },
];
