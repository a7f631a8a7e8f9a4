// One host of the fleet: the product's cluster client, registrar and registry, put together as in
// start-roles.ts, without listeners, checks and a data directory. It notes when each change of a
// service that it uses reaches its catalog.

import { connect } from 'node:net';
import { instanceRecord, type KeyedRecord, nodeRecord } from '../../agent/sync/desired-records.ts';
import { Registrar } from '../../agent/sync/registrar.ts';
import type { Dial } from '../../common/client/dial.ts';
import { createRoleClient } from '../../common/client/role-client.ts';
import { clientOptions } from '../../common/config/client-options.ts';
import { defaultValues } from '../../common/config/load-options.ts';
import type { Logger } from '../../common/log.ts';
import { realClock } from '../../common/runtime/real-clock.ts';
import { systemRandom } from '../../common/runtime/system-random.ts';
import { createGrpcClient } from '../../common/wire/grpc/client.ts';
import { registryDefaults } from '../../registry/catalog/registry-options.ts';
import { HostRegistry } from '../../registry/host-registry.ts';
import { withFormatGuard } from '../../registry/model/format-guard.ts';
import { answerText, type FleetLayout, serviceName } from './fleet-layout.ts';
import { machineMs } from './watch-orders.ts';

/** The agent's default. */
export const leaseTtlSeconds = 15;
const address = '127.0.0.1';

export interface HostSettings {
  readonly endpoints: readonly string[];
  /** The port of every instance. The keeper probes it if leases expire. */
  readonly port: number;
  /** Whether the host is a candidate for the keeper. */
  readonly campaigns: boolean;
}

/** An instance is registered in version 0. Odd versions are critical, even ones are passing. */
export interface Change {
  readonly instance: number;
  readonly version: number;
}

export interface Arrival extends Change {
  /** On the machine's monotonic clock. */
  readonly atMs: number;
}

export interface FleetHostOptions extends HostSettings {
  readonly host: number;
  readonly layout: FleetLayout;
  readonly log: Logger;
  readonly onArrival: (arrival: Arrival) => void;
}

export class FleetHost {
  /** When the cluster first had all its records. */
  registeredAtMs: number | undefined;
  /** When it could first answer for all its services, from what was registered by then. */
  answersAtMs: number | undefined;
  /** When its answers first had all instances of its services. */
  completeAtMs: number | undefined;
  readonly #options: FleetHostOptions;
  readonly #node: string;
  readonly #registrar: Registrar;
  readonly #registry: HostRegistry;
  readonly #used: readonly { readonly name: string; readonly size: number; seenRevision: number }[];
  /** The newest version that has arrived, by instance; absent for version 0. */
  readonly #versions = new Map<number, number>();

  /** Starts at once. */
  constructor(options: FleetHostOptions) {
    const { campaigns, endpoints, host, layout, log } = options;
    const node = `host-${host}`;
    this.#options = options;
    this.#node = node;
    this.#used = layout
      .usedBy(host)
      .map((service) => ({ name: serviceName(service), size: layout.instancesOf(service).length, seenRevision: 0 }));
    const environment = { clock: realClock, random: systemRandom, log };
    const followServices = this.#used.map(({ name }) => name);
    const defaults = { ...defaultValues(clientOptions), ...registryDefaults };
    const values = { ...defaults, endpoints, follow: 'used', followServices } as const;
    const service = withFormatGuard(createRoleClient(values, environment, { dial: dialFrom(host) }), environment);

    const holder = { node, name: 'agent', dropExpired: false };
    this.#registrar = new Registrar({ ...environment, service, leaseTtlSeconds, holder });
    const instances = layout.instancesOn(host).map((instance) => this.#record({ instance, version: 0 }));
    this.#registrar.setDesired(new Map([nodeRecord(node, address), ...instances].map((r) => [r.key, r.record])));
    void this.#registrar.idle().then(() => {
      this.registeredAtMs = machineMs();
    });

    this.#registry = new HostRegistry({ ...environment, service, values, name: `host on ${node}` });
    this.#registry.onChange(() => this.#look());
    this.#registry.answer({});
    if (campaigns) this.#registry.campaign();
  }

  get leasesLost(): number {
    return this.#registrar.counters.leasesLost;
  }

  get isConnected(): boolean {
    return this.#registrar.leaseId !== undefined && this.#registry.home.freshness === 'live';
  }

  change(change: Change): void {
    const { key, record } = this.#record(change);
    this.#registrar.change(new Map([[key, record]]));
  }

  /** Describes its first answer that is not the expected one; undefined if all are right. */
  wrongAnswer(expected: Readonly<Record<string, string>>): string | undefined {
    const feed = this.#registry.home;
    const { catalog } = feed;
    if (feed.freshness !== 'live') return `${this.#node} is ${feed.freshness}: ${feed.problem}`;
    for (const { name } of this.#used) {
      if (feed.obstacleTo({ service: name }) !== undefined) return `${this.#node} cannot answer for ${name}`;
      const serving = catalog.service(name)?.whole().serving ?? [];
      const answer = answerText(serving.map(({ instance: { slot }, modRevision }) => ({ slot, modRevision })));
      if (answer !== expected[name]) return `${this.#node} has [${answer}] for ${name}, not [${expected[name]}]`;
    }
    return undefined;
  }

  #look(): void {
    const feed = this.#registry.home;
    const { catalog } = feed;
    const atMs = machineMs();
    if (feed.freshness === 'live') this.answersAtMs ??= atMs;
    let isComplete = feed.freshness === 'live';
    for (const used of this.#used) {
      const entry = catalog.service(used.name);
      isComplete &&= entry?.size === used.size;
      if (entry === undefined || entry.revision === used.seenRevision) continue;
      used.seenRevision = entry.revision;
      for (const { instance } of entry.whole().members()) {
        const version = Number(instance.meta.version);
        if (version > 0) this.#arrived({ instance: Number(instance.id), version, atMs });
      }
    }
    if (isComplete) this.completeAtMs ??= atMs;
  }

  /** A registrar that lags writes only the newest version, which then counts for the older ones. */
  #arrived({ instance, version, atMs }: Arrival): void {
    for (let next = (this.#versions.get(instance) ?? 0) + 1; next <= version; next++) {
      this.#versions.set(instance, next);
      this.#options.onArrival({ instance, version: next, atMs });
    }
  }

  #record({ instance, version }: Change): KeyedRecord {
    const { layout, port } = this.#options;
    const since = Date.now();
    const status = version % 2 === 0 ? 'passing' : 'critical';
    return instanceRecord({
      definition: {
        service: serviceName(layout.serviceOf(instance)),
        id: String(instance),
        address: '',
        port,
        protocol: 'http',
        tags: ['production'],
        meta: { version: String(version) },
        weight: 1,
        warningWeight: 1,
        priority: 0,
        checks: [],
      },
      address,
      checks: [{ id: 'http', name: 'health', type: 'http', status, since, summary: `GET /health: ${status}` }],
      node: this.#node,
      since,
    });
  }
}

/**
 * Connects from a loopback address of the host's own, because a member limits the connections of
 * one address. The times are the client's defaults.
 */
function dialFrom(host: number): Dial {
  const localAddress = `127.1.${Math.floor(host / 250)}.${1 + (host % 250)}`;
  const times = { connectTimeoutMs: 2_000, keepAliveMs: 10_000, keepAliveTimeoutMs: 5_000 };
  return ({ port, authority }) =>
    createGrpcClient({
      ...times,
      authority,
      clock: realClock,
      connect: () => connect({ host: address, port, localAddress, noDelay: true }),
    });
}
