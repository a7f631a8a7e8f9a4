// Turns the changes of the registry into entries of the journal. Pure; it remembers only the holders
// of leases, the holds and the marks of drains. A change that leaves every answer as it was
// (a new lease after a restart, the text of a check) is no entry.

import { type KeyRange, prefixRange } from '../../common/client/prefix-range.ts';
import { dropOldest } from '../../common/runtime/drop-oldest.ts';
import { type Event, EventEventType, type KeyValue } from '../../common/wire/api/generated/messages.ts';
import { defaultPrefix } from '../records/declaration.ts';
import { keyOfDrained, nodeDrainRecords } from '../records/drains/drained-instances.ts';
import { type Instance, placeText } from '../records/instances/instance.ts';
import { parseInstanceValue } from '../records/instances/instance-value.ts';
import { hasNoResult, problemOf, verdictOf } from '../records/instances/verdict.ts';
import { type ChangeNote, clusterActor, noteKey, noteRecords } from '../records/journal/change-note.ts';
import { type Former, formerFacts } from '../records/journal/former-facts.ts';
import {
  drainedState,
  isSameState,
  type JournalEntry,
  journalEntry,
  keeperName,
  type RecordedState,
  recordedState,
} from '../records/journal/journal-entry.ts';
import { changesOf, type RegistryChange } from '../records/journal/registry-change.ts';
import {
  addressRecords,
  labelHashRecords,
  labelRecords,
  serviceNameRecords,
} from '../records/keeper/service-labels.ts';
import { instanceKey, parseKey } from '../records/layouts/key-layout.ts';
import { failedPrefix } from '../records/leases/failed-records.ts';
import { type HeldRecord, heldPrefix, holdRecords, keyOfHeld } from '../records/leases/held-record.ts';
import { holderText, type LeaseRecord, leaseRecords } from '../records/leases/lease-record.ts';
import { failedNodeRecords, labelTexts, nodeNameOf, parseNodeValue } from '../records/nodes/node.ts';
import { type ChangeTime, narrowed } from './change-times.ts';
import { type MarkedRecords, markedKey } from './marked-records.ts';
import { rulesFacts } from './rules-entry.ts';
import { tagsFacts } from './tags-entry.ts';

/** Leases whose holders have given them up; their instances are deleted right afterwards. */
const endedLeasesMax = 1_000;

/** Between the clocks of two keepers. */
const clockToleranceMs = 2_000;
/** The keys of a removed host are deleted within this time. */
const removalMs = 60_000;

/** The parts of a range that contains `registry/`, without the lists that no entry is made from. */
export function withoutLists({ key, rangeEnd }: KeyRange, prefix: string = defaultPrefix): readonly KeyRange[] {
  const skipped = [
    [addressRecords.under(prefix).prefix, addressRecords.under(prefix).prefix],
    [failedNodeRecords.under(prefix).prefix, failedPrefix(undefined, prefix)],
    [labelHashRecords.under(prefix).prefix, labelRecords.under(prefix).prefix],
    [serviceNameRecords.under(prefix).prefix, serviceNameRecords.under(prefix).prefix],
  ] as const;
  const starts = [key, ...skipped.map(([, last]) => prefixRange(last).rangeEnd)];
  const ends = [...skipped.map(([first]) => Buffer.from(first)), rangeEnd];
  return starts.map((start, at) => ({ key: start, rangeEnd: ends[at]! }));
}

export class ChangeReader {
  readonly #prefix: string;
  readonly #holders = new Map<bigint, LeaseRecord>();
  readonly #ended = new Map<bigint, LeaseRecord>();
  /** Instances that are held, by their keys, without those that have been registered again. */
  readonly #held = new Map<string, Instance | undefined>();
  /** The keys of the instances that have the mark of a drain, before the revision that is being read. */
  readonly #drained = new Set<string>();
  /** The keys of the marks of nodes. */
  readonly #drainedNodes = new Set<string>();
  /** Those whose marks that revision sets or deletes. */
  #switched: ReadonlySet<string> = new Set();
  /** The last host that has lost its name. */
  #removal: (ChangeNote & { readonly atMs: number }) | undefined;

  /** `known`: the keys below `registryPrefix` that existed before the first events. */
  constructor(prefix: string = defaultPrefix, known: readonly KeyValue[] = []) {
    this.#prefix = prefix;
    for (const kv of known) this.#know(kv);
  }

