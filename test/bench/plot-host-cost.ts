// `node dist/test/bench/plot-host-cost.js` draws docs/host-memory.svg from the table of what a host
// costs in docs/sizing.md, so the figures are in one place.

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const docs = join(import.meta.dirname, '..', '..', '..', 'docs');
const [width, height] = [560, 280];
const area = { left: 60, right: 470, top: 30, bottom: 235 } as const;
const decades = [1e3, 1e4, 1e5, 1e6];
const stepMegabytes = 100;
const colors = { all: '#b45309', used: '#1d4ed8' } as const;

const rows = readFileSync(join(docs, 'sizing.md'), 'utf8').matchAll(/^\| ([\d,]+) \| (all|used) \| (\d+) MB \|/gm);
const points = [...rows].map(([, instances, follows, megabytes]) => ({
  instances: Number(instances!.replaceAll(',', '')),
  follows,
  megabytes: Number(megabytes),
}));
const steps = Math.ceil(Math.max(...points.map(({ megabytes }) => megabytes)) / stepMegabytes);

function xOf(instances: number): number {
  const share = Math.log10(instances / decades[0]!) / (decades.length - 1);
  return Math.round(area.left + share * (area.right - area.left));
}

function yOf(megabytes: number): number {
  return Math.round(area.bottom - (megabytes / (steps * stepMegabytes)) * (area.bottom - area.top));
}

function text(
  content: string,
  { x, y, anchor = 'middle', fill = '#333' }: { x: number; y: number; anchor?: string; fill?: string },
): string {
  return `<text x="${x}" y="${y}" text-anchor="${anchor}" fill="${fill}">${content}</text>`;
}

const grid = Array.from({ length: steps + 1 }, (_, step) => step * stepMegabytes).flatMap((megabytes) => [
  `<path d="M${area.left} ${yOf(megabytes)}H${area.right}" stroke="#ddd"/>`,
  text(`${megabytes} MB`, { x: area.left - 6, y: yOf(megabytes) + 4, anchor: 'end' }),
]);
const lines = Object.entries(colors).flatMap(([follows, fill]) => {
  const own = points.filter((point) => point.follows === follows).sort((a, b) => a.instances - b.instances);
  const places = own.map(({ instances, megabytes }) => ({ x: xOf(instances), y: yOf(megabytes) }));
  const last = places.at(-1)!;
  return [
    `<polyline points="${places.map(({ x, y }) => `${x},${y}`).join(' ')}" fill="none" stroke="${fill}" stroke-width="2"/>`,
    ...places.map(({ x, y }) => `<circle cx="${x}" cy="${y}" r="3" fill="${fill}"/>`),
    text(`--follow ${follows}`, { x: last.x + 8, y: last.y + 4, anchor: 'start', fill }),
  ];
});
const svg = [
  `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" font-family="sans-serif" font-size="12">`,
  '<title>Resident memory of one host, by the size of the registry</title>',
  `<rect width="${width}" height="${height}" fill="#fff"/>`,
  ...grid,
  ...decades.map((count) => text(count.toLocaleString('en-US'), { x: xOf(count), y: area.bottom + 16 })),
  text('instances in the registry', { x: (area.left + area.right) / 2, y: height - 10 }),
  text('resident memory of one host', { x: area.left, y: 18, anchor: 'start' }),
  ...lines,
  '</svg>',
];
writeFileSync(join(docs, 'host-memory.svg'), `${svg.join('\n')}\n`);
