// Turns the name of a prepared query into a question to the resolver, for DNS, the API and the proxy.

import type { Catalog } from '../catalog/catalog.ts';
import type { StoredQuery } from '../catalog/query-table.ts';
import { type InstanceEntry, partOf, type Selection } from '../catalog/selection.ts';
import type { ServiceEntry } from '../catalog/service-entry.ts';
import { checkStatuses, type Instance, type InstanceStatus, isServing } from '../records/instances/instance.ts';
import { labelOfService } from '../records/names/dns-label.ts';
import { shownNodeOf } from '../records/nodes/node.ts';
import { orProblem, type ServiceQuestion } from '../records/routing/prepared-query.ts';
import type { Query } from '../resolve/resolution.ts';
import type { Resolver } from '../resolve/resolver.ts';
import { everySplit, type Selector } from '../resolve/selector.ts';
import { filledIn } from './template.ts';

/** A template has any number of names. The cache starts again when it is full. */
const cachedMax = 1_000;
const cachedCharsMax = 8_192;

export interface Execution {
  /** With its variables filled in. */
  readonly query: StoredQuery;
  readonly question: Query & { readonly selector: Selector; readonly datacenter: string };
  /** Where it fails over to, in order. Undefined stands for a peer, which never has an instance. */
  readonly targets: readonly (string | undefined)[];
  /** The node whose instances come first, in lower case. A client of DNS or of the proxy is on our node. */
  readonly near: string | undefined;
}

const caches = new WeakMap<Catalog, { readonly versions: string; readonly byName: Map<string, Execution> }>();

/** `catalog`: that of `datacenter`, which has the definition. Undefined if the name means no usable query. */
export function executionOf(
  resolver: Resolver,
  { catalog, datacenter, name }: { readonly catalog: Catalog; readonly datacenter: string; readonly name: string },
): Execution | undefined {
  const versions = `${catalog.routing.version} ${resolver.status.catalog.routing.version}`;
  if (caches.get(catalog)?.versions !== versions) caches.set(catalog, { versions, byName: new Map() });
  const { byName } = caches.get(catalog)!;
  const known = byName.get(name);
  if (known !== undefined) return known;
  const stored = catalog.routing.queries.find(name);
  const filled = stored && orProblem(() => filledIn(stored, name));
  if (stored === undefined || filled === undefined || 'problem' in filled) return undefined;
  const service = catalogName(filled.value);
  const target = resolver.serviceOf(service);
  const selector = selectorOf(target === service ? filled.value : { ...filled.value, Service: target });
  const others = [resolver.home.datacenter, ...resolver.others].filter((each) => each !== datacenter);
  const nearest = catalog.routing.policyOf(labelOfService(target))?.failover ?? [];
  const targets = targetsOf(filled.value, new Set([...nearest.filter((each) => others.includes(each)), ...others]));
  const { Near, Service: givenName } = filled.value;
  const execution = {
    query: { ...stored, Service: filled.value },
    question: { service, givenName, selector, datacenter, failover: targets.filter((each) => each !== undefined) },
    targets,
    near: (Near === '_agent' || Near === '_ip' ? resolver.node : Near).toLowerCase() || undefined,
  };
  if (byName.size >= cachedMax) byName.clear();
  if (selector.key.length <= cachedCharsMax) byName.set(name, execution);
  return execution;
}

/** `known`: the nearest first. Nobody measures distances, so the policy of the service gives the order. */
function targetsOf({ Failover }: ServiceQuestion, known: ReadonlySet<string>): Execution['targets'] {
  const { Datacenters, NearestN, Targets } = Failover;
  const listed = Targets.map(({ Datacenter, Peer }) => (Peer === '' ? Datacenter : undefined));
  const all = [...[...known].slice(0, NearestN), ...Datacenters, ...listed].map((name) => name?.toLowerCase());
  return all.filter((name, at) => name === undefined || (known.has(name) && all.indexOf(name) === at));
}

/** The catalog has `a/b` under this name. */
const catalogName = ({ Service }: ServiceQuestion): string => Service.replaceAll('/', '-');

/** Which instances a prepared query selects. They are all answered: it has its own rules for health. */
function selectorOf(question: ServiceQuestion): Selector {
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
