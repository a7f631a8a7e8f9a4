// Remembers which revision of the cluster each client connection has seen, so that no later answer
// takes it back in time, whichever member the answer comes from. A cluster that was wiped or
// restored starts again at a lower revision: that is recognized by a linearizable response, which
// can never be older than anything acknowledged.

import { ResponseHeader, type WatchResponse } from '../../common/wire/api/generated/messages.ts';

/** More than the number of connections that one process can have open. */
const peersMax = 100_000;

export class SeenRevisions {
  /** The response header with the highest revision so far. */
  latest: ResponseHeader = ResponseHeader.create();
  /** By `address:port` of the client; those known for the longest time first. */
  readonly #byPeer = new Map<string, number>();
  /** The highest revision among the peers that were forgotten, for any peer that is not known. */
  #forgotten = 0;
  readonly #resetListeners: (() => void)[] = [];

  /** The lower bound for the next answer to this client. */
  of(peer: string): number {
    return this.#byPeer.get(peer) ?? this.#forgotten;
  }

  /** The client gets a response with this revision. */
  saw(peer: string, revision: number): void {
    const before = this.#byPeer.get(peer);
    if (before !== undefined && before >= revision) return;
    if (before === undefined && this.#byPeer.size >= peersMax) this.#forgetOldest();
    this.#byPeer.set(peer, Math.max(revision, this.#forgotten));
  }

  #forgetOldest(): void {
    const [oldest] = this.#byPeer;
    this.#byPeer.delete(oldest![0]);
    this.#forgotten = Math.max(this.#forgotten, oldest![1]);
  }

  /** A response has arrived from the cluster. */
  note(header: ResponseHeader): void {
    const { clusterId, revision } = this.latest;
    if (clusterId !== 0n && header.clusterId !== clusterId && header.clusterId !== 0n) this.reset(header);
    else if (header.revision >= revision) this.latest = header;
  }

  /** The same for a response from a `WatchRelay`. */
  noteWatch({ header, compactRevision }: WatchResponse): void {
    if (header === undefined) return;
    // The relay reports another history as a compaction at a revision that does not exist yet. The
    // report of a real compaction has no revision in its header.
    if (header.revision > 0 && compactRevision > header.revision) this.reset(header);
    else this.note(header);
  }

  /** Runs `listener` whenever the cluster turns out to have another history. */
  onReset(listener: () => void): void {
    this.#resetListeners.push(listener);
  }

  /** Everything seen so far belongs to a history that no longer exists. */
  reset(header: ResponseHeader): void {
    this.latest = header;
    this.#byPeer.clear();
    this.#forgotten = 0;
    for (const listener of this.#resetListeners) listener();
  }
}
