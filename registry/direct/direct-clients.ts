// All direct clients of one process, and those of the last process that have not returned yet. This file tells drains
// which of them may still use an instance that is leaving. DESIGN.md has the rules.

import type { Timer } from '../../common/runtime/clock.ts';
import type { TaskEnvironment } from '../../common/runtime/tasks/task.ts';
import type { Instance, InstanceStatus } from '../records/instances/instance.ts';
import { labelOfService } from '../records/names/dns-label.ts';
import { clientProblemStart } from '../records/nodes/problem-list.ts';
import { reportedKey } from '../records/reports/proxy-reports.ts';
import type { OpenTraffic } from '../records/reports/reader-record.ts';
import type { Reporter } from '../records/reports/usage-keys.ts';
import type { Resolver } from '../resolve/resolver.ts';
import { type ClientFacts, DirectClient, type Doubt } from './direct-client.ts';
import { Holding, type InstanceList, listOf } from './holding.ts';
import { type ClientStore, type SavedClient, SavedClients } from './saved-clients.ts';

/** gRPC pauses between two attempts for about as long as it has been trying, and for at most 144 s. */
const returnMs = { min: 20_000, max: 150_000 } as const;
const sweepMs = 10_000;
/** A client that keeps an old list for this long is reported to operators. */
const lagMsMax = 25_000;
/** A client that is refused again and again for this long is reported too. It is forgotten when it has missed three attempts. */
const refusedMs = { min: 10_000, pause: 15_000, pauseMax: 600_000 } as const;
const refusedMax = 100;
/** For each instance and state in the record for drains. */
const namesMax = 3;
const problemsMax = 10;

export interface DirectClientsOptions extends TaskEnvironment {
  readonly resolver: Resolver;
  readonly reporter: Reporter;
  readonly values: { readonly dataDir: string };
  /** Those of the host names that are known now. */
  readonly addresses: () => object | undefined;
  /** From now on, drains must wait for this process. */
  readonly onFirst: () => void;
  readonly onProblems: (problems: readonly string[]) => void;
}

interface AbsentClient extends Omit<SavedClient, 'services'> {
  /** By the label of each service that it has not asked for again: what ends our subscription. */
  readonly services: Map<string, () => void>;
}

interface RefusedClient {
  readonly name: string;
  readonly firstMs: number;
  readonly lastMs: number;
  readonly endMs: number;
  readonly reason: string;
}

export class DirectClients {
  /** Those of host names in the last process. */
  savedAddresses = new Map<string, readonly string[]>();
  readonly #options: DirectClientsOptions;
  readonly #clients = new Set<DirectClient>();
  /** By id. */
  readonly #absent = new Map<string, AbsentClient>();
  /** By id. */
  readonly #refused = new Map<string, RefusedClient>();
  readonly #timers: Timer[] = [];
  #sweeps: Timer | undefined;
  #saved: SavedClients | undefined;
  #hasBegun = false;
  #isClosed = false;

  constructor(options: DirectClientsOptions) {
    this.#options = options;
  }

