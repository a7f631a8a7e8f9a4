// One instance of a service in its common form: its fields, its limits, its stored form, and
// whether discovery may return it. instance-value.ts parses stored values; key-layout.ts maps keys
// to instances.

import { formatHostPort } from '../../../common/config/host-port.ts';
import { type ConsulDetails, consulDetails } from './consul-details.ts';
import { type HoldTerms, holdTerms } from './hold-terms.ts';
import { type Locality, locality } from './locality.ts';
import { type NamedPorts, namedPorts } from './named-ports.ts';

export interface TagCheck extends InstanceCheck {
  readonly tag: string;
}

export const checkStatuses = ['passing', 'warning', 'critical'] as const;
export type CheckStatus = (typeof checkStatuses)[number];

/** `draining`: still running but about to leave, so it should get no new work. */
export const instanceStatuses = [...checkStatuses, 'draining'] as const;
export type InstanceStatus = (typeof instanceStatuses)[number];

export interface InstanceCheck {
  readonly id: string;
  readonly status: CheckStatus;
  /** The latest output of the check, truncated to `checkOutputCharsMax`. */
  readonly output: string;
  /** A name for users; records of version 0.1 have none. */
  readonly name?: string;
  /** What it does: `http`, `tcp`, `ttl`. */
  readonly type?: string;
  /** When it got its present status, in ms since the Unix epoch; absent if unknown. */
  readonly since?: number;
  /** Free text from its definition. */
  readonly notes?: string;
  /** The time between two probes, and their timeout, as Consul's clients see them. */
  readonly interval?: string;
  readonly timeout?: string;
  /** Within this time, the process must report to it again. */
  readonly ttlMs?: number;
  /** What a program without an agent should probe (Consul's ESM): the client's own object. */
  readonly definition?: Readonly<Record<string, unknown>>;
  /** It checks the node, and counts for every instance there. */
  readonly ofNode?: true;
}

export interface Instance extends ConsulDetails, HoldTerms, Locality, NamedPorts {
  readonly service: string;
  /** Unique on its node, as in Consul: two hosts may use the same id. */
  readonly id: string;
  /**
   * The last part of its key, unique within the service (`instance-slot.ts`). Equals `id` unless a
   * separate slot was generated.
   */
  readonly slot: string;
  /** IPv4 or IPv6 address without brackets, or a host name without a trailing dot. */
  readonly address: string;
  /** 1 to 65535, or 0 if it has an address but does not listen. */
  readonly port: number;
  /** Lower case: `tcp`, `udp`, or an application protocol such as `http`, which counts as TCP. */
  readonly protocol: string;
  /** Its registration names `tcp`, which is otherwise only the default, and gives way to the service's rule. */
  readonly namesTcp?: true;
  /** See `HttpPorts`. */
  readonly httpPorts?: readonly number[];
  readonly tags: readonly string[];
  readonly meta: Readonly<Record<string, string>>;
  /** RFC 2782 weight, 0 to 65535: its share among instances of equal priority. */
  readonly weight: number;
  /** RFC 2782 priority, 0 to 65535: clients try lower values first. */
  readonly priority: number;
  readonly status: InstanceStatus;
  /**
   * When it got its present status, in ms since the Unix epoch on the clock of its host; absent if
   * unknown. It changes only together with `status`.
   */
  readonly since?: number;
  /** Name of the node on which it runs; empty if unknown. */
  readonly node: string;
  readonly checks: readonly InstanceCheck[];
  /** The checks that decide some of its `tags`. */
  readonly tagChecks?: readonly TagCheck[];
  /** What a sync has copied it from: `Kubernetes Service shop/web`. It can only be changed there. */
  readonly origin?: string;
  /** The node that it has in the system of its origin. `node` is that of the sync. */
  readonly sourceNode?: string;
  /** Its origin returns instances with a warning, so we do as well. */
  readonly servesWarning?: true;
  /** The kernel of its machine applies the intention of its service. */
  readonly isGuarded?: true;
  /** Why it is returned although its lease has expired. Never stored with it. */
  readonly hold?: Hold;
  /** It is draining because its whole node is. Never stored with it. */
  readonly isNodeDrained?: true;
  /** That node, if it is `sourceNode`. Never stored with it. */
  readonly drainedNode?: string;
  /** It is draining because Consul has the same process in maintenance. Never stored with it. */
  readonly isTwinInMaintenance?: true;
  /** It has a warning, and the policy of its service returns it. Never stored with it. */
  readonly isAdmitted?: true;
  /** It has a warning, and the policy returns it if no other instance serves. Never stored with it. */
  readonly isFallback?: true;
  /** The split of its service hides it from the name that was asked for. Never stored with it. */
  readonly isHidden?: true;
  /** Only if it is in another one (remote-reading.ts). Never stored with it. */
  readonly datacenter?: string;
  /** Where it is within that datacenter, if address and port are those for clients outside. */
  readonly lanPlace?: { readonly address: string; readonly port: number } & NamedPorts;
  /** Upper limit for DNS TTLs, from layouts that have one (SkyDNS). */
  readonly ttlSeconds?: number;
}

