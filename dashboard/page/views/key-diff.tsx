// The difference between two values: their lines, or their sizes if one is not text.

import type { ComponentChildren } from 'preact';
import { useMemo } from 'preact/hooks';
import { bytesText } from '../model/bytes-text.ts';
import { bytesOf, type Content, isBinary, isSame } from '../model/key-content.ts';
import { type DiffLine, lineDiff, withContext } from '../model/line-diff.ts';
import { lines } from '../model/shown-text.ts';
import { markedLines, type Piece } from '../model/word-diff.ts';

const signs = { same: ' ', added: '+', removed: '−', skipped: ' ' } as const;
const shownLinesMax = 3_000;

export function KeyDiff({ before, after }: { readonly before: Content; readonly after: Content }) {
  const shown = useMemo(() => withContext(diffOf(before, after)), [before, after]);
  const marked = useMemo(() => markedLines(shown.slice(0, shownLinesMax)), [shown]);
  if (isSame(before, after)) return <p class="note">The value is the same.</p>;
  return (
    <pre class="output diff">
      {marked.map(({ kind, pieces }, place) => (
        <span key={place} class={kind}>
          {signs[kind]} {pieces.map(drawn)}
          {'\n'}
        </span>
      ))}
      {shown.length > shownLinesMax ? `… and ${shown.length - shownLinesMax} more lines, which are not shown` : null}
    </pre>
  );
}

function drawn({ kind, text }: Piece): ComponentChildren {
  if (kind === 'skipped') return <i>{text}</i>;
  return kind === 'changed' ? <mark>{valueText(text)}</mark> : valueText(text);
}

/** In a value, a character without a width matters as well. */
export function valueText(text: string): string {
  return lines(text).replace(/[\u200b\ufeff]/g, (character) => `\\u${character.charCodeAt(0).toString(16)}`);
}

function diffOf(before: Content, after: Content): readonly DiffLine[] {
  if (typeof before === 'string' && typeof after === 'string') return lineDiff(before, after);
  return [...whole('removed', before), ...whole('added', after)];
}

function whole(kind: DiffLine['kind'], content: Content): readonly DiffLine[] {
  if (content === null) return [];
  const text = isBinary(content) ? `(${bytesText(bytesOf(content).length)}, not text)` : content || '(empty)';
  return text.split('\n').map((each) => ({ kind, text: each }));
}
