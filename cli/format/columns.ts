// Columns of text with headings, for people: the simple format of the `service` verbs.

import { firstNames, printableLine } from '../../common/printable-text.ts';

/**
 * Each column is as wide as its longest cell, with two spaces in between and none after the last.
 */
export function columns(header: readonly string[], rows: readonly (readonly string[])[]): string {
  const lines = [header, ...rows.map((cells) => cells.map(printableLine))];
  const widths = header.map((_, column) =>
    lines.reduce((width, cells) => Math.max(width, cells[column]?.length ?? 0), 0),
  );
  return lines
    .map(
      (cells) =>
        `${cells
          .map((cell, column) => cell.padEnd(widths[column]!))
          .join('  ')
          .trimEnd()}\n`,
    )
    .join('');
}

/** More names in one sentence are only counted. */
const listedMax = 10;

export function listed(names: readonly string[]): string {
  return firstNames(names.toSorted(), listedMax);
}
