// Consensus, history, watches and leases of a core node under etcd's metric names (etcd
// server/etcdserver/metrics.go, server/storage/mvcc/metrics.go, server/lease/metrics.go), read from
// the node at each scrape.
//
// The names of some etcd metrics suggest another type: there are gauges whose names end in
// `_total`. Those are printed as untyped, which satisfies Prometheus' linter without changing any
// query.

import { exponentialBuckets, type MetricsRegistry } from '../../common/metrics/metrics.ts';
import { apiVersion } from '../../common/version.ts';
import type { CoreNode } from '../node/core-node.ts';
import { resources } from '../service/client-limits.ts';

type Read = (name: string, help: string, read: () => number) => void;

interface Readers {
  readonly registry: MetricsRegistry;
  readonly gauge: Read;
  readonly counter: Read;
  readonly untyped: Read;
}

export function observeNode(registry: MetricsRegistry, node: CoreNode, quotaBytes: number | undefined): void {
  const reader =
    (type: 'gauge' | 'counter' | 'untyped'): Read =>
    (name, help, read) =>
      registry.reads({ name, help, type, read });
  const readers = { registry, gauge: reader('gauge'), counter: reader('counter'), untyped: reader('untyped') };
  observeIdentity(readers, node);
  observeConsensus(readers, node);
  observeStore(readers, node, quotaBytes);
  observeCompaction(readers, node);
  observeWatches(readers, node);
  observeLeases(readers, node);
  observeClients(readers, node);
}

function observeIdentity({ registry }: Readers, node: CoreNode): void {
  const one = (name: string, help: string, label: string, value: string): void =>
    registry
      .gauge({ name, help, labels: [label] })
      .with(value)
      .set(1);
  one('etcd_server_version', 'The version of the etcd API that this member supports.', 'server_version', apiVersion);
  one('etcd_cluster_version', 'The API version of the cluster.', 'cluster_version', apiVersion.replace(/\.\d+$/, ''));
  one('etcd_server_id', "This member's id.", 'server_id', node.identity.memberId.toString(16));
}

function observeConsensus({ gauge, counter }: Readers, { raft, replica, membership, identity }: CoreNode): void {
  gauge('etcd_server_has_leader', 'Whether this member knows a leader.', () => (raft.workingLeader === 0n ? 0 : 1));
  gauge('etcd_server_is_leader', 'Whether this member is the leader.', () => (raft.workingLeader === raft.id ? 1 : 0));
  gauge('etcd_server_is_learner', 'Whether this member is a learner.', () =>
    membership.learners.includes(identity.memberId) ? 1 : 0,
  );
  counter(
    'etcd_server_leader_changes_seen_total',
    'Number of leader changes that this member has seen.',
    () => replica.knownLeader.changes,
  );
  counter(
    'etcd_server_proposals_committed_total',
    'Index of the last log entry known to be committed.',
    () => raft.log.commitIndex,
  );
  counter('etcd_server_proposals_applied_total', 'Index of the last log entry applied.', () => raft.log.appliedIndex);
  gauge(
    'etcd_server_proposals_pending',
    'Commands that are waiting for the log or for apply.',
    () => replica.proposals.pending,
  );
  counter(
    'etcd_server_proposals_failed_total',
    'Commands that failed because there was no leader or the request timed out.',
    () => replica.proposals.failed,
  );
}

function observeStore(readers: Readers, { store, sizes }: CoreNode, quotaBytes: number | undefined): void {
  const { gauge, counter, untyped } = readers;
  // The same sizes as in Status; the quota is checked against the size in use.
  gauge('etcd_mvcc_db_total_size_in_bytes', 'Size of the state store.', () => sizes.lastAllocated);
  gauge('etcd_mvcc_db_total_size_in_use_in_bytes', 'Size of the state store in use.', () => sizes.inUse);
  gauge('etcd_server_quota_backend_bytes', 'Size at which writes are refused.', () =>
    quotaBytes === undefined ? Number.POSITIVE_INFINITY : quotaBytes,
  );
  const { counts } = store;
  counter('etcd_mvcc_range_total', 'Ranges read.', () => counts.ranges);
  counter('etcd_mvcc_put_total', 'Puts applied.', () => counts.puts);
  counter('etcd_mvcc_delete_total', 'Delete operations applied.', () => counts.deletes);
  counter('etcd_mvcc_txn_total', 'Transactions applied.', () => counts.txns);
  gauge('etcd_debugging_mvcc_total_put_size_in_bytes', 'Bytes of keys and values put.', () => counts.putBytes);
  untyped('etcd_debugging_mvcc_keys_total', 'Live keys.', () => store.liveKeys);
  gauge('etcd_debugging_mvcc_current_revision', 'Revision of the store.', () => store.currentRevision);
  gauge('etcd_debugging_mvcc_compact_revision', 'Revision that history was compacted to.', () => store.compactRevision);
}

