// What differs within the lines that line-diff.ts has found. Long stretches without a difference are
// left out, so that one changed character is in sight however long its line is.

import { type ShownLine, sequenceDiff } from './line-diff.ts';

export interface Piece {
  /** For `skipped`, `text` says how much was left out. */
  readonly kind: 'same' | 'changed' | 'skipped';
  readonly text: string;
}

export interface MarkedLine {
  readonly kind: ShownLine['kind'];
  readonly pieces: readonly Piece[];
}

/** With more, all between the first and the last one is marked. */
const differencesMax = 200;
const contextChars = 40;
const unchangedCharsMax = 200;
/** A longer word, such as a digest, is compared by its characters. */
const wordCharsMax = 16;

export function markedLines(lines: readonly ShownLine[]): readonly MarkedLine[] {
  const marked: MarkedLine[] = [];
  let changed: ShownLine[] = [];
  for (const line of lines) {
    if (line.kind === 'added' || line.kind === 'removed') changed.push(line);
    else {
      marked.push(...markedBlock(changed), { kind: line.kind, pieces: shortened([same(line.text)]) });
      changed = [];
    }
  }
  return [...marked, ...markedBlock(changed)];
}

function same(text: string): Piece {
  return { kind: 'same', text };
}

function markedBlock(block: readonly ShownLine[]): readonly MarkedLine[] {
  const texts = (side: ShownLine['kind']): string[] => block.flatMap(({ kind, text }) => (kind === side ? text : []));
  const [before, after] = [texts('removed'), texts('added')];
  if (before.length === 0 || after.length === 0) return block.map(({ kind, text }) => ({ kind, pieces: [same(text)] }));
  const pairs =
    before.length === after.length
      ? before.map((text, index) => [text, after[index]!] as const)
      : [[before.join('\n'), after.join('\n')] as const];
  const diffs = pairs.map(([a, b]) => sequenceDiff(words(a), words(b), differencesMax));
  return (['removed', 'added'] as const).flatMap((side) => diffs.flatMap((diff) => linesOf(side, diff)));
}

function words(text: string): readonly string[] {
  return (text.match(/[\p{L}\p{M}\p{N}]+|./gsu) ?? []).flatMap((word) =>
    word.length > wordCharsMax ? [...word] : word,
  );
}

function linesOf(side: 'added' | 'removed', diff: readonly ShownLine[]): readonly MarkedLine[] {
  const lines: Piece[][] = [[]];
  for (const word of diff) {
    const pieces = lines.at(-1)!;
    const kind = word.kind === 'same' ? 'same' : 'changed';
    // A word of the other side leaves an empty piece, so both sides show the same surroundings.
    const text = kind === 'same' || word.kind === side ? word.text : '';
    if (text === '\n') lines.push([]);
    else pieces.push({ kind, text: (pieces.at(-1)?.kind === kind ? pieces.pop()!.text : '') + text });
  }
  return lines.map((pieces) => ({ kind: side, pieces: shortened(pieces) }));
}

function shortened(pieces: readonly Piece[]): readonly Piece[] {
  return pieces.flatMap((piece, index): readonly Piece[] => {
    if (piece.text === '') return [];
    if (piece.kind !== 'same' || piece.text.length <= unchangedCharsMax) return [piece];
    const characters = [...piece.text];
    const head = characters.splice(0, index === 0 && pieces.length > 1 ? 0 : contextChars);
    const tail = index === pieces.length - 1 ? [] : characters.splice(-contextChars);
    const text = `(${characters.length.toLocaleString('en')} unchanged characters)`;
    return [same(head.join('')), { kind: 'skipped', text }, same(tail.join(''))];
  });
}
