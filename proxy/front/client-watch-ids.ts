// Which id a new watch gets on the stream of a client, or why it is refused, as in etcd.

/** How many watches one stream may have; further create requests are refused. */
const watchesPerStreamMax = 100_000;
/** etcd's id for a watch that does not exist. */
export const invalidWatchId = -1;
/** etcd's text (server/storage/mvcc/watcher.go). */
const duplicateId = 'mvcc: duplicate watch ID provided on the WatchStream';

export class ClientWatchIds {
  #next = 0;

  /** Returns the id, or the reason for a refusal. 0 requests an id: counts up from 0 and skips ids in use. */
  take(asked: number, inUse: ReadonlyMap<number, unknown>): number | string {
    if (!Number.isSafeInteger(asked)) return 'rollcall: watch ids beyond 53 bits are not served';
    if (asked !== 0 && inUse.has(asked)) return duplicateId;
    while (asked === 0 && inUse.has(this.#next)) this.#next++;
    const id = asked === 0 ? this.#next++ : asked;
    return inUse.size < watchesPerStreamMax
      ? id
      : `rollcall proxy: more than ${watchesPerStreamMax} watches on one stream`;
  }

  /** The cluster has refused the watch. As in etcd, it does not use up its id: the next one gets it. */
  giveBack(id: number, { watchId }: { readonly watchId: number }): void {
    if (watchId === 0 && id === this.#next - 1) this.#next--;
  }
}
