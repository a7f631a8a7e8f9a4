// Turns the name of a prepared query into a question to the resolver, for DNS, the API and the proxy.

import type { Catalog } from '../catalog/catalog.ts';
import type { StoredQuery } from '../catalog/query-table.ts';
import { labelOfService } from '../model/dns-label.ts';
import { orProblem, type ServiceQuestion } from '../model/prepared-query.ts';
import type { Query } from '../resolve/resolution.ts';
import type { Resolver } from '../resolve/resolver.ts';
import type { Selector } from '../resolve/selector.ts';
import { catalogName, selectorOf } from './query-selector.ts';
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
  const [service, selector] = [catalogName(filled.value), selectorOf(filled.value)];
  const others = [resolver.home.datacenter, ...resolver.others].filter((each) => each !== datacenter);
  const nearest = catalog.routing.policyOf(labelOfService(service))?.failover ?? [];
  const targets = targetsOf(filled.value, new Set([...nearest.filter((each) => others.includes(each)), ...others]));
  const { Near } = filled.value;
  const execution = {
    query: { ...stored, Service: filled.value },
    question: { service, selector, datacenter, failover: targets.filter((target) => target !== undefined) },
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
