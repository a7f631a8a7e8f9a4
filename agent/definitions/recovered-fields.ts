// Turns the record of an instance back into a definition, for an agent that has lost its own. The
// record does not say what the checks did, so the service gets one that shows whether it still
// runs: of its port, or if it has none, one that ends after a lease time. That is how long the
// registry would have returned it without the agent. A process that has died meanwhile must not
// stay in the answers. Reports to TTL checks are still accepted. Clients that register again bring
// everything back.

import { isMapping } from '../../common/runtime/parsed-values.ts';
import { formatDuration } from '../../common/runtime/units.ts';
import { fixedTags } from '../../registry/records/instances/checked-tags.ts';
import { givenNameOf, type Instance, type InstanceCheck } from '../../registry/records/instances/instance.ts';
import { givenAddressOf } from '../../registry/records/instances/instance-value.ts';
import { maintenanceType, worstStatus } from '../checks/check-status.ts';
import { portsAsFields } from './read-ports.ts';
import type { DefinitionFields } from './service-definition.ts';

/** Marks such a definition. Other versions of the agent ignore it. */
const mark = 'recovered';
const ofApi = 'registration';
/** Marks one in which `tcp` was named. Agents up to 0.4.0 have saved the default too. */
const tcpMark = 'names_tcp';
/** A process that is gone must not stay in the registry because of a damaged disk. */
const deregisterAfter = '1h';

/** The interval of the lost check is unknown, and may have been far below the default. */
const portInterval = '2s';

export interface Evidence {
  /** That of the last agent's lease is not known, so that of this one. */
  readonly leaseTtlMs: number;
  /** Ports of this host that receive datagrams. Consul's clients do not say which ones do. */
  readonly udpPorts: ReadonlySet<number>;
  /** Wall-clock time, for the age of a hold. */
  readonly nowMs: number;
}

/** In the format of a definition file. */
export function recoveredFields(instance: Instance, { leaseTtlMs, nowMs, udpPorts }: Evidence): DefinitionFields {
  const { checks, enableTagOverride, id, meta, onHostAddress, port, priority, protocol } = instance;
  const own = checks.filter(({ ofNode, type }) => !ofNode && type !== maintenanceType);
  const leaseTtl = formatDuration(leaseTtlMs);
  const isReported = ({ type }: InstanceCheck): boolean => type === 'ttl';
  // A hold begins one lease time after the agent was last heard.
  const silentMs = instance.hold === undefined ? 0 : Math.max(0, nowMs - instance.hold.sinceMs) + leaseTtlMs;
  const reported = own.filter(isReported).map(({ name, status, ttlMs = leaseTtlMs, ...check }) => ({
    id: check.id,
    name: name ?? check.id,
    status: silentMs > ttlMs ? 'critical' : status,
    ttl: formatDuration(ttlMs),
  }));
  const isUdp = protocol === 'udp' || (onHostAddress === true && udpPorts.has(port));
  const last = {
    id: checkIdOf(id),
    notes: 'the agent has lost the definition of this service; register it again',
    status: worstStatus(own.filter((check) => !isReported(check)).map(({ status }) => status)),
    deregister_critical_after: deregisterAfter,
  };
  const portCheck = {
    ...last,
    name: 'Port',
    [isUdp ? 'udp' : 'tcp']: `:${port}`,
    interval: portInterval,
    grace: leaseTtl,
  };
  const deadline = { ...last, name: 'Registered again', ttl: leaseTtl };
  return {
    [mark]: true,
    service: givenNameOf(instance),
    id,
    ...(onHostAddress ? {} : { address: givenAddressOf(instance) }),
    ...(port === 0 ? {} : { port }),
    ...portsAsFields(instance),
    ...([instance, ...(instance.ports ?? [])].some(({ namesTcp }) => namesTcp) ? { [tcpMark]: true } : {}),
    tags: fixedTags(instance),
    meta,
    weight: instance.weight,
    warning_weight: instance.warningWeight ?? 1,
    priority,
    ...(instance.taggedAddresses === undefined ? {} : { tagged_addresses: instance.taggedAddresses }),
    ...(instance.zone === undefined ? {} : { zone: instance.zone }),
    ...(instance.region === undefined ? {} : { region: instance.region }),
    ...(enableTagOverride ? { enable_tag_override: true } : {}),
    ...(instance.dropExpired ? { drop_expired: true } : {}),
    checks: [...reported, ...(port !== 0 ? [portCheck] : reported.length === 0 ? [deadline] : [])],
  };
}

export function isRecovered(fields: DefinitionFields): boolean {
  return fields[mark] === true || fields[mark] === ofApi;
}

/** Whether a protocol `tcp` in these fields is only the default. */
export function hasDefaultTcp(fields: DefinitionFields): boolean {
  return isRecovered(fields) && fields[tcpMark] !== true;
}

/** Whether the record that it was made from may have been that of a file or a container. */
export function isGuess(fields: DefinitionFields): boolean {
  return fields[mark] === true;
}

/** The same for an id that is known to have been registered through the API. */
export function asRegistered(fields: DefinitionFields): DefinitionFields {
  return { ...fields, [mark]: ofApi };
}

/**
 * The same for a later agent. The statuses were those of the recovery, so checks that start from
 * scratch must not begin with them.
 */
export function withoutRecoveredStatus(fields: DefinitionFields): DefinitionFields {
  if (!isRecovered(fields) || !Array.isArray(fields.checks)) return fields;
  const unproven = (check: unknown): unknown => (isMapping(check) ? { ...check, status: 'critical' } : check);
  return { ...fields, checks: fields.checks.map(unproven) };
}

/** The same without the check that this file has added, for a client that registers it again. */
export function withoutRecoveredCheck(fields: DefinitionFields): DefinitionFields {
  if (!isRecovered(fields) || !Array.isArray(fields.checks)) return fields;
  const id = checkIdOf(String(fields.id));
  return { ...fields, checks: fields.checks.filter((check: unknown) => !isMapping(check) || check.id !== id) };
}

/** Consul's clients expect the ids of checks to be unique on their node. */
function checkIdOf(serviceId: string): string {
  return `recovered:${serviceId}`.slice(0, 255);
}
