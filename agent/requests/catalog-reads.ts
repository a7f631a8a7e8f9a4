// What each of Consul's catalog and health endpoints answers, and which part of the catalog wakes
// its blocked clients. Pure: the catalog and the query in, JSON values out.

import { type Need, toRead } from '../../access/acl/rights.ts';
import { compareText } from '../../common/runtime/compare-text.ts';
import type { Catalog } from '../../registry/catalog/catalog.ts';
import type { CatalogPart } from '../../registry/catalog/catalog-parts.ts';
import type { InstanceEntry, Selection } from '../../registry/catalog/selection.ts';
import type { ServiceTopic } from '../../registry/catalog/source.ts';
import { givenNameOf, type Instance } from '../../registry/records/instances/instance.ts';
import { labelOfService } from '../../registry/records/names/dns-label.ts';
import { shownNodeOf } from '../../registry/records/nodes/node.ts';
import { noSplit, type Split, zeroSharesText } from '../../registry/records/routing/split.ts';
import { sharesOf } from '../../registry/resolve/shares.ts';
import {
  type CatalogCheck,
  type CatalogNode,
  catalogServiceEntry,
  nodeChecks,
  nodeEntry,
  nodeOf,
  serviceChecks,
  serviceEntry,
} from './catalog-shapes.ts';
import { type ReadQuery, readOption } from './read-query.ts';
import { keptRowsMin, type RowText, type RowTexts } from './row-texts.ts';
import { serviceTags } from './service-tags.ts';

export interface CatalogQuery extends ReadQuery {
  /** The name of the catalog's datacenter, for the answer. */
  readonly datacenter: string;
  /** With `?policy`: the instances that it gives. */
  readonly chosen?: Selection | undefined;
  readonly split?: Split | undefined;
  /** What ACLs let the client see. It is asked before the client's filter, which could probe hidden rows. */
  readonly sees?: (need: Need) => boolean;
}

export interface CatalogRead {
  /** Without `/v1/`. The name follows, if it has one. */
  readonly path: string;
  /** What the name in the path is; undefined if there is none. */
  readonly named?: string;
  /**
   * A change of it wakes the clients; `service` and `node` are those in the path. `definition`: the
   * service without the health of its instances.
   */
  readonly wakes: readonly CatalogPart[] | 'service' | 'definition' | 'node';
  /** `answer` applies the filter of the query; otherwise it applies to the rows of the answer. */
  readonly filters?: 'itself';
  answer(catalog: Catalog, name: string, query: CatalogQuery): unknown;
  /** The answer without a filter as JSON, from rows that may be known already. Undefined if they are not worth keeping. */
  text?(catalog: Catalog, name: string, query: CatalogQuery, texts: RowTexts): string | undefined;
}

interface Entry {
  readonly member: InstanceEntry;
  readonly node: CatalogNode;
}

