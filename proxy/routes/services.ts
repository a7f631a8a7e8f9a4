// The services of the registry, for TCP routes and the HTTP port: the balancer on top of the
// catalog of this process. If the cluster is away, the last known state is used.

import { lookUpHost } from '../../common/host/look-up-host.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { seededRandom } from '../../common/runtime/random.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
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
  const { resolver } = registry;
  const hosts = new HostAddresses({ isOwn: () => false, lookup: lookUpHost, clock, log });
  const unfollow = registry.onChange(() => hosts.follow(resolver.hostNames));
  hosts.follow(resolver.hostNames);
  const probes = new FrozenProbes(clock);
  const balancer = new Balancer({
    resolver,
    thawed: (place) => probes.thawed(place),
    resolve: (host) => hosts.addresses(host.toLowerCase()),
    clock,
    // Choosing an instance needs many random numbers that need not be secret.
    random: seededRandom(random.below(2 ** 31)),
    log,
  });
  registry.answer({ openTraffic: () => balancer.leftOpen() });
  return {
    balancer,
    loaded: (timeoutMs) => loaded(registry, timeoutMs, clock),
    close() {
      probes.close();
      unfollow();
      hosts.close();
    },
  };
}

function loaded(registry: HostRegistry, timeoutMs: number, clock: Clock): Promise<void> {
  const isLoaded = (): boolean => registry.resolver.status.freshness !== 'loading';
  if (isLoaded()) return Promise.resolve();
  return new Promise((resolve) => {
    const done = (): void => {
      timer.cancel();
      unfollow();
      resolve();
    };
    const timer = clock.after(timeoutMs, done);
    const unfollow = registry.onChange(() => {
      if (isLoaded()) done();
    });
  });
}
