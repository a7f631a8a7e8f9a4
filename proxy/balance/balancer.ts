// Chooses an instance of a destination for each attempt. TCP routes and the HTTP port share one
// balancer, so both see the same failures. Pure: the resolver finds the instances, rotation.ts
// decides whose turn it is, and the callers report to each `Assignment` what happened.

import type { ServiceEntry } from '../../registry/catalog/service-entry.ts';
import type { Instance, InstanceStatus } from '../../registry/records/instances/instance.ts';
import { isAtPort } from '../../registry/records/instances/port-views.ts';
import { isMaintenance } from '../../registry/records/instances/verdict.ts';
import { dnsLabel, labelOfService } from '../../registry/records/names/dns-label.ts';
import type { OpenTraffic } from '../../registry/records/reports/reader-record.ts';
import { wrongTag } from '../../registry/records/reports/usage-record.ts';
import type { ServiceRules } from '../../registry/records/routing/service-rules.ts';
import type { SelectedTier } from '../../registry/resolve/choice.ts';
import { type Known, settled, type Unavailable } from '../../registry/resolve/resolution.ts';
import type { Resolver } from '../../registry/resolve/resolver.ts';
import type { HostUsage } from '../../registry/usage/host-usage.ts';
import type { UseMark } from '../../registry/usage/use-mark.ts';
import { Assignment, type AttemptEnvironment } from './assignment.ts';
import { type Absence, absenceOf, type Destination, locate } from './destination.ts';
import { affinityOf, byTagHeader, type Client, labelOf, rulesOf } from './destination-rules.ts';
import { followDialedPort } from './dialed-port.ts';
import { speaksGrpc, speaksHttp } from './http-services.ts';
import type { InstanceLoad } from './instance-load.ts';
import { RoomQueues } from './room-queues.ts';
import { type Method, priorityValueMax, Rotation, type Wish } from './rotation.ts';
import { restoredInstance, type SavedInstance } from './saved-instance.ts';
import { ServiceLoad } from './service-load.ts';
import { Warmups } from './warmups.ts';

export type { Absence, Destination };

export interface BalancerOptions extends AttemptEnvironment {
  readonly resolver: Resolver;
  /** The IP addresses of a host name; undefined while they are not known. */
  readonly resolve: (host: string) => readonly string[] | undefined;
  readonly usage?: HostUsage | undefined;
}

interface ClientWish extends Wish {
  readonly client?: Client;
  /** Whether the service with this label may get no stand-in from another datacenter. */
  readonly staysHome?: (label: string) => boolean;
}

/** Services without connections are forgotten once this many more have been used. */
const sweepSlack = 64;
const noQuery = { kind: 'no query' } as const;

export class Balancer {
  readonly queues: RoomQueues;
  readonly #options: BalancerOptions;
  /** By the label of the service; in another datacenter, followed by a dot and its name. */
  readonly #services = new Map<string, ServiceLoad>();
  /** Each is valid for one version of the resolver. */
  readonly #uses = new WeakMap<Destination, { readonly mark: UseMark; readonly version: number }>();
  readonly #warmups: Warmups;
  #sweepAt = sweepSlack;

  constructor(options: BalancerOptions) {
    this.#options = options;
    this.#warmups = new Warmups(options.clock);
    this.queues = new RoomQueues(options.clock);
  }

