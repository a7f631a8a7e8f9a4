// The slots of one followed service whose state its watches do not settle. Such a slot waits for the
// keeper's word in the record of the label, or it is in doubt, and is read (slot-reads.ts).
// followed-service.ts decides which slots those are.

import { backoffMs } from '../../common/runtime/backoff.ts';
import type { Clock, Timer } from '../../common/runtime/clock.ts';
import type { Random } from '../../common/runtime/random.ts';
import { isApiError } from '../../common/wire/api/errors.ts';
import type * as m from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { type FullStore, graceMs, type KeeperState, mayBeHeld, wouldBeHeld } from '../catalog/may-be-held.ts';
import type { Instance } from '../records/instances/instance.ts';
import type { LabelRecord } from '../records/keeper/service-labels.ts';
import { parseInstance } from '../records/layouts/key-layout.ts';
import { keyOf, type ShownSlots, type Slot } from './shown-slots.ts';
import { readSlots, type SlotQuestion, type SlotState, type SlotStates, slotsPerCall } from './slot-reads.ts';

/** Between reads of a slot that stays in doubt. If the keeper writes labels, they are only a fallback. */
const pauses = { minMs: 50, maxMs: 1_000 } as const;
const fallbackMs = 1_500;

export interface SlotDoubtsOptions {
  /** That of the registry. */
  readonly prefix: string;
  readonly holdsExpired: boolean;
  readonly service: Service;
  readonly keeperState: () => KeeperState;
  readonly fullStore?: () => FullStore | undefined;
  /** Whether keepers write the record of its label, and that record. */
  readonly hasLabel: () => boolean;
  readonly label: () => LabelRecord | undefined;
  /** The events that list its label. After a wait in vain, they put a name without instances in doubt. */
  readonly listings: () => readonly m.Event[];
  /** Takes one read from the budget of this host; false if there is none left. */
  readonly mayRead: () => boolean;
  readonly clock: Clock;
  readonly random: Random;
}

/** An instance with a lease was deleted, and may be held. */
interface Deletion {
  readonly isUnseen: boolean;
  /** That of the deletion, or of the snapshot that lacked the instance. */
  readonly revision: number;
  /** The key of its lease's record; undefined once it is known that the lease has expired. */
  record: Buffer | undefined;
  /** The history is compacted, so only the record as it is now can be read. */
  hasNoHistory: boolean;
  /** When it was last found undecided. */
  askedAtMs?: number;
  /** See `mayBeHeld`. */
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

/** In a full store, each doubt looks at all records of its service. */
const parsedRecords = new WeakMap<m.KeyValue, ReturnType<typeof parseInstance>>();

export class SlotDoubts {
  readonly #options: SlotDoubtsOptions;
  readonly #shown: ShownSlots;
  readonly #onNews: () => void;
  readonly #doubts = new Map<Slot, Doubt>();
  /** The doubts that do not wait for `#retry`. */
  readonly #due = new Set<Slot>();
  /** New instances that stay back until their slots have been read. */
  readonly #unchecked = new Set<Slot>();
  readonly #awaited = new Map<Slot, Awaited>();
  #retries = 0;
  #retry: Timer | undefined;
  #isAsking = false;
  #isClosed = false;

  /** `onNews` is called when a read or a pause has ended. It must call `ask`. */
  constructor(options: SlotDoubtsOptions, shown: ShownSlots, onNews: () => void) {
    this.#options = options;
    this.#shown = shown;
    this.#onNews = onNews;
  }

  /** Whether no read is due or in progress. */
  get areAsked(): boolean {
    return this.#due.size === 0 && !this.#isAsking;
  }

  get isSettled(): boolean {
    return this.#doubts.size + this.#awaited.size === 0;
  }

