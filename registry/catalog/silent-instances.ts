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
import { keeperKey, progressKey, registryPrefix } from '../model/keeper-keys.ts';
import { servicesPrefix } from '../model/key-layout.ts';
import { progressOf } from '../model/progress.ts';
import { expiries } from '../model/registry-change.ts';

/**
 * How long to wait for the keeper's decision about instances whose leases expired. It takes
 * milliseconds, or some seconds if the keeper has died at the same time.
 */
export const decisionMaxMs = 10_000;

/** Keys as the catalog has them: bytes in latin1. */
type Key = string;

export class SilentInstances {
  /** Whether there is a keeper. */
  hasKeeper = false;
  readonly #prefix: string;
  readonly #registry: Buffer;
  /** Expired, but not decided yet: the revision in which each of them vanished. */
  readonly #undecided = new Map<Key, number>();
  readonly #holds = new Map<Key, Hold>();

  /** `prefix`: that of the registry, `/rollcall/`. */
  constructor(prefix: string) {
    this.#prefix = prefix;
    this.#registry = Buffer.from(registryPrefix(prefix));
  }

  get undecidedCount(): number {
    return this.#undecided.size;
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
      if (isSilent) this.#undecided.set(key, kv.modRevision);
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

  /** Nobody decides: the deletions of all that are undecided. */
  giveUp(): readonly Event[] {
    return this.#deletions(Number.POSITIVE_INFINITY);
  }

  /** Whether the key is one of those that the keeper and operators write. */
  isOurs(key: Buffer): boolean {
    return key.length > this.#registry.length && this.#registry.compare(key, 0, this.#registry.length) === 0;
  }

  /** Undefined if the key does not concern silent instances. */
  #ownChange(isPut: boolean, kv: KeyValue): Event[] | undefined {
    const name = kv.key.toString();
    if (name === keeperKey(this.#prefix)) {
      this.hasKeeper = isPut;
    } else if (name === progressKey(this.#prefix)) {
      if (isPut) return this.#deletions(progressOf(kv.value), kv.modRevision);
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

  /** Deletes what vanished up to `decided` and is not held. */
  #deletions(decided: number, modRevision?: number): Event[] {
    const dropped = [...this.#undecided].filter(([, revision]) => revision <= decided);
    for (const [key] of dropped) this.#undecided.delete(key);
    return dropped.map(([key, revision]) => deletion(Buffer.from(key, 'latin1'), modRevision ?? revision));
  }
}

export function deletion(key: Buffer, modRevision: number): Event {
  const kv = { key, value: Buffer.alloc(0), modRevision, createRevision: 0, version: 0, lease: 0n };
  return Event.create({ type: EventEventType.DELETE, kv });
}
