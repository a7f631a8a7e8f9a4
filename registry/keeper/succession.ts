// Decides which holds end because of what others register. Pure. A hold ends if another
// registration claims its address, or if successors have taken its place. An instance that went
// silent in the same outage and returns does neither: it only takes its own place again. Nor is one
// a successor that was serving already, and has only restarted or moved to another address.
//
// Successors are counted twice, and either count ends a hold: all of them against all missing instances,
// because tags such as those of zones differ between a primary and its standby; and those that take over
// the tags of the held instance against the instances that are missing with these.
//
// Worked example: web-1, web-2 and web-3 are held. web-1 returns -> two are missing. web-4 begins
// to serve -> nothing says which of the two it replaces. web-5 begins to serve -> both holds end.

import { addressOctets } from '../../common/host/address-octets.ts';
import { dropOldest } from '../../common/runtime/drop-oldest.ts';
import { fixedTags } from '../records/instances/checked-tags.ts';
import type { Instance } from '../records/instances/instance.ts';
import { identityOfKey } from '../records/layouts/instance-slot.ts';

/** More are forgotten, the oldest first, or not counted. */
const rememberedMax = 50_000;

/** An instance that is held, or about to be. */
export interface Silent {
  readonly instance: Instance;
  /** What happened after this revision may have happened while its agent was silent. */
  readonly heardRevision: number;
}

/** A change of the instance with this key. A side is undefined if it is absent or unreadable. */
export interface InstanceChange {
  readonly key: string;
  readonly service: string;
  readonly before: Instance | undefined;
  readonly after: Instance | undefined;
  readonly revision: number;
  readonly isExpiry: boolean;
  /** When the key was created, if that was before the first change that this keeper has seen. */
  readonly unseenRevision: number | undefined;
}

/** A key that was created at this revision, perhaps for an instance that had another key until then. */
export interface NewKey {
  readonly key: string;
  readonly instance: Instance;
  readonly revision: number;
}

export type Replacement = Readonly<Record<'held' | 'successor', Instance>>;

/** The tags of an instance that serves; undefined if it does not. */
type Role = readonly string[] | undefined;

/** An instance whose lease has expired. */
interface Departure {
  readonly service: string;
  readonly place: string | undefined;
  readonly role: Role;
  /** Its role without a drain, which may begin and end while it is away. */
  readonly ownRole: Role;
  revision: number;
  isBack: boolean;
}

/** An instance that has changed while its service has holds. */
interface Arrival {
  readonly roleBefore: Role;
  /** Undefined if its key is older than the holds. */
  readonly createRevision: number | undefined;
  readonly instance: Instance;
}

interface HeldService {
  /** By the key of the instance. */
  readonly holds: Map<string, Silent>;
  readonly arrivals: Map<string, Arrival>;
  /** By identity (registry/records/layouts/instance-slot.ts): the role that it had under an earlier key. */
  readonly formerRoles: Map<string, Role>;
}

export class Succession {
  readonly #departures = new Map<string, Departure>();
  readonly #services = new Map<string, HeldService>();
  readonly #holdsAt = new Map<string, Map<string, Silent>>();
  /** What is still to be looked at: the new occupants of held addresses, and changed services. */
  readonly #occupants = new Map<string, string>();
  readonly #changed = new Set<HeldService>();
  readonly #isServing: (instance: Instance) => boolean;
  readonly #isHidden: (replacement: Replacement) => boolean;

  /** `isServing`: whether clients get the instance now. `isHidden`: see `ServingRules.hidesSuccessor`. */
  constructor(isServing: (instance: Instance) => boolean, isHidden: (replacement: Replacement) => boolean) {
    this.#isServing = isServing;
    this.#isHidden = isHidden;
  }

  get hasHolds(): boolean {
    return this.#services.size > 0;
  }

