// An entry of the journal as a row of a table.

import {
  changeTexts,
  type JournalEntry,
  namesInstance,
  spanText,
  subjectText,
} from '../../registry/records/journal/journal-entry.ts';
import { timeText } from '../format/wall-time.ts';

export const entryHeader = ['TIME', 'EVENT', 'NAME', 'NODE', 'CHANGE', 'CAUSE', 'BY'] as const;

export function entryRow(entry: JournalEntry): readonly string[] {
  const { atMs, event, kind, service, name, node, actor } = entry;
  const { before, after } = changeTexts(entry);
  return [
    timeText(atMs),
    event,
    namesInstance(kind) ? `${service}/${name}` : subjectText(entry),
    node || '-',
    before === after && kind !== 'instance' ? '-' : `${before} > ${after}`,
    [spanText(entry, timeText), entry.cause].filter((text) => text !== '').join('; ') || '-',
    actor || '-',
  ];
}
