// Keeps instances in the catalog whose leases expired, until the keeper of the registry has decided
// about them. It stands between the store and the catalog, and changes what the catalog sees: an
// expiry is not a deletion yet; a held record is the instance itself; and the keeper's progress
// deletes what is not held. So there is no moment in which an instance is missing although it still
// answers. Everything else passes as it is.
//
// Worked example: revision 9 deletes the record of lease 1f and web-1 -> web-1 stays. Revision 10
// writes `registry/held/web/…` -> web-1 is held. Without it, `registry/progress` = 9 deletes web-1.

import { Event, EventEventType, type KeyValue } from '../../common/api/generated/messages.ts';
import { heldPrefix, keyOfHeld, parseHeldRecord } from '../model/held-record.ts';
import type { Hold } from '../model/instance.ts';
import { isCatchingUp, keeperKey, progressKey, registryPrefix } from '../model/keeper-keys.ts';
import { hasPrefix, servicesPrefix } from '../model/key-layout.ts';
import { progressOf } from '../model/progress.ts';
import { expiries } from '../model/registry-change.ts';
import { namesPrefix } from '../model/service-names.ts';
import { UndecidedNames } from './undecided-names.ts';

/**
 * How long readers wait for a decision about instances whose leases expired, if no keeper is in sight.
 * A decision takes milliseconds, or some seconds if the keeper has died at the same time.
 */
export const decisionMaxMs = 10_000;
/** A keeper that exists or is being elected is held up by a busy cluster. It gets as long as a hold lasts. */
const keeperPatience = 60;
/** While a name is in doubt, clients get errors, so that ends after a minute. */
const namesPatience = 6;

/** How much of `decisionMaxMs` this time of waiting uses up. */
export function patienceSpentMs(waitedMs: number, expectsKeeper: boolean): number {
  return expectsKeeper ? waitedMs / keeperPatience : waitedMs;
}

/** An instance whose lease has expired. */
interface Expiry {
  readonly revision: number;
  /** `#waitedMs` at that time. */
  readonly sinceMs: number;
}

/** Keys as the catalog has them: bytes in latin1. */
type Key = string;

export class SilentInstances {
  /** Whether there is a keeper. */
  hasKeeper = false;
  readonly names = new UndecidedNames();
  readonly #prefix: string;
  readonly #registry: Buffer;
  readonly #undecided = new Map<Key, Expiry>();
  readonly #holds = new Map<Key, Hold>();
  /** A clock that runs only while the reader waits for the keeper. */
  #waitedMs = 0;

  /** `prefix`: that of the registry, `/rollcall/`. */
  constructor(prefix: string) {
    this.#prefix = prefix;
    this.#registry = Buffer.from(registryPrefix(prefix));
  }

  get isWaiting(): boolean {
    return this.#undecided.size + this.names.size > 0;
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
        type === EventEventType.DELETE && expired.has(kv.modRevision) && key.startsWith(servicesPrefix(this.#prefix));
      if (isSilent) this.#undecided.set(key, { revision: kv.modRevision, sinceMs: this.#waitedMs });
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
  contents(own: readonly KeyValue[], present: ReadonlySet<Key>): readonly KeyValue[] {
    this.#undecided.clear();
    this.#holds.clear();
    this.hasKeeper = false;
    this.names.clear();
    return own.flatMap((kv) => {
      const events = this.#ownChange(true, kv);
      if (events === undefined) return kv;
      return events.flatMap((event) => {
        const key = event.kv!.key.toString('latin1');
        if (!present.has(key)) return event.kv!;
        // It is registered again.
        this.#holds.delete(key);
        return [];
      });
    });
  }

  /**
   * Returns the deletions of the instances about which nobody has decided in time. `isCandidate`:
   * this process tries to become the keeper.
   */
  waited(ms: number, isCandidate: boolean): readonly Event[] {
    this.#waitedMs += patienceSpentMs(ms, this.hasKeeper || isCandidate);
    const overdueMs = this.#waitedMs - decisionMaxMs;
    this.names.waited(this.hasKeeper || isCandidate ? ms / namesPatience : ms, decisionMaxMs);
    return this.#deletions(({ sinceMs }) => sinceMs <= overdueMs);
  }

  /** Whether the key is one of those that the keeper and operators write. */
  isOurs(key: Buffer): boolean {
    return hasPrefix(key, this.#registry);
  }

  /** Undefined if the key does not concern silent instances. */
  #ownChange(isPut: boolean, kv: KeyValue): Event[] | undefined {
    const name = kv.key.toString();
    if (name === keeperKey(this.#prefix)) {
      this.hasKeeper = isPut;
      this.names.keeperIs(isPut && !isCatchingUp(kv.value));
    } else if (name === progressKey(this.#prefix)) {
      const decided = isPut ? progressOf(kv.value) : 0;
      return this.#deletions(({ revision }) => revision <= decided, kv.modRevision);
    } else if (name.startsWith(namesPrefix(this.#prefix))) {
      const service = name.slice(namesPrefix(this.#prefix).length);
      if (isPut) this.names.listed(service);
      else this.names.unlisted(service);
    } else if (name.startsWith(heldPrefix(undefined, this.#prefix))) {
      return this.#heldChange(isPut, kv, keyOfHeld(name, this.#prefix));
    } else {
      return undefined;
    }
    return [];
  }

  #heldChange(isPut: boolean, { value, modRevision }: KeyValue, name: string | undefined): Event[] {
    if (name === undefined) return [];
    const octets = Buffer.from(name);
    const key = octets.toString('latin1');
    if (!isPut) return this.#holds.delete(key) ? [deletion(octets, modRevision)] : [];
    const record = parseHeldRecord(value);
    if (record === undefined) return [];
    this.#undecided.delete(key);
    const { sinceMs, untilMs, reason } = record;
    this.#holds.set(key, { sinceMs, untilMs, reason });
    const kv = { key: octets, value: Buffer.from(record.value), modRevision, createRevision: modRevision, version: 1 };
    return [Event.create({ type: EventEventType.PUT, kv: { ...kv, lease: 0n } })];
  }

  #deletions(isOver: (expiry: Expiry) => boolean, modRevision?: number): Event[] {
    const dropped = [...this.#undecided].filter(([, expiry]) => isOver(expiry));
    for (const [key] of dropped) this.#undecided.delete(key);
    return dropped.map(([key, { revision }]) => deletion(Buffer.from(key, 'latin1'), modRevision ?? revision));
  }
}

export function deletion(key: Buffer, modRevision: number): Event {
  const kv = { key, value: Buffer.alloc(0), modRevision, createRevision: 0, version: 0, lease: 0n };
  return Event.create({ type: EventEventType.DELETE, kv });
}
