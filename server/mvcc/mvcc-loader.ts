// Builds the in-memory state from the store at start: replays every change into the index, first
// from the index pages (index-pages.ts), then from the rows after the last page. Values are cached
// when they are read. Yields in between.

import type { KeyValueStore } from '../storage/key-value-store.ts';
import {
  changesAfter,
  decodeRevisionKey,
  decodeSafeU64,
  encodeMetaKey,
  metaRange,
  revisionRange,
} from '../storage/keys.ts';
import { rowsAheadKey } from '../storage/row-store.ts';
import type { IndexedChange } from './index-page.ts';
import { everyKey, keyString } from './key-range.ts';
import type { KeyRecord } from './key-record.ts';
import { rowKeyBytes } from './logical-size.ts';
import {
  compactRevisionKey,
  currentRevisionKey,
  type MvccStore,
  raisedRevisionKey,
  scrubbedRevisionKey,
} from './mvcc-store.ts';
import { decodeRow, isTombstone } from './revision-row.ts';

/** Facts that are stored as single rows, by name. */
export type MetaFacts = ReadonlyMap<string, Buffer>;

export async function loadMeta(store: KeyValueStore): Promise<MetaFacts> {
  const facts = new Map<string, Buffer>();
  const nameOffset = encodeMetaKey('').length;
  for await (const rows of store.scan({ ...metaRange })) {
    for (const row of rows) facts.set(row.key.toString('utf8', nameOffset), row.value);
  }
  return facts;
}

function nameOf(metaKey: Buffer): string {
  return metaKey.toString('utf8', encodeMetaKey('').length);
}

/** The number stored under `metaKey` (an encoded meta key); 0 if absent. */
export function metaNumber(facts: MetaFacts, metaKey: Buffer): number {
  const name = nameOf(metaKey);
  const value = facts.get(name);
  return value === undefined ? 0 : decodeSafeU64(value, `the stored fact ${JSON.stringify(name)}`);
}

/** Fills an empty MvccStore. Returns the revision up to which compaction has deleted rows. */
export async function loadMvcc(mvcc: MvccStore, store: KeyValueStore, facts: MetaFacts): Promise<number> {
  mvcc.currentRevision = Math.max(1, metaNumber(facts, currentRevisionKey));
  mvcc.compactRevision = metaNumber(facts, compactRevisionKey);
  mvcc.raisedRevision = metaNumber(facts, raisedRevisionKey);
  mvcc.size.compact(mvcc.compactRevision);
  // The log still has the entries of these rows, unless it was replaced.
  if (facts.has(nameOf(rowsAheadKey))) {
    await store.write([
      { kind: 'deleteRange', ...revisionRange(mvcc.currentRevision + 1) },
      { kind: 'delete', key: rowsAheadKey },
    ]);
  }
  await mvcc.pages.load(mvcc.compactRevision, (change) => replay(mvcc, change));
  await loadRows(mvcc, store);
  const scrubbed = metaNumber(facts, scrubbedRevisionKey);
  forgetScrubbed(mvcc, scrubbed);
  return scrubbed;
}

/**
 * Reads the rows newer than the last page. If the store has no pages, reads all rows and creates
 * the pages.
 */
async function loadRows(mvcc: MvccStore, store: KeyValueStore): Promise<void> {
  const { pages, rows } = mvcc;
  for await (const found of store.scan({ ...changesAfter(pages.covered) })) {
    for (const { key, value } of found) {
      const { main, sub } = decodeRevisionKey(key);
      const kv = decodeRow(value);
      const { createRevision, version, lease } = kv;
      const rowBytes = rowKeyBytes + value.length;
      const change = {
        key: keyString(kv.key),
        modRevision: main,
        modSub: sub,
        createRevision,
        version,
        lease,
        rowBytes,
      };
      const record = replay(mvcc, change);
      pages.add(change);
      if (!isTombstone(kv)) mvcc.cache.set(record, kv.value);
    }
    if (rows.isIdle) continue;
    rows.schedule();
    await rows.drained();
  }
  if (pages.covered.main < mvcc.compactRevision) pages.cover(mvcc.currentRevision);
  if (!rows.isIdle) await rows.settled();
}

function replay(mvcc: MvccStore, change: IndexedChange): KeyRecord {
  const record = mvcc.keys.getOrInsert(change.key);
  const wasLive = record.live;
  mvcc.cache.drop(record);
  record.pushHistory();
  record.modRevision = change.modRevision;
  record.modSub = change.modSub;
  record.createRevision = change.createRevision;
  record.version = change.version;
  record.lease = change.lease;
  mvcc.count(record, wasLive, change.rowBytes);
  mvcc.liveKeys += (record.live ? 1 : 0) - (wasLive ? 1 : 0);
  return record;
}

/**
 * Removes from the index the changes that are still in the pages although their rows have been
 * deleted.
 */
function forgetScrubbed(mvcc: MvccStore, revision: number): void {
  if (revision === 0) return;
  const obsolete: string[] = [];
  let removed = 0;
  mvcc.keys.visit(everyKey, (record) => {
    if (record.compactable(revision)) removed += record.compact(revision).length;
    if (record.obsolete(revision)) obsolete.push(record.key);
    return true;
  });
  for (const key of obsolete) mvcc.keys.delete(key);
  mvcc.pages.forget(removed);
}
