// How current the watches of a client are. The answer to a keepalive shows at no cost that its member works and has a
// leader, so the watch streams on its connection need no probes. Without keepalives, each stream's own answers count.

import type { Clock } from '../../runtime/clock.ts';

/** How far a member with a leader is taken to lag, with its watches. A core node reports more (lag-report.ts). */
const lagMs = 1_000;

/** Every change that was acknowledged before `atMs` has this revision or an earlier one. */
export interface DatedRevision {
  readonly atMs: number;
  readonly revision: number;
}

export interface WatchProof {
  /** When all members with watches of this client were last known to work, on the monotonic clock. */
  watchesProvenAtMs(): number;
  /** The watches that were open at this time have since got all that was acknowledged before it. */
  watchesCurrentAtMs(): number;
  /** Whether a member with watches has said in its last answer that it lags. */
  watchesLag(): boolean;
  /** From the latest answer to a keepalive. */
  datedRevision(): DatedRevision | undefined;
}

interface Carrier {
  streams: number;
  renewedAtMs: number;
  currentAtMs: number;
  isLagging?: boolean;
}

export class WatchConnections implements WatchProof {
  readonly #clock: Clock;
  readonly #byConnection = new Map<object, Carrier>();
  #currentAtMs = Number.NEGATIVE_INFINITY;
  #dated: DatedRevision | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Call the result once, when the watch stream has ended. */
  add(connection: object): () => void {
    const never = Number.NEGATIVE_INFINITY;
    const entry = this.#byConnection.getOrInsertComputed(connection, () => ({
      streams: 0,
      renewedAtMs: never,
      currentAtMs: never,
    }));
    entry.streams++;
    return () => {
      if (--entry.streams === 0) this.#byConnection.delete(connection);
    };
  }

  /** An answer may have waited in a buffer, so only the time of its request says how old it is. */
  renewed(connection: object, { revision, sentMs }: { readonly revision: number; readonly sentMs: number }): void {
    const atMs = sentMs - lagMs;
    if (revision > 0) this.#dated = { atMs, revision };
    const entry = this.#byConnection.get(connection);
    if (entry === undefined) return;
    entry.renewedAtMs = this.#clock.monotonicMs();
    entry.isLagging = revision === 0;
    if (!entry.isLagging) entry.currentAtMs = Math.max(entry.currentAtMs, atMs);
    this.#currentAtMs = Math.max(this.#currentAtMs, this.#earliest('currentAtMs'));
  }

  watchesProvenAtMs(): number {
    return this.#earliest('renewedAtMs');
  }

  watchesCurrentAtMs(): number {
    return this.#currentAtMs;
  }

  watchesLag(): boolean {
    return [...this.#byConnection.values()].some(({ isLagging }) => isLagging);
  }

  datedRevision(): DatedRevision | undefined {
    return this.#dated;
  }

  #earliest(field: 'renewedAtMs' | 'currentAtMs'): number {
    const times = Array.from(this.#byConnection.values(), (entry) => entry[field]);
    return times.length === 0 ? Number.NEGATIVE_INFINITY : Math.min(...times);
  }
}

/** A member that is cut off ends its streams within this time, with etcd's default election timeout. */
const leaderlessMs = 5_000;
const lateAnswerMs = 1_000;

/** What the answers on one watch stream prove, which counts where no keepalive does. */
export class StreamFreshness {
  readonly #clock: Clock;
  #currentAtMs = Number.NEGATIVE_INFINITY;
  /** The first request after the last answer. */
  #askedAtMs: number | undefined;
  /** The request that was answered last on this stream. */
  #askedBeforeMs = Number.POSITIVE_INFINITY;
  #doubtedUntilMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The watches have got all that was acknowledged before this time. */
  get currentAtMs(): number {
    return this.#currentAtMs;
  }

  asked(): void {
    this.#askedAtMs ??= this.#clock.monotonicMs();
  }

  /** `isProof`: the answer has a revision, and its member does not lag. */
  answered(isProof: boolean): void {
    const askedAtMs = this.#askedAtMs;
    if (askedAtMs === undefined) return;
    this.#askedAtMs = undefined;
    if (isProof && askedAtMs >= this.#doubtedUntilMs) {
      // A member that was paused since the request before answers for a while from its old state.
      this.#currentAtMs = Math.min(askedAtMs - leaderlessMs, this.#askedBeforeMs);
      this.#askedBeforeMs = askedAtMs;
    }
    if (this.#clock.monotonicMs() - askedAtMs > lateAnswerMs) this.doubt();
  }

  /** After a late answer or a lost stream, the member may have been paused, and not know yet that it has no leader. */
  doubt(): void {
    this.#doubtedUntilMs = this.#clock.monotonicMs() + leaderlessMs;
  }

  streamEnded(): void {
    this.#askedAtMs = undefined;
    this.#askedBeforeMs = Number.POSITIVE_INFINITY;
  }
}
