// The keys of a snapshot file at its newest revision. The first pass checks the whole file, and
// keeps a digest of each value. The second pass reads the values that are needed, so memory grows
// with the number of keys, and not with their values.

import { messageOf } from '../../common/runtime/error-text.ts';
import { BoltReader } from '../../common/snapshot/bbolt/bolt-reader.ts';
import type { RandomAccess } from '../../common/snapshot/bbolt/random-access.ts';
import { buckets, metaKeys } from '../../common/snapshot/etcd-schema.ts';
import { checkHash, hasHash, withoutHash } from '../../common/snapshot/integrity-hash.ts';
import { keyChangesOf } from '../../common/snapshot/key-changes.ts';
import { storageRefusal } from '../../common/snapshot/storage-version.ts';
import { aclModeRecord, aclRecords } from '../../registry/records/access/acl-records.ts';
import { hostRecords } from '../../registry/records/access/join-records.ts';
import { formatRecord, formatRefusal } from '../../registry/records/format-guard.ts';
import { intentionRecords } from '../../registry/records/intentions/intention.ts';
import type { AclMode } from '../../registry/records/nodes/acl-report.ts';
import { modeIn } from './acl-mode.ts';
import type { KeyBudget } from './key-budget.ts';
import { type BackupKey, digestOf, isRestored, savedState } from './key-rules.ts';

export interface BackupOptions {
  /** In latin1. */
  readonly prefix: string;
  readonly budget: KeyBudget;
  /** Gets the number of changes that have been read. */
  readonly onProgress: (changes: number) => void;
}

type Contents = Pick<BackupKeys, 'keys' | 'aclMode' | 'hasAcls' | 'hasIntentions' | 'hosts'>;

export class BackupKeys {
  /** The keys with the prefix, except those that are not restored. */
  readonly keys: ReadonlyMap<string, BackupKey>;
  /** Whether the prefix covers keys of ACLs in the file, restored or not. */
  readonly hasAcls: boolean;
  /** The same for intentions. */
  readonly hasIntentions: boolean;
  readonly aclMode: AclMode | undefined;
  /** The keys of joined hosts in the file that the prefix covers, restored or not. */
  readonly hosts: ReadonlySet<string>;
  readonly #file: RandomAccess;

  /** Rejects if the file is damaged, is not a snapshot, or has a newer format. */
  static async read(file: RandomAccess, options: BackupOptions): Promise<BackupKeys> {
    if (!hasHash(file.size))
      throw new Error(`${file.name} has no hash: it is incomplete, or "snapshot save" did not write it`);
    await checkHash(file).catch((error: unknown) => {
      throw new Error(`${file.name} is damaged: ${messageOf(error)}`, { cause: error });
    });
    await checkOtherBuckets(file);
    return new BackupKeys(file, await newestKeys(file, options));
  }

  private constructor(file: RandomAccess, { aclMode, hasAcls, hasIntentions, hosts, keys }: Contents) {
    this.#file = file;
    this.keys = keys;
    this.hasAcls = hasAcls;
    this.hasIntentions = hasIntentions;
    this.aclMode = aclMode;
    this.hosts = hosts;
  }

  /** Yields the newest values of the wanted keys, in the order in which they were written. */
  async *values(wanted: { has(key: string): boolean }): AsyncGenerator<readonly [string, Buffer]> {
    for await (const { key, kv, position } of keyChangesOf(this.#file)) {
      const known = this.keys.get(key);
      if (known?.position !== position || !wanted.has(key)) continue;
      if (known.saved.kind !== 'value' || known.saved.digest !== digestOf(key, kv.value)) {
        throw new Error(`${this.#file.name} has changed since it was checked`);
      }
      // A copy, so that a small value does not keep a window of the file in memory.
      yield [key, Buffer.from(kv.value)];
    }
  }
}

async function checkOtherBuckets(file: RandomAccess): Promise<void> {
  const reader = await BoltReader.open(withoutHash(file));
  for (const bucket of await reader.buckets()) {
    const name = bucket.name.toString('latin1');
    if (name === buckets.key) continue;
    for await (const rows of reader.rows(bucket)) {
      if (name !== buckets.meta) continue;
      const version = rows.find(({ key }) => key.toString('latin1') === metaKeys.storageVersion);
      const refusal = storageRefusal(file.name, version?.value);
      if (refusal !== undefined) throw new Error(refusal);
    }
  }
}

async function newestKeys(file: RandomAccess, options: BackupOptions): Promise<Contents> {
  const { prefix, budget, onProgress } = options;
  const keys = new Map<string, BackupKey>();
  const keyOfFormat = formatRecord.key();
  let hasNewerFormat = false;
  let hasAcls = false;
  let hasIntentions = false;
  let aclMode: AclMode | undefined;
  const hosts = new Set<string>();
  for await (const { key, kv, isDeletion, position } of keyChangesOf(file)) {
    onProgress(position);
    if (key === keyOfFormat) hasNewerFormat = !isDeletion && formatRefusal(kv) !== undefined;
    hasIntentions ||= key.startsWith(intentionRecords.prefix) && key.startsWith(prefix);
    hasAcls ||= key.startsWith(aclRecords.prefix) && key.startsWith(prefix);
    if (key === aclModeRecord.key()) aclMode = isDeletion ? undefined : modeIn(kv.value);
    if (key.startsWith(hostRecords.prefix) && key.startsWith(prefix)) hosts[isDeletion ? 'delete' : 'add'](key);
    if (!isRestored(key, prefix)) continue;
    if (keys.delete(key)) budget.release(key);
    if (isDeletion) continue;
    budget.take(key);
    keys.set(key, { saved: savedState(key, kv), position, valueBytes: kv.value.length });
  }
  if (hasNewerFormat) throw new Error(`the keys in ${file.name} have a newer format: restore it with a newer rollcall`);
  return { keys, aclMode, hasAcls, hasIntentions, hosts };
}
