// Whose turn it is among the instances that a destination selects. Priorities and failures decide which
// of them contend. Then a tag of the split is chosen, and then one of its instances, so the method
// (balance-methods.ts) and a slow start never change the share of a tag. Pure.

import type { Random } from '../../common/runtime/random.ts';
import type { Instance } from '../../registry/records/instances/instance.ts';
import { slotMark } from '../../registry/records/names/dns-label.ts';
import { shownNodeOf } from '../../registry/records/nodes/node.ts';
import { noSplit, type Split } from '../../registry/records/routing/split.ts';
import { goldenRatio, sharesOf } from '../../registry/resolve/shares.ts';
import { byAffinity, type Contender, type InstanceContender, inTurn, leastBusy } from './balance-methods.ts';
import type { InstanceLoad } from './instance-load.ts';

export interface Wish {
  /** Instances that must not be chosen. */
  readonly tried: readonly (InstanceLoad | undefined)[];
  /** Chosen out of turn, unless it is avoided. */
  readonly preferred?: InstanceLoad | undefined;
  /** No instance that is avoided, or whose priority value is higher than this. */
  readonly priorityMax?: number | undefined;
  /** Instances on this node, in lower case, come before others of their priority. */
  readonly near?: string | undefined;
}

/** What the rules of the service say about one choice. Without any, instances take turns. */
export interface Method {
  readonly isLeast?: boolean;
  /** The hash of a client that stays with its instance. */
  readonly affinity?: number | undefined;
  /** The part of its share that an instance gets during a slow start. */
  readonly warmthOf?: ((instance: Instance) => number) | undefined;
}

interface TagContender extends Contender {
  readonly entries: readonly InstanceContender[];
  /** One for each entry, without a slow start. */
  readonly shares: readonly number[];
}

export const priorityValueMax = 0xffff;
const avoidedRank = priorityValueMax + 1;

export class Rotation {
  readonly split: Split;
  readonly #entries = new Map<InstanceLoad, InstanceContender>();
  /** The values of `#entries`. */
  readonly #all: readonly InstanceContender[];
  readonly #random: Random;
  /** From 0 to 1: the point among the shares of the tags that had the latest turn. */
  #turn: number | undefined;
  /** The contenders of the latest choice, which mostly are those of the next. */
  #latest: { readonly equals: readonly InstanceContender[]; readonly tags: readonly TagContender[] } | undefined;

  /** Instances keep the credit that they have in `before`. */
  constructor(loads: readonly InstanceLoad[], before: Rotation | undefined, random: Random, split: Split = noSplit) {
    this.split = split;
    this.#random = random;
    this.#turn = before === undefined ? undefined : before.#turn;
    for (const load of loads) {
      const known = before === undefined ? undefined : before.#entries.get(load);
      // A random start, so that a thousand proxies do not all begin with the same instance.
      const credit = known?.credit ?? random.next() / loads.length;
      this.#entries.set(
        load,
        known ?? { load, credit, mark: slotMark(load.instance.slot), share: 1, isWarming: false },
      );
    }
    this.#all = [...this.#entries.values()];
  }

  loads(): Iterable<InstanceLoad> {
    return this.#entries.keys();
  }

  has(load: InstanceLoad): boolean {
    return this.#entries.has(load);
  }

  /** Chooses among the instances of the best rank, so avoided ones are used if no other is left. */
  next(wish: Wish, nowMs: number, method?: Method): InstanceLoad | undefined {
    const { preferred, tried } = wish;
    if (preferred !== undefined && this.has(preferred) && !tried.includes(preferred)) {
      if (rankOf(preferred, nowMs) < avoidedRank) return preferred;
    }
    const tags = this.#tagsOf(this.#bestRanked(wish, nowMs));
    if (tags.length === 0) return undefined;
    const affinity = method?.affinity;
    const { entries, shares } = affinity === undefined ? this.#nextTag(tags) : byAffinity(tags, affinity);
    for (let at = 0; at < entries.length; at++) {
      const entry = entries[at]!;
      const warmth = method?.warmthOf?.(entry.load.instance) ?? 1;
      entry.share = shares[at]! * warmth;
      entry.isWarming = warmth < 1;
    }
    if (affinity !== undefined) return byAffinity(entries, affinity).load;
    return (method?.isLeast ? leastBusy(entries, this.#random) : inTurn(entries)).load;
  }

  #bestRanked(wish: Wish, nowMs: number): readonly InstanceContender[] {
    let bestRank = wish.priorityMax ?? Number.POSITIVE_INFINITY;
    let count = 0;
    for (const { load } of this.#all) {
      const rank = rankFor(wish, load, nowMs);
      if (rank === undefined || rank > bestRank) continue;
      count = rank < bestRank ? 1 : count + 1;
      bestRank = rank;
    }
    return count === this.#all.length
      ? this.#all
      : this.#all.filter(({ load }) => rankFor(wish, load, nowMs) === bestRank);
  }

  /** The tags that have a share among these instances. Without a split, all instances have one tag. */
  #tagsOf(equals: readonly InstanceContender[]): readonly TagContender[] {
    const latest = this.#latest;
    if (latest?.equals === equals) return latest.tags;
    if (latest?.equals.length === equals.length && equals.every((it, at) => it === latest.equals[at]))
      return latest.tags;
    const loads = equals.map(({ load }) => load);
    const portions = sharesOf(loads, this.split).filter(({ share }) => share > 0);
    const tags = portions.map(({ members, share, shares, tag }) => {
      return { mark: slotMark(tag), share, shares, entries: members.map((load) => this.#entries.get(load)!) };
    });
    this.#latest = { equals, tags: tags.sort((a, b) => a.mark - b.mark) };
    return tags;
  }

  /**
   * Credits would make every proxy begin with the largest tag. This sequence begins at random, so the
   * shares also hold over many proxies with a few clients each, and no period of a client can match it.
   */
  #nextTag(tags: readonly TagContender[]): TagContender {
    if (tags.length === 1) return tags[0]!;
    this.#turn = ((this.#turn ?? this.#random.next()) + goldenRatio) % 1;
    let [at, left] = [0, this.#turn];
    while (at < tags.length - 1 && left >= tags[at]!.share) left -= tags[at++]!.share;
    return tags[at]!;
  }
}

/** Undefined for an instance that must not be chosen. */
function rankFor({ near, tried }: Wish, load: InstanceLoad, nowMs: number): number | undefined {
  if (tried.includes(load)) return undefined;
  const isNear = near !== undefined && shownNodeOf(load.instance).toLowerCase() === near;
  return rankOf(load, nowMs) - (isNear ? 0.5 : 0);
}

/** Frozen instances come last: a client is stuck there, while the others fail at once. */
function rankOf(load: InstanceLoad, nowMs: number): number {
  const avoidance = load.frozenForMs(nowMs) > 0 ? 2 : load.pauseLeftMs(nowMs) > 0 ? 1 : 0;
  return avoidance * avoidedRank + load.instance.priority;
}
