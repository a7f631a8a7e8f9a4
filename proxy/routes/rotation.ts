// Whose turn it is among the instances that a destination selects. Weights are shares, however many
// requests are open: at each choice, every instance that may be chosen earns its share of one turn,
// and the one with the most credit pays for the turn (smooth weighted round robin). Pure.
//
//   weights 3 and 1:  a a b a  a a b a  …

import type { Random } from '../../common/runtime/random.ts';
import { weightOf } from '../../registry/model/instance.ts';
import { shownNodeOf } from '../../registry/model/node.ts';
import type { InstanceLoad } from './instance-load.ts';

export interface Wish {
  /** Instances that must not be chosen. */
  readonly tried: readonly InstanceLoad[];
  /** Chosen out of turn, unless it is avoided. */
  readonly preferred?: InstanceLoad | undefined;
  /** No instance that is avoided, or whose priority value is higher than this. */
  readonly priorityMax?: number | undefined;
  /** Instances on this node, in lower case, come before others of their priority. */
  readonly near?: string | undefined;
}

interface Entry {
  readonly load: InstanceLoad;
  credit: number;
}

export const priorityValueMax = 0xffff;
const avoidedRank = priorityValueMax + 1;

export class Rotation {
  readonly #entries = new Map<InstanceLoad, Entry>();

  /** Instances keep the credit that they have in `before`. */
  constructor(loads: readonly InstanceLoad[], before: Rotation | undefined, random: Random) {
    for (const load of loads) {
      const known = before === undefined ? undefined : before.#entries.get(load);
      // A random start, so that a thousand proxies do not all begin with the same instance.
      this.#entries.set(load, known ?? { load, credit: random.next() / loads.length });
    }
  }

  loads(): Iterable<InstanceLoad> {
    return this.#entries.keys();
  }

  has(load: InstanceLoad): boolean {
    return this.#entries.has(load);
  }

  /** Chooses among the instances of the best rank, so avoided ones are used if no other is left. */
  next(wish: Wish, nowMs: number): InstanceLoad | undefined {
    const { near, preferred, priorityMax = Number.POSITIVE_INFINITY, tried } = wish;
    if (preferred !== undefined && this.has(preferred) && !tried.includes(preferred)) {
      if (rankOf(preferred, nowMs) < avoidedRank) return preferred;
    }
    let bestRank = priorityMax;
    let equals: Entry[] = [];
    let shares = 0;
    for (const entry of this.#entries.values()) {
      const isNear = near !== undefined && shownNodeOf(entry.load.instance).toLowerCase() === near;
      const rank = rankOf(entry.load, nowMs) - (isNear ? 0.5 : 0);
      if (rank > bestRank || tried.includes(entry.load)) continue;
      if (rank < bestRank) {
        bestRank = rank;
        equals = [];
        shares = 0;
      }
      equals.push(entry);
      shares += shareOf(entry.load);
    }
    let [best] = equals;
    if (best === undefined) return undefined;
    for (const entry of equals) {
      entry.credit += shareOf(entry.load) / shares;
      if (entry.credit > best.credit) best = entry;
    }
    best.credit--;
    return best.load;
  }
}

/** Frozen instances come last: a client is stuck there, while the others fail at once. */
function rankOf(load: InstanceLoad, nowMs: number): number {
  const avoidance = load.frozenForMs(nowMs) > 0 ? 2 : load.pauseLeftMs(nowMs) > 0 ? 1 : 0;
  return avoidance * avoidedRank + load.instance.priority;
}

/** RFC 2782: weight 0 means a very small chance compared with others. */
function shareOf({ instance }: InstanceLoad): number {
  const weight = weightOf(instance);
  return weight === 0 ? 0.0001 : weight;
}
