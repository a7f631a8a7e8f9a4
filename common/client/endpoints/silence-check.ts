// Decides whether the member at an endpoint is the reason why calls wait. A member that has lost
// power closes no connection, and a slow call looks the same. So when an answer is overdue, the
// member is asked for its status, which needs neither its disk nor the leader. endpoint-pool.ts
// decides where the waiting calls go.

import type { Clock, Timer } from '../../runtime/clock.ts';
import type { StatusResponse } from '../../wire/api/generated/messages.ts';
import { stalledDiskError } from '../../wire/api/lag-report.ts';

/** How long a call waits before its member is asked. Doubles while the member turns out to work. */
const overdueMinMs = 1_000;
const overdueMaxMs = 4_000;
/** How long the member has for its answer. While calls stay overdue: twice the time of its last. */
const answerMinMs = 1_000;
const answerMaxMs = 5_000;
/** An answer proves the member for this long. It outlasts the pause between an agent's keepalives. */
const provenMs = 6_000;

/** A request that has been sent. */
export interface AwaitedAnswer {
  readonly sentMs: number;
  /** Gives up the request, so that it is sent to another member. Absent if a repeat could harm. */
  readonly move: (() => void) | undefined;
}

export interface SilenceCheckOptions {
  readonly clock: Clock;
  /** Has no deadline. Resolves with undefined if the member refuses, or the connection is lost. */
  readonly status: () => Promise<StatusResponse | undefined>;
  /** `shouldBeLeft` has become true. */
  readonly onSuspect: () => void;
  /** The member has answered for its status, and calls may move to it. */
  readonly onHeard: () => void;
}

export class SilenceCheck {
  /** The member has not answered for its status in time, and has not answered since. */
  isSilent = false;
  /** The answer for its status is awaited. */
  isAsked = false;
  readonly #options: SilenceCheckOptions;
  /** The oldest first. */
  readonly #awaited = new Set<AwaitedAnswer>();
  /** The first request after the last answer. It counts even if its caller has given up. */
  #unansweredSinceMs = Number.POSITIVE_INFINITY;
  /** Infinity until the first connection. */
  #answeredAtMs = Number.POSITIVE_INFINITY;
  #lacksLeader = false;
  #overdueMs = overdueMinMs;
  #answerMs = answerMinMs;
  /** Runs until the next look, or until the status is late; stays set while that is awaited. */
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(options: SilenceCheckOptions) {
    this.#options = options;
  }

  get shouldBeLeft(): boolean {
    return this.isSilent || this.#lacksLeader;
  }

  /** The member has answered nothing for a while. */
  get isUnproven(): boolean {
    return this.#options.clock.monotonicMs() > this.#answeredAtMs + provenMs;
  }

  /** A new connection has been inspected. It may then be idle for long. */
  connected(): void {
    this.#answeredAtMs = this.#options.clock.monotonicMs();
  }

  sent(move: AwaitedAnswer['move']): AwaitedAnswer {
    const awaited = { sentMs: this.#options.clock.monotonicMs(), move };
    this.#awaited.add(awaited);
    this.#unansweredSinceMs = Math.min(this.#unansweredSinceMs, awaited.sentMs);
    if (this.#timer === undefined) this.#lookIn(this.#overdueMs);
    return awaited;
  }

  /** `isAnswered` is false if the request was cancelled, timed out, or lost its connection. */
  ended(awaited: AwaitedAnswer, isAnswered: boolean): void {
    this.#awaited.delete(awaited);
    if (!isAnswered) return;
    this.#unansweredSinceMs = Number.POSITIVE_INFINITY;
    this.#answeredAtMs = this.#options.clock.monotonicMs();
  }

  /** Another member is ready for the requests that may be repeated. */
  moveRequests(): void {
    this.#lacksLeader = false;
    for (const { move } of [...this.#awaited]) move?.();
  }

  /** Finds out whether the member answers, because another one does not. */
  confirm(): void {
    if (this.isAsked || this.#isClosed) return;
    this.#timer?.cancel();
    void this.#ask({ needsLeader: false });
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  #lookIn(delayMs: number): void {
    if (!this.#isClosed) this.#timer = this.#options.clock.after(delayMs, () => this.#look());
  }

  #look(): void {
    const [oldest] = this.#awaited;
    const sinceMs = Math.min(oldest?.sentMs ?? Number.POSITIVE_INFINITY, this.#unansweredSinceMs);
    const leftMs = sinceMs + overdueMinMs - this.#options.clock.monotonicMs();
    this.#lacksLeader = false;
    if (leftMs <= 0) {
      void this.#ask({ needsLeader: true });
      return;
    }
    this.#timer = undefined;
    this.#overdueMs = overdueMinMs;
    this.#answerMs = answerMinMs;
    if (Number.isFinite(leftMs)) this.#lookIn(leftMs);
  }

  async #ask({ needsLeader }: { readonly needsLeader: boolean }): Promise<void> {
    const { clock, onHeard, onSuspect, status } = this.#options;
    const askedMs = clock.monotonicMs();
    this.#timer = clock.after(this.#answerMs, () => {
      this.isSilent = true;
      onSuspect();
    });
    this.isAsked = true;
    const answer = await status();
    this.isAsked = false;
    this.#timer.cancel();
    this.isSilent = false;
    this.#unansweredSinceMs = Number.POSITIVE_INFINITY;
    const tookMs = clock.monotonicMs() - askedMs;
    this.#answerMs = tookMs > answerMaxMs ? answerMinMs : Math.min(answerMaxMs, Math.max(answerMinMs, 2 * tookMs));
    const isWaiting = this.#awaited.size > 0;
    this.#lookIn(isWaiting ? this.#overdueMs : 0);
    this.#overdueMs = Math.min(overdueMaxMs, 2 * this.#overdueMs);
    // A member that is cut off from the others, or whose disk hangs, answers but cannot serve.
    const cannotServe = answer?.leader === 0n || answer?.errors.includes(stalledDiskError) === true;
    this.#lacksLeader = needsLeader && isWaiting && cannotServe;
    if (this.#lacksLeader) onSuspect();
    else onHeard();
  }
}
