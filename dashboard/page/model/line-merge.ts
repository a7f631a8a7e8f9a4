// Combines two changes of one text, if they concern different lines. Changes that overlap, or that
// insert at the same place, are left to the person.

import { lineDiff } from './line-diff.ts';

/** The lines from `start` to before `end` of the common text are replaced. */
interface Hunk {
  readonly start: number;
  end: number;
  readonly lines: string[];
}

/** Undefined if the changes collide. */
export function lineMerge(common: string, changed: readonly [string, string]): string | undefined {
  const hunks = changed.flatMap((text) => hunksOf(common, text)).sort((a, b) => a.start - b.start || a.end - b.end);
  const lines = common.split('\n');
  const parts: string[][] = [];
  let last: Hunk | undefined;
  for (const hunk of hunks) {
    // Both have made the same change.
    if (JSON.stringify(hunk) === JSON.stringify(last)) continue;
    if (last !== undefined && (hunk.start < last.end || hunk.end === last.start)) return undefined;
    parts.push(lines.slice(last?.end ?? 0, hunk.start), hunk.lines);
    last = hunk;
  }
  return [...parts, lines.slice(last?.end ?? 0)].flat().join('\n');
}

function hunksOf(before: string, after: string): Hunk[] {
  const hunks: Hunk[] = [];
  let at = 0;
  for (const { kind, text } of lineDiff(before, after)) {
    if (kind === 'same') {
      at++;
      continue;
    }
    if (hunks.at(-1)?.end !== at) hunks.push({ start: at, end: at, lines: [] });
    if (kind === 'added') hunks.at(-1)!.lines.push(text);
    else hunks.at(-1)!.end = ++at;
  }
  return hunks;
}
