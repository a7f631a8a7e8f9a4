// Follows one service: its instances, its held records and its marks of drained instances. These
// are three watches, and etcd does not order watches. So only what is safe in any order is passed on
// at once: a newer record of an instance, and a new mark. A deletion waits for the keeper's word in the
// record of the label. What that does not settle raises a doubt about its slot, and one transaction
// then reads everything about that slot at one revision (slot-doubts.ts).
//
// Worked example: revision 9 deletes web-1 -> web-1 stays. The label says `decided` = 9 -> web-1 is
// deleted. Or a held record arrives -> the slot is read, and web-1 is held.

import type { Mirror, MirrorOptions } from '../../common/client/watch/mirror.ts';
import * as m from '../../common/wire/api/generated/messages.ts';
import { hasMarkHint, processOfSlot } from '../records/drains/drained-instances.ts';
import type { LabelRecord } from '../records/keeper/service-labels.ts';
import { parseInstance } from '../records/layouts/key-layout.ts';
import { leaseRecordKey } from '../records/leases/lease-record.ts';
import { isSyncNode } from '../records/names/node-name.ts';
import { ShownSlots, type Slot } from './shown-slots.ts';
import { SlotDoubts, type SlotDoubtsOptions } from './slot-doubts.ts';

export type OpenMirror = (
  options: Pick<MirrorOptions, 'prefix' | 'range' | 'isOnce' | 'isUrgent' | 'onSnapshot' | 'onChange'>,
) => Mirror;

export interface FollowedServiceOptions extends SlotDoubtsOptions {
  readonly name: string;
  readonly open: OpenMirror;
  /** From `isLoaded` on. The first call has all contents, and may have no events. */
  readonly onChange: (events: readonly m.Event[], isFirst: boolean) => void;
}

export class FollowedService {
  isLoaded = false;
  /** While a change waits to be passed on: when the catalog last had all. Otherwise infinite. */
  settledAtMs = Number.POSITIVE_INFINITY;
  readonly name: string;
  readonly #options: FollowedServiceOptions;
  readonly #mirrors: readonly Mirror[];
  readonly #shown: ShownSlots;
  readonly #doubts: SlotDoubts;

