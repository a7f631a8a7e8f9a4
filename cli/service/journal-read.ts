// Reads the journal of the cluster, page by page. The registry is more important: without the
// permission to read the journal, commands that also show other things go on without it.

import { eachKey } from '../../common/client/pages.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { RangeRequest, RangeRequestSortOrder } from '../../common/wire/api/generated/messages.ts';
import { batchesSince, batchTime, parseBatch } from '../../registry/journal/journal-batch.ts';
import { clusterActor } from '../../registry/model/change-note.ts';
import type { JournalEntry } from '../../registry/model/journal-entry.ts';
import { forgottenNodesPrefix, journalPrefix } from '../../registry/model/key-kinds.ts';
import { orExit } from '../exit-error.ts';
import { pagesOf, readRowsIfAllowed } from '../reads/registry-read.ts';
import type { Session } from '../session.ts';

const pageKeys = 200;

/** The entries that were written at or after `sinceMs`, oldest first. */
export async function readJournal(session: Session, sinceMs: number): Promise<JournalEntry[]> {
  const entries: JournalEntry[] = [];
  await eachKey(pagesOf(session), { ...batchesSince(sinceMs), limit: pageKeys }, ({ key, value }) => {
    if (batchTime(key.toString()) !== undefined) entries.push(...parseBatch(value).entries);
  });
  return entries;
}

/** Like `readJournal`, but without the past of hosts that were removed, and a failure is only reported. */
export async function readJournalIfPossible(session: Session, sinceMs: number): Promise<JournalEntry[]> {
  try {
    const prefix = forgottenNodesPrefix();
    const [entries, rows] = await Promise.all([readJournal(session, sinceMs), readRowsIfAllowed(session, prefix)]);
    const forgotten = new Map(rows.map(({ key, modRevision }) => [key.toString().slice(prefix.length), modRevision]));
    for (const { actor, kind, node, revision } of entries) {
      if (kind === 'node' && actor === clusterActor) forgotten.set(node, Math.max(revision, forgotten.get(node) ?? 0));
    }
    return entries.filter(({ node, revision }) => revision > (forgotten.get(node) ?? -1));
  } catch (error) {
    session.out.complain(`cannot read the journal: ${messageOf(error)}`);
    return [];
  }
}

/** When the oldest batch was written, in wall-clock ms; undefined if the journal is empty. */
export function journalStart(session: Session): Promise<number | undefined> {
  return batchAt(session, RangeRequestSortOrder.ASCEND);
}

/** The same for the latest one. */
export function journalEnd(session: Session): Promise<number | undefined> {
  return batchAt(session, RangeRequestSortOrder.DESCEND);
}

async function batchAt(session: Session, sortOrder: RangeRequestSortOrder): Promise<number | undefined> {
  const request = RangeRequest.create({ ...prefixRange(journalPrefix()), sortOrder, limit: 1, keysOnly: true });
  const { kvs } = await orExit(session.client.range(request, session.call()));
  return kvs[0] === undefined ? undefined : batchTime(kvs[0].key.toString());
}
