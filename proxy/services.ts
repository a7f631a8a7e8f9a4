// The services of the registry, for TCP routes and the HTTP port: the balancer on top of the
// catalog of this process. If the cluster is away, the last known state is used.

import type { MetricsRegistry } from '../common/metrics/metrics.ts';
import type { Timer } from '../common/runtime/clock.ts';
import { seededRandom } from '../common/runtime/random.ts';
import type { RoleEnvironment } from '../common/runtime/role.ts';
import type { HostRegistry } from '../registry/host-registry.ts';
import type { Instance } from '../registry/records/instances/instance.ts';
import type { HostAddresses } from '../registry/resolve/host-addresses.ts';
import { Balancer } from './balance/balancer.ts';
import { Vacancies } from './balance/vacancies.ts';
import { Complaints } from './reports/complaints.ts';
import { registerInstanceMetrics } from './reports/instance-metrics.ts';
import { ServiceConnections } from './reports/service-connections.ts';
import type { FrozenProbes } from './sockets/frozen-probes.ts';

export interface Services {
  readonly balancer: Balancer;
  readonly vacancies: Vacancies;
  readonly hosts: HostAddresses;
  /** Resolves when the registry has been read, or after `timeoutMs`. */
  loaded(timeoutMs: number): Promise<void>;
  close(): void;
}

export interface ServicesEnvironment extends RoleEnvironment {
  /** The addresses of a host name; none if it does not exist. */
  readonly lookUpHost: (host: string) => Promise<readonly string[]>;
  /** They are closed with the services. */
  readonly frozenProbes: Pick<FrozenProbes, 'thawed' | 'close'>;
}

/** The changes within this time share one review of the balancer. */
const reviewMs = 100;

/** Starts reading the registry, and does not wait for it. */
export function followServices(
  registry: HostRegistry,
  { clock, frozenProbes: probes, limitList, log, lookUpHost, random }: ServicesEnvironment,
  metrics?: MetricsRegistry,
  isHandingOver: () => boolean = () => false,
): Services {
  const { resolver, usage } = registry;
  const hosts = registry.hostAddresses(lookUpHost);
  const vacancies = new Vacancies(resolver);
  let review: Timer | undefined;
  const unfollow = registry.onChange(() => {
    vacancies.changed();
    review ??= clock.after(reviewMs, () => {
      review = undefined;
      balancer.review();
    });
  });
  const isAvailable = (instance: Instance): boolean => /^(passing|warning)$/.test(balancer.statusOf(instance) ?? '');
  const complaints =
    usage &&
    new Complaints({
      clock,
      random,
      isAvailable,
      jitterMs: () => registry.jitterMs,
      readWellKnown: () => registry.status.readWellKnown(),
      onChange: () => registry.status.complain(),
    });
  const traffic = registry.reportTraffic();
  const balancer: Balancer = new Balancer({
    resolver,
    usage,
    onOutcome(service, load, outcome) {
      if (outcome.latencyMs !== undefined) observe?.(service, outcome.latencyMs);
      if (outcome.fault !== undefined) complaints?.failed(load, outcome);
      traffic?.count(load.instance, outcome);
    },
    onUnserved: (instance, outcome) => traffic?.count(instance, outcome),
    thawed: (place) => probes.thawed(place),
    resolve: (host) => hosts.addresses(host.toLowerCase()),
    clock,
    // Choosing an instance needs many random numbers that need not be secret.
    random: seededRandom(random.below(2 ** 31)),
    log,
  });
  const observe = metrics && registerInstanceMetrics(metrics, balancer, clock);
  balancer.review();
  const unlist = limitList?.add(new ServiceConnections(balancer));
  registry.answer({
    isHandingOver,
    openTraffic: () => balancer.leftOpen(),
    complaints: () => complaints?.reported ?? [],
  });
  return {
    balancer,
    vacancies,
    hosts,
    loaded: (timeoutMs) => registry.loaded(timeoutMs),
    close() {
      for (const part of [probes, complaints]) part?.close();
      unfollow();
      unlist?.();
      review?.cancel();
    },
  };
}
