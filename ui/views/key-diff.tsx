// The difference between two values: their lines, or their sizes if one is not text.

import { useMemo } from 'preact/hooks';
import { bytesText } from '../model/bytes-text.ts';
import { bytesOf, type Content, isBinary, isSame } from '../model/key-content.ts';
import { type DiffLine, lineDiff, withContext } from '../model/line-diff.ts';
import { lines } from '../model/shown-text.ts';

const signs = { same: ' ', added: '+', removed: '−', skipped: ' ' } as const;
const shownLinesMax = 3_000;

export function KeyDiff({ before, after }: { readonly before: Content; readonly after: Content }) {
  const shown = useMemo(() => withContext(diffOf(before, after)), [before, after]);
  if (isSame(before, after)) return <p class="note">The value is the same.</p>;
  return (
    <pre class="output diff">
      {shown.slice(0, shownLinesMax).map(({ kind, text }, place) => (
        <span key={place} class={kind}>{`${signs[kind]} ${valueText(text)}\n`}</span>
      ))}
      {shown.length > shownLinesMax ? `… and ${shown.length - shownLinesMax} more lines, which are not shown` : null}
    </pre>
  );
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
