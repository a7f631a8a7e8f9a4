// Converts etcd's backend to our rows: keys with all their revisions, leases, users and roles.
// Members, their alarms and the log position belong to the cluster that the file was taken from and
// are not restored. Invalid content is refused, naming its revision or bucket, before it can become
// part of the state.

import { afterRestore, authRevisionStep } from '../../access/identity/after-restore.ts';
import { StartError } from '../../common/runtime/role.ts';
import type { BoltBucket, BoltReader, BoltRow } from '../../common/snapshot/bbolt/bolt-reader.ts';
import { authKeys, buckets, decodeRevision, metaKeys, type RevisionBytes } from '../../common/snapshot/etcd-schema.ts';
import { storageRefusal } from '../../common/snapshot/storage-version.ts';
import { AlarmMember, AlarmType, KeyValue, Role, User } from '../../common/wire/api/generated/messages.ts';
import { type Codec, encode } from '../../common/wire/protobuf/codec.ts';
import { authorityRecord } from '../../registry/records/access/join-records.ts';
import { LeaseRow } from '../commands/generated/commands.ts';
import { compactRevisionKey, currentRevisionKey, raisedRevisionKey, scrubbedRevisionKey } from '../mvcc/mvcc-store.ts';
import { encodePutRow, encodeTombstoneRow } from '../mvcc/revision-row.ts';
import type { RowChange } from '../storage/key-value-store.ts';
import {
  encodeAuthState,
  encodeAuthStateKey,
  encodeLeaseKey,
  encodeRevisionKey,
  encodeRoleKey,
  encodeSafeU64,
  encodeUserKey,
} from '../storage/keys.ts';

/** Only a cluster that uses joining has intentions. A backup without any may be older than all of them. */
const joiningMark = Buffer.from(authorityRecord.key());
const intentionsWarning =
  'the intentions of the backup apply; when the hosts are back, "rollcall doctor" names those that became weaker';
/** Approximate limits for one write to the store. */
const batchRows = 2_048;
const batchBytes = 4 * 1024 * 1024;
/**
 * Largest revision accepted: a restored cluster continues from there and needs room within the safe
 * integers.
 */
const revisionMax = 2 ** 52;

export interface ReadSnapshotOptions {
  /** The file's name, for errors. */
  readonly file: string;
  readonly reader: BoltReader;
  readonly write: (changes: readonly RowChange[]) => Promise<void>;
  /** See RestoreRequest. */
  readonly bumpRevision: number;
}

export interface ReadSnapshot {
  revision: number;
  compactRevision: number;
  changes: number;
  leases: number;
  users: number;
  roles: number;
  readonly warnings: string[];
}

/** Throws BoltDamaged and StartError; some rows may have been written by then. */
export async function readSnapshotFile(options: ReadSnapshotOptions): Promise<ReadSnapshot> {
  const found = new Map<string, BoltBucket>();
  for (const bucket of await options.reader.buckets()) found.set(bucket.name.toString('latin1'), bucket);
  for (const name of [buckets.key, buckets.meta]) {
    if (!found.has(name)) throw new StartError(`${options.file} is not an etcd snapshot: it has no bucket "${name}"`);
  }
  return new SnapshotRows(options, found).read();
}

