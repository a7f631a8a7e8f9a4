// A bounded table of what clients ask for. A request only sets a flag; a sweep turns flags into times,
// so no request reads the clock. Pure.

import { type Demand, demandKey, type Use, usageAgeMaxMs } from '../model/usage-record.ts';

/** Longer than a blocking query waits, and than a DNS thread keeps an answer without asking. */
export const idleMs = 12 * 60_000;

export interface Tally {
  readonly demand: Demand;
  /** Asked for since the last sweep. Setting it is all that an ongoing use needs. */
  isSeen: boolean;
  /** False once it is idle, or has left its table. */
  isOngoing: boolean;
  /** 0 until the first sweep. */
  lastMs: number;
  /** More than one sweep has found it asked for. */
  isRepeated: boolean;
}

export class UseTable {
  readonly #tallies = new Map<string, Tally>();
  readonly #sizeMax: number;

  constructor(sizeMax: number) {
    this.#sizeMax = sizeMax;
  }

  get size(): number {
    return this.#tallies.size;
  }

  get isFull(): boolean {
    return this.#tallies.size >= this.#sizeMax;
  }

  tallies(): Iterable<Tally> {
    return this.#tallies.values();
  }

  /** Undefined if it is new and there is no room. */
  note(demand: Demand): Tally | undefined {
    const tally = this.#tallyOf(demand);
    return tally && Object.assign(tally, { isSeen: true, isOngoing: true });
  }

  /** Takes over a use that has ended. Returns false if there is no room. */
  addPast(demand: Demand, lastMs: number): boolean {
    const tally = this.#tallyOf(demand);
    if (tally !== undefined) tally.lastMs = Math.max(tally.lastMs, lastMs);
    return tally !== undefined;
  }

  sweep(nowMs: number): void {
    for (const tally of this.#tallies.values()) {
      if (tally.isSeen) Object.assign(tally, { isSeen: false, isRepeated: tally.lastMs > 0, lastMs: nowMs });
      else if (nowMs - tally.lastMs >= idleMs) tally.isOngoing = false;
    }
    this.remove(({ lastMs }) => nowMs - lastMs > usageAgeMaxMs);
  }

  /** Returns what it has removed. */
  remove(isRemoved: (tally: Tally) => boolean): Tally[] {
    const removed: Tally[] = [];
    for (const [key, tally] of this.#tallies) {
      if (!isRemoved(tally)) continue;
      this.#tallies.delete(key);
      tally.isOngoing = false;
      removed.push(tally);
    }
    return removed;
  }

  /** Removes all but the first `size` in this order, and returns them. */
  trim(size: number, order: (a: Tally, b: Tally) => number): Tally[] {
    if (this.size <= size) return [];
    const rest = new Set([...this.#tallies.values()].sort(order).slice(size));
    return this.remove((tally) => rest.has(tally));
  }

  #tallyOf({ caller, datacenter, fallbacks, how, name, tag }: Demand): Tally | undefined {
    const demand = { name, how, tag, datacenter, fallbacks, caller };
    const key = demandKey(demand);
    if (!this.#tallies.has(key) && !this.isFull) {
      this.#tallies.set(key, { demand, isSeen: false, isOngoing: false, lastMs: 0, isRepeated: false });
    }
    return this.#tallies.get(key);
  }
}

/** One use for each demand, the most recent first. */
export function usesOf(tallies: Iterable<Tally>): Use[] {
  const uses = new Map<string, Use>();
  for (const { demand, isOngoing, lastMs } of tallies) {
    const key = demandKey(demand);
    const known = uses.get(key);
    uses.set(key, {
      ...demand,
      lastMs: Math.max(lastMs, known?.lastMs ?? 0),
      isOngoing: isOngoing || known?.isOngoing,
    });
  }
  return [...uses.values()].sort((a, b) => b.lastMs - a.lastMs);
}
