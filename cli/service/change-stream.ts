// Follows the registry and delivers each change as an entry of the journal, without waiting for the
// keeper to write it.

import { prefixRange } from '../../common/client/prefix-range.ts';
import { createWatcher, type Watcher } from '../../common/client/watcher.ts';
import { TxnRequest } from '../../common/wire/api/generated/messages.ts';
import { get } from '../../common/wire/api/txn.ts';
import { ChangeReader, withoutLists } from '../../registry/journal/change-reader.ts';
import { parseBatch } from '../../registry/journal/journal-batch.ts';
import { isReported, type JournalEntry } from '../../registry/model/journal-entry.ts';
import { registryPrefix } from '../../registry/model/keeper-keys.ts';
import { journalPrefix } from '../../registry/model/key-kinds.ts';
import { registryRange } from '../../registry/model/key-layout.ts';
import { orExit } from '../exit-error.ts';
import type { Session } from '../session.ts';

/**
 * Calls `onEntries` from now on, and `onRefused` if the cluster refuses to continue. Returns a
 * function that ends it.
 */
export async function followChanges(
  session: Session,
  onEntries: (entries: readonly JournalEntry[]) => void,
  onRefused: (error: Error) => void,
): Promise<() => void> {
  const { client, clock, out, random } = session;
  let watcher: Watcher;
  /** After this revision; 0: from now on. */
  const follow = async (revision: number): Promise<void> => {
    const success = withoutLists(prefixRange(registryPrefix())).map((range) => get({ ...range, revision }));
    const { header, responses } = await orExit(client.txn(TxnRequest.create({ success }), session.call()));
    const kvs = responses.flatMap(({ responseRange }) => responseRange?.kvs ?? []);
    const reader = new ChangeReader(undefined, kvs);
    watcher = createWatcher(client, {
      clock,
      random,
      ...registryRange(),
      startRevision: (revision || (header?.revision ?? 0)) + 1,
      prevKv: true,
      onEvents: (events) => {
        const nowMs = clock.wallMs();
        onEntries(reader.read(events, () => ({ firstMs: nowMs, atMs: nowMs })));
      },
      onLost: (error) => out.complain(`the connection to the cluster was lost: ${error.message}; trying again`),
      onCompacted: (compactRevision) => {
        out.complain('changes were missed: the cluster has compacted them');
        follow(compactRevision).catch(onRefused);
      },
      onRefused,
    });
  };
  await follow(0);
  return () => watcher.close();
}

/** The same for the entries about errors that proxies see, and services without instances. Only the keeper makes those. */
export function followErrors(session: Session, onEntries: (entries: readonly JournalEntry[]) => void): void {
  const { client, clock, out, random } = session;
  createWatcher(client, {
    clock,
    random,
    ...prefixRange(journalPrefix()),
    onEvents(events) {
      // A later version of a batch has old entries, which were thinned.
      const entries = events.flatMap(({ kv }) => (kv?.version === 1 ? parseBatch(kv.value).entries : []));
      onEntries(entries.filter(isReported));
    },
    onCompacted: () => followErrors(session, onEntries),
    onRefused: ({ message }) =>
      out.complain(`errors that proxies see are not shown: cannot read the journal: ${message}`),
  });
}
