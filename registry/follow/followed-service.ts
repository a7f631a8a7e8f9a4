// Follows one service: its instances, its held records and its marks of drained instances. These
// are three watches, and etcd does not order watches. So only what is safe in any order is passed on
// at once: a newer record of an instance, and a new mark. A deletion waits for the keeper's word in the
// record of the label. What that does not settle raises a doubt about its slot, and one transaction
// then reads everything about that slot at one revision (slot-reads.ts).
//
// Worked example: revision 9 deletes web-1 -> web-1 stays. The label says `decided` = 9 -> web-1 is
// deleted. Or a held record arrives -> the slot is read, and web-1 is held.

import type { Mirror, MirrorOptions } from '../../common/client/mirror.ts';
import { backoffMs } from '../../common/runtime/backoff.ts';
import type { Clock, Timer } from '../../common/runtime/clock.ts';
import type { Random } from '../../common/runtime/random.ts';
import { isApiError } from '../../common/wire/api/errors.ts';
import * as m from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { type KeeperState, spentAfter, type Wait } from '../catalog/keeper-patience.ts';
import { deletion } from '../catalog/silent-instances.ts';
import { drainedPrefix, hasMarkHint, processOfSlot } from '../model/drained-instances.ts';
import { heldPrefix } from '../model/held-record.ts';
import { parseInstance, servicePrefix } from '../model/key-layout.ts';
import { leaseRecordKey } from '../model/lease-record.ts';
import { isSyncNode } from '../model/node-name.ts';
import type { LabelRecord } from '../model/service-labels.ts';
import { readSlots, type SlotQuestion, type SlotState, type SlotStates, slotsPerCall } from './slot-reads.ts';

/** Between reads of a slot that stays in doubt. If the keeper writes labels, they are only a fallback. */
const pauses = { minMs: 50, maxMs: 1_000 } as const;
const fallbackMs = 1_500;

export type OpenMirror = (
  options: Pick<MirrorOptions, 'prefix' | 'range' | 'isOnce' | 'onSnapshot' | 'onChange'>,
) => Mirror;

export interface FollowedServiceOptions {
  readonly name: string;
  /** That of the registry. */
  readonly prefix: string;
  readonly holdsExpired: boolean;
  readonly service: Service;
  readonly keeperState: () => KeeperState;
  /** Whether keepers write the record of its label, and that record. */
  readonly hasLabel: () => boolean;
  readonly label: () => LabelRecord | undefined;
  /** The events that list its label. After a wait in vain, they put a name without instances in doubt. */
  readonly listings: () => readonly m.Event[];
  /** Takes one read from the budget of this host; false if there is none left. */
  readonly mayRead: () => boolean;
  readonly open: OpenMirror;
  /** From `isLoaded` on. The first call has all contents, and may have no events. */
  readonly onChange: (events: readonly m.Event[], isFirst: boolean) => void;
  readonly clock: Clock;
  readonly random: Random;
}

/** The end of a key, as bytes in latin1. */
type Slot = string;

/** An instance with a lease was deleted, and may be held. */
interface Deletion extends Wait {
  /** That of the deletion, or of the snapshot that lacked the instance. */
  readonly revision: number;
  /** The key of its lease's record; undefined once it is known that the lease has expired. */
  record: Buffer | undefined;
  /** The history is compacted, so only the record as it is now can be read. */
  hasNoHistory: boolean;
  /** When it was last found undecided. */
  askedAtMs?: number;
  spent: number;
}

/** Each event makes a new one, so an answer counts only for the doubt that it was asked for. */
interface Doubt {
  readonly deletion: Deletion | undefined;
}

/** What has been deleted in a slot that is not in doubt, and waits for the keeper's word. */
interface Awaited {
  readonly deletion?: Deletion | undefined;
  /** The revision at which its mark was deleted. */
  readonly unmarkedAt?: number | undefined;
}

export class FollowedService {
  isLoaded = false;
  readonly name: string;
  readonly #options: FollowedServiceOptions;
  readonly #prefixes: Readonly<Record<'instances' | 'held' | 'marks', Buffer>>;
  readonly #mirrors: readonly Mirror[];
  /** What the catalog has: the record of an instance, or its held record. */
  readonly #shown = new Map<Slot, m.KeyValue>();
  readonly #marks = new Map<Slot, m.KeyValue>();
  readonly #doubts = new Map<Slot, Doubt>();
  /** The doubts that do not wait for `#retry`. */
  readonly #due = new Set<Slot>();
  /** New instances that stay back until their slots have been read. */
  readonly #unchecked = new Set<Slot>();
  readonly #awaited = new Map<Slot, Awaited>();
  #retries = 0;
  #events: m.Event[] = [];
  #retry: Timer | undefined;
  #isAsking = false;
  #isClosed = false;

