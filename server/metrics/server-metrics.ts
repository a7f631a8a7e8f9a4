// The Prometheus metrics of a core node: etcd's metric names (its dashboards and alerts need them),
// plus those of the process and the disks. Calls and health checks are counted where they are
// served.

import { openFiles, openFilesMax } from '../../common/linux/processes.ts';
import { exponentialBuckets, type Histogram, MetricsRegistry } from '../../common/metrics/metrics.ts';
import { registerProcessMetrics } from '../../common/metrics/process-metrics.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { CoreNode } from '../node/core-node.ts';
import { observeNode } from './node-metrics.ts';
import { PeerMetrics } from './peer-metrics.ts';
import { PeerTraffic } from './peer-traffic.ts';

/** etcd's buckets, from one millisecond to eight seconds. */
const diskBuckets = exponentialBuckets(0.001, 2, 14);

export class ServerMetrics {
  readonly registry = new MetricsRegistry();
  readonly peers: PeerMetrics;
  readonly traffic = new PeerTraffic();
  /** Stops all measurements. */
  readonly stop: () => void;
  readonly #walSyncs: Histogram;
  readonly #storeWrites: Histogram;
  #walBytes = 0;

  constructor(clock: Clock) {
    const { registry } = this;
    this.stop = registerProcessMetrics(registry, clock);
    registry.reads({ name: 'os_fd_used', help: 'Open file descriptors.', read: openFiles });
    registry.reads({ name: 'os_fd_limit', help: 'Maximum number of open file descriptors.', read: openFilesMax });
    const histogram = (name: string, help: string): Histogram =>
      registry.histogram({ name, help, buckets: diskBuckets }).with();
    this.#walSyncs = histogram(
      'etcd_disk_wal_fsync_duration_seconds',
      'Duration of fdatasync calls for the write-ahead log.',
    );
    this.#storeWrites = histogram(
      'etcd_disk_backend_commit_duration_seconds',
      'Duration of writes to the state store.',
    );
    registry.reads({
      name: 'etcd_disk_wal_write_bytes_total',
      help: 'Bytes written to the write-ahead log.',
      type: 'counter',
      read: () => this.#walBytes,
    });
    registry.reads({
      name: 'etcd_server_heartbeat_send_failures_total',
      help: 'Heartbeats that could not be sent: no connection, or a full queue.',
      type: 'counter',
      read: () => this.traffic.heartbeatsFailed,
    });
    this.peers = new PeerMetrics(registry, clock);
  }

  walSynced(durationMs: number): void {
    this.#walSyncs.observe(durationMs / 1000);
  }

  walWritten(bytes: number): void {
    this.#walBytes += bytes;
  }

  storeWritten(durationMs: number): void {
    this.#storeWrites.observe(durationMs / 1000);
  }

  observeBackups(last: { readonly atMs: number | undefined }): void {
    this.registry.reads({
      name: 'rollcall_last_backup_timestamp_seconds',
      help: 'Unix time at which a client last downloaded a complete snapshot from this member; 0 if no client has.',
      read: () => (last.atMs ?? 0) / 1000,
    });
  }

  /** From now on, reads the node's numbers at each scrape. */
  observe(node: CoreNode, quotaBytes: number | undefined): void {
    observeNode(this.registry, node, quotaBytes);
  }
}
