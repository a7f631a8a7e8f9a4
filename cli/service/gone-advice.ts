// What to do about an instance that disappeared, as a sentence without a full stop. Pure.

import { isLost, type JournalEntry } from '../../registry/model/journal-entry.ts';

/** Empty if somebody wanted that, and left a name. */
export function goneAdvice(end: JournalEntry): string {
  const { actor, event, node } = end;
  const place = node === '' ? 'its host' : node;
  if (event === 'expired') {
    return `start ${place}, or the agent there: it registers the instance again; nothing if it is gone for good`;
  }
  if (isLost(end)) return `start the service on ${place}, and the agent there; nothing if it is gone for good`;
  if (actor !== '') return '';
  return (
    'if that was a mistake, register it again; who did it left no name, so look at the audit log of the core ' +
    'nodes (docs/audit.md)'
  );
}
