// Counts the requests of the HTTP port by service and class of status.

import type { Counter, MetricsRegistry } from '../../common/metrics/metrics.ts';

export interface HttpMetrics {
  /** `service` is empty if the request was for none. */
  finished(service: string, status: number): void;
}

export function createHttpMetrics(registry: MetricsRegistry): HttpMetrics {
  const requests = registry.counter({
    name: 'rollcall_proxy_http_requests_total',
    help: 'HTTP requests to services, by service and class of status; 0xx: the client left before the response.',
    labels: ['service', 'status'],
  });
  // Looking up a counter builds a string. Only services with instances get one, so they are few.
  const known = new Map<string, (Counter | undefined)[]>();
  return {
    finished(service, status) {
      const digit = Math.floor(status / 100);
      const counters = known.get(service) ?? [];
      if (counters.length === 0) known.set(service, counters);
      counters[digit] ??= requests.with(service, `${digit}xx`);
      counters[digit].increment();
    },
  };
}
