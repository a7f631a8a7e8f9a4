// Who uses what, as a graph. An arrow starts at a service only on evidence. Otherwise it starts at the
// group of hosts that run the same services, and each of those services is tied to the group. Pure.
//
// Worked example: host-1 and host-2 both run `api` and `worker`, and ask for `db`; `web` shows its
// token when it asks for `api`.
//
//     web -calls-> api -runs-> [2 hosts: api, worker] -asks-> db
//               worker -runs-^
//
// A use by an alias counts for the service. The alias has such an arrow too, which only its own view shows.

import type { Steps } from '../../common/runtime/tasks/steps.ts';
import { labelOfService, nameMark } from '../../registry/records/names/dns-label.ts';
import type { Use } from '../../registry/records/reports/usage-record.ts';
import type { Aliases } from '../../registry/records/routing/service-alias.ts';
import type { MissingName } from '../../registry/usage/callers.ts';
import type { HostReport } from '../../registry/usage/cluster-usage.ts';
import {
  type Admission,
  type JudgedCaller,
  listed,
  type MapEdge,
  type MapNode,
  type NameNode,
} from './usage-messages.ts';

/** Further arrows are left out. Ten thousand hosts with 20 services and 20 uses each need 400,000. */
const edgesMax = 500_000;
/** For each service, so that a scan of its port does not fill the map. */
const refusedDrawnMax = 5;
const hostsNamedMax = 12;
const servicesNamedMax = 12;

export interface UseGraphFacts {
  readonly records: readonly HostReport[];
  /** The names of the registered services, by their labels. */
  readonly services: ReadonlyMap<string, string>;
  readonly aliases?: Aliases;
  /** Sorted names. */
  readonly servicesOn: (node: string) => readonly string[];
  /** The missing names to show. */
  readonly missing: readonly MissingName[];
  /** By the label of each service with an intention. */
  readonly judged?: ReadonlyMap<string, readonly JudgedCaller[]> | undefined;
}

interface Edge extends MapEdge {
  isInUse: boolean;
  admission?: Admission;
}

interface Group {
  readonly services: readonly string[];
  /** The records of each host. */
  readonly hosts: Map<string, HostReport[]>;
}

export class UseGraph {
  readonly #nodes = new Map<string, MapNode>();
  readonly #outgoing = new Map<string, Edge[]>();
  readonly #incoming = new Map<string, Edge[]>();
  /** By the ids of both ends, the arrows that start at a service. */
  readonly #calls = new Map<string, Edge>();
  /** By id: how many hosts use it. */
  readonly #users = new Map<string, number>();
  readonly missing: readonly NameNode[];
  readonly judged: UseGraphFacts['judged'];
  #edgeCount = 0;

