// The lines that differ between two versions of a value. If very many differ, all between the common start and
// the common end count as different.

import { diffArrays } from 'diff';

export interface DiffLine {
  readonly kind: 'same' | 'added' | 'removed';
  readonly text: string;
}

/** The search takes this many steps squared. */
const differentLinesMax = 1_200;

export function lineDiff(before: string, after: string): readonly DiffLine[] {
  return sequenceDiff(before.split('\n'), after.split('\n'), differentLinesMax);
}

/** The same for any pieces of text, such as words. */
export function sequenceDiff(a: readonly string[], b: readonly string[], differencesMax: number): readonly DiffLine[] {
  let start = 0;
  while (start < a.length && start < b.length && a[start] === b[start]) start++;
  let end = 0;
  while (end < a.length - start && end < b.length - start && a.at(-1 - end) === b.at(-1 - end)) end++;
  return [
    ...as('same', a.slice(0, start)),
    ...middle(a.slice(start, a.length - end), b.slice(start, b.length - end), differencesMax),
    ...as('same', a.slice(a.length - end)),
  ];
}

function as(kind: DiffLine['kind'], lines: readonly string[]): DiffLine[] {
  return lines.map((text) => ({ kind, text }));
}

function middle(a: string[], b: string[], maxEditLength: number): DiffLine[] {
  const changes = diffArrays(a, b, { maxEditLength });
  if (changes === undefined) return [...as('removed', a), ...as('added', b)];
  return changes.flatMap(({ added, removed, value }) => as(added ? 'added' : removed ? 'removed' : 'same', value));
}

export interface ShownLine {
  readonly kind: DiffLine['kind'] | 'skipped';
  /** For `skipped`, how many lines were left out. */
  readonly text: string;
}

const contextLines = 2;

/** The lines that differ, with a few around them. */
export function withContext(diff: readonly DiffLine[]): readonly ShownLine[] {
  const shown: ShownLine[] = [];
  let skipped = 0;
  for (const [index, each] of diff.entries()) {
    const near = diff.slice(Math.max(0, index - contextLines), index + contextLines + 1);
    const isShown = near.some(({ kind }) => kind !== 'same');
    if (!isShown) skipped++;
    if (skipped > 0 && (isShown || index === diff.length - 1)) {
      shown.push({ kind: 'skipped', text: `(${skipped} unchanged ${skipped === 1 ? 'line' : 'lines'})` });
      skipped = 0;
    }
    if (isShown) shown.push(each);
  }
  return shown;
}