  constructor(options: FollowedServiceOptions) {
    this.#options = options;
    this.name = options.name;
    this.#shown = new ShownSlots(options);
    this.#doubts = new SlotDoubts(options, this.#shown, () => this.#go());
    const { held, instances, marks } = this.#shown.prefixes;
    const doubt = (slot: Slot): void => this.#doubts.doubt(slot);
    this.#mirrors = [
      this.#follow(
        instances,
        this.#shown.records,
        (slot, kv) => this.#put(slot, kv),
        (slot, revision, isUnseen) => this.#deleted(slot, revision, isUnseen),
      ),
      this.#follow(
        marks,
        this.#shown.marks,
        (slot, kv) => this.#marked(slot, kv),
        (slot, revision, isUnseen) => this.#unmarked(slot, revision, isUnseen),
      ),
      ...(options.holdsExpired ? [this.#follow(held, this.#shown.records, doubt, doubt)] : []),
    ];
  }

  /** Every registration and deregistration up to this revision has been passed on. */
  get revision(): number {
    return this.#doubts.settledUpTo(this.#mirrors[0]!.revision);
  }

  /** Reads what its watches have left open. Returns a test of whether that has been passed on. */
  hurry(): () => boolean {
    const isDone = this.#doubts.hurry();
    this.#go();
    return isDone;
  }

  has(slot: Slot): boolean {
    return this.#shown.records.has(slot);
  }

  contents(): readonly m.KeyValue[] {
    return [...this.#shown.records.values(), ...this.#shown.marks.values()];
  }

  /** The record of its label has changed. */
  labelChanged({ decided }: LabelRecord): void {
    this.#doubts.keeperReached(decided);
    this.#go();
  }

  /** Stops, and returns the events that take the service out of the catalog. */
  close(): readonly m.Event[] {
    this.#doubts.close();
    for (const mirror of this.#mirrors) mirror.close();
    // The catalog has not got these.
    this.#shown.takeEvents();
    for (const slot of [...this.#shown.records.keys(), ...this.#shown.marks.keys()])
      this.#shown.set(slot, undefined, undefined, this.#mirrors[0]!.revision);
    return this.#shown.takeEvents();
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
      isUrgent: prefix === this.#shown.prefixes.instances,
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
      this.#doubts.check(slot);
      return;
    }
    const isNewest = kv.modRevision >= (this.#shown.records.get(slot)?.modRevision ?? 0);
    if (isNewest) this.#shown.set(slot, kv, this.#shown.marks.get(slot));
    if (!isNewest || this.#doubts.has(slot)) this.#doubts.doubt(slot, { deletion: undefined });
    else this.#doubts.postpone(slot, { deletion: undefined });
  }

  /** Its process was drained under another key, so its own mark may be on its way. */
  #mayLackMark(slot: Slot, { createRevision, modRevision, value }: m.KeyValue): boolean {
    if (this.#shown.records.get(slot)?.createRevision === createRevision) return false;
    if (this.#doubts.isUnchecked(slot) || hasMarkHint(value)) return true;
    // Only its first record has the hint, and a snapshot may have skipped that.
    if (this.isLoaded && modRevision > createRevision && this.#mirrors[1]!.revision < createRevision) return true;
    const { marks, records } = this.#shown;
    return this.isLoaded && !records.has(slot) && !marks.has(slot) && relatives(slot, marks).length > 0;
  }

  #marked(slot: Slot, kv: m.KeyValue): void {
    this.#shown.set(slot, this.#shown.records.get(slot), kv);
    if (this.#doubts.has(slot)) this.#doubts.doubt(slot);
    else this.#doubts.postpone(slot, { unmarkedAt: undefined });
  }

  /** The instance may have been deleted before its mark, and must then not return in between. */
  #unmarked(slot: Slot, revision: number, isUnseen: boolean): void {
    const covered = relatives(slot, this.#shown.records);
    const isOutdated = (this.#shown.marks.get(slot)?.modRevision ?? 0) > revision;
    if (covered.length > 0 || isOutdated) for (const each of [...covered, slot]) this.#doubts.doubt(each);
    else if (!this.#shown.records.has(slot) && !this.#doubts.has(slot))
      this.#shown.set(slot, undefined, undefined, revision);
    else if (this.#doubts.mayAwait(slot, isUnseen)) this.#doubts.postpone(slot, { unmarkedAt: revision });
    else this.#doubts.doubt(slot);
  }

  #deleted(slot: Slot, revision: number, isUnseen: boolean): void {
    const { holdsExpired, prefix } = this.#options;
    const { marks, prefixes, records } = this.#shown;
    const kv = records.get(slot);
    const isKnown = this.#doubts.deletionOf(slot) !== undefined;
    if (kv === undefined || isKnown || kv.modRevision > revision || !startsWith(kv.key, prefixes.instances)) {
      this.#doubts.doubt(slot);
      return;
    }
    const parsed = holdsExpired && kv.lease !== 0n ? parseInstance(kv.key, kv.value, prefix) : undefined;
    // The lease of a sync has no record, so its instances are never held.
    if (parsed !== undefined && 'instance' in parsed && !isSyncNode(parsed.instance.node)) {
      const record = Buffer.from(leaseRecordKey(parsed.instance.node, kv.lease, prefix));
      const deletion = { revision, record, isUnseen, hasNoHistory: isUnseen, spent: 0 };
      if (this.#doubts.mayAwait(slot, isUnseen)) this.#doubts.postpone(slot, { deletion });
      else this.#doubts.doubt(slot, { deletion });
      return;
    }
    this.#shown.set(slot, undefined, marks.get(slot), revision);
    if (this.#doubts.has(slot)) this.#doubts.doubt(slot);
  }

  /** Passes on what has changed, and asks about what is in doubt. */
  #go(): void {
    this.#doubts.takeDecisions(this.#mirrors[0]!.revision);
    const watchedAtMs = this.isLoaded && !this.#doubts.isSettled ? this.#mirrors[0]!.currentAtMs : undefined;
    this.settledAtMs = watchedAtMs === undefined ? Number.POSITIVE_INFINITY : Math.min(this.settledAtMs, watchedAtMs);
    const isFirst = !this.isLoaded && this.#mirrors.every(({ revision }) => revision > 0) && this.#doubts.areAsked;
    if (isFirst) this.isLoaded = true;
    const events = this.isLoaded ? this.#shown.takeEvents() : [];
    if (isFirst || events.length > 0) this.#options.onChange(events, isFirst);
    this.#doubts.ask(this.isLoaded);
  }
}

/** The other slots that may be of the same process. */
function relatives(slot: Slot, all: ReadonlyMap<Slot, unknown>): readonly Slot[] {
  const process = all.size === 0 ? undefined : processOfSlot(slot);
  return process === undefined ? [] : [...all.keys()].filter((it) => it !== slot && processOfSlot(it) === process);
}

function startsWith(key: Buffer, prefix: Buffer): boolean {
  return key.subarray(0, prefix.length).equals(prefix);
}