  constructor(options: FollowedServiceOptions) {
    const { holdsExpired, name, prefix } = options;
    this.#options = options;
    this.name = name;
    const [instances, held, marks] = [servicePrefix, heldPrefix, drainedPrefix].map((of) =>
      Buffer.from(of(name, prefix)),
    );
    this.#prefixes = { instances: instances!, held: held!, marks: marks! };
    const doubt = (slot: Slot): void => this.#doubt(slot);
    this.#mirrors = [
      this.#follow(
        instances!,
        this.#shown,
        (slot, kv) => this.#put(slot, kv),
        (slot, revision, isUnseen) => this.#deleted(slot, revision, isUnseen),
      ),
      this.#follow(
        marks!,
        this.#marks,
        (slot, kv) => this.#marked(slot, kv),
        (slot, revision, isUnseen) => this.#unmarked(slot, revision, isUnseen),
      ),
      ...(holdsExpired ? [this.#follow(held!, this.#shown, doubt, doubt)] : []),
    ];
  }

  /** Every registration and deregistration up to this revision has been passed on. */
  get revision(): number {
    let { revision } = this.#mirrors[0]!;
    for (const { deletion } of [...this.#doubts.values(), ...this.#awaited.values()]) {
      if (deletion?.record !== undefined) revision = Math.min(revision, deletion.revision - 1);
    }
    return revision;
  }

  has(slot: Slot): boolean {
    return this.#shown.has(slot);
  }

  contents(): readonly m.KeyValue[] {
    return [...this.#shown.values(), ...this.#marks.values()];
  }

  /** The record of its label has changed. */
  labelChanged({ decided }: LabelRecord): void {
    for (const [slot, { deletion }] of this.#doubts)
      if ((deletion?.revision ?? decided + 1) <= decided) this.#doubt(slot);
    this.#go();
  }

  /** Stops, and returns the events that take the service out of the catalog. */
  close(): readonly m.Event[] {
    this.#isClosed = true;
    this.#retry?.cancel();
    for (const mirror of this.#mirrors) mirror.close();
    this.#events = [];
    for (const slot of [...this.#shown.keys(), ...this.#marks.keys()])
      this.#set(slot, undefined, undefined, this.#mirrors[0]!.revision);
    return this.#events;
  }

  /** `known` has the keys that the catalog has of this prefix, and perhaps others. */
  #follow(
    prefix: Buffer,
    known: ReadonlyMap<Slot, m.KeyValue>,
    onPut: (slot: Slot, kv: m.KeyValue) => void,
    onDelete: (slot: Slot, revision: number, isUnseen: boolean) => void,
  ): Mirror {
    const slotOf = ({ key }: m.KeyValue): Slot => key.toString('latin1', prefix.length);
    return this.#options.open({
      prefix,
      onSnapshot: (kvs, revision) => {
        const present = new Set(kvs.map(slotOf));
        for (const [slot, { key }] of known) {
          if (!present.has(slot) && startsWith(key, prefix)) onDelete(slot, revision, true);
        }
        for (const kv of kvs) onPut(slotOf(kv), kv);
        this.#go();
      },
      onChange: (events) => {
        for (const { type, kv } of events) {
          if (type === m.EventEventType.PUT) onPut(slotOf(kv!), kv!);
          else onDelete(slotOf(kv!), kv!.modRevision, false);
        }
        this.#go();
      },
    });
  }

  #put(slot: Slot, kv: m.KeyValue): void {
    if (this.#mayLackMark(slot, kv)) {
      this.#unchecked.add(slot);
      this.#doubt(slot, { deletion: undefined });
      return;
    }
    const isNewest = kv.modRevision >= (this.#shown.get(slot)?.modRevision ?? 0);
    if (isNewest) this.#set(slot, kv, this.#marks.get(slot));
    if (!isNewest || this.#doubts.has(slot)) this.#doubt(slot, { deletion: undefined });
    else this.#await(slot, { deletion: undefined });
  }

  /** Its process was drained under another key, so its own mark may be on its way. */
  #mayLackMark(slot: Slot, { createRevision, value }: m.KeyValue): boolean {
    if (this.#shown.get(slot)?.createRevision === createRevision) return false;
    if (this.#unchecked.has(slot) || hasMarkHint(value)) return true;
    return this.isLoaded && !this.#shown.has(slot) && !this.#marks.has(slot) && relatives(slot, this.#marks).length > 0;
  }

  #marked(slot: Slot, kv: m.KeyValue): void {
    this.#set(slot, this.#shown.get(slot), kv);
    if (this.#doubts.has(slot)) this.#doubt(slot);
    else this.#await(slot, { unmarkedAt: undefined });
  }

  /** The instance may have been deleted before its mark, and must then not return in between. */
  #unmarked(slot: Slot, revision: number, isUnseen: boolean): void {
    const covered = relatives(slot, this.#shown);
    const isOutdated = (this.#marks.get(slot)?.modRevision ?? 0) > revision;
    if (covered.length > 0 || isOutdated) for (const each of [...covered, slot]) this.#doubt(each);
    else if (!this.#shown.has(slot) && !this.#doubts.has(slot)) this.#set(slot, undefined, undefined, revision);
    else if (this.#mayAwait(slot, isUnseen)) this.#await(slot, { unmarkedAt: revision });
    else this.#doubt(slot);
  }

  #deleted(slot: Slot, revision: number, isUnseen: boolean): void {
    const { holdsExpired, prefix } = this.#options;
    const kv = this.#shown.get(slot);
    const isKnown = this.#deletionOf(slot) !== undefined;
    if (kv === undefined || isKnown || kv.modRevision > revision || !startsWith(kv.key, this.#prefixes.instances)) {
      this.#doubt(slot);
      return;
    }
    const parsed = holdsExpired && kv.lease !== 0n ? parseInstance(kv.key, kv.value, prefix) : undefined;
    // The lease of a sync has no record, so its instances are never held.
    if (parsed !== undefined && 'instance' in parsed && !isSyncNode(parsed.instance.node)) {
      const record = Buffer.from(leaseRecordKey(parsed.instance.node, kv.lease, prefix));
      const deletion = { revision, record, isUnseen, hasNoHistory: isUnseen, spent: 0 };
      if (this.#mayAwait(slot, isUnseen)) this.#await(slot, { deletion });
      else this.#doubt(slot, { deletion });
      return;
    }
    this.#set(slot, undefined, this.#marks.get(slot), revision);
    if (this.#doubts.has(slot)) this.#doubt(slot);
  }

  #deletionOf(slot: Slot): Deletion | undefined {
    return (this.#doubts.get(slot) ?? this.#awaited.get(slot))?.deletion;
  }

  #doubt(slot: Slot, doubt: Doubt = { deletion: this.#deletionOf(slot) }): void {
    this.#awaited.delete(slot);
    this.#doubts.set(slot, doubt);
    this.#due.add(slot);
  }

  #mayAwait(slot: Slot, isUnseen: boolean): boolean {
    const { hasLabel, keeperState } = this.#options;
    return !isUnseen && !this.#doubts.has(slot) && hasLabel() && keeperState() === 'current';
  }

  #await(slot: Slot, change: Awaited): void {
    const next = { ...this.#awaited.get(slot), ...change };
    if (next.deletion === undefined && next.unmarkedAt === undefined) this.#awaited.delete(slot);
    else this.#awaited.set(slot, next);
  }

  #takeDecisions({ decided, deleted, mustAsk }: LabelRecord): void {
    const hasAllDeletions = this.#mirrors[0]!.revision >= deleted;
    for (const [slot, { deletion, unmarkedAt }] of this.#awaited) {
      const revision = deletion?.revision ?? unmarkedAt!;
      if (revision > decided || (deletion === undefined && !hasAllDeletions)) continue;
      if (mustAsk) {
        this.#doubt(slot);
        continue;
      }
      this.#awaited.delete(slot);
      const kv = deletion === undefined ? this.#shown.get(slot) : undefined;
      this.#set(slot, kv, unmarkedAt === undefined ? this.#marks.get(slot) : undefined, revision);
    }
  }

  /** A mark comes before its instance and goes after it, so a drained one is never returned. */
  #set(slot: Slot, kv: m.KeyValue | undefined, mark: m.KeyValue | undefined, revision = 0): void {
    const { instances, marks } = this.#prefixes;
    const change = (all: Map<Slot, m.KeyValue>, prefix: Buffer, next: m.KeyValue | undefined): void => {
      if (next === undefined) {
        if (all.delete(slot)) this.#events.push(deletion(keyOf(prefix, slot), revision));
      } else if (!isSame(all.get(slot), next)) {
        all.set(slot, next);
        this.#events.push(m.Event.create({ type: m.EventEventType.PUT, kv: next }));
      }
    };
    if (mark !== undefined) change(this.#marks, marks, mark);
    change(this.#shown, instances, kv);
    if (mark === undefined) change(this.#marks, marks, mark);
  }

  /** Passes on what has changed, and asks about what is in doubt. */
  #go(): void {
    const label = this.#awaited.size === 0 ? undefined : this.#options.label();
    if (label !== undefined) this.#takeDecisions(label);
    const isFirst =
      !this.isLoaded && this.#mirrors.every(({ revision }) => revision > 0) && this.#due.size === 0 && !this.#isAsking;
    if (isFirst) this.isLoaded = true;
    if (isFirst || (this.isLoaded && this.#events.length > 0)) this.#options.onChange(this.#events.splice(0), isFirst);
    if (this.#isClosed || this.#isAsking) return;
    if (this.#doubts.size + this.#awaited.size === 0) {
      this.#retry?.cancel();
      this.#retry = undefined;
      this.#retries = 0;
    } else if (this.#due.size > 0 && (!this.isLoaded || this.#options.mayRead())) void this.#askNext();
    else this.#askLater(this.#due.size > 0);
  }

  #askLater(isNeeded: boolean): void {
    const { clock, hasLabel, random } = this.#options;
    if (this.#retry !== undefined) return;
    const pauseMs =
      hasLabel() && !isNeeded ? fallbackMs * (1 + random.next()) : backoffMs(this.#retries++, { ...pauses, random });
    // Those that come later have not waited for the keeper yet.
    const awaited = [...this.#awaited];
    this.#retry = clock.after(pauseMs, () => {
      this.#retry = undefined;
      for (const [slot, then] of awaited) if (this.#awaited.get(slot) === then) this.#doubt(slot);
      for (const slot of this.#doubts.keys()) this.#due.add(slot);
      this.#go();
    });
  }

  async #askNext(): Promise<void> {
    const { prefix, service } = this.#options;
    const asked: (readonly [Slot, Doubt])[] = [];
    for (const slot of this.#due) {
      this.#due.delete(slot);
      if (asked.push([slot, this.#doubts.get(slot)!]) === slotsPerCall) break;
    }
    this.#isAsking = true;
    // A label may tell of a decision before the progress does.
    const told = this.#options.label()?.decided ?? 0;
    const questions = asked.map(([slot, doubt]) => this.#questionOf(slot, doubt));
    const answer = await readSlots(service, prefix, questions).catch((error: Error) => error);
    this.#isAsking = false;
    if (this.#isClosed) return;
    if (answer instanceof Error) {
      const hasNoHistory = isApiError(answer, 'compacted') || isApiError(answer, 'futureRevision');
      for (const [, { deletion }] of hasNoHistory ? asked : [])
        if (deletion !== undefined) deletion.hasNoHistory = true;
      this.#askLater(true);
      return;
    }
    const store = { ...answer, decided: Math.max(told, answer.decided || 0) };
    for (const [at, [slot, doubt]] of asked.entries()) {
      if (this.#doubts.get(slot) === doubt) this.#settle(slot, doubt, answer.states[at]!, store);
    }
    this.#go();
  }

  #questionOf(slot: Slot, { deletion }: Doubt): SlotQuestion {
    const { instances, held, marks } = this.#prefixes;
    const deletedAt = deletion?.hasNoHistory ? undefined : deletion?.revision;
    return {
      keys: [keyOf(instances, slot), keyOf(held, slot), keyOf(marks, slot)],
      lease: deletion?.record && { record: deletion.record, deletedAt },
    };
  }

  #settle(
    slot: Slot,
    { deletion }: Doubt,
    { held, instance, mark, mayHaveExpired }: SlotState,
    store: SlotStates,
  ): void {
    const { clock, holdsExpired, keeperState } = this.#options;
    const kv = instance ?? (holdsExpired ? held : undefined);
    const isDecided = store.decided >= (deletion?.revision ?? 0);
    if (kv === undefined && deletion !== undefined && mayHaveExpired && !isDecided) {
      const atMs = clock.monotonicMs();
      deletion.spent = spentAfter(deletion, atMs - (deletion.askedAtMs ?? atMs), keeperState());
      deletion.askedAtMs = atMs;
      deletion.record = undefined;
      if (deletion.spent < 1) return;
      if (keeperState() === 'current') this.#events.push(...this.#options.listings());
    }
    this.#doubts.delete(slot);
    this.#due.delete(slot);
    this.#unchecked.delete(slot);
    this.#set(slot, kv, mark, store.revision);
  }
}

/** The other slots that may be of the same process. */
function relatives(slot: Slot, all: ReadonlyMap<Slot, unknown>): readonly Slot[] {
  const process = all.size === 0 ? undefined : processOfSlot(slot);
  return process === undefined ? [] : [...all.keys()].filter((it) => it !== slot && processOfSlot(it) === process);
}

function keyOf(prefix: Buffer, slot: Slot): Buffer {
  return Buffer.concat([prefix, Buffer.from(slot, 'latin1')]);
}

function startsWith(key: Buffer, prefix: Buffer): boolean {
  return key.subarray(0, prefix.length).equals(prefix);
}

/** After a restore, a revision may stand for another value. */
function isSame(known: m.KeyValue | undefined, kv: m.KeyValue): boolean {
  return known?.modRevision === kv.modRevision && known.key.equals(kv.key) && known.value.equals(kv.value);
}
