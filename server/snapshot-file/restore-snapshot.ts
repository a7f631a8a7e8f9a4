// Creates a member's data directory from a snapshot: the state, the members of a new cluster, and a
// log that begins after them, because a member that joins later must be sent the state, not the
// log. The server then starts on it like on any other data directory. The log is written last and
// completely, so the server refuses a directory in which a crash interrupted the restore.

import type { Logger } from '../../common/log.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { StartError } from '../../common/runtime/role.ts';
import { BoltDamaged, BoltReader } from '../../common/snapshot/bbolt/bolt-reader.ts';
import { openFileAccess } from '../../common/snapshot/bbolt/file-access.ts';
import type { RandomAccess } from '../../common/snapshot/bbolt/random-access.ts';
import { checkHash, hasHash, withoutHash } from '../../common/snapshot/integrity-hash.ts';
import type { RestoreReport, RestoreRequest } from '../../common/snapshot/restore.ts';
import { encode } from '../../common/wire/protobuf/codec.ts';
import { systemNames } from '../bootstrap/node-names.ts';
import { foundingMembers, type PlannedMember } from '../bootstrap/planned-members.ts';
import { parsePeerUrl, parseUrlsMap } from '../bootstrap/urls-map.ts';
import { verifyFounder } from '../bootstrap/verify-flags.ts';
import { clusterId, memberId } from '../cluster/member-ids.ts';
import { MemberRow } from '../commands/generated/commands.ts';
import { raiseRevisionEntry } from '../commands/raise-revision.ts';
import type { RowChange } from '../storage/key-value-store.ts';
import { encodeMemberKey, encodeSafeU64 } from '../storage/keys.ts';
import { encodeIdentity, type Identity } from '../storage/log-identity.ts';
import { makeDataDirectory, type NewDataDirectory } from '../storage/new-data-directory.ts';
import { openRocksdbStore } from '../storage/rocksdb-store.ts';
import { appliedIndexKey, appliedTermKey } from '../storage/row-store.ts';
import type { LogPosition } from '../storage/wal/log-entry.ts';
import { createLog } from '../storage/wal/open-log.ts';
import { openWorkerLogDisk } from '../storage/wal/worker-log-disk.ts';
import { appendDurably } from '../storage/wal/write-ahead-log.ts';
import { type ReadSnapshot, readSnapshotFile } from './read-snapshot-file.ts';

export interface RestoreEnvironment {
  readonly clock: Clock;
  readonly log: Logger;
}

const withoutHashWarning =
  'the file has no hash: if etcd was not stopped cleanly before it was copied, its last writes are only in its log and are missing here';

/** See RestoreSnapshot. */
export async function restoreSnapshot(
  request: RestoreRequest,
  environment: RestoreEnvironment,
): Promise<RestoreReport> {
  const cluster = await plan(request, environment);
  const dataDir = request.dataDir === '' ? `${request.name}.rollcall` : request.dataDir;
  await using file = await orStartError(openFileAccess(request.file));
  if (!request.skipHashCheck) await orStartError(checkHash(file));
  const place = await makeDataDirectory(dataDir, request.walDir);
  try {
    const read = await fill(place, cluster, file, request.bumpRevision ?? 0);
    await writeLog(place, cluster, request.bumpRevision === undefined ? environment.clock.wallMs() : undefined);
    if (!hasHash(file.size)) read.warnings.push(withoutHashWarning);
    const { memberId, clusterId } = cluster.identity;
    return { dataDir: place.directory.root, memberId, clusterId, ...read };
  } catch (error) {
    await place.discard();
    throw error;
  }
}

interface NewCluster {
  readonly identity: Identity;
  readonly members: readonly PlannedMember[];
  /** The log position, as if the members had been the first entries. */
  readonly position: LogPosition;
}

async function plan(request: RestoreRequest, { clock, log }: RestoreEnvironment): Promise<NewCluster> {
  const map = parseUrlsMap(request.initialCluster, '--initial-cluster');
  const advertisePeerUrls = request.initialAdvertisePeerUrls
    .split(',')
    .map((url) => parsePeerUrl(url.trim(), `--initial-advertise-peer-urls: "${url}"`));
  await verifyFounder({ name: request.name, advertisePeerUrls }, map, { clock, log, names: systemNames() });
  const members = foundingMembers(map, request.initialClusterToken);
  return {
    identity: {
      memberId: memberId(map.get(request.name)!, request.initialClusterToken),
      clusterId: clusterId(members.map(({ id }) => id)),
    },
    members,
    position: { index: members.length, term: 1 },
  };
}

async function fill(
  place: NewDataDirectory,
  cluster: NewCluster,
  file: RandomAccess,
  bumpRevision: number,
): Promise<ReadSnapshot> {
  const store = await place.directory.openStore(openRocksdbStore);
  let read: ReadSnapshot;
  try {
    // Write this first: a store that has any rows is never mistaken for a new one.
    await store.write(clusterRows(cluster));
    const reader = await BoltReader.open(withoutHash(file));
    read = await readSnapshotFile({
      file: file.name,
      reader,
      write: (changes) => store.write(changes),
      bumpRevision,
    });
    await store.flush();
  } catch (error) {
    throw error instanceof BoltDamaged ? new StartError(error.message, { cause: error }) : error;
  } finally {
    await store.close();
  }
  return read;
}

/**
 * With `wallMs`, the log gets an entry that raises the revision. The members are restored at different times, so
 * their entries differ. Each is uncommitted and of a term of its own, and so Raft keeps that of the first leader.
 */
async function writeLog(place: NewDataDirectory, cluster: NewCluster, wallMs: number | undefined): Promise<void> {
  const { identity, members, position } = cluster;
  const hardState = { term: position.term + members.length, vote: 0n, commit: position.index };
  const term = position.term + 1 + members.findIndex(({ id }) => id === identity.memberId);
  const entries = wallMs === undefined ? [] : [raiseRevisionEntry({ index: position.index + 1, term }, wallMs)];
  const disk = await openWorkerLogDisk({ path: place.walPath });
  const { log } = await createLog({ disk, metadata: encodeIdentity(identity), base: position, hardState });
  try {
    await appendDurably(log, { entries, hardState });
  } finally {
    await log.close();
  }
}

function clusterRows({ members, position }: NewCluster): RowChange[] {
  return [
    { kind: 'put', key: appliedIndexKey, value: encodeSafeU64(position.index) },
    { kind: 'put', key: appliedTermKey, value: encodeSafeU64(position.term) },
    ...members.map(({ id, name, peerUrls }): RowChange => {
      const member = MemberRow.create({ id, name, peerUrls: [...peerUrls] });
      return { kind: 'put', key: encodeMemberKey(id), value: encode(MemberRow, member) };
    }),
  ];
}

async function orStartError<T>(promise: Promise<T>): Promise<T> {
  try {
    return await promise;
  } catch (error) {
    throw new StartError((error as Error).message, { cause: error });
  }
}
