// Finds the instances of a destination in the catalog, and chooses one for each attempt. TCP routes
// and the HTTP port share one balancer, so both see the same failures. Pure: rotation.ts decides
// whose turn it is, and the callers report to each `Attempt` what happened.

import type { Catalog } from '../../registry/catalog/catalog.ts';
import type { CatalogFeed } from '../../registry/catalog/catalog-feed.ts';
import type { OpenTraffic } from '../../registry/catalog/reader-presence.ts';
import type { Selection } from '../../registry/catalog/selection.ts';
import { dnsLabel, instanceLabel, serviceOctetsMax } from '../../registry/model/dns-label.ts';
import type { Instance, InstanceStatus } from '../../registry/model/instance.ts';
import { Attempt, type AttemptEnvironment } from './attempt.ts';
import type { InstanceLoad } from './instance-load.ts';
import type { Rotation, Wish } from './rotation.ts';
import { ServiceLoad } from './service-load.ts';

export interface Destination {
  /** The name of a service, in any spelling that leads to its DNS label. */
  readonly service: string;
  /** Only instances with this tag. */
  readonly tag?: string | undefined;
  /** Only this instance: its id, or the name that SRV records have for it. */
  readonly id?: string | undefined;
}

/** Why there is no instance for a client. */
export type Absence =
  /** The catalog has not been read yet. */
  | 'loading'
  /** The cluster has been unavailable for too long (`--stale-for`). */
  | 'expired'
  /** No such service, or no instance with this tag. */
  | 'not registered'
  /** There are instances, but none is passing. */
  | 'not passing'
  /** There are passing instances, but they were registered without a port. */
  | 'no port'
  /** All passing instances have been tried. */
  | 'unreachable';

export interface BalancerOptions extends AttemptEnvironment {
  readonly catalog: Catalog;
  /** Whether the catalog is too old to be used. */
  readonly isExpired: () => boolean;
  /** Absent if the catalog always has everything. */
  readonly need?: CatalogFeed['need'];
  /** The IP addresses of a host name; undefined while they are not known. */
  readonly resolve: (host: string) => readonly string[] | undefined;
}

/** Services without connections are forgotten once this many more have been used. */
const sweepSlack = 64;

export class Balancer {
  readonly #options: BalancerOptions;
  readonly #services = new Map<string, ServiceLoad>();
  #sweepAt = sweepSlack;

  constructor(options: BalancerOptions) {
    this.#options = options;
  }

  /** Whether the catalog has the service, or a promise of that while it is being read. */
  knows(destination: Destination): boolean | Promise<boolean> {
    return this.#options.need?.(destination) ?? true;
  }

  /**
   * The next instance to try, which counts as connected from now on. With `isRepetition`, the
   * service has already received this request, and its retry budget must allow another one.
   */
  pick(destination: Destination, wish: Wish, isRepetition = false): Attempt | undefined {
    const found = this.#options.isExpired() ? undefined : this.#find(destination);
    if (found === undefined) return undefined;
    const { service, rotation } = this.#instancesOf(found);
    const nowMs = this.#options.clock.monotonicMs();
    if (isRepetition && service.budget.isEmpty) return undefined;
    const load = rotation.next(wish, nowMs);
    if (load === undefined) return undefined;
    if (isRepetition) service.budget.spend();
    else if (wish.tried.length === 0) service.budget.earn(nowMs, service.open);
    return new Attempt(this.#options, { service, load, rotation, host: this.#hostOf(load), nowMs });
  }

  /** Whether the destination still leads to the instance of this attempt. */
  matches(destination: Destination, { load }: Attempt): boolean {
    const found = this.#find(destination);
    return found !== undefined && this.#instancesOf(found).rotation.has(load);
  }

  /** Why `pick` has returned undefined for this destination. */
  absence(destination: Destination): Absence {
    if (this.#options.isExpired()) return 'expired';
    const found = this.#find(destination);
    if (found === undefined || found.selection.size === 0) {
      return this.#options.catalog.complete ? 'not registered' : 'loading';
    }
    const { serving, traits } = found.selection;
    if (serving.length === 0) return 'not passing';
    return serving.length === traits.withoutPort ? 'no port' : 'unreachable';
  }

  /** The instances that new connections may get, and others that still have connections. */
  loads(destination: Destination): readonly InstanceLoad[] {
    const found = this.#find(destination);
    if (found === undefined) return [];
    const { tag } = found;
    const { service, rotation } = this.#instancesOf(found);
    const loads = new Set(rotation.loads());
    for (const load of service.loads()) {
      const isSelected = tag === '' || load.instance.tags.some((each) => dnsLabel(each) === tag);
      if (load.open > 0 && isSelected) loads.add(load);
    }
    return [...loads];
  }

  /** The status that an instance has now; undefined if it is no longer registered. */
  statusOf(instance: Instance): InstanceStatus | undefined {
    const entry = this.#options.catalog.service(dnsLabel(instance.service, serviceOctetsMax));
    for (const { instance: now } of entry?.byId(instanceLabel(instance)).members() ?? []) {
      if (now.slot === instance.slot) return now.status;
    }
    return undefined;
  }

  /** What is still open at instances that are draining, or no longer registered. */
  leftOpen(): OpenTraffic[] {
    return [...this.#services.values()].flatMap((service) =>
      [...service.loads()].flatMap(({ instance, open, requests }) => {
        if (open === 0 || (this.statusOf(instance) ?? 'draining') !== 'draining') return [];
        return { service: instance.service, slot: instance.slot, requests, connections: open - requests };
      }),
    );
  }

  /** The services that have been used, with their instances and failures. */
  services(): Iterable<ServiceLoad> {
    return this.#services.values();
  }

  #find({ service, tag, id }: Destination): Found | undefined {
    const label = dnsLabel(service, serviceOctetsMax);
    const entry = this.#options.catalog.service(label);
    if (entry === undefined) return undefined;
    const whole = entry.whole();
    // A tag has no slash.
    if (id !== undefined) return { label, tag: `/${dnsLabel(id)}`, selection: entry.byId(dnsLabel(id)), whole };
    if (tag === undefined) return { label, tag: '', selection: whole, whole };
    // Every tag has a name that is a single label.
    const tagLabel = dnsLabel(tag);
    return { label, tag: tagLabel, selection: entry.byTag(tagLabel), whole };
  }

  #instancesOf({ label, tag, selection, whole }: Found): { service: ServiceLoad; rotation: Rotation } {
    const service = this.#services.get(label) ?? this.#follow(label);
    return { service, rotation: service.rotation(tag, selection, whole) };
  }

  #follow(label: string): ServiceLoad {
    if (this.#services.size > this.#sweepAt) {
      for (const [known, { open }] of this.#services) {
        if (open === 0 && this.#options.catalog.service(known) === undefined) this.#services.delete(known);
      }
      this.#sweepAt = 2 * this.#services.size + sweepSlack;
    }
    const service = new ServiceLoad(label, this.#options.random);
    this.#services.set(label, service);
    return service;
  }

  /**
   * Uses the addresses of a host name in turn. Until they are known, the system resolves the name.
   */
  #hostOf({ instance: { address }, total, failed }: InstanceLoad): string {
    const addresses = this.#options.resolve(address) ?? [];
    return addresses[(total + failed) % addresses.length] ?? address;
  }
}

interface Found {
  readonly label: string;
  /** The label of the tag; empty for the whole service; `/ID` for one instance. */
  readonly tag: string;
  readonly selection: Selection;
  readonly whole: Selection;
}
