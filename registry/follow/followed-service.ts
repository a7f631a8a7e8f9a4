// Follows one service: its instances, its held records and its marks of drained instances. These
// are three watches, and etcd does not order watches. So only what is safe in any order is passed on
// at once: a newer record of an instance, and a new mark. Every other event raises a doubt about its
// slot, and one transaction then reads everything about that slot at one revision.
//
// Worked example: revision 9 deletes web-1 of lease 1f -> web-1 stays, in doubt. The record of
// lease 1f existed at 8 and not at 9, so it has expired. The keeper's progress is 7 -> ask again.
// Then there is a held record -> web-1 is held. Or the progress is 9 without one -> web-1 is deleted.

import { isApiError } from '../../common/api/errors.ts';
import * as m from '../../common/api/generated/messages.ts';
import type { Service } from '../../common/api/generated/service.ts';
import { type Backoff, createBackoff } from '../../common/client/backoff.ts';
import { copyOfKeyValue } from '../../common/client/event-copy.ts';
import type { Mirror, MirrorOptions } from '../../common/client/mirror.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { requireLeader } from '../../common/client/watcher.ts';
import type { Clock, Timer } from '../../common/runtime/clock.ts';
import type { Random } from '../../common/runtime/random.ts';
import { type KeeperState, spentAfter, type Wait } from '../catalog/keeper-patience.ts';
import { deletion } from '../catalog/silent-instances.ts';
import { drainedPrefix } from '../model/drained-instances.ts';
import { heldPrefix } from '../model/held-record.ts';
import { progressKey } from '../model/keeper-keys.ts';
import { parseInstance, servicePrefix } from '../model/key-layout.ts';
import { leaseRecordKey } from '../model/lease-record.ts';
import { progressOf } from '../model/progress.ts';

/** Five reads for each, within etcd's 128 operations. */
const slotsPerCall = 25;
const timeoutMs = 5_000;
const pauses = { minMs: 50, maxMs: 1_000 } as const;

export type OpenMirror = (options: Pick<MirrorOptions, 'prefix' | 'range' | 'onSnapshot' | 'onChange'>) => Mirror;

export interface FollowedServiceOptions {
  readonly name: string;
  /** That of the registry. */
  readonly prefix: string;
  readonly holdsExpired: boolean;
  readonly service: Service;
  readonly keeperState: () => KeeperState;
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
  readonly #backoff: Backoff;
  #events: m.Event[] = [];
  #retry: Timer | undefined;
  #isAsking = false;
  #isClosed = false;

