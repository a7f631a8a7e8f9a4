// The settings of a core node (from the command line), its dependencies (disk, store, clock,
// randomness, network), and its limits for memory and log.

import type { AdmissionLimits } from '../../common/port/serve/admission.ts';
import type { TaskEnvironment } from '../../common/runtime/tasks/task.ts';
import type { AuditOptions } from '../audit/audited-service.ts';
import type { Passwords } from '../auth/passwords.ts';
import type { SigningKeys } from '../auth/signed-tokens.ts';
import type { AutoCompactionPolicy } from '../mvcc/auto-compactor.ts';
import type { SnapshotSource, SnapshotTransfer } from '../peer/snapshot-sender.ts';
import type { Peers } from '../replica/peers.ts';
import type { ClientLimits } from '../service/client-limits.ts';
import type { KeyValueStore } from '../storage/key-value-store.ts';
import type { Spool } from '../storage/spool.ts';
import type { LogDisk } from '../storage/wal/log-disk.ts';
import type { Bootstrap, InterruptedStore } from './durable-state.ts';
import type { NextStore } from './snapshot-exchange.ts';

const mebibyte = 1024 * 1024;

/** How much memory and log a node may use. Tests set low values to reach the limits. */
export interface NodeBudgets {
  /** Values kept in memory; others are read from RocksDB. */
  readonly valueCacheBytesMax: number;
  /** Size of the pages in which the index is stored on disk. */
  readonly indexPageBytes: number;
  /** Rows that are applied but not yet in RocksDB; apply waits above this. */
  readonly unwrittenBytesMax: number;
  /** How long rows wait to share a write to RocksDB with others. */
  readonly gatherMs: number;
  /** Log bytes after which the store is flushed and old segments are deleted. */
  readonly releaseBytes: number;
  /** When a log segment reaches this size, the next one is started. */
  readonly segmentBytes: number;
  /** How many applied entries a follower may lack without needing a snapshot. */
  readonly retainedEntries: number;
  /** Changes kept in memory for watchers that are slightly behind. */
  readonly recentEventsMax: number;
  /** An entry that deletes more keys is applied, and sent to watchers, over several turns. */
  readonly manyKeys: number;
  /** How much of each turn it takes. */
  readonly sliceMs: number;
  /** The reserve of discovery is an eighth of the quota, or this if it is more. */
  readonly reserveBytesMin: number;
}

export const defaultBudgets: NodeBudgets = {
  valueCacheBytesMax: 256 * mebibyte,
  indexPageBytes: 64 * 1024,
  unwrittenBytesMax: 64 * mebibyte,
  gatherMs: 500,
  releaseBytes: 64 * mebibyte,
  segmentBytes: 64 * mebibyte,
  /** etcd: 5,000. */
  retainedEntries: 5_000,
  recentEventsMax: 16_384,
  manyKeys: 2_000,
  sliceMs: 10,
  reserveBytesMin: 16 * mebibyte,
};

/** Settings that `serverConfig` derives from the server's options. */
export interface NodeSettings {
  /** Sorted, without a trailing slash, as etcd stores them. */
  readonly clientUrls: readonly string[];
  readonly heartbeatMs: number;
  readonly electionMs: number;
  readonly txnOpsMax: number;
  readonly requestBytesMax: number;
  readonly progressNotifyMs: number;
  /** How long a lease may go without renewal before its remaining time is written to the log. */
  readonly leaseCheckpointMs: number;
  /** Size of the data at which the node refuses writes; undefined for no limit. */
  readonly quotaBytes: number | undefined;
  readonly autoCompaction: AutoCompactionPolicy;
  /** Whether history is compacted before its retention ends, when the store needs the room. */
  readonly compactsEarly?: boolean;
  /** How often the leader compares the members' data; 0 for never. */
  readonly corruptCheckMs: number;
  readonly strictReconfigCheck: boolean;
  readonly learnersMax: number;
  /** Whether the common name of a client's certificate is a user's name. */
  readonly clientCertAuth: boolean;
  /** How long a simple token lives after its last use. */
  readonly authTokenTtlMs: number;
  readonly clientLimits: ClientLimits;
  /** Smaller ones for tests. */
  readonly admission?: Partial<AdmissionLimits> | undefined;
}

export interface CoreNodeOptions extends TaskEnvironment, NodeSettings {
  readonly store: KeyValueStore;
  /** The node takes ownership: it is closed with the node, or when opening fails. */
  readonly logDisk: LogDisk;
  readonly bootstrap: Bootstrap;
  readonly peers: Peers;
  /** Starts the transfer of a snapshot to a member. */
  readonly transfer: (to: bigint, source: SnapshotSource) => SnapshotTransfer;
  /** Since when a member has been connected, on the monotonic clock; undefined if it is not. */
  readonly connectedSince: (member: bigint) => number | undefined;
  readonly openNextStore: () => Promise<NextStore>;
  readonly openInterruptedStore: () => Promise<InterruptedStore | null>;
  /** Temporary storage for a snapshot that is being sent to a client. */
  readonly openSpool: () => Promise<Spool>;
  /** Notes in the data directory when a client got a whole snapshot, in wall-clock ms. */
  readonly recordBackup?: (atMs: number) => Promise<void>;
  readonly passwords: Passwords;
  /** Absent: calls are not recorded. */
  readonly audit?: AuditOptions | undefined;
  /** For --auth-token=jwt; undefined for simple tokens. */
  readonly signingKeys?: SigningKeys | undefined;
  readonly budgets?: Partial<NodeBudgets>;
}
