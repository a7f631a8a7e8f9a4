// What /proxy/status says about services: the TCP routes with their instances, how the traffic is
// distributed, and recent failures with their causes. The metrics have the same totals. Pure.

import { formatHostPort, type HostPort } from '../../common/config/host-port.ts';
import { type MetricsRegistry, seriesMax } from '../../common/metrics/metrics.ts';
import { SeriesAges } from '../../common/metrics/series-ages.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { Balancer, Destination } from '../balance/balancer.ts';
import type { InstanceLoad } from '../balance/instance-load.ts';
import type { ServiceLoad } from '../balance/service-load.ts';

/** If a service has more instances, only those with the most connections are listed. */
const instancesMax = 100;

export interface ReportedRoute {
  readonly address: HostPort;
  readonly route: Destination;
  readonly connections: number;
  readonly total: number;
  readonly refused: number;
}

export function statusReport(routes: Iterable<ReportedRoute>, balancer: Balancer, nowMs: number): object {
  return {
    routes: Array.from(routes, ({ address, route, connections, total, refused }) => ({
      listen: formatHostPort(address),
      service: route.service,
      tag: route.tag,
      port: route.portName,
      dc: route.datacenter,
      connections: { open: connections, total, refused },
      ...instancesReport(balancer.loads(route), nowMs),
    })),
    services: Array.from(balancer.services(), (service) => ({
      service: service.service,
      connections: { open: service.open, total: service.total, failed: service.failed },
      bytesSent: service.bytesSent,
      bytesReceived: service.bytesReceived,
      ...instancesReport(balancer.loadsOf(service), nowMs),
      recentFailures: service.failures.list().map(({ atMs, ...failure }) => {
        return { time: new Date(atMs).toISOString(), ...failure };
      }),
    })),
  };
}

function instancesReport(loads: readonly InstanceLoad[], nowMs: number): object {
  const busiest = [...loads].sort((a, b) => b.open - a.open).slice(0, instancesMax);
  const instances = busiest.map((load) => ({
    id: load.instance.id,
    node: load.instance.node,
    zone: load.instance.zone,
    datacenter: load.instance.datacenter,
    address: formatHostPort({ host: load.instance.address, port: load.instance.port }),
    connections: { open: load.open, total: load.total, failed: load.failed },
    bytesSent: load.bytesSent,
    bytesReceived: load.bytesReceived,
    isFrozen: load.frozenForMs(nowMs) > 0,
    avoidedForMs: Math.round(load.pauseLeftMs(nowMs)),
  }));
  return { instances, instancesNotListed: loads.length - instances.length };
}

const serviceMetrics: readonly (readonly [string, 'gauge' | 'counter', string, (load: ServiceLoad) => number])[] = [
  ['connections', 'gauge', 'Open connections and requests to a service.', ({ open }) => open],
  ['connections_total', 'counter', 'Connections and requests to a service.', ({ total }) => total],
  [
    'failures_total',
    'counter',
    'Attempts to reach a service that failed without an HTTP status, such as refused connections.',
    ({ failed }) => failed,
  ],
  ['sent_bytes_total', 'counter', 'Bytes sent to a service.', ({ bytesSent }) => bytesSent],
  ['received_bytes_total', 'counter', 'Bytes received from a service.', ({ bytesReceived }) => bytesReceived],
];

/** One series per service; the services in use after the first thousand share the value `other`. */
export function registerServiceMetrics(
  registry: MetricsRegistry,
  balancer: Pick<Balancer, 'isInUse' | 'services'>,
  clock: Pick<Clock, 'monotonicMs'>,
): void {
  const ages = new SeriesAges<ServiceLoad>({
    clock,
    isInUse: ({ service }) => balancer.isInUse(service),
    totalOf: ({ total }) => total,
  });
  for (const [name, type, help, select] of serviceMetrics) {
    const read = (): [string[], number][] => {
      const series: [string[], number][] = [];
      let other = 0;
      for (const service of ages.lasting(balancer.services(), seriesMax)) {
        if (series.length < seriesMax) series.push([[service.service], select(service)]);
        else other += select(service);
      }
      return other === 0 ? series : [...series, [['other'], other]];
    };
    registry.readsSeries({ name: `rollcall_proxy_service_${name}`, help, type, labels: ['service'], read });
  }
}
