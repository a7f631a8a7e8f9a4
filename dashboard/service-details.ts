// Everything about one service, for the page that shows it: its instances with the reason why each
// is answered or not, and those that disappeared. dns-answer.ts adds the DNS answer.

import { prefixRange } from '../common/client/prefix-range.ts';
import { formatHostPort } from '../common/config/host-port.ts';
import { shellWord } from '../common/shell-word.ts';
import type { Call } from '../common/wire/api/call.ts';
import { RangeRequest } from '../common/wire/api/generated/messages.ts';
import type { Service } from '../common/wire/api/generated/service.ts';
import { appliedRules } from '../registry/catalog/applied-rules.ts';
import type { Catalog } from '../registry/catalog/catalog.ts';
import type { InstanceEntry } from '../registry/catalog/selection.ts';
import { type ExplainedInstance, explain } from '../registry/journal/explanation.ts';
import { aliasesOf } from '../registry/overview/health.ts';
import {
  type InstanceState,
  instanceStates,
  isUnchecked,
  severityOf,
  stateOf,
} from '../registry/overview/instance-state.ts';
import { errorsOf } from '../registry/overview/service-row.ts';
import { type Instance, placeText } from '../registry/records/instances/instance.ts';
import { portTexts } from '../registry/records/instances/named-ports.ts';
import { isMaintenance, nodeMaintenanceId, problemOf, whyStaysOut } from '../registry/records/instances/verdict.ts';
import { entriesOf } from '../registry/records/intentions/intention-change.ts';
import type { JournalEntry } from '../registry/records/journal/journal-entry.ts';
import { servicePrefix } from '../registry/records/layouts/key-layout.ts';
import { labelOfService } from '../registry/records/names/dns-label.ts';
import { asAnswered } from '../registry/resolve/selector.ts';
import type { Trouble } from '../registry/usage/troubles.ts';
import type { InstanceAction } from './instance-actions.ts';
import type { InstanceDetails, ServiceDetails } from './messages.ts';

/** If there are more, the worst are shown. */
export const instancesMax = 200;
const goneMax = 50;

export interface DetailsQuestion {
  readonly catalog: Catalog;
  /** The journal's entries about the service. */
  readonly entries: readonly JournalEntry[];
  readonly label: string;
  readonly nowMs: number;
  /** The leases of the instances by slot; absent where unknown. */
  readonly leases: ReadonlyMap<string, bigint>;
  /** By slot: the instances that fail for proxies. */
  readonly troubles?: ReadonlyMap<string, Trouble> | undefined;
  /** The name of the service, if it has callers and no instance. */
  readonly vacantName?: string | undefined;
}

/** Returns undefined if nothing is known about the service. */
export function serviceDetails(question: DetailsQuestion): Omit<ServiceDetails, 'dns'> | undefined {
  const { catalog, entries, label, leases, nowMs, troubles } = question;
  const service = catalog.service(label);
  // The service's policy decides whether instances with a warning count as available.
  const answered = service && asAnswered(service, catalog);
  const known = [...(answered?.members() ?? [])];
  const failed = catalog.failed.instances(label).map(({ instance }) => instance);
  const { instances, gone } = explain({
    service: service?.name ?? failed[0]?.service ?? label,
    instances: known.map((member) => ({
      instance: member.instance,
      leaseId: leases.get(member.instance.slot),
      isUnchecked: isUnchecked(member),
    })),
    entries,
    failed,
    serviceNames: [],
    split: catalog.routing.rules.splitOf(label),
    nowMs,
  });
  const aliasOf = catalog.routing.aliases.get(label);
  if (instances.length + gone.length === 0 && (question.vacantName ?? aliasOf) === undefined) return undefined;
  const name = service?.name ?? gone[0]?.service ?? question.vacantName ?? label;
  const unchecked = new Set(known.filter(isUnchecked).map(({ instance }) => instance));
  const stateIn = ({ instance }: ExplainedInstance): InstanceState =>
    unchecked.has(instance) ? 'unchecked' : stateOf(instance);
  const severity = (explained: ExplainedInstance): number =>
    errorsOf(explained.instance, troubles) === undefined ? severityOf(stateIn(explained)) : instanceStates.length;
  const worstFirst = instances.toSorted((a, b) => severity(b) - severity(a) || (a.slot < b.slot ? -1 : 1));
  const foreign = foreignLayoutsOf(catalog, known);
  const aliases = aliasesOf({ catalog }).get(label);
  const rules = appliedRules(catalog.routing.rules, label);
  const [split, intention] = [catalog.routing.rules.splitOf(label), catalog.routing.intentions.byLabel.get(label)];
  return {
    label,
    name,
    total: instances.length,
    available: instances.filter(({ verdict }) => verdict.isServing).length,
    instances: worstFirst.slice(0, instancesMax).map((explained) => ({
      ...instanceDetails(explained),
      state: stateIn(explained),
      errors: errorsOf(explained.instance, troubles),
      isPermanent: leases.get(explained.slot) === 0n,
      ...(foreign.has(explained.instance) ? { foreignLayout: foreign.get(explained.instance)! } : {}),
    })),
    gone: gone.slice(0, goneMax).map(({ end }) => end),
    ...(aliasOf !== undefined && { aliasOf }),
    ...(aliases && { aliases }),
    ...(rules.length > 0 && { rules }),
    ...(split.length > 0 && { split }),
    ...(intention && { intention: { mode: intention.mode, allow: entriesOf(intention) } }),
    command: `rollcall explain ${shellWord(name)}`,
  };
}

