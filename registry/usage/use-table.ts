// A bounded table of what clients ask for. A request only sets a flag; a sweep turns flags into times,
// so no request reads the clock. Pure.

import { usageAgeMaxMs } from '../records/lifetimes.ts';
import { type Demand, demandKey, type Use } from '../records/reports/usage-record.ts';

/** Longer than a blocking query waits, and than a DNS thread keeps an answer without asking. */
export const idleMs = 12 * 60_000;

/** What a request needs of a tally. */
export interface UseFlag {
  /** Asked for since the last sweep. Setting it is all that an ongoing use needs. */
  isSeen: boolean;
  /** False once it is idle, or has left its table. */
  isOngoing: boolean;
}

export interface Tally extends UseFlag {
  readonly demand: Demand;
  readonly key: string;
  /** 0 until the first sweep. */
  lastMs: number;
  /** See `Use`. */
  untilMs: number;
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

  /** Undefined if it is new and there is no room. `spare`: by how many it may exceed the size of the table. */
  note(demand: Demand, spare = 0): Tally | undefined {
    const tally = this.#tallyOf(demand, spare);
    return tally && Object.assign(tally, { isSeen: true, isOngoing: true });
  }

  /** Takes over a use that has ended. Returns false if there is no room. */
  addPast(demand: Demand, { lastMs, untilMs = 0 }: Pick<Use, 'lastMs' | 'untilMs'>): boolean {
    const tally = this.#tallyOf(demand);
    if (tally === undefined) return false;
    tally.lastMs = Math.max(tally.lastMs, lastMs);
    tally.untilMs = Math.max(tally.untilMs, untilMs);
    return true;
  }

  /** `forgets`: the clock can be trusted with old uses. */
  sweep(nowMs: number, forgets = true): void {
    for (const tally of this.#tallies.values()) {
      if (tally.isSeen) Object.assign(tally, { isSeen: false, isRepeated: tally.lastMs > 0, lastMs: nowMs });
      else if (nowMs - tally.lastMs >= idleMs) tally.isOngoing = false;
    }
    if (forgets) this.remove(({ lastMs }) => nowMs - lastMs > usageAgeMaxMs);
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

  /** Shrinks it towards `size` by removing the oldest tallies that may go, and returns them. */
  trim(size: number, mayGo: (tally: Tally) => boolean): Tally[] {
    if (this.size <= size) return [];
    const oldest = [...this.#tallies.values()].filter(mayGo).sort((a, b) => a.lastMs - b.lastMs);
    const removed = new Set(oldest.slice(0, this.size - size));
    return this.remove((tally) => removed.has(tally));
  }

  #tallyOf(asked: Demand, spare = 0): Tally | undefined {
    const { alias, caller, datacenter, direct, fallbacks, how, ignoresSplit, name, spelling, tag } = asked;
    const marks = { ...(direct && { direct }), ...(ignoresSplit && { ignoresSplit }) };
    const demand = { name, alias, spelling, how, ...marks, tag, datacenter, fallbacks, caller };
    const key = demandKey(demand);
    if (!this.#tallies.has(key) && this.size < this.#sizeMax + spare) {
      this.#tallies.set(key, {
        demand,
        key,
        isSeen: false,
        isOngoing: false,
        lastMs: 0,
        untilMs: 0,
        isRepeated: false,
      });
    }
    return this.#tallies.get(key);
  }
}

/** One use for each demand. The ongoing ones come first, in an order that does not change; then the most recent. */
export function usesOf(tallies: Iterable<Tally>): Use[] {
  const uses = new Map<string, Use>();
  for (const { demand, isOngoing, key, ...times } of tallies) {
    const known = uses.get(key);
    const [lastMs, untilMs] = [
      Math.max(times.lastMs, known?.lastMs ?? 0),
      Math.max(times.untilMs, known?.untilMs ?? 0),
    ];
    uses.set(key, {
      ...demand,
      lastMs,
      untilMs: untilMs > lastMs ? untilMs : undefined,
      isOngoing: isOngoing || known?.isOngoing,
    });
  }
  const rank = ({ isOngoing, lastMs }: Use): number => (isOngoing ? Number.MAX_SAFE_INTEGER : lastMs);
  return [...uses.values()].sort((a, b) => rank(b) - rank(a));
}