/** etcd's buckets, in milliseconds like the metrics' names. */
const stepBucketsMs = exponentialBuckets(1, 2, 13);
const passBucketsMs = exponentialBuckets(100, 2, 14);

function observeCompaction({ registry, gauge, counter }: Readers, { compactor }: CoreNode): void {
  counter(
    'etcd_debugging_mvcc_db_compaction_keys_total',
    'Old revisions of keys that compaction has deleted.',
    () => compactor.deletedRows,
  );
  gauge('etcd_debugging_mvcc_db_compaction_last', 'When the last compaction ended (Unix time).', () =>
    Math.floor(compactor.finishedWallMs / 1000),
  );
  const steps = registry.histogram({
    name: 'etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds',
    help: 'How long a compaction blocked the event loop at a time.',
    buckets: stepBucketsMs,
  });
  const passes = registry.histogram({
    name: 'etcd_debugging_mvcc_db_compaction_total_duration_milliseconds',
    help: 'How long compactions took.',
    buckets: passBucketsMs,
  });
  const [step, pass] = [steps.with(), passes.with()];
  compactor.onStep = (ms) => step.observe(ms);
  compactor.onPass = (ms) => pass.observe(ms);
}

function observeWatches({ counter, untyped }: Readers, { watches }: CoreNode): void {
  untyped('etcd_debugging_mvcc_watch_stream_total', 'Watch streams.', () => watches.streamCount);
  untyped('etcd_debugging_mvcc_watcher_total', 'Watches.', () => watches.watcherCount);
  untyped(
    'etcd_debugging_mvcc_slow_watcher_total',
    'Watches that are behind and are catching up from history.',
    () => watches.unsyncedCount,
  );
  counter('etcd_debugging_mvcc_events_total', 'Events sent to watchers.', () => watches.eventsSent);
  untyped(
    'etcd_debugging_mvcc_pending_events_total',
    'Events that were applied but not sent yet.',
    () => watches.pendingEvents,
  );
}

function observeClients({ counter, gauge, registry }: Readers, { admission, clients, shares }: CoreNode): void {
  gauge(
    'rollcall_writes_waiting',
    'Client writes that are queued now because this member has too many writes in progress.',
    () => admission.waiting,
  );
  counter(
    'rollcall_writes_delayed_total',
    'Client writes that were queued because this member had too many writes in progress.',
    () => admission.delayed,
  );
  const ofBusiest = (name: string, help: string, figure: 'share' | 'costPerSecond'): void =>
    registry.readsSeries({
      name,
      help,
      labels: ['client', 'peer'],
      read: () => {
        const busiest = shares.busiest();
        return busiest === undefined ? [] : [[[busiest.client, busiest.peer], busiest[figure]]];
      },
    });
  ofBusiest(
    'rollcall_busiest_client_share',
    "Fraction (0 to 1) of this member's client load in the last 15 to 30 s that came from the busiest client.",
    'share',
  );
  ofBusiest(
    'rollcall_busiest_client_cost_per_second',
    'Load from the busiest client, in cost units per second: a call costs 2, plus 1 for each key and each 2 KiB that the call writes.',
    'costPerSecond',
  );
  registry.readsSeries({
    name: 'rollcall_client_refusals_total',
    help: 'Requests, streams, watches and leases that were refused because the client had reached its per-client limit.',
    type: 'counter',
    labels: ['resource'],
    read: () => resources.map((resource) => [[resource], clients.refusals[resource]] as const),
  });
  registry.readsSeries({
    name: 'rollcall_client_largest_usage',
    help: 'Highest number of requests, streams, watches or leases that any single client has now, by resource.',
    labels: ['resource'],
    read: () => resources.map((resource) => [[resource], clients.largest(resource)] as const),
  });
}

function observeLeases({ counter, gauge }: Readers, { leaseClock, lessor }: CoreNode): void {
  const { counts } = lessor;
  counter(
    'rollcall_lease_clock_stopped_seconds_total',
    'Seconds for which this member paused the expiry of leases, because it was unable to accept renewals.',
    () => leaseClock.stoppedMs / 1000,
  );
  gauge('rollcall_leases', 'Leases that currently exist in the cluster.', () => lessor.size);
  counter('etcd_debugging_lease_granted_total', 'Leases granted.', () => counts.granted);
  counter('etcd_debugging_lease_revoked_total', 'Leases revoked, by calls and by expiry.', () => counts.revoked);
  counter(
    'etcd_debugging_lease_renewed_total',
    'Keepalives that this member has handled as the leader.',
    () => counts.renewed,
  );
  counter('etcd_debugging_server_lease_expired_total', 'Leases that have expired.', () => counts.expired);
}