export const catalogReads: readonly CatalogRead[] = [
  {
    path: 'catalog/services',
    wakes: ['definitions'],
    filters: 'itself',
    answer(catalog, _, query) {
      const { datacenter, filter, nodeMeta, sees } = query;
      // Filters apply to the instances, as `catalog/service` shows them.
      const isChosen = (member: InstanceEntry): boolean => {
        const node = nodeOf(catalog, member);
        return hasMeta(node, query) && (filter?.(catalogServiceEntry(member, node, datacenter)) ?? true);
      };
      const isSeen = (service: string): boolean => sees?.(toRead('service', service, datacenter)) ?? true;
      return serviceTags(catalog, isSeen, nodeMeta.length === 0 && filter === undefined ? undefined : isChosen);
    },
  },
  {
    path: 'catalog/nodes',
    wakes: ['nodes'],
    answer: (catalog, _, query) =>
      nearestFirst(
        recordedNodes(catalog, query).filter(({ name }) => isSeen(query, name)),
        ({ name }) => name,
        query,
      ).map((node) => nodeEntry(node, query.datacenter)),
  },
  {
    path: 'catalog/service',
    named: 'service name',
    wakes: 'definition',
    answer: (catalog, name, query) =>
      entriesOf(catalog, name, query).map(({ member, node }) => catalogServiceEntry(member, node, query.datacenter)),
  },
  {
    path: 'catalog/node',
    named: 'node name',
    wakes: 'node',
    filters: 'itself',
    answer: (catalog, name, query) => {
      const { node, services } = servicesOnNode(catalog, name, query);
      if (node === undefined) return null;
      return {
        Node: nodeEntry(node, query.datacenter),
        Services: Object.fromEntries(services.map((service) => [service.ID, service])),
      };
    },
  },
  {
    path: 'catalog/node-services',
    named: 'node name',
    wakes: 'node',
    filters: 'itself',
    answer: (catalog, name, query) => {
      const { node, services } = servicesOnNode(catalog, name, query);
      return node === undefined
        ? { Node: null, Services: null }
        : { Node: nodeEntry(node, query.datacenter), Services: services };
    },
  },
  {
    path: 'health/service',
    named: 'service name',
    wakes: 'service',
    answer: (catalog, name, query) =>
      healthRows(catalog, name, query, (entry) => healthRow(entry, query.datacenter)).map(({ row }) => row),
    text(catalog, name, query, texts) {
      const { datacenter, index } = query;
      if (index === 0 && (catalog.service(labelOf(name))?.size ?? 0) < keptRowsMin) return undefined;
      const build = (entry: Entry): RowText => {
        const { isPassing, row } = healthRow(entry, datacenter);
        return { isPassing, text: JSON.stringify(row) };
      };
      const rows = healthRows(catalog, name, query, (entry) => texts.get(entry, datacenter, build));
      return `[${rows.map(({ text }) => text).join()}]`;
    },
  },
  {
    path: 'health/checks',
    named: 'service name',
    wakes: 'service',
    answer: (catalog, name, query) => {
      const checks = entriesOf(catalog, name, { ...query, tags: [] }).flatMap(checksOf);
      return nearestFirst(inOrder(checks), ({ Node }) => Node, query);
    },
  },
  {
    path: 'health/node',
    named: 'node name',
    wakes: 'node',
    answer: (catalog, name, query) => {
      const { node, entries } = onNode(catalog, name);
      if (node === undefined || !isSeen(query, node.name)) return [];
      return inOrder([
        ...nodeChecks(node, node.checks),
        ...entries.flatMap((it) => seenChecks(checksOf(it), it, query)),
      ]);
    },
  },
  {
    path: 'health/state',
    named: 'check state',
    wakes: ['nodes', 'instances'],
    answer: (catalog, state, query) => {
      // Consul ignores the case of names, also here.
      const checks = checksIn(catalog, state === 'any' ? state : state.toLowerCase(), query);
      const seen = checks.filter(({ Node }) => isSeen(query, Node));
      return nearestFirst(seen, ({ Node }) => Node, query);
    },
  },
  // There is no service mesh, but clients ask what is in it without needing it.
  ...['health/connect', 'health/ingress', 'catalog/connect', 'catalog/gateway-services'].map(
    (path): CatalogRead => ({ path, named: 'service name', wakes: [], answer: () => [] }),
  ),
];

/** The answer with only those rows that the client asked for. */
export function answerTo(read: CatalogRead, catalog: Catalog, name: string, query: CatalogQuery): unknown {
  const answer = read.answer(catalog, name, query);
  const { filter } = query;
  if (filter === undefined || read.filters === 'itself') return answer;
  return (answer as readonly unknown[]).filter(filter);
}

/** The index of the answer: the greatest revision that changed what it is made of. Never 0. */
export function indexOf(catalog: Catalog, { wakes }: CatalogRead, name: string): number {
  if (wakes === 'service') return Math.max(1, catalog.serviceRevision(labelOf(name)));
  if (wakes === 'definition') return Math.max(1, catalog.definitionRevision(labelOf(name)));
  if (wakes === 'node') return Math.max(1, catalog.changes.ofNode(name));
  return Math.max(1, ...wakes.map((part) => catalog.changes.ofPart(part)));
}