  private constructor({ aliases = new Map(), judged, missing, services }: UseGraphFacts) {
    this.judged = judged;
    for (const [id, target] of aliases) this.#nodes.set(id, { id, kind: 'alias', name: id, target });
    for (const [id, name] of services) this.#nodes.set(id, { id, kind: 'service', name });
    this.missing = missing.map(({ datacenter, name, nearest, service, tag }) => {
      const id = idOf({ name: service, tag, datacenter });
      return { id, kind: 'missing', name: idOf({ name, tag }), datacenter, nearest };
    });
    for (const node of this.missing) if (!this.#nodes.has(node.id)) this.#nodes.set(node.id, node);
  }

  static *build(facts: UseGraphFacts): Steps<UseGraph> {
    const graph = new UseGraph(facts);
    for (const [id, group] of yield* groupsOf(facts)) yield* graph.#addGroup(id, group);
    for (const [id, callers] of facts.judged ?? []) graph.#addJudged(id, callers);
    return graph;
  }

  node(id: string): MapNode | undefined {
    return this.#nodes.get(id);
  }

  *edges(): Generator<MapEdge> {
    for (const edges of this.#outgoing.values()) yield* edges;
  }

  /** Whether there is evidence that one service calls the other. */
  hasCall(from: string, to: string): boolean {
    return this.#calls.has(`${from}\n${to}`);
  }

  /** Edges of larger groups come first. */
  from(id: string): readonly MapEdge[] {
    return this.#outgoing.get(id) ?? [];
  }

  to(id: string): readonly MapEdge[] {
    return this.#incoming.get(id) ?? [];
  }

  /** The labels of the services in use, each with its number of calling hosts; most used first. */
  mostUsed(): (readonly [string, number])[] {
    return [...this.#users].filter(([id]) => this.node(id)?.kind === 'service').sort(([, a], [, b]) => b - a);
  }

  *#addGroup(id: string, { hosts, services }: Group): Steps<void> {
    const asks = new Map<string, Edge>();
    for (const records of hosts.values()) {
      const used = new Set<string>();
      for (const { isCurrent, missing, uses } of records) {
        for (const [index, use] of [...uses, ...missing].entries()) {
          const target = this.#targetOf(use, index >= uses.length);
          for (const to of use.alias !== undefined && this.#nodes.has(use.alias) ? [target, use.alias] : [target]) {
            if (to === undefined) continue;
            used.add(to);
            const edge = use.caller
              ? this.#callOf(use.caller.service, to)
              : this.#known(asks, to, { from: id, to, kind: 'asks' });
            if (edge !== undefined && isCurrent && use.isOngoing) edge.isInUse = true;
          }
        }
      }
      for (const to of used) this.#users.set(to, (this.#users.get(to) ?? 0) + 1);
      yield;
    }
    if (asks.size === 0) return;
    const names = listed([...hosts.keys()].sort(), hostsNamedMax);
    this.#nodes.set(id, { id, kind: 'hosts', hosts: names, services: listed(services, servicesNamedMax) });
    const isInUse = [...asks.values()].some((edge) => edge.isInUse);
    for (const from of new Set(services.map(labelOfService))) this.#add({ from, to: id, kind: 'runs', isInUse });
  }

  /** A caller that has an arrow to the service already gets no second one. */
  #addJudged(to: string, callers: readonly JudgedCaller[]): void {
    if (!this.#nodes.has(to)) this.#nodes.set(to, { id: to, kind: 'service', name: to });
    for (const [at, { admission, advice, node }] of callers.entries()) {
      const from = node.id;
      if (!this.#nodes.has(from)) this.#nodes.set(from, node);
      const known = this.#calls.get(`${from}\n${to}`);
      if (known !== undefined) known.admission = admission;
      else if (from !== to && (advice === undefined || at < refusedDrawnMax))
        this.#add({ from, to, kind: 'intention', admission, isInUse: true });
    }
  }

  /** Undefined for a name that is neither registered nor among the missing ones. */
  #targetOf(use: Use, wasMissing: boolean): string | undefined {
    const { datacenter, name } = use;
    const asked = this.#nodes.get(idOf(use));
    if (asked?.kind === 'missing') return asked.id;
    const id = idOf({ name, datacenter });
    const isRemote = datacenter !== undefined && !wasMissing && this.#edgeCount < edgesMax;
    if (isRemote && !this.#nodes.has(id)) this.#nodes.set(id, { id, kind: 'remote', name, datacenter });
    return this.#nodes.get(id)?.id;
  }

  /** A caller need not be registered. A service that finds its own peers gets no arrow. */
  #callOf(service: string, to: string): Edge | undefined {
    const from = labelOfService(service);
    const edge = from === to ? undefined : this.#known(this.#calls, `${from}\n${to}`, { from, to, kind: 'calls' });
    if (edge !== undefined && !this.#nodes.has(from))
      this.#nodes.set(from, { id: from, kind: 'service', name: service });
    return edge;
  }

  #add(edge: Edge): Edge | undefined {
    if (this.#edgeCount >= edgesMax) return undefined;
    this.#edgeCount++;
    if (this.node(edge.to)?.kind !== 'alias') this.#outgoing.getOrInsert(edge.from, []).push(edge);
    this.#incoming.getOrInsert(edge.to, []).push(edge);
    return edge;
  }

  /** Adds the edge unless `edges` has it. */
  #known(edges: Map<string, Edge>, key: string, ends: Omit<MapEdge, 'isInUse'>): Edge | undefined {
    const edge = edges.get(key) ?? this.#add({ from: ends.from, to: ends.to, kind: ends.kind, isInUse: false });
    if (edge !== undefined) edges.set(key, edge);
    return edge;
  }
}

/** `db`, `v2.db`, `db@dc2` */
function idOf({ datacenter, name, tag }: Pick<Use, 'datacenter' | 'name' | 'tag'>): string {
  return `${tag === undefined ? '' : `${tag}.`}${name}${datacenter === undefined ? '' : `@${datacenter}`}`;
}

/** The largest come first. The id of a group depends only on its services. */
function* groupsOf({ records, servicesOn }: UseGraphFacts): Steps<[string, Group][]> {
  const groups = new Map<string, Group>();
  for (const record of records) {
    const services = servicesOn(record.node);
    const id = `hosts:${nameMark(services.join('\n'))}`;
    const group = groups.getOrInsertComputed(id, () => ({ services, hosts: new Map<string, HostReport[]>() }));
    group.hosts.set(record.node, [...(group.hosts.get(record.node) ?? []), record]);
    yield;
  }
  return [...groups].sort(([a, first], [b, second]) => second.hosts.size - first.hosts.size || (a < b ? -1 : 1));
}
