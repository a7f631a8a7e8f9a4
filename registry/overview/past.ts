// The past: how much happened when, and the overview as it was at one time. That is the present without
// what the journal has recorded since. Pure; DESIGN.md has the rules.

import type { Catalog } from '../catalog/catalog.ts';
import { instancesAt, type PastInstance, selectEntries } from '../journal/journal-queries.ts';
import { drainingText } from '../records/instances/verdict.ts';
import { clusterActor } from '../records/journal/change-note.ts';
import { isLost, type JournalEntry } from '../records/journal/journal-entry.ts';
import { failedTtlSeconds } from '../records/leases/failed-records.ts';
import { labelOfService } from '../records/names/dns-label.ts';
import { labelTexts } from '../records/nodes/node.ts';
import { everyService } from '../records/routing/routing-keys.ts';
import { policyDefaults, type ServicePolicy, type WarningRule } from '../records/routing/service-policy.ts';
import { isHiddenBy, noSplit, type Split } from '../records/routing/split.ts';
import { failedHosts } from './health.ts';
import { type History, historyOf } from './history.ts';
import type { InstanceState } from './instance-state.ts';
import type { NodeRow, ProxyErrors, ServiceRow, Timeline } from './rows.ts';
import { type Judged, judgedEntry, judgedRow, underSplit } from './service-row.ts';

/** The time slider covers the journal, but at most a day. */
const spanMsMax = 86_400_000;
const partsCount = 96;
const partMsMin = 1_000;

export function timelineOf(entries: readonly JournalEntry[], nowMs: number): Timeline {
  const firstMs = entries.reduce((first, { atMs }) => Math.min(first, atMs), nowMs);
  const startMs = Math.max(firstMs, nowMs - spanMsMax);
  const partMs = Math.max(partMsMin, Math.floor((nowMs - startMs) / partsCount) + 1);
  const events = Array.from({ length: partsCount }, () => 0);
  const failures = [...events];
  for (const entry of entries) {
    const part = Math.floor((entry.atMs - startMs) / partMs);
    if (part < 0 || part >= partsCount) continue;
    events[part] = events[part]! + entry.count;
    if (isFailure(entry)) failures[part] = failures[part]! + 1;
  }
  return { startMs, partMs, events, failures };
}

/** It took an instance out of the answers, and nobody wanted that. */
function isFailure(entry: JournalEntry): boolean {
  const { event, before, after } = entry;
  if (after?.isMaintenance) return false;
  return before?.isServing === true && after?.isServing !== true && (event === 'status' || isLost(entry));
}

export interface PastService {
  readonly row: ServiceRow;
  /** With those that had been lost. */
  readonly instances: readonly Judged[];
}

export interface PastRegistry {
  readonly services: readonly PastService[];
  readonly nodes: readonly NodeRow[];
}

interface Moment {
  readonly catalog: Catalog;
  readonly atMs: number;
  /** The entries until then, oldest first. */
  readonly earlier: readonly JournalEntry[];
  /** The others, latest first, which is the order in which they are undone. */
  readonly later: readonly JournalEntry[];
  /** Of `earlier`. */
  readonly history: History;
}

/** `entries` must reach back to `atMs`, and further for the instances and hosts that had been lost by then. */
export function registryAt(catalog: Catalog, entries: readonly JournalEntry[], atMs: number): PastRegistry {
  const all = selectEntries(entries, {});
  const earlier = all.filter((entry) => entry.atMs <= atMs);
  const moment = { catalog, atMs, earlier, later: all.slice(earlier.length).reverse(), history: historyOf(earlier) };
  const nodes = nodesAt(moment);
  return { services: servicesAt(moment, nodes), nodes };
}

function nodesAt({ atMs, catalog, history, later }: Moment): NodeRow[] {
  const facts = new Map<string, JournalEntry['former']>();
  for (const { address, meta, name, zone } of [...catalog.failed.nodes(), ...catalog.nodes()])
    facts.set(name, { address, zone, tags: labelTexts(meta) });
  const registered = new Set(Array.from(catalog.nodes(), ({ name }) => name));
  const listed = new Set(catalog.failed.nodes().map(({ name }) => name));
  const drained = new Set(catalog.drains.nodes());
  for (const { actor, event, former, kind, name } of later) {
    if (kind === 'drain') drained[event === 'draining' ? 'delete' : 'add'](name);
    if (kind !== 'node') continue;
    listed.delete(name);
    // The cluster also removes hosts that have failed. If one was registered, its record has an entry of its own.
    if (event === 'registered') registered.delete(name);
    else if (actor !== clusterActor) registered.add(name);
    if (former !== undefined) facts.set(name, former);
  }
  for (const [name, end] of history.expiredNodes()) if (end.atMs > atMs - failedTtlSeconds * 1_000) listed.add(name);
  const isRegistered = (name: string): boolean => registered.has(name);
  const failed = failedHosts({ history, isRegistered, listed: Array.from(listed, (name) => ({ name })), nowMs: atMs });
  return Array.from(new Set([...registered, ...failed.keys(), ...drained]), (name): NodeRow => {
    const isAbsent = !registered.has(name) && !failed.has(name);
    const { address = '', tags = [], zone } = (isAbsent ? {} : (failed.get(name)?.former ?? facts.get(name))) ?? {};
    return {
      name,
      address,
      ...(zone && { zone }),
      ...(tags.length > 0 && { labels: tags }),
      ...(drained.has(name) && { isDrained: true }),
      ...(failed.has(name) && { gone: failed.get(name)?.atMs ?? 0 }),
      ...(isAbsent && { isAbsent }),
    };
  });
}

