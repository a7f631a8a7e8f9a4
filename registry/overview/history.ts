// What the journal tells the overview: instances and nodes whose leases expired, and how each
// service was in the last hour. Entries are kept by service, because a change concerns only one.

import { dropOldest } from '../../common/runtime/drop-oldest.ts';
import { goneForMs } from '../journal/explanation.ts';
import { ForgottenHosts } from '../journal/forgotten-hosts.ts';
import { goneInstances } from '../journal/journal-queries.ts';
import type { Instance } from '../records/instances/instance.ts';
import { hasNoResult } from '../records/instances/verdict.ts';
import {
  isLost,
  isWithinDrain,
  type JournalEntry,
  type RecordedState,
  recordedState,
} from '../records/journal/journal-entry.ts';
import { failedTtlSeconds } from '../records/leases/failed-records.ts';
import { labelOfService } from '../records/names/dns-label.ts';
import { isSyncNode } from '../records/names/node-name.ts';
import { type Condition, conditionOf } from './condition.ts';
import { letterOf, stateOf } from './instance-state.ts';
import type { ConditionChange } from './rows.ts';

export const stripMs = 3_600_000;
/** For each service: changes of its instances, and instances about which there is an entry. */
const changesPerServiceMax = 300;
const slotsPerServiceMax = 600;
/** A new instance that passes within this time was starting, and has not failed. */
const startMsMax = 30_000;

/** What the strip needs of an entry: there may be hundreds for each service. */
interface Change {
  readonly slot: string;
  readonly atMs: number;
  /** The letter of the instance until then; undefined if it did not count. */
  readonly before: string | undefined;
  /** A drain or a maintenance begins or ends. */
  readonly isDeliberate?: boolean;
}

interface ServiceHistory {
  /** By slot: the last entry about each instance. The one that changed last comes last. */
  readonly last: Map<string, JournalEntry>;
  /** Changes of the state of an instance in the last hour, oldest first. */
  readonly changes: Change[];
  /** The time of the last change that `changes` had no room for; 0 if there was none. */
  forgottenMs: number;
  /** When an instance was lost for the last time; 0 if none was. */
  lostMs: number;
  /** The time of the last entry before or after which an instance did not pass; 0 if there is none. */
  failedMs: number;
  /** The time of the newest entry. */
  newestMs: number;
  /** The version of the history with the last entry. */
  version: number;
}

export function historyOf(entries: readonly JournalEntry[]): History {
  const history = new History();
  for (const entry of entries) history.add(entry);
  return history;
}

export class History {
  readonly #services = new Map<string, ServiceHistory>();
  /** Nodes whose last entry says that they expired, with that entry. */
  readonly #nodes = new Map<string, JournalEntry>();
  /** By node: when it came back after its last failure. */
  readonly #returns = new Map<string, Pick<JournalEntry, 'atMs' | 'revision'>>();
  readonly #forgotten = new ForgottenHosts();
  #version = 0;
  /** The version with which a host was last forgotten, or has last returned. */
  #forgetVersion = 0;
  /** When the journal begins; undefined if it is empty or not read yet. */
  #startMs: number | undefined;

  /** Increases with every entry. */
  get version(): number {
    return this.#version;
  }

