// Reads past changes for watchers that are behind: whole revisions, in order, first from RocksDB
// and then from the overlay of rows that are not written yet.

import type { KeyValue } from '../../common/wire/api/generated/messages.ts';
import type { RevisionRef } from '../mvcc/key-record.ts';
import type { MvccStore, StoreEvent } from '../mvcc/mvcc-store.ts';
import { decodeRow, isTombstone } from '../mvcc/revision-row.ts';
import { decodeRevisionKey, revisionRange } from '../storage/keys.ts';

const rowsPerRead = 1024;

export interface HistoryChunk {
  readonly events: StoreEvent[];
  /** The first revision after the chunk. */
  readonly next: number;
}

/** A step ends with the revision in which it reaches one of these limits. */
export interface StepLimits {
  readonly rowsMax: number;
  readonly bytesMax: number;
}

/**
 * Reads changes from `from` on, in whole revisions: at least one if the store has any. Rows before
 * the compact revision may be missing, so check afterwards that `from` has not been compacted
 * meanwhile.
 */
export async function readStoredHistory(store: MvccStore, from: number, limits: StepLimits): Promise<HistoryChunk> {
  const written = store.rows.writtenRevision;
  const events: StoreEvent[] = [];
  let bytes = 0;
  let next = written + 1;
  scan: for await (const rows of store.rows.store.scan({ ...revisionRange(from, written + 1) })) {
    for (const row of rows) {
      const { main, sub } = decodeRevisionKey(row.key);
      const full = events.length >= limits.rowsMax || bytes >= limits.bytesMax;
      if (full && main !== events[events.length - 1]!.revision) {
        next = main;
        break scan;
      }
      const kv = decodeRow(row.value);
      const event = storedEvent(kv, row.value, { main, sub });
      if (event.type === 'put') store.remember(store.keys.get(event.key), { main, sub }, kv.value);
      events.push(event);
      bytes += row.value.length;
    }
  }
  return { events, next };
}

/**
 * Reads changes from `from` on, in this turn. `from` must be newer than the written revisions. Ends before a
 * revision with more than `rowsMax` changes, even if that is the first.
 */
export function readOverlayHistory(store: MvccStore, from: number, limits: StepLimits): HistoryChunk {
  const events: StoreEvent[] = [];
  let bytes = 0;
  let main = from;
  for (; main <= store.currentRevision && events.length < limits.rowsMax && bytes < limits.bytesMax; main++) {
    const rows = store.rows.overlayRows(main) ?? [];
    if (rows.length > limits.rowsMax) break;
    for (let sub = 0; sub < rows.length; sub++) {
      events.push(storedEvent(decodeRow(rows[sub]!), rows[sub]!, { main, sub }));
      bytes += rows[sub]!.length;
    }
  }
  return { events, next: main };
}

function storedEvent(kv: KeyValue, row: Buffer, { main, sub }: RevisionRef): StoreEvent {
  return {
    type: isTombstone(kv) ? 'delete' : 'put',
    key: kv.key.toString('latin1'),
    revision: main,
    sub,
    row,
    previous: null,
  };
}

/**
 * The state of a key before a change, if it is in memory; undefined if it did not exist, null if it
 * must be read.
 */
export function previousInMemory(store: MvccStore, event: StoreEvent): KeyValue | undefined | null {
  if (event.previous === null) return undefined;
  const { createRevision, modRevision, modSub, version, lease, value } = event.previous;
  // If the key was changed twice in one transaction, its state before the transaction counts.
  if (modRevision === event.revision) return null;
  if (value !== null)
    return { key: Buffer.from(event.key, 'latin1'), createRevision, modRevision, version, value, lease };
  const row = store.rows.overlayRow(modRevision, modSub);
  return row === undefined ? null : decodeRow(row);
}

/**
 * The state of each key just before its event, for watchers with prev_kv; undefined if the key did
 * not exist or that revision was compacted (as in etcd: a read at the event's revision minus one).
 */
export async function readPrevious(
  store: MvccStore,
  events: readonly StoreEvent[],
  turnEnd: () => Promise<void>,
): Promise<Map<StoreEvent, KeyValue | undefined>> {
  const previous = new Map<StoreEvent, KeyValue | undefined>();
  for (let start = 0; start < events.length; start += rowsPerRead) {
    const part = events.slice(start, start + rowsPerRead);
    const refs = part.map((event) => {
      if (event.revision - 1 < store.compactRevision) return null;
      return store.keys.get(event.key)?.at(event.revision - 1) ?? null;
    });
    const rows = await store.rows.fetch(refs.filter((ref) => ref !== null));
    let next = 0;
    for (const [i, event] of part.entries()) if (refs[i] !== null) previous.set(event, decodeRow(rows[next++]!));
    if (start + rowsPerRead < events.length) await turnEnd();
  }
  return previous;
}
