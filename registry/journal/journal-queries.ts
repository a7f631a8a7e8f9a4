// Questions that the journal answers: what happened to a service, which instances disappeared, and
// how the registry was at a given time. Pure functions over entries in any order and the instances
// of now, so that client commands, agent and core node give the same answers.

import { compareText } from '../../common/runtime/compare-text.ts';
import { type Instance, placeText } from '../records/instances/instance.ts';
import {
  hasEnded,
  isLost,
  type JournalEntry,
  journalEntry,
  type RecordedState,
  recordedState,
  subjectOf,
} from '../records/journal/journal-entry.ts';
import { labelOfService } from '../records/names/dns-label.ts';
import { nodeNameOf } from '../records/nodes/node.ts';
import { everyService } from '../records/routing/routing-keys.ts';

export interface EntryFilter {
  readonly service?: string | undefined;
  /** The id of an instance, or the name of a node or member. */
  readonly name?: string | undefined;
  /** The node that it runs on, or is. */
  readonly node?: string | undefined;
  /** Entries of this time and later ones, in wall-clock ms. */
  readonly sinceMs?: number | undefined;
  readonly untilMs?: number | undefined;
}

/** The entries that match, oldest first. */
export function selectEntries(entries: Iterable<JournalEntry>, filter: EntryFilter): JournalEntry[] {
  const { service, name, node, sinceMs = 0, untilMs = Number.POSITIVE_INFINITY } = filter;
  return inOrder(entries).filter(
    (entry) =>
      entry.atMs >= sinceMs &&
      entry.firstMs <= untilMs &&
      (service === undefined || isAbout(entry, service)) &&
      (name === undefined || entry.name === name || entry.slot === name) &&
      (node === undefined || entry.node === node || (entry.kind === 'node' && entry.name === node)),
  );
}

/** Rules are stored by label, and those of `*` concern every service. */
function isAbout(entry: JournalEntry, service: string): boolean {
  if (entry.kind !== 'rules') return isSameName(entry.service, service);
  return entry.service === everyService || entry.service === labelOfService(service);
}

/** Names of services differ in more than their case, as in DNS. */
function isSameName(a: string, b: string): boolean {
  return a.toLowerCase() === b.toLowerCase();
}

/** Oldest first. Entries of the same time are in the order of their revisions. */
function inOrder(entries: Iterable<JournalEntry>): JournalEntry[] {
  return [...entries].sort((a, b) => a.atMs - b.atMs || a.revision - b.revision);
}

export interface GoneInstance {
  readonly service: string;
  readonly id: string;
  readonly node: string;
  /** The entry that says when, why and by whom. */
  readonly end: JournalEntry;
  /** Nobody wanted that, or its host is listed as failed. */
  readonly isLost: boolean;
}

/**
 * The instances that ended at or after `sinceMs` and are not among `present`, latest first. An
 * instance that is registered again, perhaps at another address, is not gone. Those that the API
 * lists as `failed` count whenever they ended; the time is 0 if the journal no longer knows it.
 */
export function goneInstances(
  entries: Iterable<JournalEntry>,
  present: Iterable<Partial<Instance> & Pick<Instance, 'service' | 'id' | 'node' | 'address'>>,
  sinceMs: number,
  failed: readonly Instance[] = [],
): GoneInstance[] {
  const here = new Set([...present].map((instance) => nameOf(instance.service, instance.id, nodeNameOf(instance))));
  const last = new Map<string, JournalEntry>();
  for (const entry of inOrder(entries)) {
    if (entry.kind === 'instance') last.set(nameOf(entry.service, entry.name, entry.node), entry);
  }
  const listed = new Map(failed.map((instance) => [nameOf(instance.service, instance.id, instance.node), instance]));
  for (const [key, { id: name, node, service, slot }] of listed) {
    if (last.has(key) && hasEnded(last.get(key)!)) continue;
    const cause = `the host ${node} has failed`;
    last.set(key, journalEntry({ atMs: 0, event: 'expired', kind: 'instance', service, name, slot, node, cause }));
  }
  return [...last]
    .filter(([key, entry]) => hasEnded(entry) && (entry.atMs >= sinceMs || listed.has(key)) && !here.has(key))
    .map(([key, end]) => ({
      service: end.service,
      id: end.name,
      node: end.node,
      end,
      isLost: isLost(end) || listed.has(key),
    }))
    .sort((a, b) => b.end.atMs - a.end.atMs);
}