/** Those that the answer is about, as their instances were registered; undefined unless it is about one service. */
export function serviceNamesIn(catalog: Catalog, { wakes }: CatalogRead, name: string): readonly string[] | undefined {
  if (wakes !== 'service' && wakes !== 'definition') return undefined;
  const members = [
    ...(catalog.service(labelOf(name))?.whole().members() ?? []),
    ...catalog.failed.instances(labelOf(name)),
  ];
  return [...new Set(members.filter(hasName(name)).map(({ instance }) => givenNameOf(instance)))];
}

/**
 * For a read of one service that has instances: a test of whether its answer is still the same. The
 * catalog replaces members and nodes when they change.
 */
export function unchangedTest(catalog: Catalog, read: CatalogRead, name: string): (() => boolean) | undefined {
  if (read.wakes !== 'service' && read.wakes !== 'definition') return undefined;
  const label = labelOf(name);
  const sources = (): unknown[] => {
    const found: unknown[] = [];
    for (const member of catalog.service(label)?.whole().members() ?? [])
      found.push(member, catalog.node(shownNodeOf(member.instance)));
    return found;
  };
  const [index, before] = [indexOf(catalog, read, name), sources()];
  if (before.length === 0) return undefined;
  return () => {
    const now = sources();
    const isSame = now.length === before.length && now.every((source, at) => source === before[at]);
    return isSame && indexOf(catalog, read, name) === index;
  };
}

/** For a read that is not about one service. Calls `listener` when the index may have changed. Returns a function that ends this. */
export function subscribeTo(catalog: Catalog, { wakes }: CatalogRead, name: string, listener: () => void): () => void {
  if (typeof wakes === 'string') return catalog.changes.subscribeToNode(name, listener);
  const ends = wakes.map((part) => catalog.changes.subscribeToPart(part, listener));
  return () => {
    for (const end of ends) end();
  };
}

/** What the catalog must have for the answer. */
export function needOf({ wakes }: CatalogRead, name: string): 'everything' | 'nodes' | ServiceTopic {
  if (wakes === 'service' || wakes === 'definition') return { service: name.replaceAll('/', '-') };
  return wakes !== 'node' && wakes.every((part) => part === 'nodes') ? 'nodes' : 'everything';
}

/** The catalog's name for all services that look the same in DNS. */
function labelOf(service: string): string {
  return labelOfService(service.replaceAll('/', '-'));
}

/** This API knows `a.b` only by that name, and not by its label. The catalog lists `a/b` as `a-b`, so it has both. */
function hasName(name: string): (member: InstanceEntry) => boolean {
  const wanted = name.toLowerCase();
  return ({ instance }) => (wanted.includes('/') ? givenNameOf(instance) : instance.service).toLowerCase() === wanted;
}

function entriesOf(catalog: Catalog, name: string, query: CatalogQuery): readonly Entry[] {
  const label = labelOf(name);
  const all = [...((query.chosen ?? catalog.service(label)?.named(name.toLowerCase())?.whole())?.members() ?? [])];
  const members = all.filter(({ instance }) => !instance.isHidden);
  const failed = query.chosen === undefined ? catalog.failed.instances(label) : [];
  const entries = entriesFrom(catalog, members.filter(hasName(name)), failed.filter(hasName(name)));
  const found = sorted(entries).filter(
    ({ member, node }) =>
      // Rights come first: otherwise the header that tells of hidden rows would confirm a guessed tag.
      isSeen(query, node.name, givenNameOf(member.instance)) && hasTags(member.instance, query) && hasMeta(node, query),
  );
  return nearestFirst(found, ({ node }) => node.name, query);
}

/** Nobody measures distances, but a client can prefer what runs on its own host. */
function nearestFirst<T>(rows: readonly T[], nodeOfRow: (row: T) => string, { near }: CatalogQuery): readonly T[] {
  if (near === '') return rows;
  const isNear = (row: T): boolean => nodeOfRow(row).toLowerCase() === near.toLowerCase();
  return [...rows.filter(isNear), ...rows.filter((row) => !isNear(row))];
}

function entry(catalog: Catalog, member: InstanceEntry): Entry {
  return { member, node: nodeOf(catalog, member) };
}

