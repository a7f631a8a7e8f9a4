// The records that the cluster should have for this agent: one per instance and one for the node.
// Pure: definitions and check statuses in, keys and values out.

import { objectIn } from '../../common/runtime/json-in.ts';
import type { DesiredRecord, DesiredRecords } from '../../registry/publish/desired-record.ts';
import { passedTags } from '../../registry/records/instances/checked-tags.ts';
import { consulDetails } from '../../registry/records/instances/consul-details.ts';
import {
  formatInstance,
  type Instance,
  type InstanceCheck,
  instanceBytesMax,
  serviceNames,
} from '../../registry/records/instances/instance.ts';
import { inheritedLocality, type Locality, locality } from '../../registry/records/instances/locality.ts';
import { type HttpPorts, namedPorts } from '../../registry/records/instances/named-ports.ts';
import { instanceSlot } from '../../registry/records/layouts/instance-slot.ts';
import { instanceKey, nodeKey } from '../../registry/records/layouts/key-layout.ts';
import type { AclReport } from '../../registry/records/nodes/acl-report.ts';
import { formatNode, type NodeDetails } from '../../registry/records/nodes/node.ts';
import { worstStatus } from '../checks/check-status.ts';
import { holdChecksOf } from '../checks/hold-checks.ts';
import { checkedHttpPorts, isThisMachine } from '../checks/http-ports.ts';
import type { ServiceDefinition } from '../definitions/service-definition.ts';

export interface CheckReport
  extends Pick<InstanceCheck, 'id' | 'status' | 'notes' | 'interval' | 'timeout' | 'ttlMs' | 'ofNode'> {
  readonly name: string;
  readonly type: string;
  /** Wall-clock ms at which it got this status. */
  readonly since: number;
  /** A single line. */
  readonly summary: string;
}

export interface KeyedRecord {
  readonly key: string;
  readonly record: DesiredRecord;
}

export interface InstanceState {
  readonly definition: ServiceDefinition;
  /** The address of the service, or else of the host. */
  readonly address: string;
  readonly hostAddress?: string | undefined;
  readonly checks: readonly CheckReport[];
  readonly tagChecks?: readonly (CheckReport & { readonly tag: string })[];
  readonly node: string;
  /** Its process is about to stop, whatever its checks say. */
  readonly isDraining?: boolean;
  /** The keeper then cannot repeat its checks. */
  readonly isGuarded?: boolean;
  readonly ofNode?: Locality | undefined;
  /** Wall-clock ms at which the instance got its status. */
  readonly since: number;
}

/**
 * The record of one instance, with the status of its worst check. Consul's clients may use a slash
 * in the name of a service, which a key cannot have; DNS uses the same label either way.
 */
export function instanceRecord(state: InstanceState): KeyedRecord {
  const { definition, address, checks, isGuarded, node, ofNode = {}, since, tagChecks = [] } = state;
  const names = serviceNames(definition.service);
  const { id, port, protocol, tags, meta, weight, priority } = definition;
  const status = state.isDraining ? 'draining' : worstStatus(checks.map((check) => check.status));
  const slot = instanceSlot({ node, id, address, port });
  const instance: Instance = {
    ...names,
    id,
    slot,
    address,
    port,
    protocol,
    ...(definition.namesTcp ? { namesTcp: true } : {}),
    ...httpPortsOf(state),
    tags: [...tags, ...passedTags(tagChecks)],
    meta,
    weight,
    priority,
    status,
    since,
    node,
    checks: checks.map(storedCheck),
    ...(tagChecks.length > 0 && { tagChecks: tagChecks.map((it) => ({ ...storedCheck(it), tag: it.tag })) }),
    ...consulDetails(definition),
    ...namedPorts(definition),
    ...(definition.address === '' ? { onHostAddress: true } : {}),
    ...inheritedLocality({ ...locality(definition), onHostAddress: definition.address === '' }, ofNode),
    ...(definition.dropExpired
      ? { dropExpired: true }
      : { holdChecks: isGuarded ? [] : holdChecksOf(definition.checks, { address, port }) }),
    ...(isGuarded && { isGuarded }),
  };
  const whole = formatInstance(instance);
  const hasWording = [...checks, ...tagChecks].some(({ summary }) => summary !== '');
  const essence = hasWording ? formatInstance(withoutWordings(instance)) : whole;
  // Nobody could read a larger one, and the output of checks is what can be left out.
  const value = Buffer.byteLength(whole) > instanceBytesMax ? essence : whole;
  const shared = definition.enableTagOverride ? { isShared: true as const } : {};
  return { key: instanceKey(names.service, slot), record: { subject: `instance ${id}`, value, essence, ...shared } };
}

export function httpPortsOf(state: Pick<InstanceState, 'definition' | 'address' | 'hostAddress' | 'node'>): HttpPorts {
  const { address, definition, hostAddress, node } = state;
  const urls = definition.checks.flatMap(({ target }) => (target.kind === 'http' ? target.url : []));
  const isLocal = ['', hostAddress, node].includes(definition.address) || isThisMachine(address);
  return checkedHttpPorts({ ...definition, address, urls, localNode: isLocal ? node : undefined });
}

function storedCheck({ summary, ...check }: CheckReport): InstanceCheck {
  return { ...check, output: summary };
}

/**
 * The first output counts as a change, because an operator who looks up why an instance is critical
 * must find the reason.
 */
function withoutWording<Check extends InstanceCheck>(check: Check): Check {
  return { ...check, output: check.output === '' ? '' : '…' };
}

function withoutWordings(instance: Instance): Instance {
  const { checks, tagChecks } = instance;
  return {
    ...instance,
    checks: checks.map(withoutWording),
    ...(tagChecks && { tagChecks: tagChecks.map(withoutWording) }),
  };
}

/** Returns the records with a status that takes the instances out of the answers. */
export function drainingRecords(records: DesiredRecords, wallMs: number): DesiredRecords {
  const drained = (value: string): string => JSON.stringify({ ...objectIn(value), status: 'draining', since: wallMs });
  return new Map(
    [...records].map(([key, record]) => [
      key,
      { ...record, value: drained(record.value), essence: drained(record.essence) },
    ]),
  );
}

export interface NodeReport {
  /** The checks of the node itself. */
  readonly checks?: readonly CheckReport[];
  readonly problems?: readonly string[];
  readonly details?: NodeDetails | undefined;
  readonly acls?: AclReport | undefined;
}

export function nodeRecord(
  name: string,
  address: string,
  { acls, checks = [], problems = [], details }: NodeReport = {},
): KeyedRecord {
  const node = {
    name,
    address,
    meta: {},
    ...details,
    ...(acls && { acls }),
    checks: checks.map(storedCheck),
    problems,
  };
  const essence = formatNode({ ...node, checks: node.checks.map(withoutWording) });
  return { key: nodeKey(name), record: { value: formatNode(node), essence } };
}