function nameOf(service: string, id: string, node: string): string {
  return JSON.stringify([service.toLowerCase(), id, node]);
}

export interface PastInstance extends RecordedState {
  readonly service: string;
  readonly id: string;
  readonly slot: string;
  readonly node: string;
  /** With its port; empty if the journal does not have it. */
  readonly address: string;
  readonly tags: readonly string[];
  /** Its agent was silent, but it was answered nevertheless. */
  readonly isHeld: boolean;
  /** What is known about its problem at that time; empty if nothing. */
  readonly cause: string;
}

type Undone = Pick<PastInstance, 'service' | 'id' | 'slot' | 'node' | 'address' | 'tags' | 'isHeld'> & {
  /** Undefined while it did not exist. */
  readonly state: RecordedState | undefined;
};

/**
 * The instances at `atMs`: those of now, without what happened since. So the journal must reach
 * back to that time, but not to the registration of each instance. The drains of nodes are left to the caller.
 */
export function instancesAt(
  entries: Iterable<JournalEntry>,
  present: Iterable<Instance>,
  atMs: number,
): PastInstance[] {
  const instances = new Map<string, Undone>();
  for (const instance of present) {
    const { hold, id, service, slot, tags } = instance;
    const facts = { service, id, slot, tags, node: nodeNameOf(instance), address: placeText(instance) };
    instances.set(placeOf(service, slot), { ...facts, isHeld: hold !== undefined, state: recordedState(instance) });
  }
  /** The last entry about each instance until then. */
  const last = new Map<string, JournalEntry>();
  for (const entry of inOrder(entries).reverse()) {
    if (entry.kind !== 'instance' && entry.kind !== 'tags') continue;
    const place = placeOf(entry.service, entry.slot);
    if (entry.atMs > atMs) instances.set(place, undone(instances.get(place), entry));
    else if (entry.kind === 'instance' && !last.has(place)) last.set(place, entry);
  }
  return [...instances]
    .flatMap(([place, { state, ...facts }]): PastInstance[] => {
      if (state === undefined) return [];
      const { after, cause = '' } = last.get(place) ?? {};
      const isUnchecked = after?.isUnchecked && state.status === 'critical';
      const health = state.status === 'draining' ? (state.health ?? after?.health) : undefined;
      const known = { ...(isUnchecked && { isUnchecked }), ...(health && { health }) };
      return [{ ...facts, ...state, ...known, cause: state.isServing ? '' : cause }];
    })
    .sort((a, b) => compareText(a.service, b.service) || compareText(a.id, b.id));
}

/** The instance before the entry. An entry for many changes is undone as a whole. */
function undone(later: Undone | undefined, entry: JournalEntry): Undone {
  const { before, event, former, kind, name: id, node, service, slot } = entry;
  const known = later ?? { service, id, slot, node, address: '', tags: [], isHeld: false, state: undefined };
  const facts = { ...known, ...(former && { address: former.address ?? known.address, tags: former.tags ?? [] }) };
  if (kind === 'tags') return facts;
  // Only a drain begins or ends while an instance stays held.
  const isHeld = event === 'released' || (known.isHeld && (event === 'draining' || event === 'status'));
  return { ...facts, id, node, isHeld, state: before };
}

function placeOf(service: string, slot: string): string {
  return JSON.stringify([service, slot]);
}

/** The last entry about each instance, node and member. */
export function lastEntries(entries: Iterable<JournalEntry>): Map<string, JournalEntry> {
  return new Map(inOrder(entries).map((entry) => [subjectOf(entry), entry]));
}
