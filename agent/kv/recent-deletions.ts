// The revisions of deleted keys, for the index of answers from which something is missing. The
// store forgets them, and so does this list: it is bounded, and answers for what it has forgotten,
// or never knew, with the greatest revision that this can have had.

import { dropOldest } from '../../common/runtime/drop-oldest.ts';

const deletionsMax = 4096;

export class RecentDeletions {
  /** In the order of their revisions, by key or prefix. */
  readonly #keys = new Map<string, number>();
  readonly #trees = new Map<string, number>();
  #floor = 0;
  /** The last result of `ofTree`. Clients that wake together ask for the same. */
  #lastTree: { readonly prefix: string; readonly revision: number } | undefined;

  /** Nothing is known about deletions up to `revision`. */
  reset(revision: number): void {
    this.#keys.clear();
    this.#trees.clear();
    this.#floor = revision;
    this.#lastTree = undefined;
  }

  key(key: string, revision: number): void {
    this.#note(this.#keys, key, revision);
  }

  tree(prefix: string, revision: number): void {
    this.#note(this.#trees, prefix, revision);
  }

  /** The last deletion of this key; never 0, and never too low. */
  ofKey(key: string): number {
    return Math.max(this.#floor, this.#keys.get(key) ?? 0, this.#ofTrees(key));
  }

  /** The last deletion of a key with this prefix; never 0, and never too low. */
  ofTree(prefix: string): number {
    if (this.#lastTree?.prefix === prefix) return this.#lastTree.revision;
    let last = Math.max(this.#floor, this.#ofTrees(prefix));
    for (const [key, revision] of this.#keys) if (revision > last && key.startsWith(prefix)) last = revision;
    this.#lastTree = { prefix, revision: last };
    return last;
  }

  #ofTrees(prefix: string): number {
    let last = 0;
    for (const [tree, revision] of this.#trees) {
      if (revision > last && (tree.startsWith(prefix) || prefix.startsWith(tree))) last = revision;
    }
    return last;
  }

  #note(list: Map<string, number>, name: string, revision: number): void {
    if (revision <= (list.get(name) ?? 0)) return;
    list.delete(name);
    list.set(name, revision);
    this.#lastTree = undefined;
    dropOldest(list, deletionsMax, (oldest) => {
      this.#floor = Math.max(this.#floor, list.get(oldest)!);
      list.delete(oldest);
    });
  }
}
