// The lines that differ between two versions of a value: what is not part of their longest common
// subsequence (Myers, "An O(ND) Difference Algorithm and Its Variations"). If very many differ, all
// between the common start and the common end count as different.

export interface DiffLine {
  readonly kind: 'same' | 'added' | 'removed';
  readonly text: string;
}

/** The search below needs this many numbers squared. */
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

function middle(a: readonly string[], b: readonly string[], differencesMax: number): DiffLine[] {
  // rounds[d][k + d]: how far into `a` a path with d differences gets, of which k more are removals.
  const rounds: Int32Array[] = [];
  const reach = (d: number, k: number): number => rounds[d]?.[k + d] ?? 0;
  const isAdded = (d: number, k: number): boolean => k === -d || (k < d && reach(d - 1, k - 1) < reach(d - 1, k + 1));
  const startOf = (d: number, k: number): number => (isAdded(d, k) ? reach(d - 1, k + 1) : reach(d - 1, k - 1) + 1);
  const pathTo = (d: number, k: number): DiffLine[] => {
    const start = startOf(d, k);
    const same = as('same', a.slice(start, reach(d, k)));
    if (d === 0) return same;
    return isAdded(d, k)
      ? pathTo(d - 1, k + 1).concat(as('added', [b[start - k - 1]!]), same)
      : pathTo(d - 1, k - 1).concat(as('removed', [a[start - 1]!]), same);
  };
  for (let d = 0; d <= differencesMax; d++) {
    const round = new Int32Array(2 * d + 1);
    rounds.push(round);
    for (let k = -d; k <= d; k += 2) {
      let x = startOf(d, k);
      while (x < a.length && a[x] === b[x - k]) x++;
      round[k + d] = x;
      if (x >= a.length && x - k >= b.length) return pathTo(d, k);
    }
  }
  return [...as('removed', a), ...as('added', b)];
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
