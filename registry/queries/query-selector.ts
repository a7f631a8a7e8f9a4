// Which instances a prepared query selects. They are all answered: it has its own rules for health. Pure.

import type { Catalog } from '../catalog/catalog.ts';
import { type InstanceEntry, partOf, type Selection } from '../catalog/selection.ts';
import type { ServiceEntry } from '../catalog/service-entry.ts';
import { checkStatuses, type Instance, type InstanceStatus, isServing } from '../model/instance.ts';
import { shownNodeOf } from '../model/node.ts';
import type { ServiceQuestion } from '../model/prepared-query.ts';
import { everySplit, type Selector } from '../resolve/selector.ts';

/** The catalog has `a/b` under this name. */
export const catalogName = ({ Service }: ServiceQuestion): string => Service.replaceAll('/', '-');

export function selectorOf(question: ServiceQuestion): Selector {
  const needsNodes = Object.keys(question.NodeMeta).length > 0;
  // The proxy asks at each request.
  const made = new WeakMap<ServiceEntry, { readonly versions: string; readonly selection: Selection }>();
  return {
    key: `query ${JSON.stringify(question)}`,
    needsNodes,
    follows: question.Tags.every((tag) => tag.startsWith('!')) ? everySplit : undefined,
    select(entry, catalog) {
      const versions = `${entry.version} ${needsNodes && catalog.changes.ofPart('nodes')}`;
      const known = made.get(entry);
      if (known?.versions === versions) return known.selection;
      const wanted = [...entry.whole().members()].filter(({ instance }) => isWanted(question, instance, catalog));
      const selection = partOf(entry, wanted.map(admitted));
      made.set(entry, { versions, selection });
      return selection;
    },
  };
}

function isWanted(question: ServiceQuestion, instance: Instance, catalog: Catalog): boolean {
  const { Connect, IgnoreCheckIDs, NodeMeta, OnlyPassing, Peer, ServiceMeta, Tags } = question;
  if (Connect || Peer !== '' || instance.service.toLowerCase() !== catalogName(question).toLowerCase()) return false;
  const status = statusWithout(IgnoreCheckIDs, instance);
  if (status !== 'passing' && (OnlyPassing || status !== 'warning')) return false;
  const hasTag = (wanted: string): boolean => instance.tags.some((tag) => tag.toLowerCase() === wanted.toLowerCase());
  if (!Tags.every((tag) => (tag.startsWith('!') ? !hasTag(tag.slice(1)) : hasTag(tag)))) return false;
  const node = () => catalog.node(shownNodeOf(instance)) ?? catalog.failed.node(instance.node);
  // Consul's agents have this pair, and queries compare it with the variable `agent.segment`.
  const nodeMeta = () => ({ 'consul-network-segment': '', ...node()?.meta });
  return hasPairs(ServiceMeta, () => instance.meta) && hasPairs(NodeMeta, nodeMeta);
}

/** A drain cannot be ignored, because `service drain` promises that no client is sent there. */
function statusWithout(ignored: readonly string[], { checks, status }: Instance): InstanceStatus {
  if (!checks.some((check) => check.status === status && ignored.includes(check.id))) return status;
  const counted = checks.filter(({ id }) => !ignored.includes(id));
  return checkStatuses.findLast((each) => counted.some((check) => check.status === each)) ?? 'passing';
}

function hasPairs(wanted: Instance['meta'], meta: () => Instance['meta']): boolean {
  return Object.entries(wanted).every(([key, value]) => Object.hasOwn(meta(), key) && meta()[key] === value);
}

function admitted(member: InstanceEntry): InstanceEntry {
  return isServing(member.instance) ? member : { ...member, instance: { ...member.instance, isAdmitted: true } };
}