function failedEntry(catalog: Catalog, member: InstanceEntry): Entry {
  return { member, node: { ...nodeOf(catalog, member), isFailed: true } };
}

function failedNodes(catalog: Catalog): readonly CatalogNode[] {
  return catalog.failed.nodes().map((node) => ({ ...node, isFailed: true }));
}

/** As in Consul: by node, then by id. */
function sorted(entries: readonly Entry[]): readonly Entry[] {
  return entries.toSorted(
    (a, b) =>
      compareNames(a.node.name, b.node.name) ||
      compareNames(a.member.instance.id, b.member.instance.id) ||
      compareText(a.member.instance.slot, b.member.instance.slot),
  );
}

/** As in Consul, where names that differ only in case are the same. */
function compareNames(a: string, b: string): number {
  if (a === b) return 0;
  return compareText(a.toLowerCase(), b.toLowerCase()) || compareText(a, b);
}

export function hasTags({ tags }: Instance, query: ReadQuery): boolean {
  if (query.tags.length === 0) return true;
  const own = new Set(tags.map((tag) => tag.toLowerCase()));
  return query.tags.every((tag) => own.has(tag));
}

/** `service` is empty for the node itself. */
function isSeen({ datacenter, sees }: CatalogQuery, node: string, service = ''): boolean {
  if (sees === undefined) return true;
  return sees(toRead('node', node, datacenter)) && (service === '' || sees(toRead('service', service, datacenter)));
}

function hasMeta({ meta }: CatalogNode, { nodeMeta }: CatalogQuery): boolean {
  return nodeMeta.every(([name, value]) => Object.hasOwn(meta, name) && meta[name] === value);
}

function entriesFrom(catalog: Catalog, members: readonly InstanceEntry[], failed: readonly InstanceEntry[]): Entry[] {
  return [...members.map((member) => entry(catalog, member)), ...failed.map((member) => failedEntry(catalog, member))];
}

function recordedNodes(catalog: Catalog, query: CatalogQuery): readonly CatalogNode[] {
  return [...catalog.nodes(), ...failedNodes(catalog)]
    .filter((node) => hasMeta(node, query))
    .sort((a, b) => compareNames(a.name, b.name));
}

function onNode(catalog: Catalog, name: string) {
  const isShown = ({ instance }: InstanceEntry): boolean => shownNodeOf(instance).toLowerCase() === name.toLowerCase();
  const [members, dropped] = [catalog.membersOn(name), catalog.failed.instancesOn(name)];
  const entries = sorted(entriesFrom(catalog, members.filter(isShown), dropped.filter(isShown)));
  const failed = catalog.failed.node(name);
  const node: CatalogNode | undefined = catalog.node(name) ?? (failed && { ...failed, isFailed: true });
  return { node: node ?? entries[0]?.node, entries };
}

/** Filters apply to the services. */
function servicesOnNode(catalog: Catalog, name: string, query: CatalogQuery) {
  const { filter = () => true } = query;
  const { node, entries } = onNode(catalog, name);
  if (node === undefined || !isSeen(query, node.name)) return { node: undefined, services: [] };
  const seen = entries.filter(({ member }) => isSeen(query, node.name, givenNameOf(member.instance)));
  return { node, services: seen.map(({ member }) => serviceEntry(member, node)).filter(filter) };
}

/** Clients call what `?passing` gives them. So unless they ask for a tag, it lacks the instances with a share of zero. */
function healthRows<Row extends { readonly isPassing: boolean }>(
  catalog: Catalog,
  name: string,
  query: CatalogQuery,
  rowOf: (entry: Entry) => Row,
): readonly Row[] {
  const { peer, split = noSplit, tags } = query;
  const wantsPassing = readOption('passing', query.passing);
  const entries = peer === '' ? entriesOf(catalog, name, query) : [];
  const all = entries.map((entry) => ({ entry, instance: entry.member.instance, row: rowOf(entry) }));
  const wanted = wantsPassing ? all.filter(({ row }) => row.isPassing) : all;
  if (!wantsPassing || tags.length > 0 || zeroSharesText(split) === '') return wanted.map(({ row }) => row);
  const used = new Set(sharesOf(wanted, split).flatMap(({ members, share }) => (share > 0 ? members : [])));
  return wanted.filter((each) => used.has(each) || isFilteredByTag(each.entry, query)).map(({ row }) => row);
}

