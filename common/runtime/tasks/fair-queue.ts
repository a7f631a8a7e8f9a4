// A queue whose owners take turns. The owner of an item is a path in a tree: the branches of a node
// take turns, and so do the branches of each of them. A proxy therefore gets one turn, like any other
// client, and its own clients share it.
//
// A turn is worth `turnCost`. A branch that has spent more misses turns until that is paid (surplus
// round robin). A branch that had nothing waiting goes first if its item is small, as in RFC 8290.
//
// Worked example: `a` has three items of four turns each, and `b` eight of one -> a b b b b a b b b b a.

import { Fifo } from '../fifo.ts';

export const turnCost = 64;
/** An item of up to this cost is small. */
export const smallCost: number = turnCost / 2;
/** After this many small items in a row, another branch gets its turn. */
const smallRunMax = 16;
/** The end of each path, so that a branch has either items or branches. */
const leaf = '';

interface Entry<T> {
  readonly item: T;
  readonly cost: number;
}

class Branch<T> {
  readonly name: string;
  /** The items in and below it. An empty branch stays until its turn comes. */
  size = 0;
  credit = turnCost;
  smallRun = 0;
  readonly entries = new Fifo<Entry<T>>();
  readonly branches = new Map<string, Branch<T>>();
  /** Each of `branches` is in one of these. */
  readonly small = new Fifo<Branch<T>>();
  readonly others = new Fifo<Branch<T>>();

  constructor(name: string) {
    this.name = name;
  }
}

export class FairQueue<T> {
  readonly #root = new Branch<T>(leaf);

  get length(): number {
    return this.#root.size;
  }

  /** How many items this owner has, with those of its branches. */
  lengthOf(path: readonly string[]): number {
    return this.#way(path)[path.length]?.size ?? 0;
  }

  /** The first name in the paths of the most items. */
  longestOwner(): string | undefined {
    let longest: Branch<T> | undefined;
    for (const branch of this.#root.branches.values()) if (branch.size > (longest?.size ?? 0)) longest = branch;
    return longest?.name;
  }

  push(path: readonly string[], item: T, cost: number = turnCost): void {
    let node = this.#root;
    for (const name of [...path, leaf]) {
      node.size++;
      let branch = node.branches.get(name);
      if (branch === undefined) {
        branch = new Branch<T>(name);
        node.branches.set(name, branch);
        (cost <= smallCost ? node.small : node.others).push(branch);
      }
      node = branch;
    }
    node.size++;
    node.entries.push({ item, cost });
  }

  /** Takes the item whose turn it is. */
  shift(): T | undefined {
    return this.length === 0 ? undefined : takeNext(this.#root).item;
  }

  /** The root, and the branches of the path as far as they exist. */
  #way(path: readonly string[]): Branch<T>[] {
    const way = [this.#root];
    for (const name of path) {
      const branch = way.at(-1)!.branches.get(name);
      if (branch === undefined) break;
      way.push(branch);
    }
    return way;
  }
}

function takeNext<T>(node: Branch<T>): Entry<T> {
  node.size--;
  if (node.entries.length > 0) return node.entries.shift()!;
  for (;;) {
    const isSmall = node.small.length > 0 && (node.others.length === 0 || node.smallRun < smallRunMax);
    const line = isSmall ? node.small : node.others;
    const branch = line.first!;
    const entry = branch.size > 0 && branch.credit > 0 ? takeNext(branch) : undefined;
    branch.credit -= entry?.cost ?? 0;
    if (branch.size === 0) {
      node.branches.delete(line.shift()!.name);
    } else if (branch.credit <= 0) {
      branch.credit += turnCost;
      node.others.push(line.shift()!);
    }
    if (entry === undefined) continue;
    node.smallRun = isSmall ? node.smallRun + 1 : 0;
    return entry;
  }
}
