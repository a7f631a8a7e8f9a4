// Counts the requests of the HTTP port by service and class of status.

import type { Counter, MetricsRegistry, SeriesNames } from '../../common/metrics/metrics.ts';

export interface HttpMetrics {
  /** `service` is empty if the request was for none. */
  finished(service: string, status: number): void;
}

export function createHttpMetrics(registry: MetricsRegistry, { clock, exists }: SeriesNames): HttpMetrics {
  const requests = registry.counter({
    name: 'rollcall_proxy_http_requests_total',
    help: 'HTTP requests to services, by service and status class, such as 2xx; 0xx means that the client disconnected before the response.',
    labels: ['service', 'status'],
    names: { clock, exists: (service) => service === '' || exists(service) },
  });
  const known = requests.cache<(Counter | undefined)[]>();
  return {
    finished(service, status) {
      const digit = Math.floor(status / 100);
      const counters = known.get(service) ?? [];
      if (counters[digit] === undefined) {
        known.set(service, counters);
        // This may empty the cache, and end the other counters of the service.
        counters[digit] = requests.with(service, `${digit}xx`);
      }
      counters[digit].increment();
    },
  };
}
