// Draws runs of the fleet as an SVG of two panels: delays, and the members' processor time, each
// against the number of hosts. It shows Rollcall's runs without TLS, and the last of each size.

import type { FleetResult } from './figures.ts';

interface Panel {
  readonly heading: string;
  readonly unit: string;
  /** Labels by the title of the figure. */
  readonly lines: Readonly<Record<string, string>>;
}

const panels: readonly Panel[] = [
  {
    heading: 'delay at 100 changes a second',
    unit: 'ms',
    lines: {
      '100 changes/s: change to reader, p99': 'to its readers, p99',
      '100 changes/s: change to all hosts, worst': 'to all hosts, worst',
    },
  },
  {
    heading: 'processor time of the three members',
    unit: 'cores',
    lines: { 'idle: all members, busy': 'idle', '100 changes/s: all members, busy': '100 changes a second' },
  },
];
const colors = ['#1d4ed8', '#b45309'];
const [panelWidth, height] = [400, 300];
const area = { left: 75, right: 370, top: 55, bottom: 255 } as const;
const gridLinesMax = 5;

export function fleetPlot(results: readonly FleetResult[]): string {
  const plain = results.filter(({ product, isJoined, isSecure }) => product === 'rollcall' && !isSecure && !isJoined);
  const runs = [...new Map(plain.map((run) => [run.hosts, run])).values()].sort((a, b) => a.hosts - b.hosts);
  if (runs.length === 0) throw new Error('there is no run of Rollcall without TLS');
  const width = panels.length * panelWidth;
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" font-family="sans-serif" font-size="12">`,
    '<title>Delays and processor time, by the number of hosts</title>',
    `<rect width="${width}" height="${height}" fill="#fff"/>`,
    ...panels.flatMap((panel, i) => [`<g transform="translate(${i * panelWidth})">`, ...drawn(panel, runs), '</g>']),
    '</svg>\n',
  ].join('\n');
}

function drawn({ heading, unit, lines }: Panel, runs: readonly FleetResult[]): string[] {
  const series = Object.entries(lines).map(([title, label]) => ({
    label,
    points: runs.flatMap(({ hosts, figures }) => (figures[title] ? { hosts, value: figures[title].value } : [])),
  }));
  const xTicks = ticks(runs.at(-1)!.hosts);
  const yTicks = ticks(Math.max(...series.flatMap(({ points }) => points.map(({ value }) => value))));
  const xOf = (hosts: number) => Math.round(area.left + (hosts / xTicks.at(-1)!) * (area.right - area.left));
  const yOf = (value: number) => Math.round(area.bottom - (value / yTicks.at(-1)!) * (area.bottom - area.top));
  return [
    `<text x="${area.left}" y="18">${heading}</text>`,
    `<text x="${(area.left + area.right) / 2}" y="${height - 10}" text-anchor="middle">hosts</text>`,
    ...xTicks.map((n) => `<text x="${xOf(n)}" y="${area.bottom + 16}" text-anchor="middle">${number(n)}</text>`),
    ...yTicks.flatMap((n) => [
      `<path d="M${area.left} ${yOf(n)}H${area.right}" stroke="#ddd"/>`,
      `<text x="${area.left - 6}" y="${yOf(n) + 4}" text-anchor="end">${number(n)} ${unit}</text>`,
    ]),
    ...series.flatMap(({ label, points }, i) => [
      `<text x="${area.left + i * 140}" y="38" fill="${colors[i]}">${label}</text>`,
      `<polyline points="${points.map(({ hosts, value }) => `${xOf(hosts)},${yOf(value)}`).join(' ')}" fill="none" stroke="${colors[i]}" stroke-width="2"/>`,
      ...points.map(({ hosts, value }) => `<circle cx="${xOf(hosts)}" cy="${yOf(value)}" r="3" fill="${colors[i]}"/>`),
    ]),
  ];
}

/** Round numbers from 0 to at least `largest`. */
function ticks(largest: number): number[] {
  if (!(largest > 0)) return [0, 1];
  const decade = 10 ** Math.floor(Math.log10(largest / gridLinesMax));
  const step = decade * [1, 2, 5, 10].find((factor) => factor * decade * gridLinesMax >= largest)!;
  return Array.from({ length: Math.ceil(largest / step) + 1 }, (_, i) => i * step);
}

function number(value: number): string {
  return value.toLocaleString('en-US');
}
