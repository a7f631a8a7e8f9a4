// How each service and each host is doing. `status`, `doctor`, `service list`, the dashboard and the
// metrics collect the same facts, and take their verdicts from here. Pure; DESIGN.md has the rules.

import type { Catalog } from '../catalog/catalog.ts';
import { goneForMs } from '../journal/explanation.ts';
import type { Instance } from '../records/instances/instance.ts';
import type { JournalEntry } from '../records/journal/journal-entry.ts';
import { labelOfService } from '../records/names/dns-label.ts';
import { deniedServices, labelTexts, type Node, rejectedDefinitions } from '../records/nodes/node.ts';
import { asAnswered } from '../resolve/selector.ts';
import { type Condition, conditionRank } from './condition.ts';
import { type History, stripMs } from './history.ts';
import { isUnchecked } from './instance-state.ts';
import type { ConditionChange, NodeRow, ServiceRow } from './rows.ts';
import { type DeniedService, serviceRow } from './service-row.ts';
import type { Troubles } from './trouble-follower.ts';
import type { Vacancies } from './vacancy-follower.ts';

export interface HealthFacts {
  /** The whole registry, with the records of failed hosts. */
  readonly catalog: Catalog;
  readonly history: History;
  readonly troubles: Troubles;
  readonly vacancies: Vacancies;
  readonly nowMs: number;
}

export interface KnownService {
  readonly label: string;
  readonly name: string;
  /** Leaves out the instances whose service has another name with the same label. */
  readonly isExact?: boolean;
}

/** Each judgement of all services has facts of its own, so it goes through the nodes once. */
const denialsByFacts = new WeakMap<HealthFacts, ReadonlyMap<string, readonly DeniedService[]>>();

/** By label: the services that running hosts define, and may not register. */
function denialsOf(facts: HealthFacts): ReadonlyMap<string, readonly DeniedService[]> {
  return denialsByFacts.getOrInsertComputed(facts, () => {
    const all = [...facts.catalog.nodes()].flatMap(({ name, problems = [] }) =>
      problems.flatMap(deniedServices).map((service) => ({ service, node: name })),
    );
    return Map.groupBy(all, ({ service }) => labelOfService(service));
  });
}

const aliasesByFacts = new WeakMap<object, ReadonlyMap<string, readonly string[]>>();

/** By label: the aliases of each service that has any. */
export function aliasesOf(facts: Pick<HealthFacts, 'catalog'>): ReadonlyMap<string, readonly string[]> {
  const { aliases } = facts.catalog.routing;
  return aliasesByFacts.getOrInsertComputed(facts, () =>
    Map.groupBy(aliases.keys(), (alias) => labelOfService(aliases.get(alias)!)),
  );
}

/** The services that have instances or are denied, and those that have lost instances or callers and are not retired. */
export function knownServices(facts: HealthFacts): KnownService[] {
  const { catalog, history, nowMs, vacancies } = facts;
  const absent = new Map<string, string>();
  for (const name of history.services()) {
    const [lost] = catalog.service(labelOfService(name)) === undefined ? history.expired(name, [], nowMs) : [];
    if (lost !== undefined) absent.set(labelOfService(name), lost.service);
  }
  for (const { instance } of catalog.failed.instances()) absent.set(labelOfService(instance.service), instance.service);
  for (const [label, { alarmMs, isRetired, name }] of vacancies) {
    if (isRetired) absent.delete(label);
    else if (alarmMs !== undefined) absent.set(label, name);
  }
  for (const [label, [first]] of denialsOf(facts)) absent.set(label, first!.service);
  const gone = [...absent].flatMap(([label, name]) => (catalog.service(label) === undefined ? { label, name } : []));
  return [...catalog.services(), ...gone];
}

/**
 * The labels of the services that may not be `ok` although all their instances pass. The catalog of these facts
 * must have no instances, except held ones.
 */