  /**
   * Makes all unsettled slots due, and returns a test of whether they have been read. An instance whose
   * lease has expired stays until the keeper has decided, for every reader.
   */
  hurry(): () => boolean {
    const slots = [...this.#doubts.keys(), ...this.#awaited.keys()].filter((slot) => !this.#hasExpired(slot));
    for (const slot of slots) if (!this.#doubts.has(slot)) this.doubt(slot);
    for (const slot of slots) this.#due.add(slot);
    return () => this.#isClosed || slots.every((slot) => !this.#doubts.has(slot) || this.#hasExpired(slot));
  }

  /** Lowers a revision to before each deletion that may be a deregistration and has not been passed on. */
  settledUpTo(revision: number): number {
    let settled = revision;
    for (const { deletion } of [...this.#doubts.values(), ...this.#awaited.values()]) {
      if (deletion?.record !== undefined) settled = Math.min(settled, deletion.revision - 1);
    }
    return settled;
  }

  has(slot: Slot): boolean {
    return this.#doubts.has(slot);
  }

  isUnchecked(slot: Slot): boolean {
    return this.#unchecked.has(slot);
  }

  /** Keeps a new instance back until its slot has been read. */
  check(slot: Slot): void {
    this.#unchecked.add(slot);
    this.doubt(slot, { deletion: undefined });
  }

  /** Reads the slots again whose deletions the keeper has decided by now. */
  keeperReached(decided: number): void {
    for (const [slot, { deletion }] of this.#doubts)
      if ((deletion?.revision ?? decided + 1) <= decided) this.doubt(slot);
  }

  deletionOf(slot: Slot): Deletion | undefined {
    return (this.#doubts.get(slot) ?? this.#awaited.get(slot))?.deletion;
  }

  doubt(slot: Slot, doubt: Doubt = { deletion: this.deletionOf(slot) }): void {
    this.#awaited.delete(slot);
    this.#doubts.set(slot, doubt);
    this.#due.add(slot);
  }

  mayAwait(slot: Slot, isUnseen: boolean): boolean {
    const { hasLabel, keeperState } = this.#options;
    return !isUnseen && !this.#doubts.has(slot) && hasLabel() && keeperState() === 'current';
  }

  /** Lets a deletion wait for the keeper's word; an undefined field ends that wait. */
  postpone(slot: Slot, change: Awaited): void {
    const next = { ...this.#awaited.get(slot), ...change };
    if (next.deletion === undefined && next.unmarkedAt === undefined) this.#awaited.delete(slot);
    else this.#awaited.set(slot, next);
  }

  /** Carries out what the keeper has decided. The watch of the instances has reached `watchedRevision`. */
  takeDecisions(watchedRevision: number): void {
    const label = this.#awaited.size === 0 ? undefined : this.#options.label();
    if (label === undefined) return;
    const { decided, deleted, mustAsk } = label;
    const hasAllDeletions = watchedRevision >= deleted;
    for (const [slot, { deletion, unmarkedAt }] of this.#awaited) {
      const revision = deletion?.revision ?? unmarkedAt!;
      if (revision > decided || (deletion === undefined && !hasAllDeletions)) continue;
      if (mustAsk) {
        this.doubt(slot);
        continue;
      }
      this.#awaited.delete(slot);
      const kv = deletion === undefined ? this.#shown.records.get(slot) : undefined;
      this.#shown.set(slot, kv, unmarkedAt === undefined ? this.#shown.marks.get(slot) : undefined, revision);
    }
  }

  /** Reads the slots that are due, now or later. Before the service is loaded, that takes nothing from the budget. */
  ask(isLoaded: boolean): void {
    if (this.#isClosed || this.#isAsking) return;
    if (this.isSettled) {
      this.#retry?.cancel();
      this.#retry = undefined;
      this.#retries = 0;
    } else if (this.#due.size > 0 && (!isLoaded || this.#options.mayRead())) void this.#askNext();
    else this.#askLater(this.#due.size > 0);
  }

  close(): void {
    this.#isClosed = true;
    this.#retry?.cancel();
  }

  #isKeptWithoutRoom(slot: Slot): boolean {
    const [[instance], store] = [this.#instancesAt([slot]), this.#options.fullStore?.()];
    if (store === undefined || instance === undefined) return false;
    const slots = [...this.#shown.records.keys()];
    const waiting = this.#instancesAt(slots.filter((each) => this.deletionOf(each) !== undefined));
    return wouldBeHeld({ all: this.#instancesAt(slots), waiting }, store)(instance);
  }

  #instancesAt(slots: readonly Slot[]): readonly Instance[] {
    return slots.flatMap((slot) => {
      const kv = this.#shown.records.get(slot);
      if (kv === undefined) return [];
      const parsed = parsedRecords.getOrInsertComputed(kv, () => parseInstance(kv.key, kv.value, this.#options.prefix));
      return 'instance' in parsed ? parsed.instance : [];
    });
  }

  #hasExpired(slot: Slot): boolean {
    const deletion = this.deletionOf(slot);
    return deletion !== undefined && deletion.record === undefined;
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
      for (const [slot, then] of awaited) if (this.#awaited.get(slot) === then) this.doubt(slot);
      for (const slot of this.#doubts.keys()) this.#due.add(slot);
      this.#onNews();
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
    this.#onNews();
  }

  #questionOf(slot: Slot, { deletion }: Doubt): SlotQuestion {
    const { instances, held, marks } = this.#shown.prefixes;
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
    const keeper = { state: keeperState(), decided: store.decided };
    const gap = deletion && ({ kind: 'instance', revision: deletion.revision, isUnseen: deletion.isUnseen } as const);
    if (kv === undefined && deletion !== undefined && mayHaveExpired && mayBeHeld(gap!, keeper)) {
      const atMs = clock.monotonicMs();
      const waitedMs = atMs - (deletion.askedAtMs ?? atMs);
      deletion.spent += waitedMs / graceMs(gap!, keeper.state, () => this.#isKeptWithoutRoom(slot));
      deletion.askedAtMs = atMs;
      deletion.record = undefined;
      if (mayBeHeld(gap!, keeper, deletion.spent)) return;
      if (keeperState() === 'current') this.#shown.announce(this.#options.listings());
    }
    this.#doubts.delete(slot);
    this.#due.delete(slot);
    this.#unchecked.delete(slot);
    this.#shown.set(slot, kv, mark, store.revision);
  }
}
