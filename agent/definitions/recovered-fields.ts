// Turns the record of an instance back into a definition, for an agent that has lost its own. The
// record does not say what the checks did, so the service gets one that shows whether it still
// runs: of its port, or if it has none, one that ends after a lease time. That is how long the
// registry would have returned it without the agent. A process that has died meanwhile must not
// stay in the answers. A lost check that did not pass keeps its status, because an open port does not
// show that it would pass now. Reports to TTL checks are still accepted. Clients that register again bring
// everything back.

import { isMapping } from '../../common/runtime/parsed-values.ts';
import { formatDuration } from '../../common/runtime/units.ts';
import { fixedTags } from '../../registry/records/instances/checked-tags.ts';
import { givenNameOf, type Instance, type InstanceCheck } from '../../registry/records/instances/instance.ts';
import { givenAddressOf } from '../../registry/records/instances/instance-value.ts';
import { absentAddressCheckId } from '../../registry/records/instances/verdict-advice.ts';
import { maintenanceType, worstStatus } from '../checks/check-status.ts';
import { usesTcp } from './port-check.ts';
import { portsAsFields } from './read-ports.ts';
import type { DefinitionFields } from './service-definition.ts';

/** Marks such a definition. Other versions of the agent ignore it. */
const mark = 'recovered';
const ofApi = 'registration';
/** Marks one in which `tcp` was named. */
export const tcpMark = 'names_tcp';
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
  /** The checks of the node that this agent has. */
  readonly nodeCheckIds?: ReadonlySet<string>;
}

/** In the format of a definition file. */
export function recoveredFields(
  instance: Instance,
  { leaseTtlMs, nodeCheckIds, nowMs, udpPorts }: Evidence,
): DefinitionFields {
  const { checks, enableTagOverride, id, meta, onHostAddress, port, priority, protocol } = instance;
  const isOfLostNode = (check: InstanceCheck): boolean =>
    check.ofNode === true && check.type !== maintenanceType && !nodeCheckIds?.has(check.id);
  const gone = checks.filter((check) => isOfService(check) || isOfLostNode(check));
  const leaseTtl = formatDuration(leaseTtlMs);
  const isReported = (check: InstanceCheck): boolean =>
    check.type === 'ttl' && !check.ofNode && check.id !== verdictIdOf(id);
  // A hold begins one lease time after the agent was last heard.
  const silentMs = instance.hold === undefined ? 0 : Math.max(0, nowMs - instance.hold.sinceMs) + leaseTtlMs;
  const reported = gone.filter(isReported).map(({ name, status, ttlMs = leaseTtlMs, ...check }) => ({
    id: check.id,
    name: name ?? check.id,
    status: silentMs > ttlMs ? 'critical' : status,
    ttl: formatDuration(ttlMs),
  }));
  const isUdp = !usesTcp(protocol) || (onHostAddress === true && udpPorts.has(port));
  const last = {
    id: checkIdOf(id),
    notes: 'the agent has lost the definition of this service; register it again',
    status: worstStatus(gone.filter((check) => !isReported(check)).map(({ status }) => status)),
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
  const verdict = { ...last, id: verdictIdOf(id), name: 'Last result', ttl: deregisterAfter };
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
    ...(instance.httpPorts === undefined ? {} : { http_ports: instance.httpPorts }),
    checks: [
      ...reported,
      ...(port !== 0 ? [portCheck] : reported.length === 0 ? [deadline] : []),
      ...(last.status === 'passing' ? [] : [verdict]),
    ],
  };
}

/** Whether the check comes from the definition of the service, and not from its node or its agent. */
export function isOfService({ id, ofNode, type }: InstanceCheck): boolean {
  return !ofNode && type !== maintenanceType && id !== absentAddressCheckId;
}

export function isRecovered(fields: DefinitionFields): boolean {
  return fields[mark] === true || fields[mark] === ofApi;
}

/** Whether this file has added the check in place of the lost ones. */
export function isRecoveredCheck(fields: DefinitionFields, { id }: { readonly id: string }): boolean {
  return id === checkIdOf(String(fields.id));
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

/** The same without the checks that this file has added, for a client that registers it again. */
export function withoutRecoveredCheck(fields: DefinitionFields): DefinitionFields {
  if (!isRecovered(fields) || !Array.isArray(fields.checks)) return fields;
  const ids: readonly unknown[] = [checkIdOf(String(fields.id)), verdictIdOf(String(fields.id))];
  return { ...fields, checks: fields.checks.filter((check: unknown) => !isMapping(check) || !ids.includes(check.id)) };
}

/** Consul's clients expect the ids of checks to be unique on their node. */
function checkIdOf(serviceId: string): string {
  return `recovered:${serviceId}`.slice(0, 255);
}

function verdictIdOf(serviceId: string): string {
  return `recovered-result:${serviceId}`.slice(0, 255);
}
