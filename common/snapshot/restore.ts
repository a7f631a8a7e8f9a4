// The request and the report of `snapshot restore`. The command line has the verb, and the server
// does the work (it creates a data directory). Neither may import the other, so bin/ loads
// server/snapshot-file/restore-snapshot.ts when the verb needs it.

export interface RestoreRequest {
  /** The snapshot file. */
  readonly file: string;
  readonly name: string;
  /** If empty, `<name>.rollcall`, the default data directory of a server with this name. */
  readonly dataDir: string;
  /** If empty, the log is inside the data directory. */
  readonly walDir: string;
  /** `name=url,…`, as in the server's flag. */
  readonly initialCluster: string;
  readonly initialClusterToken: string;
  /** A comma-separated list. */
  readonly initialAdvertisePeerUrls: string;
  readonly skipHashCheck: boolean;
  /**
   * Added to the newest revision; everything up to the result then counts as compacted. 0 changes
   * nothing. Without it, the cluster chooses a safe revision when it starts.
   */
  readonly bumpRevision?: number | undefined;
}

export interface RestoreReport {
  readonly dataDir: string;
  readonly memberId: bigint;
  readonly clusterId: bigint;
  readonly revision: number;
  readonly compactRevision: number;
  /** Number of key changes, over all revisions. */
  readonly changes: number;
  readonly leases: number;
  readonly users: number;
  readonly roles: number;
  /** Differences to the snapshot; one line each. */
  readonly warnings: readonly string[];
}

/**
 * Rejects with a UsageError or StartError, with etcd's message if etcd would refuse as well, and
 * then leaves no data directory.
 */
export type RestoreSnapshot = (request: RestoreRequest) => Promise<RestoreReport>;
