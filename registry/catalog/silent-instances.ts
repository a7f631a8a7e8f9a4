// Keeps instances in the catalog whose leases expired, until the keeper of the registry has decided
// about them. It stands between the store and the catalog, and changes what the catalog sees: an
// expiry is not a deletion yet; a held record is the instance itself; and the keeper's progress
// deletes what is not held. So there is no moment in which an instance is missing although it still
// answers. Everything else passes as it is.
//
// Worked example: revision 9 deletes the record of lease 1f and web-1 -> web-1 stays. Revision 10
// writes `registry/held/web/…` -> web-1 is held. Without it, `registry/progress` = 9 deletes web-1.
// If a snapshot lacks web-1, it stays in the same way, unless that shows a decision or a goodbye.

import { Event, EventEventType, type KeyValue } from '../../common/wire/api/generated/messages.ts';
import type { Hold, Instance } from '../records/instances/instance.ts';
import { instanceRecords } from '../records/instances/instance-value.ts';
import { expiries } from '../records/journal/registry-change.ts';
import {
  isCatchingUp,
  keeperRecord,
  leaseCountOf,
  leaseCountRecord,
  progressOf,
  progressRecord,
  registryPrefix,
} from '../records/keeper/keeper-keys.ts';
import { serviceNameRecords } from '../records/keeper/service-labels.ts';
import { hasPrefix } from '../records/layouts/key-layout.ts';
import { heldPrefix, holdRecords, keyOfHeld } from '../records/leases/held-record.ts';
import { leaseRecords } from '../records/leases/lease-record.ts';
import { labelOfService } from '../records/names/dns-label.ts';
import { failedNodeRecords } from '../records/nodes/node.ts';
import { type FullStore, graceMs, type KeeperFacts, type KeeperState, mayBeHeld, wouldBeHeld } from './may-be-held.ts';
import type { ServiceEntry } from './service-entry.ts';
import { NameChanges, UndecidedNames } from './undecided-names.ts';

/** An instance whose lease has expired, or may have. */
interface Expiry {
  readonly kind: 'instance';
  readonly isUnseen: boolean;
  /** The revision of the deletion, or of the snapshot that lacked the instance. */
  readonly revision: number;
  /** See `mayBeHeld`. */
  spent: number;
  /** The service of an instance that a snapshot lacked, for as long as the keeper lists that name. */
  listedAs?: string | undefined;
}

/** What the catalog has of an instance that a snapshot lacks. */
export interface Missing {
  readonly instance: Instance;
  readonly modRevision: number;
}

/** Keys as the catalog has them: bytes in latin1. */
type Key = string;

/** A full store, and what the catalog has by the key of an instance. */
interface WithoutRoom {
  readonly store: FullStore;
  readonly entries: {
    /** It is the same object for all instances of a service. */
    serviceOf(key: Key): ServiceEntry | undefined;
    registered(key: Key): Instance | undefined;
  };
}

export class SilentInstances {
  /** Whether there is a keeper. */
  hasKeeper = false;
  readonly names = new UndecidedNames();
  /** Some wait has ended since the last `settle`. */
  hasEndedWait = false;
  /** Collected until the next `settle`. */
  #nameChanges: NameChanges | undefined;
  readonly #prefix: string;
  readonly #registry: Buffer;
  readonly #undecided = new Map<Key, Expiry>();
  readonly #holds = new Map<Key, Hold>();
  #isKeeperCurrent = false;
  /** The leases in the last snapshot, for as long as the keeper may not have decided about those that it lacks. */
  #census: { readonly revision: number; readonly created: readonly number[]; spent: number } | undefined;
  #leaseCount: Buffer | undefined;
  /** The latest progress of the keeper, and its number of leases then. */
  #counted: Omit<KeeperFacts, 'state'> = { decided: 0 };

  /** `prefix`: that of the registry, `/rollcall/`. */
  constructor(prefix: string) {
    this.#prefix = prefix;
    this.#registry = Buffer.from(registryPrefix(prefix));
  }