  /** Call this after changes of the registry, so that a slow start counts from the arrival of an instance. */
  review(): void {
    const { rules } = this.#options.resolver;
    const names = rules.own.size === 0 ? [] : new Set([...rules.own.keys(), ...this.#services.keys()]);
    const warming = [...names].flatMap((name) => {
      const [label = '', datacenter] = name.split('.');
      const entry = rules.of(label).slowStartMs ? this.#entryOf(label, datacenter) : undefined;
      return entry === undefined ? [] : [[name, entry.whole()] as const];
    });
    this.#warmups.review(warming);
  }

  rulesOf(destination: Destination): ServiceRules {
    return rulesOf(this.#options.resolver, destination);
  }

  /** See `byTagHeader`. Call this when nothing is pending. */
  forClient(destination: Destination, client: Client): Destination {
    return byTagHeader(this.#options.resolver, destination, client);
  }

  /**
   * The open connections and requests to the service, by any name and in all datacenters. From `max` on, those at
   * failed instances are left out, so that they keep no client from a successor.
   */
  openAt(destination: Destination, max = 0): number {
    const services = this.#servicesOf(destination);
    const sumOf = (all: readonly { open: number }[]): number => all.reduce((sum, { open }) => sum + open, 0);
    const counts = ({ instance, open }: InstanceLoad): boolean => {
      const now = open > 0 ? this.#options.resolver.present(instance) : undefined;
      return now !== undefined && (now.status !== 'critical' || isWindingDown(now) || instance.isAdmitted === true);
    };
    const total = sumOf(services);
    return total < max ? total : sumOf(services.flatMap((service) => [...service.loads()].filter(counts)));
  }

  /** The same for all destinations that `openAt` counts together. */
  labelOf(destination: Destination): string {
    return labelOf(this.#options.resolver, destination);
  }

  /** Ends one hedge of the service. Returns false if it has none. */
  dropHedge(destination: Destination): boolean {
    return this.#servicesOf(destination).some(({ hedges }) => [...hedges.values()].some((drop) => drop()));
  }

  #servicesOf(destination: Destination): ServiceLoad[] {
    const { resolver } = this.#options;
    const label = labelOf(resolver, destination);
    const names = [label, ...Array.from(resolver.remotes.keys(), (datacenter) => `${label}.${datacenter}`)];
    return names.flatMap((name) => this.#services.get(name) ?? []);
  }

  /** Resolves when the resolver has an answer. Undefined if it has one now. */
  pending(destination: Destination): Promise<unknown> | undefined {
    const ask = (mayWait: boolean) => locate(this.#options.resolver, destination, mayWait).resolution ?? noQuery;
    return ask(true).kind === 'pending' ? settled(ask) : undefined;
  }

  /** See `speaksHttp`. Call this when nothing is pending. */
  isHttp(destination: Destination): boolean {
    return speaksHttp(this.#resolve(destination), this.rulesOf(destination).protocol);
  }

  /** See `speaksGrpc`. */
  isGrpc(destination: Destination): boolean | undefined {
    return speaksGrpc(this.#resolve(destination), this.rulesOf(destination).protocol);
  }

  /** Whether DNS would give clients the instances of our own datacenter. */
  isAnsweredAtHome(destination: Destination): boolean {
    const resolution = this.#resolve(destination);
    return resolution?.kind === 'found' && resolution.tier.place.isHome;
  }

  /** See `followDialedPort`. Call this when nothing is pending. */
  atPort(destination: Destination, port: number): () => Destination {
    return followDialedPort(destination, port, () => this.#resolve(destination));
  }

  /** What counts a client of this destination. Undefined if nothing does. */
  useOf(destination: Destination): UseMark | undefined {
    const { resolver, usage } = this.#options;
    if (usage === undefined) return undefined;
    const known = this.#uses.get(destination);
    if (known?.version === resolver.version) return known.mark;
    const { query, resolution } = locate(resolver, destination, false);
    if (query === undefined || resolution === undefined || resolution.kind === 'pending') return undefined;
    const { caller: service, tag = query.selector?.tag } = destination;
    const caller = service === undefined ? undefined : ({ service, evidence: 'route' } as const);
    const demands = usage.demands({ how: 'proxy', query, resolution, tag, caller });
    const mark = usage.mark(demands);
    if (demands.used !== undefined && demands.used.tag !== wrongTag)
      this.#uses.set(destination, { mark, version: resolver.version });
    return mark;
  }

  /**
   * The next instance to try, which counts as connected from now on. With `isRepetition`, the
   * service has already received this request, and its retry budget must allow another one.
   */
  pick(destination: Destination, asked: ClientWish, isRepetition = false): Assignment | undefined {
    const { near, resolution } = locate(this.#options.resolver, destination, false);
    // The first has the instances that clients get. The others are for when those all fail.
    const tiers = resolution?.kind === 'found' ? resolution.ranked : [];
    const wish = near === undefined ? asked : { ...asked, near };
    // A hedge stays near. Otherwise a farther instance is better than one that has just failed.
    if (tiers.length < 2 || wish.priorityMax !== undefined) return this.#pickOf(tiers[0], wish, isRepetition);
    const staysHome = tiers[0]!.place.isHome && wish.staysHome?.(tiers[0]!.label) === true;
    for (const each of [{ ...wish, priorityMax: priorityValueMax }, wish]) {
      for (const tier of staysHome ? tiers.filter(({ place }) => place.isHome) : tiers) {
        const assignment = this.#pickOf(tier, each, isRepetition);
        if (assignment !== undefined) return assignment;
      }
    }
    return undefined;
  }

  #pickOf(tier: SelectedTier | undefined, wish: ClientWish, isRepetition: boolean): Assignment | undefined {
    if (tier === undefined) return undefined;
    const { service, rotation } = this.#instancesOf(tier);
    const nowMs = this.#options.clock.monotonicMs();
    if (isRepetition && service.budget.isEmpty) return undefined;
    const load = rotation.next(wish, nowMs, this.#methodFor(tier, service, wish.client));
    if (load === undefined) return undefined;
    if (isRepetition) service.budget.spend();
    else if (wish.tried.length === 0) service.budget.earn(nowMs, service.open);
    return new Assignment(this.#options, { service, load, rotation, host: this.#hostOf(load), nowMs });
  }

  #methodFor({ label, whole }: SelectedTier, { service }: ServiceLoad, client: Client = {}): Method | undefined {
    const { node, rules } = this.#options.resolver;
    const { balance, slowStartMs } = rules.of(label);
    if (balance === undefined && !slowStartMs) return undefined;
    const warmthOf = slowStartMs ? this.#warmups.warmthIn(service, whole, slowStartMs) : undefined;
    return { isLeast: balance === 'least', affinity: affinityOf(balance, client, node), warmthOf };
  }

  /** Counts a connection that an earlier process has opened to `host`. */
  adopt(saved: SavedInstance, host: string): Assignment {
    const { clock, random } = this.#options;
    const label = labelOfService(saved.service);
    const name = saved.datacenter === undefined ? label : `${label}.${saved.datacenter}`;
    const service = this.#services.get(name) ?? this.#follow(name);
    const load = service.adopt(restoredInstance(saved));
    const rotation = new Rotation([load], undefined, random);
    return new Assignment(this.#options, { service, load, rotation, host, nowMs: clock.monotonicMs() });
  }

  /** Whether the destination still leads to the instance of this attempt. A drain counts once it waits no more for that. */
  matches(destination: Destination, assignment: Assignment): boolean {
    const { load } = assignment;
    const resolution = this.#resolve(destination);
    // Not knowing is no reason to end a connection.
    if (resolution?.kind === 'unavailable') return true;
    const nowMs = this.#options.clock.monotonicMs();
    const now = assignment.isAwaited(nowMs) ? this.#options.resolver.present(assignment.instance) : undefined;
    if (now !== undefined && isWindingDown(now) && hasTagOf(destination, now)) return true;
    // As in `pick`, a farther tier counts while all nearer instances fail.
    for (const tier of resolution?.kind === 'found' ? resolution.ranked : []) {
      const { rotation } = this.#instancesOf(tier);
      if (rotation.has(load)) return true;
      for (const nearer of rotation.loads()) if (!nearer.hasFailed && nearer.frozenForMs(nowMs) === 0) return false;
    }
    return false;
  }

  /** Why `pick` has returned undefined for this destination. */
  absence(destination: Destination): Absence {
    return absenceOf(this.#resolve(destination));
  }

  /** The instances that new connections may get, and others that still have connections. */
  loads(destination: Destination): readonly InstanceLoad[] {
    const resolution = this.#resolve(destination);
    if (resolution === undefined || resolution.kind === 'unavailable' || resolution.tier.whole.size === 0) return [];
    const { service, rotation } = this.#instancesOf(resolution.tier);
    const loads = new Set(rotation.loads());
    for (const load of service.loads()) {
      const isSelected = hasTagOf(destination, load.instance);
      if (load.open > 0 && isSelected && isAtPort(load.instance, destination.portName)) loads.add(load);
    }
    return [...loads];
  }

  /** The same for all instances of one of the `services`, whatever its policy, and their other ports in use. */
  loadsOf(all: ServiceLoad): readonly InstanceLoad[] {
    const [service = '', remote] = all.service.split('.');
    const datacenter = remote ?? this.#options.resolver.home.datacenter;
    if (this.#entryOf(service, remote) === undefined) return [];
    const atOtherPorts = [...all.loads()].filter(
      ({ instance, open }) => !isAtPort(instance) && (open > 0 || this.statusOf(instance) === 'passing'),
    );
    return [...this.loads({ service, datacenter }), ...atOtherPorts];
  }

  /** The status that an instance has now; undefined if it is no longer registered. */
  statusOf(instance: Instance): InstanceStatus | undefined {
    return this.#options.resolver.present(instance)?.status;
  }

  /** What is still open at instances that are draining, or no longer registered. */
  leftOpen(): OpenTraffic[] {
    const nowMs = this.#options.clock.monotonicMs();
    return [...this.#services.values()].flatMap((all) => {
      // An instance has a load for each of its ports.
      const bySlot = new Map<string, OpenTraffic>();
      for (const { dialogues, instance, open, requests } of all.loads()) {
        if (open === 0 || (this.statusOf(instance) ?? 'draining') !== 'draining') continue;
        const phases = { waiting: 0, busy: 0, unsure: 0, idle: 0, closed: 0 };
        for (const dialogue of dialogues) phases[dialogue.phase(nowMs)]++;
        if (phases.closed === open) continue;
        const inUse = phases.waiting + phases.busy;
        const { datacenter, service, slot } = instance;
        const before = bySlot.get(slot);
        bySlot.set(slot, {
          service,
          slot,
          datacenter,
          requests: (before?.requests ?? 0) + requests + inUse,
          waiting: (before?.waiting ?? 0) + inUse,
          unsure: (before?.unsure ?? 0) + phases.unsure,
          connections: (before?.connections ?? 0) + open - requests - inUse - phases.closed,
        });
      }
      return [...bySlot.values()];
    });
  }

  /** The services that have been used, with their instances and failures. */
  services(): Iterable<ServiceLoad> {
    return this.#services.values();
  }

  /** Whether the service with this name of `services` is registered, or has connections. */
  isInUse(name: string): boolean {
    const [label = '', datacenter] = name.split('.');
    return (this.#services.get(name)?.open ?? 0) > 0 || this.#entryOf(label, datacenter) !== undefined;
  }

  /** The same for the name that instances have, in all datacenters. */
  isInUseAnywhere(service: string): boolean {
    const label = labelOfService(service);
    const remotes = [...this.#options.resolver.remotes.keys()];
    return this.isInUse(label) || remotes.some((datacenter) => this.isInUse(`${label}.${datacenter}`));
  }

  #resolve(destination: Destination): Known | Unavailable | undefined {
    return locate(this.#options.resolver, destination, false).resolution as Known | Unavailable | undefined;
  }

  /** Looks without asking, so it does not count as a use. Without a datacenter, in our own. */
  #entryOf(label: string, datacenter: string | undefined): ServiceEntry | undefined {
    const { remotes, status } = this.#options.resolver;
    return (datacenter === undefined ? status : remotes.get(datacenter))?.catalog.service(label);
  }

  #instancesOf(tier: SelectedTier): { service: ServiceLoad; rotation: Rotation } {
    const { datacenter, key, label, place, selection, whole, zone } = tier;
    const name = place.isHome ? label : `${label}.${datacenter}`;
    const service = this.#services.get(name) ?? this.#follow(name);
    return { service, rotation: service.rotation(zone === undefined ? key : `zone/${key}`, selection, whole) };
  }

  #follow(label: string): ServiceLoad {
    if (this.#services.size > this.#sweepAt) {
      for (const known of this.#services.keys()) if (!this.isInUse(known)) this.#services.delete(known);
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
    const addresses = this.#options.resolve(address);
    return addresses?.[(total + failed) % addresses.length] ?? address;
  }
}

/** `rollcall run` and Consul's users drain by maintenance. A server that stops gracefully fails its checks then. */
function isWindingDown({ checks, status }: Instance): boolean {
  return status === 'draining' || checks.some(isMaintenance);
}

function hasTagOf({ tag = '' }: Destination, { tags }: Instance): boolean {
  const label = dnsLabel(tag);
  return tag === '' || tags.some((each) => dnsLabel(each) === label);
}
