// Decides which cluster is a client's own, from the ids that its endpoints report. Otherwise half of the registrations
// could go where nobody reads them. The first answer chooses, and the choice changes in only two cases:
//
// - `majority`: soon after the start, most endpoints of the settings turn out to belong to another cluster.
// - `successor`: the cluster was wiped or restored, so another id answers at its address, and its own id nowhere.

import { assert } from '../../runtime/assert.ts';
import type { Clock } from '../../runtime/clock.ts';
import type { Endpoint } from './endpoint.ts';

/** All processes may have started together, so the first answer can be outvoted for this long. */
const votingMs = 30_000;
/** Every other endpoint must have been unavailable for this long before there is a successor. */
const successorWaitMs = 5_000;

export interface KnownCluster {
  readonly id: bigint;
  /** The endpoint where it was seen, for messages. */
  readonly endpoint: string;
}

export interface ChoiceOptions {
  readonly clock: Clock;
  /** Whether the endpoints of the settings vote, and their order breaks a tie. Otherwise the first answer stands. */
  readonly firstDecides: boolean;
  readonly endpoints: () => readonly Endpoint[];
}

interface Choice {
  readonly cluster: KnownCluster;
  /** On the monotonic clock. */
  readonly votingEndsMs: number;
  /** When an address of this cluster first answered with another id. Any accepted answer clears it. */
  readonly missedSinceMs?: number;
}

export class ClusterChoice {
  readonly #options: ChoiceOptions;
  /** Undefined until an endpoint has answered. */
  #choice: Choice | undefined;
  /** The cluster as whose member an endpoint was last accepted. */
  readonly #accepted = new WeakMap<Endpoint, bigint>();
  /** The cluster because of which an endpoint is refused at present. */
  readonly #refused = new WeakMap<Endpoint, bigint>();

  constructor(options: ChoiceOptions) {
    this.#options = options;
  }

  get cluster(): KnownCluster | undefined {
    return this.#choice?.cluster;
  }

  get isVoting(): boolean {
    const { clock, firstDecides } = this.#options;
    return firstDecides && clock.monotonicMs() < (this.#choice?.votingEndsMs ?? Number.NEGATIVE_INFINITY);
  }

  clusterOf(endpoint: Endpoint): bigint | undefined {
    return this.#accepted.get(endpoint);
  }

  isRefused(endpoint: Endpoint): boolean {
    return this.#refused.has(endpoint);
  }

  /** Takes over the choice of the last run, in which these endpoints were accepted. */
  restore(cluster: KnownCluster, endpoints: readonly Endpoint[]): void {
    this.#choice = { cluster, votingEndsMs: Number.NEGATIVE_INFINITY };
    for (const endpoint of endpoints) this.#accepted.set(endpoint, cluster.id);
  }

  /** What this answer of an endpoint means. Unless it is `foreign`, its cluster is the client's own afterwards. */
  judge(endpoint: Endpoint, id: bigint): 'first' | 'same' | 'majority' | 'successor' | 'foreign' {
    const { cluster, votingEndsMs = this.#options.clock.monotonicMs() + votingMs } = this.#choice ?? {};
    const verdict = cluster === undefined ? 'first' : cluster.id === id ? 'same' : this.#judgeOther(endpoint, id);
    if (verdict !== 'foreign') {
      this.#choice = { cluster: verdict === 'same' ? cluster! : { id, endpoint: endpoint.address.url }, votingEndsMs };
      this.#accepted.set(endpoint, id);
    }
    assert((this.cluster?.id === id) === (verdict !== 'foreign'), 'only a foreign answer has another id');
    return verdict;
  }

  /** Notes why an endpoint is refused, or with undefined that it no longer is. Returns whether that is news. */
  noteRefusal(endpoint: Endpoint, id: bigint | undefined): boolean {
    const isNews = this.#refused.get(endpoint) !== id;
    if (id === undefined) this.#refused.delete(endpoint);
    else this.#refused.set(endpoint, id);
    return isNews;
  }

  #judgeOther(endpoint: Endpoint, id: bigint): 'majority' | 'successor' | 'foreign' {
    const before = this.clusterOf(endpoint);
    if (before === undefined && this.isVoting && this.#winner(endpoint, id) === id) return 'majority';
    return before === this.cluster!.id && this.#isGoneElsewhere(endpoint) ? 'successor' : 'foreign';
  }

  /** In a tie, the cluster of the earliest endpoint wins, so that all clients choose the same. */
  #winner(endpoint: Endpoint, id: bigint): bigint | undefined {
    const votes = this.#options
      .endpoints()
      .filter(({ isLearned }) => !isLearned)
      .flatMap((each) => (each === endpoint ? id : (this.#refused.get(each) ?? this.clusterOf(each) ?? [])));
    return [...Map.groupBy(votes, (vote) => vote)].sort(([, a], [, b]) => b.length - a.length)[0]?.[0];
  }

  /** Has the endpoints without a recent result tried again. The refused endpoint soon asks once more. */
  #isGoneElsewhere(endpoint: Endpoint): boolean {
    const nowMs = this.#options.clock.monotonicMs();
    const { missedSinceMs = nowMs } = this.#choice!;
    this.#choice = { ...this.#choice!, missedSinceMs };
    // Endpoints that lead to another cluster say nothing about this one.
    const others = this.#options.endpoints().filter((each) => each !== endpoint && !this.#refused.has(each));
    for (const other of others) if (other.state !== 'ready' && other.failedAtMs < missedSinceMs) other.connect();
    const hasWaited = others.length === 0 || nowMs - missedSinceMs >= successorWaitMs;
    return hasWaited && others.every(({ state }) => state === 'failed');
  }
}