  get isWaiting(): boolean {
    return this.#undecided.size + this.names.size > 0 || this.hasUnseenExpiries;
  }

  /** Any service may lack instances whose leases have expired just before the snapshot. */
  get hasUnseenExpiries(): boolean {
    return this.#census !== undefined;
  }

  get heldCount(): number {
    return this.#holds.size;
  }

  /** By the key of the instance, in latin1. */
  holdOf(key: string): Hold | undefined {
    return this.#holds.get(key);
  }

  /** An earlier process knew that this instance is held, or that it is not. */
  restore(key: Key, hold: Hold | undefined): void {
    if (hold !== undefined) this.#holds.set(key, hold);
  }

  /** Call this after each snapshot and each batch of changes. Returns whether a wait has ended. */
  settle(hasInstances: (label: string) => boolean, isNewStore = false): boolean {
    if (isNewStore) this.#changesOfNames().isNewStore = true;
    const facts = { hasInstances, isKeeperCurrent: this.#isKeeperCurrent };
    const hasNews = this.#nameChanges !== undefined || this.names.size > 0;
    const hasEnded = (hasNews && this.names.apply(this.#changesOfNames(), facts)) || this.hasEndedWait;
    [this.#nameChanges, this.hasEndedWait] = [undefined, false];
    return hasEnded;
  }

  /** The events that the catalog shall see instead of these. */
  changes(events: readonly Event[]): readonly Event[] {
    const isQuiet = this.#undecided.size === 0 && this.#holds.size === 0;
    if (isQuiet && !events.some(({ kv }) => kv !== undefined && this.isOurs(kv.key))) return events;
    const expired = expiries(events, this.#prefix);
    return events.flatMap((event) => {
      const { type, kv } = event;
      if (kv === undefined) return [];
      if (this.isOurs(kv.key)) return this.#ownChange(type === EventEventType.PUT, kv) ?? [event];
      const key = kv.key.toString('latin1');
      const isSilent =
        type === EventEventType.DELETE &&
        expired.has(kv.modRevision) &&
        key.startsWith(instanceRecords.under(this.#prefix).prefix);
      if (isSilent) this.#undecided.set(key, { kind: 'instance', revision: kv.modRevision, isUnseen: false, spent: 0 });
      else this.#undecided.delete(key);
      // The agent has registered it again, or somebody has deregistered it: an earlier hold is
      // void.
      this.#holds.delete(key);
      return isSilent ? [] : [event];
    });
  }

  /**
   * Begins again with a snapshot. `own`: its keys that are ours; `present`: all its keys. Returns
   * what the catalog shall see instead of `own`.
   */
  contents(own: readonly KeyValue[], present: ReadonlySet<Key>, revision: number): readonly KeyValue[] {
    const valueAt = (key: string): Buffer | undefined => own.find((kv) => kv.key.toString() === key)?.value;
    const leases = own.filter(({ key }) => key.toString().startsWith(leaseRecords.under(this.#prefix).prefix));
    const created = leases.map(({ createRevision }) => createRevision);
    this.#leaseCount = valueAt(leaseCountRecord.under(this.#prefix).key());
    this.#census = this.#leaseCount &&
      valueAt(progressRecord.under(this.#prefix).key()) && { revision, created, spent: 0 };
    for (const key of this.#undecided.keys()) if (present.has(key)) this.#undecided.delete(key);
    this.#holds.clear();
    this.hasKeeper = false;
    this.#isKeeperCurrent = false;
    this.#changesOfNames().isSnapshot = true;
    return own.flatMap((kv) => {
      const events = this.#ownChange(true, kv);
      if (events === undefined) return kv;
      return events.flatMap((event) => {
        const key = event.kv!.key.toString('latin1');
        if (event.type === EventEventType.DELETE) return [];
        if (!present.has(key)) return event.kv!;
        // It is registered again.
        this.#holds.delete(key);
        return [];
      });
    });
  }

  /**
   * Call this after `contents`. Returns the function that says whether an instance stays although
   * the snapshot at `revision` lacks it, because the keeper may be about to hold it.
   */
  survivors(own: readonly KeyValue[], revision: number): (key: Key, missing: Missing) => boolean {
    const [leases, failed, progress] = [leaseRecords, failedNodeRecords, progressRecord].map(
      (kind) => kind.under(this.#prefix).prefix,
    );
    /** By node: since when it has had one of its present leases, or 0 if it is listed as failed. */
    const accounted = new Map<string, number>();
    let decided = 0;
    for (const { createRevision, key, value } of own) {
      const name = key.toString();
      if (name === progress) decided = progressOf(value);
      else if (name.startsWith(failed!)) accounted.set(name.slice(failed!.length), 0);
      else if (name.startsWith(leases!)) {
        const node = name.slice(leases!.length, name.lastIndexOf('~'));
        accounted.set(node, Math.min(createRevision, accounted.get(node) ?? createRevision));
      }
    }
    return (key, { instance, modRevision }) => {
      const { hold, node, service, status } = instance;
      this.#changesOfNames().vanished.add(labelOfService(service));
      const listedAs = this.#changesOfNames().listed.has(labelOfService(service)) ? service : undefined;
      const seen = this.#undecided.get(key);
      // A reader of a part does not follow the progress.
      if (seen !== undefined && decided === 0) this.#undecided.set(key, { ...seen, isUnseen: true, listedAs });
      if (seen !== undefined) return true;
      const wasReturned = hold === undefined && (status === 'passing' || status === 'warning');
      const mayHaveExpired = node !== '' && (accounted.get(node) ?? revision) >= modRevision;
      const expiry: Expiry = { kind: 'instance', revision, isUnseen: true, spent: 0, listedAs };
      // The keeper removes a name only after its decision.
      if (!wasReturned || !mayHaveExpired || listedAs === undefined || !mayBeHeld(expiry, this.#keeper(decided)))
        return false;
      this.#undecided.set(key, expiry);
      return true;
    };
  }

  /**
   * Returns the deletions of the instances about which nobody has decided in time. `isCandidate`:
   * this process tries to become the keeper. `full` is given if there is no room to elect one.
   */
  waited(ms: number, isCandidate: boolean, full?: WithoutRoom): readonly Event[] {
    const absent: KeeperState = full !== undefined ? 'no room' : isCandidate ? 'expected' : 'none';
    const keeper = this.#keeper(0, absent);
    const { state } = keeper;
    const kept = state === 'no room' ? this.#keptWithoutRoom(full!) : undefined;
    if (this.names.age(ms, keeper)) this.hasEndedWait = true;
    if (this.#census !== undefined) this.#census.spent += ms / graceMs({ kind: 'read' }, state);
    this.#reviewCensus();
    for (const [key, expiry] of this.#undecided) {
      expiry.spent += ms / graceMs(expiry, state, () => kept!.has(key));
      // A busy keeper may yet hold it. If it was the last instance, its name waits from now on.
      if (!mayBeHeld(expiry, keeper, expiry.spent) && state === 'current' && expiry.listedAs)
        this.#changesOfNames().listed.add(labelOfService(expiry.listedAs));
    }
    return this.#deletions(keeper);
  }

  /** `absent`: the state if there is no keeper. */
  #keeper(decided: number, absent: KeeperState = 'none'): KeeperFacts {
    return { decided, state: this.#isKeeperCurrent ? 'current' : this.hasKeeper ? 'expected' : absent };
  }

  #keptWithoutRoom({ entries, store }: WithoutRoom): ReadonlySet<Key> {
    const known = [...this.#undecided.keys()].filter((key) => entries.registered(key) !== undefined);
    const kept = [...Map.groupBy(known, (key) => entries.serviceOf(key)!)].flatMap(([service, keys]) => {
      const all = Array.from(service.whole().members(), ({ instance }) => instance);
      const isKept = wouldBeHeld({ all, waiting: keys.map((key) => entries.registered(key)!) }, store);
      return keys.filter((key) => isKept(entries.registered(key)!));
    });
    return new Set(kept);
  }

  /** Whether the key is one of those that the keeper and operators write. */
  isOurs(key: Buffer): boolean {
    return hasPrefix(key, this.#registry);
  }

  /** Undefined if the key does not concern silent instances. */
  #ownChange(isPut: boolean, kv: KeyValue): Event[] | undefined {
    const name = kv.key.toString();
    if (name === keeperRecord.under(this.#prefix).key()) {
      this.hasKeeper = isPut;
      this.#isKeeperCurrent = isPut && !isCatchingUp(kv.value);
    } else if (name === progressRecord.under(this.#prefix).key()) {
      const decided = isPut ? progressOf(kv.value) : 0;
      this.#counted = { decided, leaseCount: leaseCountOf(this.#leaseCount, decided) };
      this.#reviewCensus();
      return this.#deletions(this.#keeper(decided), kv.modRevision);
    } else if (name === leaseCountRecord.under(this.#prefix).key()) {
      // The keeper writes it before the progress.
      this.#leaseCount = Buffer.from(kv.value);
    } else if (name.startsWith(serviceNameRecords.under(this.#prefix).prefix)) {
      const service = name.slice(serviceNameRecords.under(this.#prefix).prefix.length);
      if (service === '') this.#changesOfNames().hasWholeList = isPut;
      else if (isPut) this.#changesOfNames().listed.add(labelOfService(service));
      else this.#unlisted(service);
    } else if (name.startsWith(heldPrefix(undefined, this.#prefix))) {
      return this.#heldChange(isPut, kv, keyOfHeld(name, this.#prefix));
    } else {
      return undefined;
    }
    return [];
  }

  #reviewCensus(): void {
    if (this.#census === undefined) return;
    const [{ created, revision, spent }, { decided, leaseCount }] = [this.#census, this.#counted];
    const leases = created.filter((at) => at <= decided).length;
    if (mayBeHeld({ kind: 'read', revision, leases }, { ...this.#keeper(decided), leaseCount }, spent)) return;
    this.#census = undefined;
    this.hasEndedWait = true;
  }

  #changesOfNames(): NameChanges {
    this.#nameChanges ??= new NameChanges();
    return this.#nameChanges;
  }

  #unlisted(service: string): void {
    this.#changesOfNames().listed.delete(labelOfService(service));
    this.#changesOfNames().unlisted.add(labelOfService(service));
    for (const expiry of this.#undecided.values()) if (expiry.listedAs === service) expiry.listedAs = undefined;
  }

  #heldChange(isPut: boolean, { value, modRevision }: KeyValue, name: string | undefined): Event[] {
    if (name === undefined) return [];
    const octets = Buffer.from(name);
    const key = octets.toString('latin1');
    if (!isPut) return this.#holds.delete(key) ? [deletion(octets, modRevision)] : [];
    const record = holdRecords.parse(value);
    if (record === undefined) return [];
    this.#undecided.delete(key);
    const { sinceMs, untilMs, reason } = record;
    this.#holds.set(key, { sinceMs, untilMs, reason });
    const kv = { key: octets, value: Buffer.from(record.value), modRevision, createRevision: modRevision, version: 1 };
    return [Event.create({ type: EventEventType.PUT, kv: { ...kv, lease: 0n } })];
  }

  #deletions(keeper: KeeperFacts, modRevision?: number): Event[] {
    const dropped = [...this.#undecided].filter(([, expiry]) => !mayBeHeld(expiry, keeper, expiry.spent));
    for (const [key] of dropped) this.#undecided.delete(key);
    return dropped.map(([key, { revision }]) => deletion(Buffer.from(key, 'latin1'), modRevision ?? revision));
  }
}

export function deletion(key: Buffer, modRevision: number): Event {
  const kv = { key, value: Buffer.alloc(0), modRevision, createRevision: 0, version: 0, lease: 0n };
  return Event.create({ type: EventEventType.DELETE, kv });
}