/** Whether the filter would refuse the instance without its tags. Consul has deprecated `?tag` in favor of filters. */
function isFilteredByTag({ member, node }: Entry, { datacenter, filter }: CatalogQuery): boolean {
  const untagged = { ...member, instance: { ...member.instance, tags: [] } };
  return filter !== undefined && !filter(healthRow({ member: untagged, node }, datacenter).row);
}

function healthRow(entry: Entry, datacenter: string): { readonly row: unknown; readonly isPassing: boolean } {
  const { member, node } = entry;
  const checks = [...checksOfNode(entry), ...checksOf(entry)];
  return {
    row: { Node: nodeEntry(node, datacenter), Service: serviceEntry(member, node), Checks: checks },
    isPassing: member.instance.isAdmitted === true || checks.every(({ Status }) => Status === 'passing'),
  };
}

function checksOf({ member, node }: Entry): readonly CatalogCheck[] {
  return serviceChecks(member, node);
}

/** Asks only if there are any, because a denial marks the answer as filtered. */
function seenChecks(checks: readonly CatalogCheck[], { member, node }: Entry, query: CatalogQuery) {
  return checks.length > 0 && isSeen(query, node.name, givenNameOf(member.instance)) ? checks : [];
}

/** Instances from other systems have no agent that could be alive. */
function checksOfNode({ member: { instance }, node }: Entry): readonly CatalogCheck[] {
  const { external } = node;
  if (instance.node === '' && !node.isFailed) return [];
  const counted = instance.checks.filter(({ ofNode }) => ofNode);
  // A copy brings the `serfHealth` of its source.
  if (instance.sourceNode !== undefined) return nodeChecks({ ...node, external: { id: '' } }, counted);
  return nodeChecks(node, external === undefined ? counted : node.checks);
}

/** The checks of nodes and instances that have this status; `any` stands for all. */
function checksIn(catalog: Catalog, state: string, query: CatalogQuery): readonly CatalogCheck[] {
  const candidates = candidatesFor(catalog, state);
  const listed = [...candidates.nodes, ...failedNodes(catalog)].filter((node) => hasMeta(node, query));
  const nodes = new Map(listed.map((node) => [node.name, node]));
  const checks: CatalogCheck[] = [];
  const hasState = ({ Status }: CatalogCheck): boolean => state === 'any' || Status === state;
  for (const { member, node } of entriesFrom(catalog, candidates.members, catalog.failed.instances())) {
    if (!hasMeta(node, query)) continue;
    // A node without a record is passing, and has no other checks.
    if (member.instance.node !== '' && !nodes.has(node.name)) nodes.set(node.name, node);
    checks.push(...seenChecks(serviceChecks(member, node).filter(hasState), { member, node }, query));
  }
  for (const node of nodes.values()) checks.push(...nodeChecks(node, node.checks));
  return inOrder(checks.filter(hasState));
}

/** The registered instances and nodes that may have a check in this state. */
function candidatesFor(catalog: Catalog, state: string) {
  if (state === 'any' || state === 'passing') {
    const members = [...catalog.services()].flatMap((service) => [...service.whole().members()]);
    return { members, nodes: [...catalog.nodes()] };
  }
  const ailing = [...catalog.ailing()];
  return {
    members: ailing.flatMap((it) => (it.kind === 'instance' ? it.member : [])),
    nodes: ailing.flatMap((it) => (it.kind === 'node' && catalog.node(it.node.name)) || []),
  };
}

/** By node, then by id, which other programs than our agent may use for several services. */
function inOrder(checks: readonly CatalogCheck[]): readonly CatalogCheck[] {
  return checks.toSorted(
    (a, b) =>
      compareNames(a.Node, b.Node) || compareNames(a.CheckID, b.CheckID) || compareText(a.ServiceID, b.ServiceID),
  );
}
