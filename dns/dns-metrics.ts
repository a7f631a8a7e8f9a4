// The counters of the responder as metrics.

import type { MetricsRegistry } from '../common/metrics/metrics.ts';
import type { Freshness } from '../registry/catalog/source.ts';
import type { DnsStats } from './stats.ts';

type CounterName = { [Name in keyof DnsStats]: DnsStats[Name] extends number ? Name : never }[keyof DnsStats];

const counters: Readonly<Partial<Record<CounterName, readonly [name: string, help: string]>>> = {
  nodata: ['nodata', 'Empty responses for a name that exists (NODATA).'],
  dropped: ['dropped', 'Messages that got no response.'],
  truncated: ['truncated', 'Answers that were cut because they did not fit.'],
  cacheHits: ['cache_hits', 'Answers served from the cache.'],
  cacheMisses: ['cache_misses', 'Answers that had to be built.'],
  stale: ['stale', 'Answers from the last known state while the cluster was unavailable.'],
  forwarded: ['forwarded', 'Questions sent to recursors.'],
  forwardedFromCache: ['forwarded_from_cache', 'Queries for other domains answered from the cache.'],
  forwardFailures: ['forward_failures', 'Queries for other domains that no recursor answered.'],
  udpSendErrors: ['udp_send_errors', 'UDP responses that could not be sent.'],
  tcpAccepted: ['tcp_connections_accepted', 'TCP connections accepted.'],
  tcpEvicted: ['tcp_connections_evicted', 'TCP connections closed because there were too many.'],
  tcpBroken: ['tcp_connections_broken', 'TCP connections on which something other than DNS was sent.'],
  unreadableValues: ['unreadable_values', 'Registry values that could not be read.'],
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
    help: 'Responses by their code.',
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
    help: '1 if names can be answered: the registry has been read and is not older than --stale-for.',
    read: () => (['loading', 'expired'].includes(freshness()) ? 0 : 1),
  });
}
