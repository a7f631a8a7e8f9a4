// Metrics of the proxy. The names are our own, because etcd's grpc-proxy has no comparable ones.

import type { EndpointStatus } from '../common/client/cluster-client.ts';
import { type Counter, type Gauge, MetricsRegistry } from '../common/metrics/metrics.ts';
import type { Status } from '../common/wire/api/status.ts';

export type ProxyMetrics = Readonly<ReturnType<typeof createProxyMetrics>>;

export function createProxyMetrics(endpoints: () => readonly EndpointStatus[], registry = new MetricsRegistry()) {
  const calls = registry.counter({
    name: 'rollcall_proxy_calls_total',
    help: 'Unary calls forwarded, by method and gRPC status code.',
    labels: ['method', 'code'],
  });
  const gauge = (name: string, help: string): Gauge => registry.gauge({ name, help }).with();
  const counter = (name: string, help: string): Counter => registry.counter({ name, help }).with();
  const countReady = (): number => endpoints().filter(({ state }) => state === 'ready').length;
  // Endpoints from the member list are connected only when needed, so they do not count.
  const countConfigured = (): number => endpoints().filter(({ isLearned }) => !isLearned).length;
  registry.reads({ name: 'rollcall_proxy_endpoints', help: 'Endpoints configured.', read: countConfigured });
  registry.reads({ name: 'rollcall_proxy_endpoints_ready', help: 'Endpoints connected.', read: countReady });
  return {
    registry,
    /**
     * Calls forwarded, by method and gRPC status code. Keep frequently used counters, because looking
     * one up builds a string.
     */
    calls: (method: string, code: Status): Counter => calls.with(method, String(code)),
    watchStreams: gauge('rollcall_proxy_watch_streams', 'Watch streams of clients.'),
    watches: gauge('rollcall_proxy_watches', 'Watches of clients.'),
    leaseStreams: gauge('rollcall_proxy_lease_streams', 'Lease keepalive streams of clients.'),
    /** The cost of those watches for the cluster. */
    upstreamWatchStreams: gauge('rollcall_proxy_upstream_watch_streams', 'Watch streams to the cluster.'),
    upstreamWatches: gauge('rollcall_proxy_upstream_watches', 'Watches on the streams to the cluster.'),
    keepalivesSent: counter('rollcall_proxy_upstream_keepalives_total', 'Lease keepalives sent to the cluster.'),
    cachedRanges: gauge('rollcall_proxy_cached_ranges', 'Ranges in the cache for serializable reads.'),
    cachedReads: counter('rollcall_proxy_cached_reads_total', 'Serializable reads answered from the cache.'),
    /** Upstream streams that were lost without the clients noticing. */
    watchStreamsLost: counter('rollcall_proxy_upstream_watch_streams_lost_total', 'Upstream watch streams lost.'),
    leaseStreamsLost: counter('rollcall_proxy_upstream_lease_streams_lost_total', 'Upstream lease streams lost.'),
  };
}
