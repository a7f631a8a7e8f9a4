// Decides what an online restore does with one key, given its state in the backup and in the
// cluster. Keys are texts in latin1, which keeps every byte and their order. Pure.

import { createHash } from 'node:crypto';
import type { KeyValue } from '../../common/wire/api/generated/messages.ts';
import { hostRecords } from '../../registry/records/access/join-records.ts';
import { readStoredValue, storedValue } from '../../registry/records/kv/kv-entry.ts';
import { kvRecords } from '../../registry/records/kv/kv-records.ts';
import type { KeyLayout } from '../../registry/records/layouts/key-layout.ts';
import { kindOf, recordKinds } from '../../registry/records/record-kinds.ts';

export interface BackupKey {
  readonly saved: Saved;
  /** The position of its newest change among the rows of the file. */
  readonly position: number;
  readonly valueBytes: number;
}

/**
 * Consul's clients give these flags to the keys of a semaphore (`SemaphoreFlagValue`). One of them
 * lists the holders, and has no session itself.
 */
const semaphoreFlags = 0xe0f6_9a2b_aa41_4de0n;

type Row = Pick<KeyValue, 'value' | 'lease' | 'modRevision'>;

/** A key in the backup. `transient`: it would have ended with its lease or session. */
export type Saved = { readonly kind: 'transient' } | { readonly kind: 'value'; readonly digest: string };

export interface Write {
  readonly action: 'create' | 'replace' | 'delete';
  readonly key: string;
  /** The revision of the key that the decision is based on; 0 if it was absent. */
  readonly modRevision: number;
  /** How often an entry of Consul's KV has been locked; 0 for other keys. */
  readonly lockIndex: number;
  /** It may have a lock that its value does not show. Agents put that back only while its `lockIndex` is 0. */
  readonly mayHideLock?: boolean;
}

/** `equal`: it has the value of the backup. `inUse`: it differs, but has a lease or a lock. */
export type Decision = Write | { readonly action: 'equal' | 'inUse' | 'ignore' };

export interface KeyStates {
  readonly saved: Saved | undefined;
  readonly current: Row | undefined;
  readonly isRegistration: boolean;
  /** Whether a session has the note of a lock on it; undefined if this user may not know. */
  readonly isNoted: boolean | undefined;
}

/** These areas describe the running cluster, so an older value of an unknown kind would be false too. */
const coordinationAreas = [...new Set(recordKinds.filter((kind) => kind.restore === 'never').map(({ area }) => area))];

function isCoordination(key: string): boolean {
  if (!coordinationAreas.some((area) => key.startsWith(area))) return false;
  const kind = kindOf(key);
  return kind === undefined || kind.restore === 'never';
}

const guardedPrefixes = recordKinds.filter((kind) => kind.restore === 'named').map((kind) => kind.prefix);

/** Whether a restore of this prefix may write or delete the key. */
export function isRestored(key: string, prefix: string): boolean {
  const isUnnamed = (guarded: string): boolean => key.startsWith(guarded) && !prefix.startsWith(guarded);
  return key.startsWith(prefix) && !isCoordination(key) && !guardedPrefixes.some(isUnnamed);
}

/** Whether all keys with this prefix are for coordination. */
export function hasOnlyCoordination(prefix: string): boolean {
  return (
    isCoordination(prefix) && !recordKinds.some((kind) => kind.restore === 'always' && kind.prefix.startsWith(prefix))
  );
}

/** The prefixes of instances and nodes, in our layout and in those of other systems. */
export function registrationPrefixes(foreign: readonly KeyLayout[]): readonly string[] {
  const own = recordKinds.filter((kind) => kind.restore === 'registration').map((kind) => kind.prefix);
  return [...own, ...foreign.map(({ prefix }) => Buffer.from(prefix).toString('latin1'))];
}

export function savedState(key: string, { value, lease }: Row): Saved {
  const entry = key.startsWith(kvRecords.prefix) ? readStoredValue(value) : undefined;
  const isTransient = lease !== 0n || entry?.holder?.behavior === 'delete' || entry?.flags === semaphoreFlags;
  return isTransient ? { kind: 'transient' } : { kind: 'value', digest: digestOf(key, value) };
}

export function decide(key: string, { saved, current, isRegistration, isNoted }: KeyStates): Decision {
  if (saved?.kind === 'transient') return { action: 'ignore' };
  if (current === undefined) {
    return saved === undefined ? { action: 'ignore' } : { action: 'create', key, modRevision: 0, lockIndex: 0 };
  }
  // The name may belong to another machine now.
  if (key.startsWith(hostRecords.prefix)) return { action: 'ignore' };
  const entry = key.startsWith(kvRecords.prefix) ? readStoredValue(current.value) : undefined;
  // A put of an etcd client drops the holder from the value, but does not end the lock.
  const isLocked = entry?.holder !== undefined || (isNoted === true && entry?.lockIndex === 0);
  const isInUse = current.lease !== 0n || isLocked || entry?.flags === semaphoreFlags;
  const basis = { key, modRevision: current.modRevision, lockIndex: entry?.lockIndex ?? 0 };
  if (saved === undefined && (isInUse || isRegistration)) return { action: 'ignore' };
  // A deletion would start the count of a free lock again, and fencing would refuse its next holders.
  if (saved === undefined) return basis.lockIndex > 0 ? { action: 'inUse' } : { action: 'delete', ...basis };
  if (saved.digest === digestOf(key, current.value)) return { action: 'equal' };
  const mayHideLock = isNoted === undefined && entry?.lockIndex === 0;
  return isInUse ? { action: 'inUse' } : { action: 'replace', ...basis, mayHideLock };
}

/**
 * The bytes to store for a value of the backup. An entry of Consul's KV comes back without its
 * lock, and its count of locks never decreases, because clients use it for fencing.
 */
export function restoredValue({ key, lockIndex, mayHideLock }: Write, saved: Buffer): Buffer {
  if (!key.startsWith(kvRecords.prefix)) return saved;
  const entry = readStoredValue(saved);
  return storedValue({
    ...entry,
    lockIndex: mayHideLock ? 0 : Math.max(entry.lockIndex, lockIndex),
    holder: undefined,
  });
}

/** Covers what a restore brings back: of an entry of Consul's KV, only value and flags. */
export function digestOf(key: string, value: Buffer): string {
  const content = key.startsWith(kvRecords.prefix)
    ? storedValue({ ...readStoredValue(value), lockIndex: 0, holder: undefined })
    : value;
  return createHash('sha256').update(content).digest('binary');
}
