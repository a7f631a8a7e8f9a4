// Chooses an instance of a destination for each attempt. TCP routes and the HTTP port share one
// balancer, so both see the same failures. Pure: destination.ts finds the instances, rotation.ts
// decides whose turn it is, and the callers report to each `Attempt` what happened.

import type { OpenTraffic } from '../../registry/catalog/reader-presence.ts';
import { dnsLabel, instanceLabel, serviceOctetsMax } from '../../registry/model/dns-label.ts';
import type { Instance, InstanceStatus } from '../../registry/model/instance.ts';
import { Attempt, type AttemptEnvironment } from './attempt.ts';
import {
  type Destination,
  type DestinationSources,
  Destinations,
  destinationOf,
  type Found,
  type Unavailability,
} from './destination.ts';
import type { InstanceLoad } from './instance-load.ts';
import { priorityValueMax, type Rotation, type Wish } from './rotation.ts';
import { ServiceLoad } from './service-load.ts';

export type { Destination };

/** Why there is no instance for a client. */
export type Absence =
  | Unavailability
  /** No such service, or no instance with this tag. */
  | 'not registered'
  /** There are instances, but none is passing. */
  | 'not passing'
  /** There are passing instances, but they were registered without a port. */
  | 'no port'
  /** All passing instances have been tried. */
  | 'unreachable';

export interface BalancerOptions extends AttemptEnvironment, DestinationSources {
  /** The IP addresses of a host name; undefined while they are not known. */
  readonly resolve: (host: string) => readonly string[] | undefined;
}

/** Services without connections are forgotten once this many more have been used. */
const sweepSlack = 64;

export class Balancer {
  readonly #options: BalancerOptions;
  readonly #destinations: Destinations;
  readonly #services = new Map<string, ServiceLoad>();
  #sweepAt = sweepSlack;

  constructor(options: BalancerOptions) {
    this.#options = options;
    this.#destinations = new Destinations(options);
  }

  /** Whether the catalog has the service, or a promise of that while it is being read. */
  knows(destination: Destination): boolean | Promise<boolean> {
    return this.#destinations.knows(destination);
  }

  /** Why `knows` has returned false. */
  whyUnknown(destination: Destination): Absence {
    return this.#destinations.unavailability(destination) ?? 'loading';
  }

  /**
   * The next instance to try, which counts as connected from now on. With `isRepetition`, the
   * service has already received this request, and its retry budget must allow another one.
   */
  pick(destination: Destination, wish: Wish, isRepetition = false): Attempt | undefined {
    if (this.#options.isExpired()) return undefined;
    const tiers = this.#destinations.find(destination);
    // A hedge stays near. Otherwise a farther instance is better than one that has just failed.
    if (tiers.length < 2 || wish.priorityMax !== undefined) return this.#pickOf(tiers[0], wish, isRepetition);
    for (const each of [{ ...wish, priorityMax: priorityValueMax }, wish]) {
      for (const found of tiers) {
        const attempt = this.#pickOf(found, each, isRepetition);
        if (attempt !== undefined) return attempt;
      }
    }
    return undefined;
  }

  #pickOf(found: Found | undefined, wish: Wish, isRepetition: boolean): Attempt | undefined {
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
    const [found] = this.#destinations.find(destination);
    return found !== undefined && this.#instancesOf(found).rotation.has(load);
  }

  /** Why `pick` has returned undefined for this destination. */
  absence(destination: Destination): Absence {
    const unavailability = this.#destinations.unavailability(destination);
    if (unavailability !== undefined) return unavailability;
    const [found] = this.#destinations.find(destination);
    if (found === undefined || found.selection.size === 0) return 'not registered';
    const { serving, traits } = found.selection;
    if (serving.length === 0) return 'not passing';
    return serving.length === traits.withoutPort ? 'no port' : 'unreachable';
  }

  /** The instances that new connections may get, and others that still have connections. */
  loads(destination: Destination): readonly InstanceLoad[] {
    const [found] = this.#destinations.find(destination);
    if (found === undefined) return [];
    const tag = destination.tag === undefined ? '' : dnsLabel(destination.tag);
    const { service, rotation } = this.#instancesOf(found);
    const loads = new Set(rotation.loads());
    for (const load of service.loads()) {
      const isSelected = tag === '' || load.instance.tags.some((each) => dnsLabel(each) === tag);
      if (load.open > 0 && isSelected) loads.add(load);
    }
    return [...loads];
  }

  /** The same for all instances of one of the `services`, whatever its policy. */
  loadsOf({ service }: ServiceLoad): readonly InstanceLoad[] {
    const { datacenter = this.#options.sites?.home.datacenter, ...destination } = destinationOf(service);
    return this.loads({ ...destination, datacenter });
  }

  /** The status that an instance has now; undefined if it is no longer registered. */
  statusOf(instance: Instance): InstanceStatus | undefined {
    const entry = this.#destinations
      .catalogOf(instance.datacenter)
      ?.service(dnsLabel(instance.service, serviceOctetsMax));
    for (const { instance: now } of entry?.byId(instanceLabel(instance)).members() ?? []) {
      if (now.slot === instance.slot) return now.status;
    }
    return undefined;
  }

  /** What is still open at instances of this datacenter that are draining, or no longer registered. */
  leftOpen(): OpenTraffic[] {
    return [...this.#services.values()].flatMap((service) =>
      [...service.loads()].flatMap(({ instance, open, requests }) => {
        if (open === 0 || instance.datacenter !== undefined || (this.statusOf(instance) ?? 'draining') !== 'draining')
          return [];
        return { service: instance.service, slot: instance.slot, requests, connections: open - requests };
      }),
    );
  }

  /** The services that have been used, with their instances and failures. */
  services(): Iterable<ServiceLoad> {
    return this.#services.values();
  }

  #instancesOf({ label, key, selection, whole }: Found): { service: ServiceLoad; rotation: Rotation } {
    const service = this.#services.get(label) ?? this.#follow(label);
    return { service, rotation: service.rotation(key, selection, whole) };
  }

  #follow(label: string): ServiceLoad {
    if (this.#services.size > this.#sweepAt) {
      for (const [known, { open }] of this.#services) {
        const { service, datacenter } = destinationOf(known);
        const entry = this.#destinations.catalogOf(datacenter)?.service(service);
        if (open === 0 && entry === undefined) this.#services.delete(known);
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
