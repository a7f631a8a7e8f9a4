// The services of the registry, for TCP routes and the HTTP port: a catalog that follows the
// cluster, and the balancer on top of it. If the cluster is away, the last known state is used.

import { lookUpHost } from '../../common/host/look-up-host.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { seededRandom } from '../../common/runtime/random.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { Catalog } from '../../registry/catalog/catalog.ts';
import { CatalogFeed } from '../../registry/catalog/catalog-feed.ts';
import { HostAddresses } from '../../registry/catalog/host-addresses.ts';
import { type OpenTraffic, ReaderPresence } from '../../registry/catalog/reader-presence.ts';
import { openRegistryCopy, type RegistryCopyOptions } from '../../registry/catalog/registry-copy.ts';
import { layoutsOf, type RegistryValues, withSlash } from '../../registry/catalog/registry-options.ts';
import { createKeeper } from '../../registry/create-keeper.ts';
import { ownNodeName } from '../../registry/model/own-node-name.ts';
import { Balancer } from './balancer.ts';
import { FrozenProbes } from './frozen-probes.ts';

export interface Services {
  readonly feed: CatalogFeed;
  readonly balancer: Balancer;
  /** Resolves when the registry has been read, or after `timeoutMs`. */
  loaded(timeoutMs: number): Promise<void>;
  /**
   * Saves the registry and tells the cluster that this process ends. Without the cluster that takes
   * seconds; connections may be accepted meanwhile.
   */
  leave(): Promise<void>;
  /** After `leave`. */
  close(): void;
}

/**
 * Starts reading the registry, and does not wait for it. Rejects with a UsageError for invalid
 * prefixes.
 */
export async function followServices(
  service: RegistryCopyOptions['service'],
  values: RegistryValues & RegistryCopyOptions['values'],
  { clock, random, log }: RoleEnvironment,
): Promise<Services> {
  const catalog = new Catalog(layoutsOf(values), ({ key, problem, modRevision }) =>
    log.warn('cannot read a registry value; ignoring it', { key, problem, modRevision }),
  );
  const hosts = new HostAddresses({ isOwn: () => false, lookup: lookUpHost, clock, log });
  const name = `proxy on ${ownNodeName()}`;
  const prefix = withSlash(values.prefix);
  const keeper = createKeeper({ service, clock, random, log, name, prefix });
  const revision = (): number => catalog.revision;
  const openTraffic = (): OpenTraffic[] => balancer.leftOpen();
  const presence = new ReaderPresence({
    service,
    clock,
    random,
    log,
    name,
    prefix,
    ttlSeconds: 0,
    revision,
    openTraffic,
  });
  const staleForMs = values.staleFor;
  const copy = await openRegistryCopy({ service, values, clock, log });
  const feed = new CatalogFeed({ service, catalog, copy, hosts, keeper, presence, staleForMs, clock, random, log });
  const probes = new FrozenProbes(clock);
  const balancer = new Balancer({
    catalog,
    thawed: (place) => probes.thawed(place),
    isExpired: () => feed.freshness === 'expired',
    resolve: (host) => hosts.addresses(host.toLowerCase()),
    clock,
    // Choosing an instance needs many random numbers that need not be secret.
    random: seededRandom(random.below(2 ** 31)),
    log,
  });
  feed.start();
  keeper.start();
  presence.start();
  return {
    feed,
    balancer,
    loaded: (timeoutMs) => loaded(catalog, timeoutMs, clock),
    async leave() {
      await Promise.all([copy?.close(), keeper.close(), presence.close()]);
    },
    close() {
      probes.close();
      feed.close();
      hosts.close();
    },
  };
}

function loaded(catalog: Catalog, timeoutMs: number, clock: Clock): Promise<void> {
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