export function doubtedServices(facts: HealthFacts): ReadonlySet<string> {
  const { history, nowMs, troubles } = facts;
  const unsteady = history.failedSince(nowMs - stripMs).map(labelOfService);
  return new Set([...knownServices(facts).map(({ label }) => label), ...troubles.keys(), ...unsteady]);
}

/** Changes whenever anything but the time changes the health of this service. */
export function healthVersion({ label, name }: KnownService, facts: HealthFacts): string {
  const { catalog, history, troubles, vacancies } = facts;
  const registered = [catalog.routing.version, catalog.serviceRevision(label), catalog.service(label)?.version];
  const denied = (denialsOf(facts).get(label) ?? []).map(({ node }) => node);
  return [
    ...registered,
    ...denied,
    history.versionOf(name),
    troubles.get(label)?.version,
    vacancies.get(label)?.alarmMs,
  ].join();
}

/** `calmMs`: when a service that flaps will have calmed down. `conditionOfRow` puts the row into one word. */
export function serviceHealth(
  { isExact = false, label, name }: KnownService,
  facts: HealthFacts,
): { readonly row: ServiceRow; readonly calmMs: number | undefined } {
  const { catalog, history, nowMs, troubles, vacancies } = facts;
  const isMeant = ({ instance }: { instance: Pick<Instance, 'service'> }): boolean =>
    !isExact || instance.service.toLowerCase() === name.toLowerCase();
  const entry = catalog.service(label);
  const members = [...((entry && asAnswered(entry, catalog))?.members() ?? [])].filter(isMeant);
  const instances = members.map(({ instance }) => instance);
  const unchecked = new Set(members.filter(isUnchecked).map(({ instance }) => instance.slot));
  const failed = catalog.failed.instances(label).flatMap((member) => (isMeant(member) ? member.instance : []));
  const expired = history.expired(name, instances, nowMs, failed);
  const strip = history.strip(name, instances, nowMs, unchecked, expired);
  const flapping = flappingOf(strip, nowMs, history.deliberateTimes(name));
  const vacancy = entry === undefined ? vacancies.get(label) : undefined;
  const row = serviceRow({
    label,
    name,
    instances,
    unchecked,
    expired,
    denied: denialsOf(facts)
      .get(label)
      ?.filter((instance) => isMeant({ instance })),
    strip: coarseStrip(strip),
    flapsSince: flapping?.sinceMs,
    troubles: troubles.get(label)?.bySlot,
    vacantSince: vacancy?.alarmMs === undefined ? undefined : vacancy.sinceMs,
    split: catalog.routing.rules.splitOf(label),
    aliases: aliasesOf(facts).get(label),
  });
  return { row, calmMs: flapping?.calmMs };
}

export interface HostFacts extends Pick<HealthFacts, 'history' | 'nowMs'> {
  /** The hosts that the API lists as failed. */
  readonly listed: readonly Pick<Node, 'name'>[];
  readonly isRegistered: (node: string) => boolean;
}

/** By name: the hosts and syncs that have failed, with the entry about that if the journal still has it. */
export function failedHosts(facts: HostFacts): ReadonlyMap<string, JournalEntry | undefined> {
  const { history, isRegistered, listed, nowMs } = facts;
  const expired = history.expiredNodes();
  const recent = [...expired].flatMap(([name, { atMs }]) => (atMs >= nowMs - goneForMs ? name : []));
  const names = [...listed.map(({ name }) => name), ...recent].filter((name) => !isRegistered(name));
  return new Map(names.map((name) => [name, expired.get(name)]));
}

export function hostFactsOf({ catalog, history, nowMs }: HealthFacts): HostFacts {
  return { history, nowMs, listed: catalog.failed.nodes(), isRegistered: (name) => catalog.node(name) !== undefined };
}