  #know({ key, value, lease }: KeyValue): void {
    const name = key.toString();
    const held = keyOfHeld(name, this.#prefix);
    if (held !== undefined) this.#held.set(held, heldInstance(held, value, this.#prefix)?.instance);
    const drained = keyOfDrained(name, this.#prefix);
    if (drained !== undefined) this.#drained.add(drained);
    if (name.startsWith(nodeDrainRecords.under(this.#prefix).prefix)) this.#drainedNodes.add(name);
    if (!name.startsWith(leaseRecords.under(this.#prefix).prefix)) return;
    const record = leaseRecords.parse(value);
    if (record !== undefined) this.#holders.set(lease, record);
  }

  /**
   * The entries for whole revisions of events with previous values, in their order. `timeOf`: when
   * the change at a revision happened. `records`: what `readMarkedRecords` has found for these events.
   */
  read(events: readonly Event[], timeOf: TimeOf, records: MarkedRecords = new Map()): JournalEntry[] {
    if (!events.some((event) => this.#isMark(event))) return this.#read(events, timeOf, records);
    // A mark changes the states of later entries only.
    return [...Map.groupBy(events, ({ kv }) => kv?.modRevision).values()].flatMap((part) => {
      const switches = part.flatMap((event) => {
        const key = markedKey(event, this.#prefix);
        return key !== undefined && this.#drained.has(key) !== (event.type === EventEventType.PUT) ? key : [];
      });
      this.#switched = new Set(switches);
      const entries = this.#read(part, timeOf, records);
      for (const key of switches) if (!this.#drained.delete(key)) this.#drained.add(key);
      this.#switched = new Set();
      return entries;
    });
  }

  #isMark(event: Event): boolean {
    const isOfNode = String(event.kv?.key).startsWith(nodeDrainRecords.under(this.#prefix).prefix);
    return isOfNode || markedKey(event, this.#prefix) !== undefined;
  }

  #read(events: readonly Event[], timeOf: TimeOf, records: MarkedRecords): JournalEntry[] {
    const notes = new Map<number, ChangeNote>();
    const marked: JournalEntry[] = [];
    for (const { type, kv, prevKv } of events) {
      const key = kv?.key.toString() ?? '';
      if (kv === undefined || !key.startsWith(this.#prefix)) continue;
      if (key.startsWith(noteRecords.under(this.#prefix).prefix)) {
        const note = type === EventEventType.PUT ? noteRecords.parse(kv.value) : undefined;
        if (note !== undefined) notes.set(kv.modRevision, note);
        if (note?.node !== undefined && key === noteKey(clusterActor, this.#prefix)) {
          this.#removal = { ...note, atMs: timeOf(kv.modRevision).atMs };
          const facts = { kind: 'node', event: 'deregistered', name: note.node, node: note.node } as const;
          marked.push(withNote(journalEntry({ ...timeOf(kv.modRevision), ...facts, revision: kv.modRevision }), note));
        }
      } else if (key.startsWith(leaseRecords.under(this.#prefix).prefix)) {
        if (type === EventEventType.PUT) this.#know(kv);
        else if (prevKv !== undefined) this.#end(prevKv);
      }
    }
    /** The records of held instances that are registered again, with the instances as they were held. */
    const returned = new Map<KeyValue | undefined, Instance | undefined>();
    const written = new Set(this.#switched.size === 0 ? [] : events.map(({ kv }) => String(kv?.key)));
    // Only now is the note of each change known.
    for (const event of events) {
      const { type, kv } = event;
      if (kv === undefined) continue;
      const key = kv.key.toString();
      const note = notes.get(kv.modRevision);
      const time = timeOf(kv.modRevision);
      if (type === EventEventType.PUT && this.#held.has(key)) {
        returned.set(kv, this.#held.get(key));
        this.#held.delete(key);
      }
      if (key.startsWith(heldPrefix(undefined, this.#prefix))) {
        marked.push(...this.#heldEntries(key, event, time).map((entry) => withNote(entry, note)));
      }
      const rules = rulesFacts({ key, prefix: this.#prefix }, event, note);
      if (rules !== undefined) marked.push(journalEntry({ ...time, ...rules, revision: kv.modRevision }));
      const drained = keyOfDrained(key, this.#prefix) ?? '';
      // If the record changes together with its mark, the entry about the record says both.
      const entry =
        this.#switched.has(drained) && !written.has(drained)
          ? this.#drainFacts(drained, { event, note, record: records.get(event) })
          : this.#nodeDrainFacts(key, event, note, time);
      if (entry !== undefined) marked.push(journalEntry({ ...time, ...entry, revision: kv.modRevision }));
    }
    const changed = changesOf(events, this.#prefix).flatMap((change) => {
      const { after, revision } = change;
      const time = timeOf(revision);
      const [state, tags] =
        change.subject.kind === 'node'
          ? [this.#nodeFacts(change)]
          : this.#changeFacts(change, time, returned.get(after));
      const entry = state && withNote(journalEntry({ ...time, revision, ...state }), notes.get(revision));
      const isReturned = entry !== undefined && returned.has(after);
      return [
        isReturned ? returnedEntry(entry, this.#stateOf('before', returned.get(after))) : entry,
        tags && journalEntry({ ...time, revision, ...tags }),
      ].filter((it) => it !== undefined);
    });
    return marked.length === 0 ? changed : [...changed, ...marked].sort((a, b) => a.revision - b.revision);
  }

  #end(record: KeyValue): void {
    const holder = this.#holders.get(record.lease) ?? leaseRecords.parse(record.value);
    this.#holders.delete(record.lease);
    if (holder === undefined) return;
    this.#ended.set(record.lease, holder);
    dropOldest(this.#ended, endedLeasesMax);
  }

  #nodeFacts(change: RegistryChange): Facts | undefined {
    const { cause, subject, after, before } = change;
    if (subject.kind !== 'node' || cause === 'changed') return undefined;
    const facts = { kind: 'node', name: subject.name, node: subject.name, event: cause } as const;
    if (after !== undefined) return { ...facts, actor: this.#holderOf(after) };
    const parsed = parseNodeValue(before!.value, subject.name);
    const former = 'node' in parsed ? formerFacts({ ...parsed.node, tags: labelTexts(parsed.node.meta) }) : undefined;
    return { ...facts, ...this.#endReason(change), former };
  }

  /** What has happened to the state of an instance, and to its tags. `held`: the instance, if it was held until now. */
  #changeFacts(change: RegistryChange, time: ChangeTime, held?: Instance): readonly (Facts | undefined)[] {
    const { after, before, subject } = change;
    if (subject.kind !== 'instance') return [];
    const [was, is] = [before && instanceOf(before, subject), after && instanceOf(after, subject)];
    const tags = is?.instance && tagsFacts(was?.instance ?? held, is.instance);
    return [this.#instanceFacts(change, { was, is }, time), tags && { ...tags, actor: this.#holderOf(after!) }];
  }

  #instanceFacts(change: RegistryChange, { is, was }: ReadChange, time: ChangeTime): Facts | undefined {
    const { cause, subject, before, after } = change;
    if (subject.kind !== 'instance') return undefined;
    const some = is?.instance ?? was?.instance;
    const since = is?.instance?.since;
    const identity = {
      ...narrowed(time, since, before !== undefined && since !== was?.instance?.since),
      kind: 'instance',
      service: subject.service,
      name: some?.id ?? subject.id,
      slot: subject.id,
      node: some?.node || some?.address || '',
      before: this.#stateOf('before', was?.instance, before),
      after: this.#stateOf('after', is?.instance, after),
      former: is?.instance === undefined ? formerOf(was?.instance) : undefined,
    } as const;
    if (after === undefined) {
      const event = cause === 'expired' ? 'expired' : 'deregistered';
      return { ...identity, event, ...this.#endReason(change) };
    }
    const known = is?.instance === undefined ? undefined : problemOf(verdictOf(is.instance));
    const evidence = is?.problem ?? (identity.after?.isUnchecked ? 'its checks have no result yet' : known);
    const actor = this.#holderOf(after);
    if (before === undefined) {
      const origin = some?.origin === undefined ? undefined : `from ${some.origin}`;
      const isDrained = this.#drainedNodes.has(nodeDrainRecords.under(this.#prefix).key(identity.node));
      const drain = isDrained ? 'its node is drained, so clients do not get it' : undefined;
      return { ...identity, event: 'registered', cause: [origin, drain, evidence].filter(Boolean).join('; '), actor };
    }
    const taken = this.#takenFrom(before, after);
    if (taken !== undefined) return { ...identity, event: 'taken-over', cause: taken, actor };
    if (isSameState(identity.before, identity.after)) return undefined;
    const isDrainBegun = identity.after?.status === 'draining' && identity.before?.status !== 'draining';
    const event = isDrainBegun ? 'draining' : 'status';
    return { ...identity, event, cause: evidence ?? 'its checks pass', actor };
  }

  #endReason({ cause, before, lease }: RegistryChange): Pick<Facts, 'cause' | 'actor'> {
    if (cause === 'expired') {
      const silence =
        lease === undefined ? '' : `: nothing was heard from ${holderText(lease)} for ${lease.ttlSeconds}s`;
      return { cause: `its lease expired${silence}` };
    }
    const ended = before === undefined ? undefined : this.#ended.get(before.lease);
    if (ended === undefined) return { cause: 'its key was deleted' };
    return { cause: 'the process that registered it stopped', actor: holderText(ended) };
  }

  /** Why another process counts as the new owner; undefined if it is the same one, restarted. */
  #takenFrom(before: KeyValue, after: KeyValue): string | undefined {
    if (before.lease === after.lease) return undefined;
    if (after.lease === 0n) return 'it was overwritten without a lease';
    const [from, to] = [before, after].map(({ lease }) => this.#holders.get(lease) ?? this.#ended.get(lease));
    if (from === undefined || to === undefined || holderText(from) === holderText(to)) return undefined;
    return `it belonged to ${holderText(from)}`;
  }

  #holderOf({ lease }: KeyValue): string {
    const holder = this.#holders.get(lease) ?? this.#ended.get(lease);
    return holder === undefined ? '' : holderText(holder);
  }

  /** Before or after the revision that is being read. A held instance has no `record`. */
  #stateOf(side: 'before' | 'after', instance: Instance | undefined, record?: KeyValue): RecordedState | undefined {
    if (instance === undefined) return undefined;
    // Later, a process may report a failure without any text.
    const isNew = record !== undefined && record.createRevision === record.modRevision;
    const state = isNew && hasNoResult(instance) ? uncheckedState : recordedState(instance);
    const key = instanceKey(instance.service, instance.slot, this.#prefix);
    const isDrained = this.#drained.has(key) !== (side === 'after' && this.#switched.has(key));
    return isDrained ? drainedState(state) : state;
  }

  /** Undefined for an absent instance: its own end was that of its drain. */
  #drainFacts(key: string, { event, note, record }: MarkChange): Facts | undefined {
    const place = parseKey(key, this.#prefix);
    if (place.kind !== 'instance') return undefined;
    const instance = record === undefined ? this.#held.get(key) : instanceOf(record, place).instance;
    if (instance === undefined) return undefined;
    const isDrained = event.type === EventEventType.PUT;
    const { actor, cause } = drainReason(event, note);
    const problem = isDrained ? undefined : problemOf(verdictOf(instance));
    return {
      kind: 'instance',
      event: isDrained ? 'draining' : 'status',
      service: place.service,
      slot: place.id,
      name: instance.id,
      node: nodeNameOf(instance),
      before: this.#stateOf('before', instance, record),
      after: this.#stateOf('after', instance, record),
      cause: [cause, problem].filter(Boolean).join('; '),
      actor,
    };
  }

  #nodeDrainFacts(key: string, event: Event, note: ChangeNote | undefined, time: ChangeTime): Facts | undefined {
    const [below, isDrained] = [nodeDrainRecords.under(this.#prefix).prefix, event.type === EventEventType.PUT];
    if (!key.startsWith(below) || (isDrained && event.prevKv !== undefined)) return undefined;
    const node = key.slice(below.length);
    this.#drainedNodes[isDrained ? 'add' : 'delete'](key);
    const isRemoved = !isDrained && this.#removal?.node === node && time.atMs - this.#removal.atMs < removalMs;
    const reason = drainReason(event, note ?? (isRemoved ? this.#removal : undefined));
    return { kind: 'drain', event: isDrained ? 'draining' : 'drain-ended', name: node, node, ...reason };
  }

  /** The keeper decides about an instance whose lease has expired. */
  #heldEntries(key: string, { type, kv, prevKv }: Event, time: ChangeTime): JournalEntry[] {
    const isHeld = type === EventEventType.PUT;
    const instanceKey = keyOfHeld(key, this.#prefix) ?? '';
    const found = heldInstance(instanceKey, (isHeld ? kv : prevKv)?.value, this.#prefix);
    const state = this.#stateOf(isHeld ? 'after' : 'before', found?.instance);
    if (isHeld) this.#held.set(instanceKey, found?.instance);
    else if (!this.#held.delete(instanceKey)) return []; // its agent is back, which is an entry already
    if (found === undefined) return [];
    const { instance, record, service, slot } = found;
    // A later write renews the hold, or takes a tag away.
    if (isHeld && prevKv !== undefined) {
      const facts = instance && tagsFacts(heldInstance(instanceKey, prevKv.value, this.#prefix)?.instance, instance);
      return facts ? [journalEntry({ ...time, ...facts, revision: kv!.modRevision, actor: keeperName })] : [];
    }
    const isOver = time.atMs + clockToleranceMs >= record.untilMs;
    const end = isOver ? 'its agent did not return in time' : 'the record of its hold was deleted';
    return [
      journalEntry({
        ...time,
        kind: 'instance',
        event: isHeld ? 'held' : 'released',
        service,
        slot,
        name: instance?.id ?? slot,
        node: instance?.node ?? '',
        ...(isHeld ? { after: state } : { before: state, former: formerOf(instance) }),
        cause: isHeld ? record.reason : end,
        actor: isHeld || isOver ? keeperName : '',
        revision: kv?.modRevision ?? 0,
      }),
    ];
  }
}

/** The agent of a held instance has registered it again: it was in the answers all the time. */
function returnedEntry(entry: JournalEntry, before: RecordedState | undefined): JournalEntry {
  const cause = ['its agent is back', entry.cause].filter((text) => text !== '').join('; ');
  return journalEntry({ ...entry, event: 'released', before, cause });
}

function drainReason({ type }: Event, note: ChangeNote | undefined): Pick<JournalEntry, 'actor' | 'cause'> {
  if (note !== undefined || type === EventEventType.PUT) return { actor: note?.by ?? '', cause: note?.why ?? '' };
  return { actor: '', cause: 'the mark of the drain was deleted' };
}

/** What the author of the change says is more precise. */
function withNote(entry: JournalEntry, { by, why }: ChangeNote = { by: '', why: '' }): JournalEntry {
  return journalEntry({ ...entry, actor: by || entry.actor, cause: why || entry.cause });
}

type Facts = Pick<JournalEntry, 'event' | 'kind' | 'name'> & Partial<JournalEntry>;

type TimeOf = (revision: number) => ChangeTime;
type ReadChange = Readonly<Record<'was' | 'is', ReadInstance | undefined>>;

interface MarkChange {
  readonly event: Event;
  readonly note: ChangeNote | undefined;
  /** That of the instance. */
  readonly record: KeyValue | undefined;
}

const uncheckedState = { status: 'critical', isServing: false, isUnchecked: true } as const;

interface HeldInstance {
  readonly service: string;
  readonly slot: string;
  readonly instance: Instance | undefined;
  readonly record: HeldRecord;
}

/** `key`: that of the instance. Undefined if the record cannot be read. */
function heldInstance(key: string, value: Buffer | undefined, prefix: string): HeldInstance | undefined {
  const place = parseKey(key, prefix);
  const record = value === undefined ? undefined : holdRecords.parse(value);
  if (place.kind !== 'instance' || record === undefined) return undefined;
  const { instance } = instanceOf({ value: Buffer.from(record.value) }, place);
  return { service: place.service, slot: place.id, instance, record };
}

interface ReadInstance {
  readonly instance?: Instance;
  /** Why it cannot be read. */
  readonly problem?: string;
}

function instanceOf({ value }: Pick<KeyValue, 'value'>, place: { service: string; id: string }): ReadInstance {
  return parseInstanceValue(value, place);
}

function formerOf(instance: Instance | undefined): Former | undefined {
  return instance && formerFacts({ address: placeText(instance), tags: instance.tags });
}
