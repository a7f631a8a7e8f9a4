// Decides what a copy of Consul's keys writes, in which batches, and what it would destroy. Pure.
//
// A key of Rollcall may be replaced unasked only while all keys are as the last copy has left them:
// nobody uses them yet, so Consul's are the newer ones. A key that Consul lacks is never deleted
// unasked, because Consul may have been emptied after the switch.

import { callsOf } from '../../registry/records/call-limits.ts';
import { isSameContent, type KvEntry } from '../../registry/records/kv/kv-entry.ts';
import type { ConsulKey } from './consul-keys.ts';

/** etcd's default --max-txn-ops is 128, and a batch also writes the records of the copy. */
const batchKeysMax = 120;
const batchBytesMax = 512 * 1024;

export interface KeyChange {
  readonly kind: 'add' | 'replace' | 'delete';
  readonly key: string;
  readonly wanted?: ConsulKey;
}

export interface StoredKeys {
  readonly entries: readonly KvEntry[];
  /** The last write of a copy, and the number of keys after it. */
  readonly written: { readonly revision: number; readonly keys: number } | undefined;
}

export function keyChanges(wanted: readonly ConsulKey[], entries: readonly KvEntry[]): readonly KeyChange[] {
  const rest = new Map(entries.map((entry) => [entry.key, entry]));
  const changes: KeyChange[] = [];
  for (const each of wanted) {
    const stored = rest.get(each.key);
    rest.delete(each.key);
    if (stored === undefined) changes.push({ kind: 'add', key: each.key, wanted: each });
    else if (!isSameContent(stored, each)) changes.push({ kind: 'replace', key: each.key, wanted: each });
  }
  return [...changes, ...[...rest.keys()].map((key): KeyChange => ({ kind: 'delete', key }))];
}

/** Whether nothing but a copy has written or deleted a key. */
export function isUntouched({ entries, written = { revision: 0, keys: 0 } }: StoredKeys): boolean {
  return entries.length === written.keys && entries.every(({ modifyIndex }) => modifyIndex <= written.revision);
}

/** The changes that need the user's consent. Adding a key can undo its deletion. */
export function riskyChanges(changes: readonly KeyChange[], stored: StoredKeys): readonly KeyChange[] {
  return isUntouched(stored) ? changes.filter(({ kind }) => kind === 'delete') : changes;
}

/** A large key is alone in its batch, so that no other fails with it. */
export function batchesOf(changes: readonly KeyChange[]): readonly (readonly KeyChange[])[] {
  const bytesOf = ({ key, wanted }: KeyChange): number => key.length + (wanted?.value.length ?? 0);
  return [...callsOf(changes, bytesOf, { itemsMax: batchKeysMax, bytesMax: batchBytesMax })];
}

/** The keys that were written, created or deleted between two reads of Consul. */
export function changedBetween(reads: {
  before: readonly ConsulKey[];
  after: readonly ConsulKey[];
}): readonly string[] {
  const rest = new Map(reads.before.map(({ key, modifyIndex }) => [key, modifyIndex]));
  const written: string[] = [];
  for (const { key, modifyIndex } of reads.after) {
    if (rest.get(key) !== modifyIndex) written.push(key);
    rest.delete(key);
  }
  return [...written, ...rest.keys()];
}
