// The services of the registry, for TCP routes and the HTTP port: the balancer on top of the
// catalog of this process. If the cluster is away, the last known state is used.

import { lookUpHost } from '../../common/host/look-up-host.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { seededRandom } from '../../common/runtime/random.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import type { Catalog } from '../../registry/catalog/catalog.ts';
import { HostAddresses } from '../../registry/catalog/host-addresses.ts';
import type { HostRegistry } from '../../registry/host-registry.ts';
import { Balancer } from './balancer.ts';
import { FrozenProbes } from './frozen-probes.ts';

export interface Services {
  readonly balancer: Balancer;
  /** Resolves when the registry has been read, or after `timeoutMs`. */
  loaded(timeoutMs: number): Promise<void>;
  close(): void;
}

/** Starts reading the registry, and does not wait for it. */
export function followServices(registry: HostRegistry, { clock, random, log }: RoleEnvironment): Services {
  const { catalog, feed, sites } = registry;
  const hosts = new HostAddresses({ isOwn: () => false, lookup: lookUpHost, clock, log });
  const unfollow = registry.onChange(() => hosts.follow(sites.hostNames));
  hosts.follow(sites.hostNames);
  const probes = new FrozenProbes(clock);
  const balancer = new Balancer({
    catalog,
    sites,
    need: (need) => !catalog.complete || feed.need(need),
    thawed: (place) => probes.thawed(place),
    isExpired: () => feed.freshness === 'expired',
    resolve: (host) => hosts.addresses(host.toLowerCase()),
    clock,
    // Choosing an instance needs many random numbers that need not be secret.
    random: seededRandom(random.below(2 ** 31)),
    log,
  });
  registry.answer({ openTraffic: () => balancer.leftOpen() });
  return {
    balancer,
    loaded: (timeoutMs) => loaded(catalog, timeoutMs, clock),
    close() {
      probes.close();
      unfollow();
      hosts.close();
    },
  };
}

function loaded(catalog: Catalog, timeoutMs: number, clock: Clock): Promise<void> {
  if (catalog.complete) return Promise.resolve();
  return new Promise((resolve) => {
    const done = (): void => {
      timer.cancel();
      unsubscribe();
      resolve();
    };
    const timer = clock.after(timeoutMs, done);
    // No service has this label, so the listener is called only when a layout has been read.
    const unsubscribe = catalog.changes.subscribe('', () => {
      if (catalog.complete) done();
    });
  });
}
