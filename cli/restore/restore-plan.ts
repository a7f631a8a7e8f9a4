// Compares the keys of a backup with those of the cluster, and lists the writes that remove the
// differences. It writes nothing; key-rules.ts decides about each key.

import { unless } from '../../common/wire/api/errors.ts';
import type { KeyValue } from '../../common/wire/api/generated/messages.ts';
import { isKeptRecord, purgedAmong } from '../../registry/kv/kept-records.ts';
import { kvRecords, lockedKey, lockRecords } from '../../registry/records/kv/kv-records.ts';
import { batches } from './batches.ts';
import type { ClusterKeys } from './cluster-keys.ts';
import type { KeyBudget } from './key-budget.ts';
import type { BackupKey } from './key-rules.ts';
import { decide, isRestored, type Write } from './key-rules.ts';

export interface RestorePlan {
  /** The keys to create or replace. */
  readonly puts: Map<string, Write>;
  deletions: Write[];
  /** The keys that differ from the backup, but have a lease or a lock. */
  readonly inUse: string[];
  /** The number of keys that have the value of the backup. */
  equal: number;
  /** The number of keys in the backup that belonged to a lease or a session. */
  transient: number;
}

export interface PlanOptions {
  readonly backup: ReadonlyMap<string, BackupKey>;
  readonly cluster: ClusterKeys;
  /** In latin1. */
  readonly prefix: string;
  /** The prefixes of keys that are never deleted. */
  readonly registrations: readonly string[];
  readonly budget: KeyBudget;
  /** Gets the number of keys that have been read from the cluster. */
  readonly onProgress: (keys: number) => void;
}

export async function planRestore(options: PlanOptions): Promise<RestorePlan> {
  const { backup, cluster, prefix, registrations, budget, onProgress } = options;
  const plan: RestorePlan = { puts: new Map(), deletions: [], inUse: [], equal: 0, transient: 0 };
  const unseen = new Set(backup.keys());
  const noted = await notedKeys(cluster, prefix);
  const add = (key: string, current: KeyValue | undefined): void => {
    const saved = backup.get(key)?.saved;
    const isRegistration = registrations.some((each) => key.startsWith(each));
    const decision = decide(key, { saved, current, isRegistration, isNoted: noted?.has(key) });
    if (saved?.kind === 'transient') plan.transient++;
    if (decision.action === 'equal') plan.equal++;
    if (decision.action === 'inUse') plan.inUse.push(key);
    if (decision.action === 'create' || decision.action === 'replace') plan.puts.set(key, decision);
    if (decision.action === 'delete') {
      budget.take(key);
      plan.deletions.push(decision);
    }
  };
  const expectedBytes = (key: string): number => key.length + (backup.get(key)?.valueBytes ?? 0);
  const present: string[] = [];
  let compared = 0;
  for await (const keys of batches(comparableKeys(cluster, prefix), expectedBytes)) {
    const rows = await cluster.read(keys);
    for (const [index, key] of keys.entries()) {
      unseen.delete(key);
      add(key, rows[index]);
    }
    present.push(...keys.filter(isKeptRecord));
    compared += keys.length;
    onProgress(compared);
  }
  for (const key of purgedAmong({ present, restored: [...unseen].filter(isKeptRecord) })) unseen.delete(key);
  for (const key of unseen) add(key, undefined);
  return plan;
}

async function* comparableKeys(cluster: ClusterKeys, prefix: string): AsyncGenerator<string> {
  for await (const key of cluster.names(prefix)) if (isRestored(key, prefix)) yield key;
}

/** The keys of Consul's KV that sessions have locked. Undefined for a user with rights to only some keys. */
async function notedKeys(cluster: ClusterKeys, prefix: string): Promise<ReadonlySet<string> | undefined> {
  const keys = new Set<string>();
  if (!kvRecords.prefix.startsWith(prefix) && !prefix.startsWith(kvRecords.prefix)) return keys;
  return unless(['permissionDenied'], async () => {
    for await (const note of cluster.names(lockRecords.prefix)) keys.add(lockedKey(note));
    return keys;
  });
}
