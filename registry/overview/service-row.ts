// One line of the overview: a service with its instances in the catalog, and those that expired.

import { type Instance, isServing, placeText } from '../records/instances/instance.ts';
import { problemOf, verdictOf } from '../records/instances/verdict.ts';
import type { JournalEntry } from '../records/journal/journal-entry.ts';
import { nodeNameOf } from '../records/nodes/node.ts';
import { isHiddenBy, noSplit, type Split } from '../records/routing/split.ts';
import type { Trouble } from '../usage/troubles.ts';
import { type InstanceState, letterOf, severityOf, stateOf } from './instance-state.ts';
import type { ConditionChange, ProxyErrors, RowProblem, ServiceRow } from './rows.ts';

/** More instances of one service are only counted. The worst are among those shown. */
export const instancesShownMax = 500;
const tagsShownMax = 12;

/** A service that a host defines, and that the cluster does not let it register. */
export interface DeniedService {
  readonly service: string;
  readonly node: string;
}

export interface ServiceFacts {
  readonly label: string;
  readonly name: string;
  readonly instances: readonly Instance[];
  /** The slots of those whose checks have no result yet. */
  readonly unchecked?: ReadonlySet<string>;
  readonly expired: readonly JournalEntry[];
  readonly denied?: readonly DeniedService[] | undefined;
  readonly strip: readonly ConditionChange[];
  readonly flapsSince?: number | undefined;
  /** By slot: the instances that fail for proxies. */
  readonly troubles?: ReadonlyMap<string, Trouble> | undefined;
  readonly vacantSince?: number | undefined;
  readonly split?: Split | undefined;
  readonly aliases?: readonly string[] | undefined;
}

/** An instance as the overview needs it, whatever it was read from. */
export interface Judged {
  readonly id: string;
  readonly slot: string;
  readonly node: string;
  readonly address: string;
  readonly tags: readonly string[];
  readonly state: InstanceState;
  readonly isServing: boolean;
  readonly since: number | undefined;
  readonly problem: () => string;
  readonly errors?: ProxyErrors | undefined;
}

export function serviceRow({
  label,
  name,
  instances,
  unchecked,
  expired,
  denied = [],
  strip,
  flapsSince,
  troubles,
  vacantSince,
  split = noSplit,
  aliases,
}: ServiceFacts): ServiceRow {
  const judged = instances.map((instance) =>
    judgedInstance(instance, unchecked?.has(instance.slot) === true, errorsOf(instance, troubles)),
  );
  const absent = [...expired.map(judgedEntry), ...denied.map(judgedDenial)];
  const row = judgedRow(label, name, [...underSplit(judged, split), ...absent]);
  return {
    ...row,
    ...(aliases && { aliases }),
    ...(strip.length === 0 ? {} : { strip }),
    ...(flapsSince === undefined ? {} : { flapsSince }),
    ...(vacantSince === undefined ? {} : { vacantSince, changed: row.changed ?? vacantSince }),
  };
}

/** Undefined for an instance that is not available: its checks say what is wrong with it. */
export function errorsOf(instance: Instance, troubles: ServiceFacts['troubles']): ProxyErrors | undefined {
  const trouble = troubles?.get(instance.slot);
  return trouble !== undefined && isServing(instance) ? { text: trouble.text, since: trouble.sinceMs } : undefined;
}

/** The row without its history. */
export function judgedRow(label: string, name: string, judged: readonly Judged[]): ServiceRow {
  const shown = shownOf(judged);
  const [first, ...others] = judged;
  const worst = others.reduce((known, next) => (isWorse(next, known) ? next : known), first);
  const changed = judged.reduce((latest, { since = 0 }) => Math.max(latest, since), 0);
  const errors = shown.flatMap((each, index) => (each.errors === undefined ? [] : { ...each.errors, index }));
  const tolerated = shown.flatMap(({ isServing, state }, index) => (isServing && state === 'warning' ? index : []));
  return {
    label,
    name,
    answered: judged.filter(({ isServing }) => isServing).length,
    total: judged.length,
    ids: shown.map(({ id }) => id),
    nodes: shown.map(({ node }) => node),
    addresses: shown.map(({ address }) => address),
    states: shown.map(({ state }) => letterOf(state)).join(''),
    ...(tolerated.length === 0 ? {} : { tolerated }),
    tags: tagsOf(judged),
    ...(changed === 0 ? {} : { changed }),
    ...(worst === undefined || severityOf(worst.state) <= severityOf('hidden') ? {} : { problem: rowProblem(worst) }),
    ...(errors.length === 0 ? {} : { errors }),
  };
}

function judgedInstance(instance: Instance, isUnchecked: boolean, errors: ProxyErrors | undefined): Judged {
  const { id, slot, tags } = instance;
  const since = instance.hold?.sinceMs ?? instance.since;
  const problem = (): string => problemOf(verdictOf(instance, { isUnchecked })) ?? '';
  return {
    id,
    slot,
    since,
    problem,
    errors,
    tags,
    node: nodeNameOf(instance),
    address: placeText(instance),
    state: isUnchecked ? 'unchecked' : stateOf(instance),
    isServing: isServing(instance),
  };
}

/** Clients do not get the instances with a share of zero. That is no problem, unless they get no other. */
export function underSplit(all: readonly Judged[], split: Split): readonly Judged[] {
  const isEmptied = !all.some((judged) => judged.isServing && !isHiddenBy(split, judged));
  return all.map((judged): Judged => {
    if (!judged.isServing || !isHiddenBy(split, judged)) return judged;
    const problem = (): string => 'the split hides every available instance';
    if (isEmptied) return { ...judged, state: 'warning', isServing: false, problem };
    return { ...judged, state: judged.state === 'warning' ? 'warning' : 'hidden', isServing: false };
  });
}

/** An instance that disappeared. */
export function judgedEntry({ name: id, slot, node, atMs, cause, former }: JournalEntry): Judged {
  const facts = { id, slot, node, address: former?.address ?? '', tags: [] };
  return { ...facts, state: 'gone', isServing: false, since: atMs || undefined, problem: () => cause };
}

function judgedDenial({ node }: DeniedService): Judged {
  const problem = (): string => 'the cluster does not allow this host to register the service';
  const facts = { id: node, slot: `${node}~`, node, address: '', tags: [] };
  return { ...facts, state: 'critical', isServing: false, since: undefined, problem };
}

/** In the order of their keys, so that a mark keeps its place when its state changes. */
function shownOf(judged: readonly Judged[]): readonly Judged[] {
  const worstFirst = (a: Judged, b: Judged): number =>
    Number(b.errors !== undefined) - Number(a.errors !== undefined) || severityOf(b.state) - severityOf(a.state);
  const kept = judged.length <= instancesShownMax ? judged : judged.toSorted(worstFirst).slice(0, instancesShownMax);
  return kept.toSorted((a, b) => (a.slot < b.slot ? -1 : 1));
}

function isWorse(next: Judged, known: Judged | undefined): boolean {
  if (known === undefined) return true;
  const difference = severityOf(next.state) - severityOf(known.state);
  // Among equals, the one that has been so for longest.
  return difference > 0 || (difference === 0 && (next.since ?? Infinity) < (known.since ?? Infinity));
}

function rowProblem({ id, node, state, since, problem }: Judged): RowProblem {
  return { id, node, state, text: problem(), ...(since === undefined ? {} : { since }) };
}

function tagsOf(instances: readonly Judged[]): string[] {
  const tags = new Set<string>();
  for (const instance of instances) {
    for (const tag of instance.tags) if (tags.size < tagsShownMax) tags.add(tag);
  }
  return [...tags].sort();
}