  /** Its lease expired at this revision. */
  expired(key: string, instance: Instance, revision: number): void {
    const { service } = instance;
    this.#departures.delete(key);
    this.#departures.set(key, {
      service,
      place: placeOf(instance),
      role: this.#roleOf(instance),
      ownRole: this.#ownRoleOf(instance),
      revision,
      isBack: false,
    });
    dropOldest(this.#departures, rememberedMax);
  }

  /** A record of a hold shows that its lease expired, perhaps in the term of another keeper. */
  wasHeld(key: string, instance: Instance, revision: number): void {
    if (!this.#departures.has(key)) this.expired(key, instance, revision);
  }

  hold(key: string, silent: Silent): void {
    const { service } = silent.instance;
    if (!this.#services.has(service))
      this.#services.set(service, { holds: new Map(), arrivals: new Map(), formerRoles: new Map() });
    this.#services.get(service)!.holds.set(key, silent);
    const place = placeOf(silent.instance);
    if (place !== undefined) this.#holdsAt.set(place, (this.#holdsAt.get(place) ?? new Map()).set(key, silent));
  }

  release(key: string, instance: Instance): void {
    const holds = this.#services.get(instance.service)?.holds;
    if (holds?.delete(key) && holds.size === 0) this.#services.delete(instance.service);
    const place = placeOf(instance) ?? '';
    const atPlace = this.#holdsAt.get(place);
    if (atPlace?.delete(key) && atPlace.size === 0) this.#holdsAt.delete(place);
  }

  /** It is registered. Must be called for every such change, before its hold is released. */
  returned(key: string, revision: number): void {
    const departure = this.#departures.get(key);
    if (departure === undefined) return;
    departure.isBack = true;
    // It was in the answers until now, beside those that went silent after it.
    if (this.#services.get(departure.service)?.holds.has(key)) departure.revision = revision;
  }

  /** Needed only while there are holds. */
  see(change: InstanceChange): void {
    const { key, service, before, after, revision, isExpiry } = change;
    const place = after && placeOf(after);
    if (place === undefined) this.#occupants.delete(key);
    else if (this.#holdsAt.has(place) && place !== (before && placeOf(before))) this.#occupants.set(key, place);
    const held = this.#services.get(service);
    if (held === undefined) return;
    const first = held.arrivals.get(key) ?? {
      roleBefore: this.#roleBefore(change, held),
      createRevision: before === undefined ? revision : undefined,
    };
    held.arrivals.delete(key);
    if (after === undefined && !isExpiry) rememberFormer(held, key, first.roleBefore);
    if (after === undefined || held.arrivals.size >= rememberedMax) return;
    held.arrivals.set(key, { ...first, instance: after });
    this.#changed.add(held);
  }

  /** The keys that would end holds. Call `wasBefore` for each, and then `takeEnded`. */
  newKeys(): readonly NewKey[] {
    return [...this.#changed]
      .filter((held) => this.#succeeded(held).length > 0)
      .flatMap(({ arrivals, formerRoles }) =>
        [...arrivals].flatMap(([key, { createRevision: revision, instance }]) => {
          const identity = identityOfKey(key);
          const isOpen = identity !== undefined && !formerRoles.has(identity) && !this.#departures.has(key);
          return isOpen && revision !== undefined ? [{ key, instance, revision }] : [];
        }),
      );
  }

  /** `former`: the same instance under the key that it had when the new one was created, if any. */
  wasBefore({ key, instance }: NewKey, former: Instance | undefined): void {
    const held = this.#services.get(instance.service);
    if (held !== undefined) rememberFormer(held, key, former && this.#ownRoleOf(former));
  }

  /** `isServing` and `isHidden` may have other results now. */
  reconsider(): void {
    for (const held of this.#services.values()) this.#changed.add(held);
  }

  /** Whether the instance with this key, which is registered at the address of `silent`, is new. */
  isNewBeside(key: string, { instance, heardRevision }: Silent): boolean {
    const departure = this.#departures.get(key);
    return departure === undefined || departure.revision <= heardRevision || departure.place !== placeOf(instance);
  }

  /** The holds that the changes since the last call have ended. */
  takeEnded(): { readonly claimed: readonly string[]; readonly succeeded: readonly string[] } {
    const claimed = new Set<string>();
    for (const [occupant, place] of this.#occupants) {
      for (const [key, silent] of this.#holdsAt.get(place) ?? []) {
        if (key !== occupant && this.isNewBeside(occupant, silent)) claimed.add(key);
      }
    }
    const succeeded = new Set([...this.#changed].flatMap((held) => this.#succeeded(held)));
    this.#occupants.clear();
    this.#changed.clear();
    return { claimed: [...claimed], succeeded: [...succeeded].filter((key) => !claimed.has(key)) };
  }

  /** An instance that was registered during the holds, but unseen, may be back from the same outage. */
  #roleBefore({ before, unseenRevision }: InstanceChange, { holds }: HeldService): Role {
    if (before === undefined) return undefined;
    const role = this.#ownRoleOf(before);
    if (role !== undefined || unseenRevision === undefined) return role;
    for (const key of holds.keys()) {
      if ((this.#departures.get(key)?.revision ?? 0) < unseenRevision) return before.tags;
    }
    return undefined;
  }

  #roleOf(instance: Instance): Role {
    return this.#isServing(instance) ? instance.tags : undefined;
  }

  /** The end of a drain makes nothing a successor that was passing all along. */
  #ownRoleOf(instance: Instance): Role {
    return instance.status === 'passing' ? instance.tags : this.#roleOf(instance);
  }

  #succeeded({ holds, arrivals, formerRoles }: HeldService): string[] {
    let beginning = Number.POSITIVE_INFINITY;
    for (const { heardRevision } of holds.values()) beginning = Math.min(beginning, heardRevision);
    const newcomers = [...arrivals].flatMap(([key, { instance, roleBefore }]) => {
      const departure = this.#departures.get(key);
      const before =
        roleBefore ?? (departure !== undefined && departure.revision > beginning ? departure.ownRole : undefined);
      const former = formerRoles.get(identityOfKey(key) ?? key);
      return this.#isServing(instance) && !covers(before, instance.tags) ? [{ instance, before, former }] : [];
    });
    if (newcomers.length === 0 || holds.size === 0) return [];
    const { service } = newcomers[0]!.instance;
    const missing = new Map<string, number>();
    for (const [key, departure] of this.#departures) {
      const { isBack, revision, role } = departure;
      const isMissing = holds.has(key) || (!isBack && revision > beginning && !arrivals.has(key));
      if (departure.service !== service || role === undefined || !isMissing) continue;
      missing.set(nameOf(role), (missing.get(nameOf(role)) ?? 0) + 1);
    }
    const missingCount = [...missing.values()].reduce((sum, count) => sum + count, 0);
    const successors = new Map<string, typeof newcomers>();
    return [...holds].flatMap(([key, { instance: held }]) => {
      const role = nameOf(held.tags);
      const found =
        successors.get(role) ?? newcomers.filter(({ instance }) => !this.#isHidden({ held, successor: instance }));
      successors.set(role, found);
      const begun = found.filter(({ before }) => before === undefined);
      const hasMoved =
        held.node !== '' && begun.some(({ instance }) => instance.id === held.id && instance.node === held.node);
      const added = begun.filter(({ former }) => former === undefined);
      const heirs = found.filter(({ before, former, instance }) => inherits(instance.tags, before ?? former, held));
      return hasMoved || added.length >= Math.max(1, missingCount) || heirs.length >= (missing.get(role) ?? 1)
        ? [key]
        : [];
    });
  }
}

/** Whether an instance that had the role `before` has taken over the tags of `held`. yield-tags.ts has those of checks. */
function inherits(tags: readonly string[], before: Role, held: Instance): boolean {
  if (covers(tags, held.tags)) return !covers(before, held.tags);
  return before !== undefined && fixedTags(held).some((tag) => tags.includes(tag) && !before.includes(tag));
}

/** The same text for instances that clients reach at the same socket; undefined without a port. */
export function placeOf({ address, port, protocol }: Instance): string | undefined {
  if (port === 0) return undefined;
  return `${protocol === 'udp' ? 'udp' : 'tcp'} ${addressOctets(address)?.toString('hex') ?? address.toLowerCase()} ${port}`;
}

function rememberFormer({ formerRoles }: HeldService, key: string, role: Role): void {
  const identity = identityOfKey(key);
  if (identity !== undefined && !formerRoles.has(identity) && formerRoles.size < rememberedMax)
    formerRoles.set(identity, role);
}

/** Whether clients that ask for any of these tags, or for none, get an instance with this role. */
function covers(role: Role, tags: readonly string[]): boolean {
  return role !== undefined && tags.every((tag) => role.includes(tag));
}

function nameOf(tags: readonly string[]): string {
  return JSON.stringify(tags.toSorted());
}
