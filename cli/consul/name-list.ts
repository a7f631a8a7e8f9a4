// Lists of keys, nodes and services for the terminal. Pure.

import { printableLine } from '../../common/printable-text.ts';

const linesMax = 50;
const nameCharsMax = 300;

/** A key, which is in latin1, as people read it. */
export function keyText(key: string): string {
  const text = Buffer.from(key, 'latin1').toString();
  return JSON.stringify(text.length > nameCharsMax ? `${text.slice(0, nameCharsMax)}…` : text);
}

/** Indented, and shortened if there are many. */
export function listLines(items: readonly string[]): readonly string[] {
  const more = items.length > linesMax ? [`and ${items.length - linesMax} more`] : [];
  return [...items.slice(0, linesMax), ...more].map((item) => `  ${printableLine(item)}`);
}

export function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}
