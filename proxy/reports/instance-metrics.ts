// The metrics with which Prometheus can compare the instances of a service, and how fast each service
// responds.

import { exponentialBuckets, type Histogram, type MetricsRegistry, seriesMax } from '../../common/metrics/metrics.ts';
import { SeriesAges } from '../../common/metrics/series-ages.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { Balancer } from '../balance/balancer.ts';
import type { InstanceLoad } from '../balance/instance-load.ts';
import type { ServiceLoad } from '../balance/service-load.ts';

type Select = (load: InstanceLoad) => number;

const instanceMetrics: readonly (readonly [string, string, Select])[] = [
  [
    'requests_total',
    'Requests and connections to an instance that have either succeeded or failed.',
    ({ outcomes }) => outcomes,
  ],
  [
    'errors_total',
    'Failed requests and connections to an instance, including responses with status 5xx.',
    ({ faults }) => faults,
  ],
  ['responses_total', 'Responses that the proxy received from an instance.', ({ responses }) => responses],
  [
    'response_seconds_total',
    'Sum of the seconds that the proxy waited for the responses of an instance to begin.',
    ({ waitedMs }) => waitedMs / 1000,
  ],
];

/** Returns what must be called with the latency of each response. At most a thousand instances have series. */
export function registerInstanceMetrics(
  registry: MetricsRegistry,
  balancer: Pick<Balancer, 'isInUse' | 'services' | 'statusOf'>,
  clock: Pick<Clock, 'monotonicMs'>,
): (service: ServiceLoad, latencyMs: number) => void {
  // Prometheus has its own label `instance`.
  const labels = ['service', 'id', 'node'];
  const ages = new SeriesAges<InstanceLoad>({
    clock,
    isInUse: ({ instance, open }) => open > 0 || balancer.statusOf(instance) !== undefined,
    totalOf: ({ outcomes }) => outcomes,
  });
  for (const [name, help, select] of instanceMetrics) {
    const read = () => seriesOf(balancer.services(), ages, select);
    registry.readsSeries({ name: `rollcall_proxy_instance_${name}`, help, type: 'counter', labels, read });
  }
  const latencies = registry.histogram({
    name: 'rollcall_proxy_service_response_seconds',
    help: 'Seconds that the proxy waited for the response of a service to begin.',
    labels: ['service'],
    names: { clock, exists: (service) => balancer.isInUse(service) },
    buckets: exponentialBuckets(0.001, 2, 15),
  });
  const known = latencies.cache<Histogram>();
  const histogramOf = (service: string): Histogram => latencies.with(service);
  return ({ service }, latencyMs) => known.getOrInsertComputed(service, histogramOf).observe(latencyMs / 1000);
}

/** An instance has a load for each of its ports. */
function seriesOf(
  services: Iterable<ServiceLoad>,
  ages: SeriesAges<InstanceLoad>,
  select: Select,
): Iterable<readonly [string[], number]> {
  const serviceOf = new Map<InstanceLoad, string>();
  for (const service of services) {
    for (const load of service.loads()) if (load.outcomes > 0) serviceOf.set(load, service.service);
  }
  const series = new Map<string, [string[], number]>();
  for (const load of ages.lasting(serviceOf.keys(), seriesMax)) {
    const labels = [serviceOf.get(load)!, load.instance.id, load.instance.node];
    const known = series.get(labels.join('/'));
    if (known !== undefined) known[1] += select(load);
    else if (series.size < seriesMax) series.set(labels.join('/'), [labels, select(load)]);
  }
  return series.values();
}