/** The nodes that are registered, have failed, or are drained. */
export function* knownNodes(facts: HealthFacts): Generator<NodeRow> {
  const { catalog } = facts;
  const rowOf = (name: string, { address = '', meta, zone }: Partial<Node> = {}): NodeRow => {
    const labels = labelTexts(meta);
    return {
      name,
      address,
      ...(zone && { zone }),
      ...(labels.length > 0 && { labels }),
      ...(catalog.drains.hasNode(name) && { isDrained: true }),
    };
  };
  for (const node of catalog.nodes()) {
    const rejected = rejectedDefinitions(node);
    yield { ...rowOf(node.name, node), ...(rejected.length > 0 && { rejected }) };
  }
  const failed = failedHosts(hostFactsOf(facts));
  for (const [name, end] of failed) yield { ...rowOf(name, catalog.failed.node(name)), gone: end?.atMs ?? 0 };
  for (const name of catalog.drains.nodes()) {
    if (catalog.node(name)?.name !== name && !failed.has(name)) yield { ...rowOf(name), isAbsent: true };
  }
}

/** One pixel of the strip. */
export const partMs = 30_000;

/**
 * The last hour of a service as the page draws it: parts of half a minute, each with the worst that happened in it. A
 * service that fails and recovers all the time needs few of them. `changes`: oldest first; the first one says how it
 * was before. The result has the same form.
 */
export function coarseStrip(changes: readonly ConditionChange[]): readonly ConditionChange[] {
  const [first, ...others] = changes;
  if (first === undefined) return [];
  const strip: ConditionChange[] = [first];
  let current = first[1];
  let worst = current;
  let startMs = 0;
  const endPart = (): void => {
    if (startMs === 0) return;
    add(strip, [startMs, worst]);
    // Until something else happens.
    add(strip, [startMs + partMs, current]);
  };
  for (const [atMs, condition] of others) {
    const partStartMs = atMs - (atMs % partMs);
    if (partStartMs !== startMs) {
      endPart();
      startMs = partStartMs;
      worst = current;
    }
    current = condition;
    worst = worseOf(worst, condition);
  }
  endPart();
  return strip.length === 1 ? [] : strip;
}

function add(strip: ConditionChange[], [atMs, condition]: ConditionChange): void {
  // The part before this one only had a guess about this time.
  if (strip.at(-1)![0] >= atMs) strip.pop();
  if (strip.at(-1)?.[1] !== condition) strip.push([atMs, condition]);
}

function worseOf(a: Condition, b: Condition): Condition {
  return conditionRank(b) < conditionRank(a) ? b : a;
}

/** This many failures in this time are flapping; a rolling restart of a few instances is not. */
const flapsMin = 4;
const flapsWithinMs = 600_000;
/** A bit longer than the pauses of a service that only just flaps. */
const calmAfterMs = 180_000;

interface Flapping {
  /** The first failure, without earlier ones before a pause of ten minutes. */
  readonly sinceMs: number;
  /** When it will have calmed down, if nothing happens until then. */
  readonly calmMs: number;
}

/**
 * Whether a service flaps: it fails and recovers again and again, so its present state says little. It has calmed down
 * when its condition stays the same for a while. Undefined if the service does not flap. `changes`: oldest first.
 * What somebody has caused at one of `deliberateTimes` is no failure.
 */
export function flappingOf(
  changes: readonly (readonly [atMs: number, condition: Condition])[],
  nowMs: number,
  deliberateTimes: ReadonlySet<number> = new Set(),
): Flapping | undefined {
  const calmMs = (changes.at(-1)?.[0] ?? 0) + calmAfterMs;
  if (nowMs >= calmMs) return undefined;
  const failures = changes
    .filter(
      ([atMs, condition]) =>
        atMs > 0 && !deliberateTimes.has(atMs) && (condition === 'failing' || condition === 'down'),
    )
    .map(([atMs]) => atMs);
  if (failures.filter((atMs) => atMs > nowMs - flapsWithinMs).length < flapsMin) return undefined;
  const first = failures.findLastIndex((atMs, index) => atMs - (failures[index - 1] ?? 0) > flapsWithinMs);
  return { sinceMs: failures[first]!, calmMs };
}
