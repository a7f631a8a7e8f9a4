// Metrics of the proxy. The names are our own, because etcd's grpc-proxy has no comparable ones.

import type { EndpointStatus } from '../common/client/cluster-client.ts';
import { type Counter, type Gauge, MetricsRegistry } from '../common/metrics/metrics.ts';
import type { Status } from '../common/wire/api/status.ts';

export type ProxyMetrics = Readonly<ReturnType<typeof createProxyMetrics>>;

export function createProxyMetrics(endpoints: () => readonly EndpointStatus[], registry = new MetricsRegistry()) {
  const calls = registry.counter({
    name: 'rollcall_proxy_calls_total',
    help: 'Unary etcd calls that the proxy forwarded to the cluster, by method and gRPC status code.',
    labels: ['method', 'code'],
  });
  const gauge = (name: string, help: string): Gauge => registry.gauge({ name, help }).with();
  const counter = (name: string, help: string): Counter => registry.counter({ name, help }).with();
  const countReady = (): number => endpoints().filter(({ state }) => state === 'ready').length;
  // Endpoints from the member list are connected only when needed, so they do not count.
  const countConfigured = (): number => endpoints().filter(({ isLearned }) => !isLearned).length;
  registry.reads({
    name: 'rollcall_proxy_endpoints',
    help: 'Cluster endpoints that the proxy is configured with.',
    read: countConfigured,
  });
  registry.reads({
    name: 'rollcall_proxy_endpoints_ready',
    help: 'Cluster endpoints to which the proxy is connected.',
    read: countReady,
  });
  return {
    registry,
    /**
     * Calls forwarded, by method and gRPC status code. Keep frequently used counters, because looking
     * one up builds a string.
     */
    calls: (method: string, code: Status): Counter => calls.with(method, String(code)),
    watchStreams: gauge('rollcall_proxy_watch_streams', 'Watch streams that etcd clients have open to the proxy.'),
    watches: gauge('rollcall_proxy_watches', 'Watches that etcd clients have open at the proxy.'),
    leaseStreams: gauge(
      'rollcall_proxy_lease_streams',
      'Lease keepalive streams that etcd clients have open to the proxy.',
    ),
    /** The cost of those watches for the cluster. */
    upstreamWatchStreams: gauge(
      'rollcall_proxy_upstream_watch_streams',
      'Watch streams that the proxy has open to the cluster.',
    ),
    upstreamWatches: gauge(
      'rollcall_proxy_upstream_watches',
      'Watches that the proxy has open at the cluster on behalf of etcd clients.',
    ),
    keepalivesSent: counter(
      'rollcall_proxy_upstream_keepalives_total',
      'Lease keepalives that the proxy sent to the cluster.',
    ),
    cachedRanges: gauge(
      'rollcall_proxy_cached_ranges',
      'Key ranges that the proxy has cached for the serializable reads of etcd clients.',
    ),
    cachedReads: counter(
      'rollcall_proxy_cached_reads_total',
      'Serializable reads of etcd clients that the proxy answered from its cache.',
    ),
    /** Upstream streams that were lost without the clients noticing. */
    watchStreamsLost: counter(
      'rollcall_proxy_upstream_watch_streams_lost_total',
      'Watch streams from the proxy to the cluster that broke.',
    ),
    leaseStreamsLost: counter(
      'rollcall_proxy_upstream_lease_streams_lost_total',
      'Lease keepalive streams from the proxy to the cluster that broke.',
    ),
  };
}
