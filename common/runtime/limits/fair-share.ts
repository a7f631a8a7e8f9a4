// One limit that many clients share. Below the limit, every client gets what it asks for. Above it
// lies a reserve, and a client gets more only while it holds less than what is left of that. So the
// client that holds the most is refused first, and nothing is taken away from anybody (the dynamic
// threshold of Choudhury and Hahne, 1998). DESIGN.md has the rules.
//
// Worked example: the limit is 100 and the reserve 20. `a` gets 100, then `b` 10, and then `c` 5.

import { assert } from '../assert.ts';
import type { Limit } from './limit-list.ts';

/**
 * A client, from what is hardest to vary to what is easiest: `['address 10.0.0.7', 'service web']`.
 * Operators see these words, so they have no secret.
 */
export type Holder = readonly [string, ...string[]];

export interface FairShareOptions {
  /** See `Limit.name`. */
  readonly name: string;
  readonly max: number;
  /** How much all clients together may exceed `max`. Default: half of `max`. */
  readonly reserve?: number;
}

interface Branch {
  /** What this client and its branches hold. A branch that holds nothing is removed. */
  held: number;
  branches?: Map<string, Branch>;
}

export class FairShare implements Limit {
  readonly name: string;
  readonly max: number;
  readonly #reserve: number;
  readonly #root: Branch = { held: 0 };

  constructor({ name, max, reserve = max / 2 }: FairShareOptions) {
    this.name = name;
    this.max = max;
    this.#reserve = reserve;
  }

  get used(): number {
    return this.#root.held;
  }

  /** Whether the client may have `amount` more. `used`: for an owner that measures the total itself. */
  admits(holder: Holder, amount = 1, used: number = this.used): boolean {
    const excess = used + amount - this.max;
    if (excess <= 0) return true;
    let branch: Branch | undefined = this.#root;
    return holder.some((name, depth) => {
      branch = branch?.branches?.get(name);
      // A client that varies the end of its path can use up only the smallest part of the reserve.
      const reserve = (this.#reserve * (holder.length - depth)) / holder.length;
      return (branch?.held ?? 0) <= reserve - excess;
    });
  }

  /**
   * For a limit that one kind of client may reach under many first names at once, such as one service
   * on all hosts. The largest neighbor does not count against a client, so two can hold more than with `admits`.
   */
  admitsBesideLargest([first, second]: readonly [string, string], amount: number, used: number): boolean {
    const excess = used + amount - this.max;
    const branch = this.#root.branches?.get(first);
    if (excess <= 0 || (branch?.held ?? 0) <= this.#reserve - excess) return true;
    const [name, largest] = largestOf(branch) ?? [second];
    return name !== second && branch!.held - largest!.held <= this.#reserve - excess;
  }

  /** What the clients with this first name hold. */
  heldBy(name: string): number {
    return this.#root.branches?.get(name)?.held ?? 0;
  }

  /** What the largest client holds, by its first name. */
  get largestHeld(): number {
    return largestOf(this.#root)?.[1].held ?? 0;
  }

  /** Counts `amount` if the client may have it. The result gives it back, once. */
  take(holder: Holder, amount = 1): (() => void) | undefined {
    if (!this.admits(holder, amount)) return undefined;
    this.add(holder, amount);
    let isHeld = true;
    return () => {
      if (isHeld) this.remove(holder, amount);
      isHeld = false;
    };
  }

  /** Counts what the client has anyway, such as records that were read from disk. */
  add(holder: Holder, amount = 1): void {
    if (amount === 0) return;
    let branch = this.#root;
    branch.held += amount;
    for (const name of holder) {
      branch.branches ??= new Map();
      const next = branch.branches.get(name) ?? { held: 0 };
      if (next.held === 0) branch.branches.set(name, next);
      next.held += amount;
      branch = next;
    }
  }

  remove(holder: Holder, amount = 1): void {
    if (amount === 0) return;
    let branch = this.#root;
    branch.held -= amount;
    for (const name of holder) {
      const next = branch.branches?.get(name);
      assert(next !== undefined && next.held >= amount, 'a client gives back only what it holds');
      next.held -= amount;
      if (next.held === 0) branch.branches!.delete(name);
      branch = next;
    }
  }

  /** Follows the largest branch for as long as it holds most of what its parent holds. */
  largestHolder(depthMax: number = Number.POSITIVE_INFINITY): string | undefined {
    const names: string[] = [];
    for (let parent = this.#root; parent.branches !== undefined && parent.branches.size > 0;) {
      const [name, branch] = largestOf(parent)!;
      if (names.length === depthMax || (names.length > 0 && 2 * branch.held <= parent.held)) break;
      names.push(name);
      parent = branch;
    }
    return names.length === 0 ? undefined : names.filter((name) => name !== '').join(', ');
  }
}

function largestOf(parent: Branch | undefined): readonly [string, Branch] | undefined {
  let largest: readonly [string, Branch] | undefined;
  for (const each of parent?.branches ?? []) if (each[1].held > (largest?.[1].held ?? 0)) largest = each;
  return largest;
}
