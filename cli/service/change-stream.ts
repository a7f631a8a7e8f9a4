// Follows the registry and delivers each change as an entry of the journal, without waiting for the
// keeper to write it.

import { isDenied } from '../../common/client/is-denied.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import { copyOfEvent } from '../../common/client/watch/event-copy.ts';
import { createWatcher, type Watcher, type WatcherOptions } from '../../common/client/watch/watcher.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { unless } from '../../common/wire/api/errors.ts';
import { type Event, RangeRequest } from '../../common/wire/api/generated/messages.ts';
import { get } from '../../common/wire/api/txn.ts';
import { ChangeReader, withoutLists } from '../../registry/journal/change-reader.ts';
import { type MarkedRecords, readMarkedRecords } from '../../registry/journal/marked-records.ts';
import { instanceRecords } from '../../registry/records/instances/instance-value.ts';
import { intentionRecords } from '../../registry/records/intentions/intention.ts';
import { journalRecords } from '../../registry/records/journal/journal-batch.ts';
import { isReported, type JournalEntry } from '../../registry/records/journal/journal-entry.ts';
import { registryPrefix } from '../../registry/records/keeper/keeper-keys.ts';
import { registryRange } from '../../registry/records/layouts/key-layout.ts';
import { nodeRecords } from '../../registry/records/nodes/node.ts';
import { routingPrefix } from '../../registry/records/routing/routing-keys.ts';
import { aliasRecords } from '../../registry/records/routing/service-alias.ts';
import { rulesRecords } from '../../registry/records/routing/service-rules.ts';
import { askCluster } from '../cluster-call.ts';
import { orExit } from '../exit-error.ts';
import type { Session } from '../session.ts';

/** The registry without the records that have secrets. */
const viewersRanges = [nodeRecords.prefix, registryPrefix(), rulesRecords.prefix, instanceRecords.prefix].map(
  prefixRange,
);
const gatherMs = 200;
const retryMs = 1_000;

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
  const mayRead = (prefix: string) => {
    const probe = RangeRequest.create({ ...prefixRange(prefix), countOnly: true });
    return orExit(unless(['permissionDenied'], () => client.range(probe, session.call())));
  };
  const mayReadAll = await mayRead(routingPrefix());
  const ranges = mayReadAll ? [registryRange()] : [...viewersRanges];
  for (const { prefix, range } of mayReadAll ? [] : [intentionRecords, aliasRecords])
    if (await mayRead(prefix)) ranges.push(range);
  let watchers: readonly Watcher[] = [];
  let delivered = Promise.resolve();
  const close = (): void => {
    for (const watcher of watchers) watcher.close();
  };
  /** After this revision; 0: from now on. */
  const follow = async (revision: number): Promise<void> => {
    const success = withoutLists(prefixRange(registryPrefix())).map((range) => get({ ...range, revision }));
    const { header, responses } = await askCluster(session, 'txn', { success });
    const kvs = responses.flatMap(({ responseRange }) => responseRange?.kvs ?? []);
    const reader = new ChangeReader(undefined, kvs);
    const deliver = (received: readonly Event[]): void => {
      const [events, nowMs] = [received.map(copyOfEvent), clock.wallMs()];
      const read = async (): Promise<void> => {
        const records = await markedRecords(session, events);
        onEntries(reader.read(events, () => ({ firstMs: nowMs, atMs: nowMs }), records));
      };
      delivered = delivered.then(read).catch(onRefused);
    };
    const options: Omit<WatcherOptions, 'key'> = {
      clock,
      random,
      startRevision: (revision || (header?.revision ?? 0)) + 1,
      prevKv: true,
      onEvents: mayReadAll ? deliver : inOrder(clock, deliver),
      onLost: (error) => out.complain(`the connection to the cluster was lost: ${error.message}; trying again`),
      onCompacted: (compactRevision) => {
        out.complain('changes were missed: the cluster has compacted them');
        close();
        follow(compactRevision).catch(onRefused);
      },
      onRefused,
    };
    watchers = ranges.map((range) => createWatcher(client, { ...options, ...range }));
  };
  await follow(0);
  return close;
}

/** Like the watch, it outlasts an outage of the cluster. */
async function markedRecords(session: Session, events: readonly Event[]): Promise<MarkedRecords> {
  for (;;) {
    try {
      return await readMarkedRecords({ service: session.client, call: () => session.call() }, events);
    } catch (error) {
      if (isDenied(error)) throw error;
      session.out.complain(`a drained instance cannot be read: ${messageOf(error)}; trying again`);
      await new Promise<void>((resolve) => session.clock.after(retryMs, resolve));
    }
  }
}

/** Joins several watches. An event that is later than `gatherMs` is still delivered, but may lack its cause. */
function inOrder(clock: Clock, deliver: (events: readonly Event[]) => void): WatcherOptions['onEvents'] {
  let waiting: readonly Event[] = [];
  return (events) => {
    const last = events.at(-1)?.kv?.modRevision ?? 0;
    waiting = waiting.concat(events.map(copyOfEvent));
    clock.after(gatherMs, () => {
      const due = waiting.filter(({ kv }) => kv!.modRevision <= last);
      waiting = waiting.filter(({ kv }) => kv!.modRevision > last);
      deliver(due.sort((a, b) => a.kv!.modRevision - b.kv!.modRevision));
    });
  };
}

/** The same for the entries about errors that proxies see, and services without instances. Only the keeper makes those. */
export function followErrors(session: Session, onEntries: (entries: readonly JournalEntry[]) => void): void {
  const { client, clock, out, random } = session;
  createWatcher(client, {
    clock,
    random,
    ...journalRecords.range,
    onEvents(events) {
      // A later version of a batch has old entries, which were thinned.
      const entries = events.flatMap(({ kv }) => (kv?.version === 1 ? journalRecords.parse(kv.value).entries : []));
      onEntries(entries.filter(isReported));
    },
    onCompacted: () => followErrors(session, onEntries),
    onRefused: ({ message }) =>
      out.complain(`errors that proxies see are not shown: cannot read the journal: ${message}`),
  });
}
