// The field `text` of a webhook's body, which Slack and Mattermost show as a message. Their markups differ, so all that
// others have written stands in a code span, which both have. Pure.
//
// Worked example: `web/web-1` on `host-a`: passing → critical: `http: 500 Internal Server Error`

import { printableLine } from '../../common/printable-text.ts';
import type { JournalEntry } from '../../registry/records/journal/journal-entry.ts';
import {
  causeCharsMax,
  changeTexts,
  namesInstance,
  subjectText,
} from '../../registry/records/journal/journal-entry.ts';

const linesMax = 10;
/** Slack splits a message above 4,000 characters, also within a code span. This leaves room for the last line. */
const linesCharsMax = 3_950;
const nameCharsMax = 130;

/** A backquote would end the span. Slack reads `<!channel>` and `&lt;` in a span too, and Mattermost has no escape. */
const lookalikes: Readonly<Record<string, string>> = { '`': 'ˋ', '<': '‹', '>': '›', '&': '＆', '@': '＠' };

export function chatText(entries: readonly JournalEntry[]): string {
  const lines = entries.slice(0, linesMax).map(lineOf);
  while (lines.join('\n').length > linesCharsMax) lines.pop();
  const more = entries.length - lines.length;
  return [...lines, ...(more > 0 ? [`and ${more} more events`] : [])].join('\n');
}

function lineOf(entry: JournalEntry): string {
  const { cause, count, event, kind, name, node, service } = entry;
  const { after, before } = changeTexts(entry);
  const subject = code(namesInstance(kind) ? `${service}/${name}` : subjectText(entry), nameCharsMax);
  const place = namesInstance(kind) && node !== '' ? ` on ${code(node, nameCharsMax)}` : '';
  const what =
    event === 'status'
      ? `${before} → ${after}`
      : event.replaceAll('-', ' ') + (event === 'registered' && kind === 'instance' ? ` as ${after}` : '');
  const times = count > 1 ? ` (${count} changes)` : '';
  return `${subject}${place}: ${what}${times}${cause === '' ? '' : `: ${code(entry.cause, causeCharsMax)}`}`;
}

function code(text: string, charsMax: number): string {
  const line = [...printableLine(text.replace(/\s+/g, ' ').trim())].slice(0, charsMax).join('');
  return `\`${line.replace(/[`<>&@]/g, (char) => lookalikes[char]!) || '-'}\``;
}
