// The hosts that an operator or the cluster has removed for good. The journal keeps their past, but no
// report of what is wrong now may show it. Pure.

import { clusterActor } from '../records/journal/change-note.ts';
import type { JournalEntry } from '../records/journal/journal-entry.ts';

export class ForgottenHosts {
  /** By node: the revision of its key below `forgottenNodesPrefix`, which `node forget` writes. */
  marks: ReadonlyMap<string, number> = new Map();
  /** By node: the last revision of a host that the cluster has removed. */
  readonly #removed = new Map<string, Pick<JournalEntry, 'atMs' | 'revision'>>();

  /** Takes the entries of the journal in their order. Returns whether this one removes a host. */
  see({ actor, atMs, event, kind, node, revision }: JournalEntry): boolean {
    const isRemoval = kind === 'node' && actor === clusterActor;
    // The keys of such a host are deleted after that entry, so its past lasts until the name is registered again.
    if (isRemoval) this.#removed.set(node, { atMs, revision: Number.POSITIVE_INFINITY });
    else if (event === 'registered' && this.#removed.get(node)?.revision === Number.POSITIVE_INFINITY)
      this.#removed.set(node, { atMs, revision: revision - 1 });
    return isRemoval;
  }

  hides({ node, revision }: JournalEntry): boolean {
    return revision <= Math.max(this.marks.get(node) ?? -1, this.#removed.get(node)?.revision ?? -1);
  }

  dropBefore(sinceMs: number): void {
    for (const [node, { atMs }] of this.#removed) if (atMs < sinceMs) this.#removed.delete(node);
  }
}