  constructor(options: FollowedServiceOptions) {
    const { holdsExpired, name, prefix, random } = options;
    this.#options = options;
    this.name = name;
    this.#backoff = createBackoff({ ...pauses, random });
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
      this.#follow(marks!, this.#marks, (slot, kv) => this.#marked(slot, kv), doubt),
      ...(holdsExpired ? [this.#follow(held!, this.#shown, doubt, doubt)] : []),
    ];
  }

  /** Every registration and deregistration up to this revision has been passed on. */
  get revision(): number {
    let { revision } = this.#mirrors[0]!;
    for (const { deletion } of this.#doubts.values()) {
      if (deletion?.record !== undefined) revision = Math.min(revision, deletion.revision - 1);
    }
    return revision;
  }

  contents(): readonly m.KeyValue[] {
    return [...this.#shown.values(), ...this.#marks.values()];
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
    const isNewest = kv.modRevision >= (this.#shown.get(slot)?.modRevision ?? 0);
    if (isNewest) this.#set(slot, kv, this.#marks.get(slot));
    if (!isNewest || this.#doubts.has(slot)) this.#doubt(slot, { deletion: undefined });
  }

  #marked(slot: Slot, kv: m.KeyValue): void {
    this.#set(slot, this.#shown.get(slot), kv);
    if (this.#doubts.has(slot)) this.#doubt(slot);
  }

  #deleted(slot: Slot, revision: number, isUnseen: boolean): void {
    const { holdsExpired, prefix } = this.#options;
    const kv = this.#shown.get(slot);
    const isKnown = this.#doubts.get(slot)?.deletion !== undefined;
    if (kv === undefined || isKnown || kv.modRevision > revision || !startsWith(kv.key, this.#prefixes.instances)) {
      this.#doubt(slot);
      return;
    }
    const parsed = holdsExpired && kv.lease !== 0n ? parseInstance(kv.key, kv.value, prefix) : undefined;
    if (parsed !== undefined && 'instance' in parsed) {
      const record = Buffer.from(leaseRecordKey(parsed.instance.node, kv.lease, prefix));
      this.#doubt(slot, { deletion: { revision, record, isUnseen, hasNoHistory: isUnseen, spent: 0 } });
      return;
    }
    this.#set(slot, undefined, this.#marks.get(slot), revision);
    if (this.#doubts.has(slot)) this.#doubt(slot);
  }

  #doubt(slot: Slot, doubt: Doubt = { deletion: this.#doubts.get(slot)?.deletion }): void {
    this.#doubts.set(slot, doubt);
    this.#due.add(slot);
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
    const isFirst =
      !this.isLoaded && this.#mirrors.every(({ revision }) => revision > 0) && this.#due.size === 0 && !this.#isAsking;
    if (isFirst) this.isLoaded = true;
    if (isFirst || (this.isLoaded && this.#events.length > 0)) this.#options.onChange(this.#events.splice(0), isFirst);
    if (this.#isClosed || this.#isAsking) return;
    if (this.#due.size > 0) void this.#askNext();
    else if (this.#doubts.size === 0) this.#backoff.reset();
    else this.#askLater();
  }

  #askLater(): void {
    this.#retry ??= this.#options.clock.after(this.#backoff.nextMs(), () => {
      this.#retry = undefined;
      for (const slot of this.#doubts.keys()) this.#due.add(slot);
      this.#go();
    });
  }

  async #askNext(): Promise<void> {
    const asked: (readonly [Slot, Doubt])[] = [];
    for (const slot of this.#due) {
      this.#due.delete(slot);
      if (asked.push([slot, this.#doubts.get(slot)!]) === slotsPerCall) break;
    }
    const reads = [
      read(Buffer.from(progressKey(this.#options.prefix))),
      ...asked.flatMap(([slot, doubt]) => this.#readsOf(slot, doubt)),
    ];
    this.#isAsking = true;
    const answer = await this.#read(reads).catch((error: Error) => error);
    this.#isAsking = false;
    if (this.#isClosed) return;
    if (answer instanceof Error) {
      const hasNoHistory = isApiError(answer, 'compacted') || isApiError(answer, 'futureRevision');
      for (const [, { deletion }] of hasNoHistory ? asked : [])
        if (deletion !== undefined) deletion.hasNoHistory = true;
      this.#askLater();
      return;
    }
    const [progress, ...found] = answer.responses.map(({ responseRange }) => responseRange?.kvs.map(copyOfKeyValue)[0]);
    const store = {
      revision: answer.header?.revision ?? 0,
      decided: progress === undefined ? 0 : progressOf(progress.value),
    };
    for (const [slot, doubt] of asked) {
      const kvs = found.splice(0, this.#readsOf(slot, doubt).length);
      if (this.#doubts.get(slot) === doubt) this.#settle(slot, doubt, kvs, store);
    }
    this.#go();
  }

  async #read(success: m.RequestOp[]): Promise<m.TxnResponse> {
    return this.#options.service.txn(
      m.TxnRequest.create({ success }),
      outgoingCall({ metadata: requireLeader, timeoutMs }),
    );
  }

  #readsOf(slot: Slot, { deletion }: Doubt): readonly m.RequestOp[] {
    const { instances, held, marks } = this.#prefixes;
    const now = [instances, held, marks].map((prefix) => read(keyOf(prefix, slot)));
    if (deletion?.record === undefined) return now;
    if (deletion.hasNoHistory) return [...now, read(deletion.record)];
    return [...now, read(deletion.record, deletion.revision - 1), read(deletion.record, deletion.revision)];
  }

  #settle(
    slot: Slot,
    { deletion }: Doubt,
    [instance, held, mark, ...records]: readonly (m.KeyValue | undefined)[],
    store: { readonly revision: number; readonly decided: number },
  ): void {
    const kv = instance ?? (this.#options.holdsExpired ? held : undefined);
    if (
      kv === undefined &&
      deletion !== undefined &&
      mayHaveExpired(records) &&
      !(store.decided >= deletion.revision)
    ) {
      const atMs = this.#options.clock.monotonicMs();
      deletion.spent = spentAfter(deletion, atMs - (deletion.askedAtMs ?? atMs), this.#options.keeperState());
      deletion.askedAtMs = atMs;
      deletion.record = undefined;
      if (deletion.spent < 1) return;
    }
    this.#doubts.delete(slot);
    this.#due.delete(slot);
    this.#set(slot, kv, mark, store.revision);
  }
}

/** `records`: that of the lease before and after the deletion, or only as it is now, or nothing. */
function mayHaveExpired(records: readonly (m.KeyValue | undefined)[]): boolean {
  return records.at(-1) === undefined && (records.length < 2 || records[0] !== undefined);
}

function read(key: Buffer, revision = 0): m.RequestOp {
  return m.RequestOp.create({ requestRange: m.RangeRequest.create({ key, revision }) });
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