/** Why the dashboard cannot make this change, as far as the catalog shows. */
export function whyUnchangeable(
  catalog: Catalog,
  { service, slot, verb }: Pick<InstanceAction, 'service' | 'slot' | 'verb'>,
): string | undefined {
  const all = [...(catalog.service(labelOfService(service))?.whole().members() ?? [])];
  const members = all.filter(({ instance }) => instance.slot === slot);
  const [system] = foreignLayoutsOf(catalog, members).values();
  if (system !== undefined) return `this instance belongs to another system (${system}): change it there`;
  const instance = members[0]?.instance;
  return verb === 'resume' && instance !== undefined ? whyStaysOut(instance) : undefined;
}

/** The names of the layouts of those members whose keys belong to other systems. */
function foreignLayoutsOf(catalog: Catalog, members: readonly InstanceEntry[]): ReadonlyMap<Instance, string> {
  const found = new Map<Instance, string>();
  if (catalog.layouts.length === 1) return found;
  const instances = new Set(members.map(({ instance }) => instance));
  // Only Rollcall's own layout has holds.
  const layouts = catalog.layouts.filter(({ holdsExpired }) => holdsExpired === undefined);
  // Members do not know their keys.
  for (const { key, reading } of catalog.entries()) {
    if (reading.kind !== 'instance' || !instances.has(reading.instance)) continue;
    const layout = layouts.find(({ prefix }) => key.startsWith(Buffer.from(prefix).toString('latin1')));
    if (layout !== undefined) found.set(reading.instance, layout.name);
  }
  return found;
}

function instanceDetails(explained: ExplainedInstance): Omit<InstanceDetails, 'state' | 'isPermanent'> {
  const { id, slot, node, instance, verdict, sinceMs: since, lastChange } = explained;
  const { meta, tags, weight, priority } = instance;
  return {
    id,
    slot,
    node,
    place: placeText(instance),
    isAvailable: verdict.isServing,
    ...(instance.ports === undefined ? {} : { ports: portTexts(instance) }),
    ...(since === undefined ? {} : { since }),
    isNodeInMaintenance: instance.checks.some((check) => check.id === nodeMaintenanceId && check.status !== 'passing'),
    ...(explained.hiddenBy !== undefined && { isHidden: true }),
    problem: problemOf(verdict) ?? '',
    tags,
    meta,
    weight,
    priority,
    zone: instance.zone,
    origin: instance.origin,
    checks: instance.checks
      .filter((check) => !isMaintenance(check))
      .map(({ id, name = id, notes = '', status, output }) => ({
        id,
        name,
        status,
        notes,
        output: status === 'passing' ? '' : output,
      })),
    checkUrls: checkUrlsOf(instance),
    chain: verdict.chain,
    ...(lastChange === undefined ? {} : { lastChange }),
  };
}

/** Agents publish the checks without secrets, for the keeper. */
function checkUrlsOf({ address, holdChecks = [] }: Instance): string[] {
  return holdChecks.flatMap((check) => {
    if (check.kind !== 'http') return [];
    const place = formatHostPort({ host: check.isLocal ? 'localhost' : address, port: check.port });
    return `${check.serverName === undefined ? 'http' : 'https'}://${place}${check.path}`;
  });
}

/**
 * The leases of the instances of a service, by the last part of their keys. The catalog does not
 * have them. Empty while the cluster does not answer.
 */
export async function leasesOf(
  service: Pick<Service, 'range'>,
  name: string,
  call: Call,
): Promise<ReadonlyMap<string, bigint>> {
  const prefix = servicePrefix(name);
  // With values: etcd 3.7 leaves the lease out of keys-only reads.
  const request = RangeRequest.create({ ...prefixRange(prefix), serializable: true, limit: 1_000 });
  try {
    const { kvs } = await service.range(request, call);
    return new Map(kvs.map(({ key, lease }) => [key.toString().slice(prefix.length), lease]));
  } catch {
    return new Map();
  }
}