  /** Reads the clients of the last process. Resolves with the key of the record that it has left for drains. */
  async recall(store: ClientStore): Promise<string | undefined> {
    const { clock, reporter, resolver, values } = this.#options;
    if (values.dataDir === '') return undefined;
    const addresses = (): object => this.#options.addresses() ?? Object.fromEntries(this.savedAddresses);
    this.#saved = new SavedClients({
      ...this.#options,
      ...store,
      ...values,
      ...reporter,
      addresses,
      clients: () => this.#list(),
    });
    const saved = await this.#saved.read();
    if (saved === undefined) return undefined;
    this.savedAddresses = new Map(Object.entries(saved.addresses));
    for (const { services, ...client } of saved.clients) {
      const followed = services.map((service) => [service, resolver.subscribe({ service }, () => {})] as const);
      this.#absent.set(client.id, { ...client, services: new Map(followed) });
    }
    const giveUp = (): void => {
      for (const { id, services } of this.#absent.values()) for (const each of services.keys()) this.#strike(id, each);
    };
    const awayMs = Math.max(0, clock.wallMs() - saved.savedMs);
    this.#timers.push(clock.after(Math.min(returnMs.max, returnMs.min + awayMs), giveUp));
    return saved.readerKey;
  }

  /** Call this when all roles have started. */
  start(): void {
    if (this.#absent.size > 0) this.#begin();
  }

  add(facts: ClientFacts): DirectClient {
    const client = new DirectClient(facts);
    if (this.#isClosed) return client;
    this.#begin();
    this.#clients.add(client);
    return client;
  }

  /** The client has ended. After `close`, it only looks so. */
  remove(client: DirectClient): void {
    if (!this.#isClosed && this.#clients.delete(client)) this.#saved?.changed();
  }

  addressesChanged(): void {
    if (!this.#isClosed && this.#clients.size > 0) this.#saved?.changed();
  }

  /** A request of this client has failed, so it keeps its old lists, or has none. `id` tells namesakes apart. */
  refuse(name: string, reason: string, id: string = name): void {
    const [{ clock }, earlier] = [this.#options, this.#refused.get(id)];
    if (this.#isClosed || (earlier === undefined && this.#refused.size >= refusedMax)) return;
    const lastMs = clock.monotonicMs();
    const pauseMs = earlier ? Math.max(refusedMs.pause, 3 * (lastMs - earlier.lastMs)) : returnMs.max;
    const endMs = lastMs + Math.min(refusedMs.pauseMax, pauseMs);
    this.#refused.set(id, { name, firstMs: earlier?.firstMs ?? lastMs, lastMs, endMs, reason: reason.slice(0, 300) });
    this.#sweeps ??= clock.every(sweepMs, () => this.#sweep());
  }

  /** A request of the client with this id has been answered. */
  admit(id: string): void {
    this.#refused.delete(id);
  }

  /** The client asks for a name of this service. With `hasList`, it may have an older list with any of its instances. */
  hold(client: DirectClient, service: string, hasList: boolean): Holding {
    const holding = new Holding(labelOfService(this.#options.resolver.serviceOf(service)));
    if (hasList) holding.offer(listOf(this.#instancesOf(holding.service)));
    client.holdings.add(holding);
    this.#strike(client.facts.id, holding.service);
    return holding;
  }

  /** The client is sent this list. An alias may lead to another service than before. */
  offer(holding: Holding, service: string, list: InstanceList): void {
    const label = labelOfService(this.#options.resolver.serviceOf(service));
    if (label !== holding.service && !this.#isClosed) this.#saved?.changed();
    holding.service = label;
    if (holding.current !== list) holding.offer(list);
  }

  /** What the clients may still have at instances that are draining, or no longer registered. */
  openTraffic(): OpenTraffic[] {
    const { clock, resolver } = this.#options;
    const rows = new Map<
      string,
      Pick<Doubt, 'instance' | 'state'> & { calls: number; connections: number; names: string[] }
    >();
    const statuses = new Map<Instance, InstanceStatus | 'gone'>();
    const statusOf = (instance: Instance) =>
      statuses.getOrInsertComputed(instance, () => resolver.present(instance)?.status ?? 'gone');
    const note = (name: string, { calls = 1, connections = 0, instance, state }: Doubt): void => {
      if (statusOf(instance) !== 'draining' && statusOf(instance) !== 'gone') return;
      const row = rows.getOrInsertComputed(`${state} ${reportedKey(instance)}`, () => ({
        instance,
        state,
        calls: 0,
        connections: 0,
        names: [],
      }));
      row.calls += state === 'unreported' ? 0 : calls;
      row.connections += connections;
      row.names.push(name);
    };
    const nowMs = clock.monotonicMs();
    for (const client of this.#clients) {
      const name = client.facts.name + (client.isSilent ? ' (stopped asking)' : '');
      for (const doubt of client.doubts(nowMs, (it) => statusOf(it) !== 'gone').values()) note(name, doubt);
    }
    for (const { name, services } of this.#absent.values()) {
      const instances = [...services.keys()].flatMap((service) => this.#instancesOf(service));
      for (const instance of instances) note(`${name} (not reconnected)`, { instance, state: 'unconfirmed' });
    }
    return Array.from(
      rows.values(),
      ({ calls, connections, instance: { datacenter, id, service, slot }, names, state }) => {
        const direct = { id, state, clients: names.length, names: names.slice(0, namesMax) };
        return { service, slot, datacenter, requests: calls, connections, direct };
      },
    );
  }

  /** The clients outlive this process, so drains must go on waiting. */
  isHandingOver(): boolean {
    return this.#clients.size + this.#absent.size > 0;
  }

  /** `left` resolves with the key of the record that stays in the cluster. */
  async close(left: Promise<string | undefined>): Promise<void> {
    this.#isClosed = true;
    for (const timer of [...this.#timers, this.#sweeps]) timer?.cancel();
    // The streams of the clients end while the process stops.
    const clients = this.#list();
    const readerKey = await left;
    if (this.#hasBegun) await this.#saved?.close({ clients, readerKey });
  }

  #begin(): void {
    if (this.#hasBegun) return;
    this.#hasBegun = true;
    this.#sweeps ??= this.#options.clock.every(sweepMs, () => this.#sweep());
    this.#options.onFirst();
  }

  #sweep(): void {
    // Counting also makes the clients forget the instances that they are done with.
    this.openTraffic();
    const nowMs = this.#options.clock.monotonicMs();
    const problems = [...this.#clients].flatMap(({ facts, holdings, isSilent }) =>
      [...holdings]
        .filter((holding) => !isSilent && holding.lagMs(nowMs) >= lagMsMax)
        .map(({ service }) => `${clientProblemStart}${facts.name} has not accepted the last changes of ${service}`),
    );
    for (const [id, { endMs, firstMs, lastMs, name, reason }] of this.#refused) {
      if (nowMs > endMs) this.#refused.delete(id);
      else if (lastMs - firstMs >= refusedMs.min) problems.push(`${clientProblemStart}${name} is refused: ${reason}`);
    }
    this.#options.onProblems(problems.slice(0, problemsMax));
  }

  #strike(id: string, service: string): void {
    const services = this.#absent.get(id)?.services;
    services?.get(service)?.();
    services?.delete(service);
    if (services?.size === 0) this.#absent.delete(id);
    if (!this.#isClosed) this.#saved?.changed();
  }

  #list(): SavedClient[] {
    const present = Array.from(this.#clients, ({ facts: { id, name }, holdings }) => {
      return { id, name, services: [...new Set([...holdings].flatMap((it) => (it.isReleased ? [] : it.service)))] };
    });
    const absent = Array.from(this.#absent.values(), (it) => ({ ...it, services: [...it.services.keys()] }));
    return [...present, ...absent].filter(({ services }) => services.length > 0);
  }

  /** In all datacenters that are in use. */
  #instancesOf(label: string): Instance[] {
    const { remotes, status } = this.#options.resolver;
    const members = [status, ...remotes.values()].flatMap(({ catalog }) => [
      ...(catalog.service(label)?.whole().members() ?? []),
    ]);
    return members.map(({ instance }) => instance);
  }
}