/**
 * An instance that stays in the answers although its lease has expired. Times are wall-clock ms.
 */
export interface Hold {
  readonly sinceMs: number;
  readonly untilMs: number;
  /** What shows that it still runs: `its port answers`. */
  readonly reason: string;
}

export const instanceBytesMax = 64 * 1024;
export const nameCharsMax = 255;
/** The notes of a check. */
export const notesCharsMax = 1024;
export const tagsMax = 128;
/** Traefik's and fabio's users write whole routing rules. */
export const tagCharsMax = 2048;
export const metaPairsMax = 64;
export const metaKeyCharsMax = 128;
export const metaValueCharsMax = 1024;
export const checksMax = 64;
export const checkOutputCharsMax = 4096;

/** Whether the instance may get new work. */
export function isServing(instance: Instance): boolean {
  const { isAdmitted, isHidden, servesWarning, status } = instance;
  if (isHidden) return false;
  return status === 'passing' || isAdmitted === true || (status === 'warning' && servesWarning === true);
}

/** `10.0.0.5:8080`, or only the address if it does not listen. */
export function placeText({ address, port }: Pick<Instance, 'address' | 'port'>): string {
  return port === 0 ? address : formatHostPort({ host: address, port });
}

/** Its share of the clients. As in Consul, an instance with a warning has a weight of its own. */
export function weightOf({ status, warningWeight = 1, weight }: Instance): number {
  return status === 'warning' && weight > 0 ? warningWeight : weight;
}

/** Whether its status is a warning only because of checks of its node, such as that of a disk. */
export function hasOnlyNodeWarnings({ checks, status }: Pick<Instance, 'checks' | 'status'>): boolean {
  if (status !== 'warning') return false;
  const failing = checks.filter((check) => check.status !== 'passing');
  return failing.length > 0 && failing.every(({ ofNode }) => ofNode);
}

/**
 * The stored form: JSON with the fields in a fixed order, so that equal instances have equal
 * values. Version 0.1 refuses a record whose `id` differs from its key, so such an id is stored as
 * `localId`, which 0.1 ignores.
 */
export function formatInstance(instance: Instance): string {
  const { service, id, slot, address, port, protocol, tags, meta, weight, priority, status, since, node, checks } =
    instance;
  return JSON.stringify({
    service,
    id: slot,
    ...(id === slot ? {} : { localId: id }),
    address,
    port,
    protocol,
    tags,
    meta: Object.fromEntries(Object.entries(meta).sort(([a], [b]) => (a < b ? -1 : 1))),
    weight,
    priority,
    status,
    since,
    node,
    checks,
    ...consulDetails(instance),
    ...holdTerms(instance),
    ...locality(instance),
    ...namedPorts(instance),
    origin: instance.origin,
    sourceNode: instance.sourceNode,
    servesWarning: instance.servesWarning,
    namesTcp: instance.namesTcp,
    httpPorts: instance.httpPorts,
    isGuarded: instance.isGuarded,
    tagChecks: instance.tagChecks,
  });
}

type Names = Pick<Instance, 'service' | 'givenName'>;

/**
 * The two names of a service. Consul's clients may use a slash, which a key cannot have, so the catalog has `team/db`
 * as `team-db`. ACL rules are about the name that was given, which the record therefore keeps. The fields of an
 * instance that is registered with this name.
 */
export function serviceNames(givenName: string): Names {
  const service = givenName.replaceAll('/', '-');
  return service === givenName ? { service } : { service, givenName };
}

/** The right to write a record goes by its key, so a record cannot claim the name of another service. */
export function givenNameOf({ givenName, service }: Names): string {
  return givenName !== undefined && serviceNames(givenName).service === service ? givenName : service;
}
