// The past changes of one range, found in the key index. The cost depends on the keys of the range
// and on their changes, and not on what was written elsewhere. history.ts reads all changes in
// order, which is cheaper for a range with very many keys.

import type { Change } from '../mvcc/key-record.ts';
import type { MvccStore, StoreEvent } from '../mvcc/mvcc-store.ts';
import type { HistoryChunk } from './history.ts';
import type { RecentEvents } from './recent-events.ts';
import type { RangeGroup } from './watcher.ts';

/** The index does not know the size of old rows, so a step reads a few at a time. */
const rowsPerRead = 32;

export interface KeyChange extends Change {
  readonly key: string;
}

export interface RangeChanges {
  /** All changes of the range from the requested revision until before `next`, in order. */
  readonly changes: readonly KeyChange[];
  readonly next: number;
  /** The number of keys and changes that were examined. */
  readonly looks: number;
}

export interface SearchLimits {
  readonly keysMax: number;
  /** The result ends with the revision in which it reaches this many changes. */
  readonly rowsMax: number;
}

/**
 * Finds the changes from `from` on, which must not be compacted, and corrects `group.changedAt`.
 * Returns undefined if the range has more than `keysMax` keys, including deleted ones.
 */
export function findChanges(
  store: MvccStore,
  group: RangeGroup,
  from: number,
  { keysMax, rowsMax }: SearchLimits,
): RangeChanges | undefined {
  const changes: KeyChange[] = [];
  let next = store.currentRevision + 1;
  let [keys, looks, newest, cutAt] = [0, 0, 0, 2 * rowsMax];
  const cut = (): void => {
    changes.sort((a, b) => a.main - b.main || a.sub - b.sub);
    if (changes.length <= rowsMax) return;
    next = changes[rowsMax - 1]!.main + 1;
    changes.length = changes.findLastIndex(({ main }) => main < next) + 1;
    cutAt = 2 * changes.length;
  };
  store.keys.visit(group.range, (record) => {
    if (++keys > keysMax) return false;
    newest = Math.max(newest, record.modRevision);
    if (record.modRevision < from) return true;
    for (const { main, sub, tombstone } of record.changes(from)) {
      if (main >= next) break;
      looks++;
      if (changes.push({ key: record.key, main, sub, tombstone }) > cutAt) cut();
    }
    return true;
  });
  if (keys > keysMax) return undefined;
  group.changedAt = newest;
  cut();
  return { changes, next, looks: looks + keys };
}

/**
 * Reads the rows of these changes, and ends with the revision in which they reach `bytesMax`.
 * Resolves with undefined if they were compacted meanwhile.
 */
export async function readChanges(
  { store, recent }: { readonly store: MvccStore; readonly recent: RecentEvents },
  { changes, next }: RangeChanges,
  bytesMax: number,
): Promise<HistoryChunk | undefined> {
  const events: StoreEvent[] = [];
  let bytes = 0;
  for (let start = 0; start < changes.length; start += rowsPerRead) {
    const part = changes.slice(start, start + rowsPerRead);
    // Compaction waits only for reads that have begun.
    if (part[0]!.main < store.compactRevision) return undefined;
    const kept = part.map((change) => recent.at(change)?.row);
    const missing = part.filter((_, i) => kept[i] === undefined);
    const fetched = missing.length === 0 ? [] : await store.rows.fetch(missing);
    for (const [i, { key, main, sub, tombstone }] of part.entries()) {
      if (bytes >= bytesMax && main !== events.at(-1)!.revision) return { events, next: main };
      const row = kept[i] ?? fetched.shift()!;
      events.push({ type: tombstone ? 'delete' : 'put', key, revision: main, sub, row, previous: null });
      bytes += row.length;
    }
  }
  return { events, next };
}