class SnapshotRows {
  readonly #options: ReadSnapshotOptions;
  readonly #found: ReadonlyMap<string, BoltBucket>;
  readonly #result: ReadSnapshot = {
    revision: 1,
    compactRevision: 0,
    changes: 0,
    leases: 0,
    users: 0,
    roles: 0,
    warnings: [],
  };
  #changes: RowChange[] = [];
  #bytes = 0;

  constructor(options: ReadSnapshotOptions, found: ReadonlyMap<string, BoltBucket>) {
    this.#options = options;
    this.#found = found;
  }

  async read(): Promise<ReadSnapshot> {
    await this.#refuseNewer();
    await this.#each(buckets.key, (row) => this.#key(row));
    await this.#compaction();
    await this.#each(buckets.lease, (row) => this.#lease(row));
    await this.#each(buckets.authUsers, ({ key, value }) => {
      this.#result.users++;
      this.#decode(User, value, 'bucket "authUsers"');
      this.#put(encodeUserKey(key.toString('utf8')), Buffer.from(value));
    });
    await this.#each(buckets.authRoles, ({ key, value }) => {
      this.#result.roles++;
      this.#decode(Role, value, 'bucket "authRoles"');
      this.#put(encodeRoleKey(key.toString('utf8')), Buffer.from(value));
    });
    await this.#authState();
    await this.#each(buckets.alarm, (row) => this.#alarm(row));
    this.#warnOfOthers();
    await this.#flush();
    return this.#result;
  }

  async #each(name: string, take: (row: BoltRow) => void): Promise<void> {
    const bucket = this.#found.get(name);
    if (bucket === undefined) return;
    for await (const rows of this.#options.reader.rows(bucket)) {
      for (const row of rows) take(row);
      if (this.#changes.length >= batchRows || this.#bytes >= batchBytes) await this.#flush();
    }
  }

  async #flush(): Promise<void> {
    const changes = this.#changes;
    this.#changes = [];
    this.#bytes = 0;
    if (changes.length > 0) await this.#options.write(changes);
  }

  #put(key: Buffer, value: Buffer): void {
    this.#changes.push({ kind: 'put', key, value });
    this.#bytes += key.length + value.length;
  }

  #key({ key, value }: BoltRow): void {
    const revision = decodeRevision(key);
    if (revision === undefined) throw this.#wrong(`bucket "key": ${key.toString('hex')} is not a revision`);
    const { main, sub } = this.#safe(revision);
    this.#result.revision = Math.max(this.#result.revision, main);
    // etcdutl's --bump-revision records the new revision as a row without a key.
    if (value.length === 0) {
      this.#put(raisedRevisionKey, encodeSafeU64(main));
      return;
    }
    const kv = afterRestore(this.#decode(KeyValue, value, `revision ${main}`));
    if (kv === undefined) return;
    if (kv.key.length === 0) throw this.#wrong(`revision ${main} changes a key without a name`);
    this.#result.changes++;
    const { warnings } = this.#result;
    if (kv.key.equals(joiningMark) && !warnings.includes(intentionsWarning)) warnings.push(intentionsWarning);
    if (revision.tombstone) this.#put(encodeRevisionKey(main, sub), encodeTombstoneRow(kv.key, main));
    else this.#put(encodeRevisionKey(main, sub), encodePutRow(this.#checked(kv, main)));
  }

  #safe({ main, sub }: RevisionBytes): { readonly main: number; readonly sub: number } {
    if (main > BigInt(revisionMax - this.#options.bumpRevision)) {
      throw this.#wrong(`revision ${main} is larger than rollcall supports`);
    }
    if (sub > 0xffff_ffffn) throw this.#wrong(`revision ${main} has a change number ${sub}`);
    return { main: Number(main), sub: Number(sub) };
  }

  #checked(kv: KeyValue, main: number): KeyValue {
    const { createRevision, modRevision, version } = kv;
    if (modRevision !== main)
      throw this.#wrong(`revision ${main} has a change that claims to be of revision ${modRevision}`);
    if (createRevision < 1 || createRevision > main || version < 1 || version > main) {
      throw this.#wrong(`revision ${main} has a key created at ${createRevision}, version ${version}`);
    }
    return kv;
  }

  async #refuseNewer(): Promise<void> {
    const [bytes] = await this.#facts(buckets.meta, [metaKeys.storageVersion]);
    const refusal = storageRefusal(this.#options.file, bytes);
    if (refusal !== undefined) throw new StartError(refusal);
  }

  async #compaction(): Promise<void> {
    const result = this.#result;
    const facts = await this.#facts(buckets.meta, [metaKeys.scheduledCompact, metaKeys.finishedCompact]);
    const [scheduled, finished] = facts.map((bytes) => {
      if (bytes === undefined) return 0;
      const revision = decodeRevision(bytes);
      if (revision === undefined)
        throw this.#wrong(`bucket "meta": ${bytes.toString('hex')} is not a compact revision`);
      return this.#safe(revision).main;
    }) as [number, number];
    result.compactRevision = Math.max(scheduled, finished);
    result.revision = Math.max(result.revision, result.compactRevision) + this.#options.bumpRevision;
    if (this.#options.bumpRevision > 0) result.compactRevision = result.revision;
    this.#put(currentRevisionKey, encodeSafeU64(result.revision));
    if (result.compactRevision > 0) this.#put(compactRevisionKey, encodeSafeU64(result.compactRevision));
    // The server deletes what a compaction had left to delete when it starts.
    if (finished > 0) this.#put(scrubbedRevisionKey, encodeSafeU64(finished));
  }

  async #facts(bucket: string, names: readonly string[]): Promise<(Buffer | undefined)[]> {
    const facts = new Map<string, Buffer>();
    await this.#each(bucket, ({ key, value }) => {
      const name = key.toString('latin1');
      if (names.includes(name)) facts.set(name, Buffer.from(value));
    });
    return names.map((name) => facts.get(name));
  }

  /** A lease row is leasepb.Lease: id, TTL, and the remaining time at the last checkpoint. */
  #lease({ key, value }: BoltRow): void {
    const lease = this.#decode(LeaseRow, value, `lease ${key.toString('hex')}`);
    const { id, ttl, remaining } = lease;
    if (key.length !== 8 || key.readBigInt64BE(0) !== id || id === 0n) {
      throw this.#wrong(
        `bucket "lease": ${key.toString('hex')} holds the lease ${BigInt.asUintN(64, id).toString(16)}`,
      );
    }
    if (!Number.isSafeInteger(ttl) || ttl < 1 || !Number.isSafeInteger(remaining) || remaining < 0) {
      throw this.#wrong(`lease ${key.toString('hex')} has a TTL of ${ttl}, ${remaining} left`);
    }
    this.#result.leases++;
    this.#put(encodeLeaseKey(id), encode(LeaseRow, lease));
  }

  async #authState(): Promise<void> {
    const [enabled, revision] = await this.#facts(buckets.auth, [authKeys.enabled, authKeys.revision]);
    if (enabled === undefined && revision === undefined) return;
    const state = {
      enabled: enabled?.length === 1 && enabled[0] === 1,
      revision: revision?.length === 8 ? revision.readBigUInt64BE(0) : 1n,
    };
    if (state.revision > Number.MAX_SAFE_INTEGER / 2) throw this.#wrong(`users have the revision ${state.revision}`);
    if (state.enabled) state.revision += BigInt(authRevisionStep);
    this.#put(encodeAuthStateKey(), encodeAuthState(state));
  }

  #alarm({ key }: BoltRow): void {
    const { memberId, alarm } = this.#decode(AlarmMember, key, 'bucket "alarm"');
    const name = Object.entries(AlarmType).find(([, number]) => number === alarm)?.[0] ?? String(alarm);
    this.#result.warnings.push(
      `the alarm ${name} of member ${memberId.toString(16)} is not restored: the member belonged to the old cluster`,
    );
  }

  #warnOfOthers(): void {
    const known = new Set<string>(Object.values(buckets));
    for (const name of this.#found.keys()) {
      if (!known.has(name)) this.#result.warnings.push(`the bucket "${name}" is unknown to etcd and was skipped`);
    }
  }

  #decode<T>(codec: Pick<Codec<T>, 'read'>, bytes: Buffer, where: string): T {
    try {
      return codec.read(bytes, 0, bytes.length);
    } catch (error) {
      throw this.#wrong(`${where}: ${(error as Error).message}`);
    }
  }

  #wrong(problem: string): StartError {
    return new StartError(`${this.#options.file}: ${problem}`);
  }
}