  /** The same for one service. */
  versionOf(service: string): number {
    const { lostMs, version } = this.#of(service);
    return lostMs === 0 ? version : Math.max(version, this.#forgetVersion);
  }

  /** See `ForgottenHosts.marks`. */
  forgetHosts(marks: ReadonlyMap<string, number>): void {
    this.#forgotten.marks = marks;
    this.#forgetVersion = ++this.#version;
  }

  /** Names in lower case. */
  services(): Iterable<string> {
    return this.#services.keys();
  }

  /** The services that had an instance which did not pass, or that have lost one, after this time. Names in lower case. */
  failedSince(sinceMs: number): string[] {
    return [...this.#services].flatMap(([name, { failedMs, lostMs }]) =>
      Math.max(failedMs, lostMs) > sinceMs ? name : [],
    );
  }

  /** Entries arrive in the order in which they happened, apart from small differences. */
  add(entry: JournalEntry): void {
    this.#version++;
    this.#startMs ??= entry.atMs;
    if (this.#forgotten.see(entry)) this.#forgetVersion = this.#version;
    // A sync has no record of its node.
    const isOfSync = isSyncNode(entry.node) && (entry.event === 'expired' || entry.event === 'registered');
    if (entry.kind === 'node' || isOfSync) {
      const node = isOfSync ? entry.node : entry.name;
      if (entry.event === 'expired') this.#nodes.set(node, entry);
      else if (this.#nodes.delete(node) && entry.event === 'registered') this.#noteReturn(node, entry);
    }
    if (entry.kind !== 'instance' || isWithinDrain(entry)) return;
    const name = entry.service.toLowerCase();
    const known = this.#services.getOrInsertComputed(name, () => noHistory());
    const { changes, last } = known;
    const before = endsStart(last.get(entry.slot), entry, this.#startMs) ? undefined : letterOfRecord(entry.before);
    last.delete(entry.slot);
    last.set(entry.slot, entry);
    dropOldest(last, slotsPerServiceMax);
    // An instance that flaps has many entries that say: it failed, and passes again.
    const isFlap = entry.event === 'status' && before === letterOfRecord(entry.after);
    const isDeliberate = [entry.before, entry.after].some((it) => it?.status === 'draining' || it?.isMaintenance);
    if (!isFlap) changes.push({ slot: entry.slot, atMs: entry.atMs, before, isDeliberate });
    while (changes.length > 0 && changes[0]!.atMs <= entry.atMs - stripMs) changes.shift();
    if (changes.length > changesPerServiceMax) known.forgottenMs = changes.shift()!.atMs;
    if (isLost(entry)) known.lostMs = Math.max(known.lostMs, entry.atMs);
    if (!passes(entry.before) || !passes(entry.after)) known.failedMs = Math.max(known.failedMs, entry.atMs);
    known.newestMs = Math.max(known.newestMs, entry.atMs);
    known.version = this.#version;
  }

  /** The API no longer lists the instances that a host had before its failure. */
  #noteReturn(node: string, { atMs, revision }: JournalEntry): void {
    this.#returns.set(node, { atMs, revision });
    this.#forgetVersion = this.#version;
  }

  /** Drops the nodes, and the services that are gone, whose last entry is older than any record of a failed host. */
  dropOld(nowMs: number, isPresent: (label: string) => boolean): void {
    const sinceMs = nowMs - failedTtlSeconds * 1_000;
    this.#forgotten.dropBefore(sinceMs);
    for (const nodes of [this.#nodes, this.#returns])
      for (const [name, { atMs }] of nodes) if (atMs < sinceMs) nodes.delete(name);
    for (const [name, { newestMs }] of this.#services) {
      if (newestMs < sinceMs && !isPresent(labelOfService(name))) this.#services.delete(name);
    }
  }

  /** The last entry about each instance of a service, oldest first. */
  lastEntriesOf(service: string): readonly JournalEntry[] {
    return [...this.#of(service).last.values()].filter((entry) => !this.#forgotten.hides(entry));
  }

  /** When a drain or a maintenance of a service has begun or ended in the last hour. */
  deliberateTimes(service: string): ReadonlySet<number> {
    return new Set(this.#of(service).changes.flatMap(({ atMs, isDeliberate }) => (isDeliberate ? atMs : [])));
  }

  #of(service: string): Readonly<ServiceHistory> {
    return this.#services.get(service.toLowerCase()) ?? nothing;
  }

  /** By name: the nodes that fell silent and have not come back, with the entry about that. */
  expiredNodes(): ReadonlyMap<string, JournalEntry> {
    return new Map([...this.#nodes].filter(([, entry]) => !this.#forgotten.hides(entry)));
  }

  /** The instances of a service that have not come back: those that expired in the last day, and the `failed` ones. */
  expired(
    service: string,
    present: readonly Pick<Instance, 'service' | 'id' | 'node' | 'address'>[],
    nowMs: number,
    failed: readonly Instance[] = [],
  ): readonly JournalEntry[] {
    const sinceMs = nowMs - goneForMs;
    // Most services have none, and comparing all entries takes a while.
    if (this.#of(service).lostMs < sinceMs && failed.length === 0) return [];
    return goneInstances(this.lastEntriesOf(service), present, sinceMs, failed).flatMap(({ end, isLost }) =>
      isLost && (end.atMs === 0 || end.revision >= (this.#returns.get(end.node)?.revision ?? 0)) ? end : [],
    );
  }

  /**
   * How the condition of a service changed in the last hour, oldest first. Empty if it did not. The
   * first change has the time 0: it was so before. What is not known counts as `absent`.
   * `unchecked`: the slots of instances that do not count yet.
   */
  strip(
    service: string,
    present: readonly Instance[],
    nowMs: number,
    unchecked: ReadonlySet<string> = new Set(),
    expired = this.expired(service, present, nowMs),
  ): readonly ConditionChange[] {
    const sinceMs = nowMs - stripMs;
    const { forgottenMs, changes, last } = this.#of(service);
    const letters = new SlotLetters();
    const startMs = this.#startMs ?? nowMs;
    // An entry says what was before it, but not since when. That reaches back only as far as all
    // changes are known.
    const knownMs = Math.max(startMs, forgottenMs);
    const slots = knownMs > sinceMs ? new Set([...last.keys(), ...changes.map(({ slot }) => slot)]) : [];
    const past: Change[] = [
      ...[...slots].map((slot) => ({ slot, atMs: knownMs, before: undefined })),
      ...changes.filter(({ atMs }) => atMs > sinceMs && atMs >= knownMs),
    ];
    for (const instance of present) {
      const { slot } = instance;
      const entry = last.get(slot);
      if (unchecked.has(slot) || isUnchecked(instance, entry, nowMs)) continue;
      letters.set(slot, letterOf(stateOf(instance)));
      const unrecorded = entry === undefined ? beforeJournal(instance, startMs) : afterEntry(instance, entry);
      past.push(...unrecorded.filter(({ atMs }) => atMs > sinceMs));
    }
    for (const { slot } of expired) letters.set(slot, 'g');
    return undone(letters, past, knownMs);
  }
}

/** Undoes the changes, from now back to the past, and returns the conditions on the way. */
function undone(letters: SlotLetters, changes: Change[], knownMs: number): ConditionChange[] {
  const conditions: ConditionChange[] = [];
  let after = letters.condition;
  changes.sort((a, b) => a.atMs - b.atMs).reverse();
  for (const [index, { slot, atMs, before }] of changes.entries()) {
    letters.set(slot, before);
    // The service never was in a state between the changes of one moment.
    if (changes[index + 1]?.atMs === atMs) continue;
    // Before that time, only an instance's own `since` is known: others may have been passing.
    const earlier = atMs <= knownMs && letters.condition === 'down' ? 'failing' : letters.condition;
    if (earlier !== after) conditions.push([atMs, after]);
    after = earlier;
  }
  return conditions.length === 0 ? [] : [[0, after], ...conditions.reverse()];
}

function noHistory(): ServiceHistory {
  return { last: new Map(), changes: [], forgottenMs: 0, lostMs: 0, failedMs: 0, newestMs: 0, version: 0 };
}

const nothing: Readonly<ServiceHistory> = noHistory();

/** The letters of a service's instances, counted: the condition depends on which letters occur. */
class SlotLetters {
  readonly #letters = new Map<string, string>();
  readonly #counts = new Map<string, number>();
  /** Undefined if other letters occur than when it was computed. */
  #condition: Condition | undefined;

  /** Undefined removes the slot. */
  set(slot: string, letter: string | undefined): void {
    const before = this.#letters.get(slot);
    if (before === letter) return;
    if (before !== undefined) this.#count(before, -1);
    if (letter === undefined) {
      this.#letters.delete(slot);
      return;
    }
    this.#letters.set(slot, letter);
    this.#count(letter, 1);
  }

  get condition(): Condition {
    this.#condition ??= conditionOf([...this.#counts.keys()].join(''));
    return this.#condition;
  }

  #count(letter: string, difference: 1 | -1): void {
    const before = this.#counts.get(letter) ?? 0;
    const count = before + difference;
    if (before === 0 || count === 0) this.#condition = undefined;
    if (count === 0) this.#counts.delete(letter);
    else this.#counts.set(letter, count);
  }
}

/** Undefined if the instance does not count: it was absent, or had never been checked. */
function letterOfRecord(state: RecordedState | undefined): string | undefined {
  if (state === undefined || state.isUnchecked) return undefined;
  const { status, isServing, isMaintenance } = state;
  if (isMaintenance) return letterOf('maintenance');
  return isServing ? 'p' : letterOf(status === 'passing' ? 'gone' : status);
}

function passes(state: RecordedState | undefined): boolean {
  return (letterOfRecord(state) ?? 'p') === 'p';
}

/**
 * Whether `entry` is the first pass of an instance that was checked before it listened. One without
 * a `previous` entry may have been registered just before the journal began.
 */
function endsStart(previous: JournalEntry | undefined, entry: JournalEntry, journalStartMs: number): boolean {
  if (entry.before?.status !== 'critical' || entry.after?.isServing !== true) return false;
  if (previous !== undefined && previous.event !== 'registered') return false;
  return entry.atMs - (previous?.atMs ?? journalStartMs) <= startMsMax;
}

/** An instance that has just been registered has not failed. `last`: the last entry about it. */
function isUnchecked(instance: Instance, last: JournalEntry | undefined, nowMs: number): boolean {
  if (!hasNoResult(instance)) return false;
  if (last?.after !== undefined) return last.after.isUnchecked === true;
  return nowMs - (instance.since ?? 0) < journalDelayMs;
}

/** An entry is usually written within this time. */
const journalDelayMs = 10_000;

/**
 * The changes of an instance without any entry. It is older than the journal, or its first entry is
 * about to come: one that fails has probably passed, and one that passes has probably just been
 * registered.
 */
function beforeJournal({ slot, since = 0, status }: Instance, startMs: number): Change[] {
  const seen: Change = { slot, atMs: since || startMs, before: undefined };
  if (status === 'passing' || since <= startMs) return [seen];
  return [
    { ...seen, atMs: startMs },
    { ...seen, before: letterOf('passing') },
  ];
}

/** The change to the present state, if it is so recent that the journal does not have it yet. */
function afterEntry(instance: Instance, last: JournalEntry): Change[] {
  const before = letterOfRecord(last.after);
  if (before === letterOfRecord(recordedState(instance))) return [];
  return [{ slot: instance.slot, atMs: Math.max(instance.since ?? 0, last.atMs), before }];
}
