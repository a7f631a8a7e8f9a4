// A zone over a registry given as keys and values, and a responder on it: DNS without a cluster or
// sockets.

import { addressOctets } from '../../../common/host/address-octets.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import { KeyValue } from '../../../common/wire/api/generated/messages.ts';
import type { Forwarder } from '../../../dns/recursion/forwarder.ts';
import { type Client, Responder, type Transport } from '../../../dns/respond/responder.ts';
import { createStats, type DnsStats } from '../../../dns/stats.ts';
import { type BootstrapMember, BootstrapNames } from '../../../dns/zone/bootstrap.ts';
import type { ZoneView } from '../../../dns/zone/resolver.ts';
import type { AddressSource } from '../../../dns/zone/virtual-lookup.ts';
import { createZone, type Zone } from '../../../dns/zone/zone.ts';
import { Catalog } from '../../../registry/catalog/catalog.ts';
import type { Freshness } from '../../../registry/catalog/source.ts';
import { type KeyLayout, rollcallLayout } from '../../../registry/records/layouts/key-layout.ts';
import type { Resolver } from '../../../registry/resolve/resolver.ts';
import { fixedResolver } from '../../harness/fixed-resolver.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';
import { buildQuery, type QueryOptions } from './build-query.ts';
import { type DecodedMessage, decodeMessage } from './decode-message.ts';

/** Values by key; objects are put as JSON, strings as they are. */
export type Registry = Readonly<Record<string, string | object>>;

export function keyValues(registry: Registry): KeyValue[] {
  return Object.entries(registry).map(([key, value], index) =>
    KeyValue.create({
      key: Buffer.from(key),
      value: Buffer.from(typeof value === 'string' ? value : JSON.stringify(value)),
      modRevision: index + 2,
    }),
  );
}

export interface TestZoneOptions {
  readonly registry?: Registry;
  readonly revision?: number;
  readonly layout?: KeyLayout;
  readonly members?: readonly BootstrapMember[];
  readonly udpOctetsMax?: number;
  readonly seed?: number;
  /** Results of earlier look-ups; other hosts are unknown. */
  readonly hosts?: Readonly<Record<string, readonly string[]>>;
  readonly isOnDnsPort?: boolean;
  /** Domains besides `rollcall.internal`. */
  readonly otherDomains?: readonly string[];
  readonly clock?: Clock;
  readonly host?: string;
  readonly forwarder?: Forwarder;
  /** See `fixedResolver`. */
  readonly wait?: () => Promise<boolean>;
  readonly cacheBounds?: { readonly entriesMax: number; readonly octetsMax: number };
}

export class TestZone {
  readonly zone: Zone;
  readonly layout: KeyLayout;
  readonly catalog: Catalog;
  readonly resolver: Resolver;
  readonly bootstrap: BootstrapNames;
  readonly stats: DnsStats = createStats();
  readonly responder: Responder;
  freshness: Freshness = 'live';
  virtual: AddressSource | undefined;
  rights: ZoneView['rights'];

  readonly hosts: { version: number; octets(host: string): readonly Buffer[] | undefined };

  constructor(options: TestZoneOptions = {}) {
    this.zone = createZone({
      domain: 'rollcall.internal',
      otherDomains: options.otherDomains ?? [],
      datacenter: 'dc1',
      ttlSeconds: 5,
      negativeTtlSeconds: 1,
      nameServerAddresses: ['192.0.2.53'],
      isOnDnsPort: options.isOnDnsPort ?? false,
    });
    const known = options.hosts ?? {};
    this.hosts = { version: 0, octets: (host) => known[host]?.map((address) => addressOctets(address)!) };
    this.layout = options.layout ?? rollcallLayout();
    this.catalog = new Catalog([this.layout]);
    this.resolver = fixedResolver(this.catalog, () => this.freshness, options.wait);
    this.bootstrap = new BootstrapNames(options.members ?? []);
    if (options.registry !== undefined) this.load(options.registry, options.revision);
    this.responder = new Responder({
      view: this,
      clock: options.clock ?? new SimulatedClock(),
      random: seededRandom(options.seed ?? 1),
      stats: this.stats,
      udpOctetsMax: options.udpOctetsMax ?? 1232,
      isLocal: (address) => address.startsWith('127.'),
      host: options.host ?? '',
      forwarder: options.forwarder,
      ...(options.cacheBounds === undefined ? {} : { cacheBounds: options.cacheBounds }),
    });
  }

  load(registry: Registry, revision = 100): void {
    this.catalog.load(this.layout, keyValues(registry), revision);
  }

  put(key: string, value: string | object, revision = this.catalog.revision + 1): void {
    const kv = { ...keyValues({ [key]: value })[0]!, modRevision: revision };
    this.catalog.apply(this.layout, [{ type: 0, kv, prevKv: undefined }], revision);
  }

  delete(key: string, revision = this.catalog.revision + 1): void {
    const kv = KeyValue.create({ key: Buffer.from(key), modRevision: revision });
    this.catalog.apply(this.layout, [{ type: 1, kv, prevKv: undefined }], revision);
  }

  /** The response from the registry, without delay. */
  respond(packet: Buffer, client: Client): Buffer | undefined {
    const response = this.responder.respond(packet, client);
    if (response instanceof Promise) throw new Error('the response takes time');
    return response;
  }

  /** Adds the domain to the name unless it ends in a dot. */
  ask(
    name: string,
    type: string | number = 'A',
    options: QueryOptions & { transport?: Transport; from?: string } = {},
  ): DecodedMessage {
    const full = name.endsWith('.') ? name : name === '' ? 'rollcall.internal' : `${name}.rollcall.internal`;
    const response = this.respond(buildQuery(full, { ...options, type }), {
      transport: options.transport ?? 'udp',
      address: options.from ?? '192.0.2.1',
    });
    if (response === undefined) throw new Error('no response');
    return decodeMessage(response);
  }
}

/** A registry of `count` instances of `service`: `<service>-1` at 10.0.0.1:8001 and so on. */
export function manyInstances(service: string, count: number, fields: object = {}): Registry {
  return Object.fromEntries(
    Array.from({ length: count }, (_, index) => {
      const number = index + 1;
      const address = `10.${number >> 16}.${(number >> 8) & 255}.${number & 255}`;
      return [
        `/rollcall/services/${service}/${service}-${number}`,
        { address, port: 8000 + (number % 50_000), ...fields },
      ] as const;
    }),
  );
}
