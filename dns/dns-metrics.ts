// The counters of the responder as metrics.

import type { MetricsRegistry } from '../common/metrics/metrics.ts';
import type { Freshness } from '../registry/catalog/source.ts';
import type { DnsStats } from './stats.ts';

type CounterName = { [Name in keyof DnsStats]: DnsStats[Name] extends number ? Name : never }[keyof DnsStats];

const counters: Readonly<Partial<Record<CounterName, readonly [name: string, help: string]>>> = {
  nodata: ['nodata', 'Empty responses for a name that exists (NODATA).'],
  dropped: ['dropped', 'DNS messages dropped without a response, such as packets that are not queries.'],
  truncated: ['truncated', 'DNS answers that were truncated because they exceeded the size limit of the response.'],
  cacheHits: ['cache_hits', 'DNS answers served from the answer cache.'],
  cacheMisses: ['cache_misses', 'DNS answers that were not in the answer cache and had to be built.'],
  stale: ['stale', 'DNS answers served from a stale copy of the registry while the cluster was unavailable.'],
  forwarded: ['forwarded', 'Queries for other domains that were forwarded to the recursors.'],
  forwardedFromCache: [
    'forwarded_from_cache',
    "Queries for other domains that were answered from the cache of the recursors' replies.",
  ],
  forwardFailures: ['forward_failures', 'Queries for other domains that no recursor answered.'],
  udpSendErrors: ['udp_send_errors', 'UDP responses that could not be sent.'],
  tcpAccepted: ['tcp_connections_accepted', 'TCP connections accepted.'],
  tcpEvicted: [
    'tcp_connections_evicted',
    'TCP connections closed to make room for a new connection, at the limit of connections or file descriptors.',
  ],
  tcpBroken: [
    'tcp_connections_broken',
    'TCP connections on which the client sent something other than a complete DNS query.',
  ],
  unreadableValues: ['unreadable_values', 'Invalid values in the registry that the DNS responder could not parse.'],
};

export function registerDnsMetrics(registry: MetricsRegistry, stats: () => DnsStats, freshness: () => Freshness): void {
  registry.readsSeries({
    name: 'rollcall_dns_queries_total',
    help: 'Queries received, by transport; TCP includes TLS.',
    type: 'counter',
    labels: ['transport'],
    read: () => {
      const { udpQueries, tcpQueries } = stats();
      return [
        [['udp'], udpQueries],
        [['tcp'], tcpQueries],
      ];
    },
  });
  registry.readsSeries({
    name: 'rollcall_dns_responses_total',
    help: 'DNS responses, by response code.',
    type: 'counter',
    labels: ['rcode'],
    read: () => Object.entries(stats().responses).map(([code, count]) => [[code], count] as const),
  });
  for (const [counter, [name, help]] of Object.entries(counters)) {
    registry.reads({
      name: `rollcall_dns_${name}_total`,
      help,
      type: 'counter',
      read: () => stats()[counter as CounterName],
    });
  }
  registry.reads({
    name: 'rollcall_dns_tcp_connections',
    help: 'Open TCP connections.',
    read: () => stats().tcpConnections,
  });
  registry.reads({
    name: 'rollcall_dns_registry_usable',
    help: '1 if DNS can answer for services: the local copy of the registry is loaded and is not older than --stale-for.',
    read: () => (['loading', 'expired'].includes(freshness()) ? 0 : 1),
  });
}
