// Reads the journal of the cluster, page by page. The registry is more important: without the
// permission to read the journal, commands that also show other things go on without it.

import { eachKey } from '../../common/client/pages.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { type KeyValue, RangeRequest, RangeRequestSortOrder } from '../../common/wire/api/generated/messages.ts';
import { ForgottenHosts } from '../../registry/journal/forgotten-hosts.ts';
import { batchesSince, batchTime, journalRecords } from '../../registry/records/journal/journal-batch.ts';
import type { JournalEntry } from '../../registry/records/journal/journal-entry.ts';
import { forgottenNodeRecords } from '../../registry/records/nodes/node.ts';
import { askCluster, storeOf } from '../cluster-call.ts';
import { ifAllowed } from '../exit-error.ts';
import type { Session } from '../session.ts';
import { pagesOf } from './registry-read.ts';

const pageKeys = 200;

/** The entries that were written at or after `sinceMs`, oldest first. */
export async function readJournal(session: Session, sinceMs: number): Promise<JournalEntry[]> {
  const entries: JournalEntry[] = [];
  await eachKey(pagesOf(session), { ...batchesSince(sinceMs), limit: pageKeys }, ({ key, value }) => {
    if (batchTime(key.toString()) !== undefined) entries.push(...journalRecords.parse(value).entries);
  });
  return entries;
}

/** Like `readJournal`, but without the past of hosts that were removed, and a failure is only reported. */
export async function readJournalIfPossible(session: Session, sinceMs: number): Promise<JournalEntry[]> {
  try {
    const marks = ifAllowed(forgottenNodeRecords.revisions(storeOf(session)));
    const [entries, revisions] = await Promise.all([readJournal(session, sinceMs), marks]);
    const forgotten = new ForgottenHosts();
    forgotten.marks = revisions ?? new Map();
    for (const entry of entries.toSorted((a, b) => a.revision - b.revision)) forgotten.see(entry);
    return entries.filter((entry) => !forgotten.hides(entry));
  } catch (error) {
    session.out.complain(`cannot read the journal: ${messageOf(error)}`);
    return [];
  }
}

/** When the oldest batch was written, in wall-clock ms; undefined if the journal is empty. */
export async function journalStart(session: Session): Promise<number | undefined> {
  const batch = await batchAt(session, RangeRequestSortOrder.ASCEND);
  return batch && batchTime(batch.key.toString());
}

/** The time of the latest entry. The keys of batches never go back, even after a clock was corrected. */
export async function journalEnd(session: Session): Promise<number | undefined> {
  const batch = await batchAt(session, RangeRequestSortOrder.DESCEND);
  return batch && (journalRecords.parse(batch.value).entries.at(-1)?.atMs ?? batchTime(batch.key.toString()));
}

async function batchAt(session: Session, sortOrder: RangeRequestSortOrder): Promise<KeyValue | undefined> {
  const request = RangeRequest.create({ ...journalRecords.range, sortOrder, limit: 1, keysOnly: true });
  const [first] = (await askCluster(session, 'range', request)).kvs;
  return first && (await askCluster(session, 'range', { key: first.key })).kvs[0];
}
