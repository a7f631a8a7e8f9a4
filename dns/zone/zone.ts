// The constant properties of a zone: its domain, TTLs and name server, the records at its apex,
// and the fixed names below it, so that the resolver and the tests use the same definitions.

import { isWithin, type Name, nameFromText, nameOf } from '../wire/name.ts';
import { RecordType } from '../wire/protocol.ts';
import type { ResourceRecord } from '../wire/record.ts';

export interface ZoneOptions {
  /** `rollcall.internal`. */
  readonly domain: string;
  /** Domains in which the same names exist. */
  readonly otherDomains?: readonly string[];
  /** A label that may follow the kind of a name, as in Consul: `web.service.dc1.<domain>`. */
  readonly datacenter: string;
  readonly ttlSeconds: number;
  readonly negativeTtlSeconds: number;
  /** Addresses of this responder, for `ns.<domain>`; may be empty. */
  readonly nameServerAddresses: readonly string[];
  /** Whether we listen on port 53, the only port that NS records support. */
  readonly isOnDnsPort: boolean;
}

export interface Zone extends Omit<ZoneOptions, 'otherDomains'> {
  /** The zones of all domains, this one included. They differ only in their names. */
  readonly all: readonly Zone[];
  /** Without --advertise, the role replaces them as the addresses of the machine change. */
  nameServerAddresses: readonly string[];
  readonly apex: Name;
  /** `service.<domain>` */
  readonly services: Name;
  /** `instance.<domain>` */
  readonly instances: Name;
  readonly nameServer: Name;
  readonly mailbox: Name;
}

/**
 * The longest domain that leaves room for the longest name below it:
 * `_tag._sub._service._tcp.service`, 64 + 5 + 64 + 5 + 8 of 254 octets.
 */
export const domainOctetsMax = 100;

// Zone transfers are not supported; these are the usual values for secondaries (RFC 1912 section
// 2.2).
const refreshSeconds = 3600;
const retrySeconds = 600;
const expireSeconds = 86_400;

/** The zone of `domain`. Its `all` leads to those of the other domains. */
export function createZone({ otherDomains = [], ...options }: ZoneOptions): Zone {
  const all: Zone[] = [];
  for (const domain of [options.domain, ...otherDomains]) {
    const apex = nameFromText(domain);
    all.push({
      ...options,
      domain,
      all,
      apex,
      services: nameOf('service') + apex,
      instances: nameOf('instance') + apex,
      nameServer: nameOf('ns') + apex,
      mailbox: nameOf('hostmaster') + apex,
    });
  }
  return all[0]!;
}

/** The zone that `name` is in. One domain may be below another one, whose names it then hides. */
export function zoneOf({ all }: Zone, name: Name): Zone | undefined {
  let found: Zone | undefined;
  for (const zone of all) {
    if (isWithin(name, zone.apex) && zone.apex.length > (found?.apex.length ?? 0)) found = zone;
  }
  return found;
}

/**
 * The SOA record for `owner`: the domain, or any name below it. Operators may forward or delegate
 * only `service.<domain>`, or even a single service, and their resolvers then reject the SOA of the
 * whole domain. So every existing name counts as the top of a zone. The serial is the store's
 * revision (with RFC 1982 arithmetic, its overflow is harmless).
 */
export function soaRecord(zone: Zone, owner: Name, revision: number, ttl: number): ResourceRecord {
  return {
    name: owner,
    type: RecordType.SOA,
    ttl,
    data: {
      kind: 'soa',
      primary: zone.nameServer,
      mailbox: zone.mailbox,
      serial: revision % 2 ** 32,
      refresh: refreshSeconds,
      retry: retrySeconds,
      expire: expireSeconds,
      minimum: zone.negativeTtlSeconds,
    },
  };
}

/**
 * The SOA in AUTHORITY. Its TTL is that of negative answers: min(SOA TTL, MINIMUM), RFC 2308
 * section 5.
 */
export function negativeSoa(zone: Zone, owner: Name, revision: number): ResourceRecord {
  return soaRecord(zone, owner, revision, Math.min(zone.ttlSeconds, zone.negativeTtlSeconds));
}
