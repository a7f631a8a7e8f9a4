// What to do about an instance that disappeared, as a sentence without a full stop. Pure.

import { isLost, type JournalEntry } from '../../registry/model/journal-entry.ts';
import { isSyncNode } from '../../registry/model/sync-records.ts';

/** Empty if somebody wanted that, and left a name. */
export function goneAdvice(end: JournalEntry): string {
  const { actor, event, node } = end;
  const place = node === '' ? 'its host' : node;
  if (isLost(end) && isSyncNode(node)) return `start the sync ${node} again; nothing if its source is gone for good`;
  if (isLost(end)) {
    const also = event === 'expired' ? '' : 'the service, and ';
    return `on ${place}, start ${also}what registered it (the agent, or "rollcall run"); nothing if it is gone for good`;
  }
  if (actor !== '') return '';
  return (
    'if that was a mistake, register it again; who did it left no name, so look at the audit log of the core ' +
    'nodes (docs/reference/audit.md)'
  );
}
