// Draws how many times better or worse than its peer Rollcall is in each row, as SVG: bars from 1
// on a logarithmic axis, and the range of the rounds. Pure.

export interface Bar {
  readonly label: string;
  /** Above 1, Rollcall is better: the ratio of rates, or the inverse ratio of times and sizes. */
  readonly advantage: number;
  /** The same for each round. */
  readonly rounds: readonly number[];
}

const width = 860;
const rowHeight = 24;
const top = 44;
const axis = { left: 350, right: 830, doublings: 3 };
const colors = { better: '#2f7fc1', worse: '#d9822b', ink: '#222', grid: '#ddd' };

function xOf(advantage: number): number {
  const doublings = Math.max(-axis.doublings, Math.min(axis.doublings, Math.log2(advantage)));
  return Math.round(axis.left + ((doublings / axis.doublings + 1) / 2) * (axis.right - axis.left));
}

const text = (x: number, y: number, anchor: string, words: string): string =>
  `<text x="${x}" y="${y}" text-anchor="${anchor}">${words}</text>`;

export function ratioPlot(bars: readonly Bar[]): string {
  const bottom = top + bars.length * rowHeight;
  const height = bottom + 48;
  const grid = Array.from({ length: 2 * axis.doublings + 1 }, (_, index) => {
    const doublings = index - axis.doublings;
    const x = xOf(2 ** doublings);
    const line = `<path d="M${x} ${top - 6}V${bottom}" stroke="${doublings === 0 ? colors.ink : colors.grid}"/>`;
    return line + text(x, bottom + 16, 'middle', doublings === 0 ? 'equal' : `${2 ** Math.abs(doublings)} ×`);
  });
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" role="img" font-family="sans-serif" font-size="13" fill="${colors.ink}">`,
    '<title>Rollcall beside its peers</title>',
    `<rect width="${width}" height="${height}" fill="#fff"/>`,
    text(xOf(1) - 12, 24, 'end', '← the peer is better'),
    text(xOf(1) + 12, 24, 'start', 'Rollcall is better →'),
    ...grid,
    ...bars.map((bar, index) => row(bar, top + (index + 0.5) * rowHeight)),
    text(xOf(1), bottom + 38, 'middle', `bar: median, cut at ${2 ** axis.doublings} × · line: range of the rounds`),
    '</svg>\n',
  ].join('\n');
}

function row({ label, advantage, rounds }: Bar, y: number): string {
  const color = advantage >= 1 ? colors.better : colors.worse;
  return [
    text(axis.left - 12, y + 4, 'end', label),
    `<path d="M${xOf(1)} ${y}H${xOf(advantage)}" stroke="${color}" stroke-width="14"/>`,
    `<path d="M${xOf(Math.min(...rounds))} ${y}H${xOf(Math.max(...rounds))}" stroke="${colors.ink}"/>`,
  ].join('');
}