function servicesAt(moment: Moment, nodes: readonly NodeRow[]): PastService[] {
  const { atMs, catalog, earlier, history, later } = moment;
  const drained = new Set(nodes.flatMap(({ isDrained, name }) => (isDrained ? name : [])));
  const failedNodes = new Set(nodes.flatMap(({ gone, name }) => (gone === undefined ? [] : name)));
  const present = Array.from(catalog.instances(), (instance) => catalog.withoutNodeDrain(instance));
  const instances = instancesAt([...earlier, ...later.toReversed()], present, atMs).map(
    (it): PastInstance => (drained.has(it.node) && it.status !== 'draining' ? { ...it, ...nodeDrain } : it),
  );
  const failed = catalog.failed.instances().flatMap(({ instance }) => (failedNodes.has(instance.node) ? instance : []));
  const [byLabel, failedByLabel] = [byService(instances), byService(failed)];
  const [{ errors, vacancies }, splitOf] = [openReports(earlier), splitsAt(moment)];
  const names = [...history.services(), ...[...vacancies.values(), ...failed, ...instances].map((it) => it.service)];
  return [...new Map(names.map((name) => [labelOfService(name), name]))].flatMap(([label, known]) => {
    const [own = [], split] = [byLabel.get(label), splitOf(label)];
    const lost = history.expired(known, own, atMs, failedByLabel.get(label));
    const vacancy = own.length === 0 ? vacancies.get(label) : undefined;
    const name = (own[0] ?? lost[0] ?? vacancy)?.service;
    if (name === undefined) return [];
    const answered = underPolicy(own, catalog.routing.policyOf(label) ?? policyDefaults, split);
    const judged = answered.map((instance) => judgedPast(instance, errors.get(`${instance.service}/${instance.slot}`)));
    const all = [...underSplit(judged, split), ...lost.map(judgedEntry)];
    return { row: { ...judgedRow(label, name, all), ...(vacancy && { vacantSince: vacancy.atMs }) }, instances: all };
  });
}

const nodeDrain = { status: 'draining', isServing: false } as const;

function byService<T extends { readonly service: string }>(all: readonly T[]): ReadonlyMap<string, readonly T[]> {
  return Map.groupBy(all, ({ service }) => labelOfService(service));
}

function splitsAt({ catalog, later }: Moment): (label: string) => Split {
  const own = new Map(Array.from(catalog.routing.rules.own, ([name, { split }]) => [name, split]));
  for (const { event, former, name } of later) if (event === 'rules-changed' && former) own.set(name, former.split);
  return (label) => own.get(label) ?? own.get(everyService) ?? noSplit;
}

/** As `asAnswered` does for the present. A warning that was recorded as available is one of the node. */
function underPolicy(all: readonly PastInstance[], policy: ServicePolicy, split: Split): readonly PastInstance[] {
  const admitting = (...rules: readonly WarningRule[]): readonly PastInstance[] =>
    all.map((it) =>
      it.status === 'warning'
        ? { ...it, isServing: rules.includes(it.isServing ? policy.nodeWarning : policy.warning) }
        : it,
    );
  const usual = admitting('use');
  return usual.some((it) => it.isServing && !isHiddenBy(split, it)) ? usual : admitting('use', 'last');
}

interface OpenReports {
  /** By `SERVICE/SLOT`. */
  readonly errors: ReadonlyMap<string, ProxyErrors>;
  /** By label: the services with callers but no instance. */
  readonly vacancies: ReadonlyMap<string, JournalEntry>;
}

/** What these entries begin and do not end. */
function openReports(entries: readonly JournalEntry[]): OpenReports {
  const [errors, vacancies] = [new Map<string, ProxyErrors>(), new Map<string, JournalEntry>()];
  for (const entry of entries) {
    const { atMs, cause, event, service, slot } = entry;
    if (event === 'errors') errors.set(`${service}/${slot}`, { text: cause, since: atMs });
    else if (event === 'errors-ended') errors.delete(`${service}/${slot}`);
    else if (event === 'no-instance') vacancies.set(labelOfService(service), entry);
    else if (event === 'no-instance-ended') vacancies.delete(labelOfService(service));
  }
  return { errors, vacancies };
}

function judgedPast(instance: PastInstance, errors: ProxyErrors | undefined): Judged {
  const { address, cause, health = 'passing', id, isServing, node, slot, tags } = instance;
  const problem = (): string =>
    instance.status === 'draining' ? `${drainingText}${health === 'passing' ? '' : `, and is ${health}`}` : cause;
  const facts = { id, slot, node, address, tags, isServing, problem, since: undefined };
  return { ...facts, state: stateThen(instance), errors: isServing ? errors : undefined };
}

function stateThen({ isHeld, isMaintenance, isServing, isUnchecked, status }: PastInstance): InstanceState {
  if (status === 'critical') return isMaintenance ? 'maintenance' : isUnchecked ? 'unchecked' : status;
  if (status !== 'passing') return status;
  return !isServing ? 'gone' : isHeld ? 'held' : status;
}
