// Decides when a silent watch stream is probed, and when it counts as dead. watch-stream.ts sends the probe.

import type { Clock, Timer } from '../../runtime/clock.ts';

/** Default of `silenceMs`. */
const silenceDefaultMs = 10_000;
/** How long a stream may be silent after a create request before it counts as dead. */
const answerMs = 5_000;
/** Keepalives may be `silenceDefaultMs` apart, and the answer to the next one takes a moment. */
const proofGraceMs = 1_000;
/** Keepalives prove the member, but not the stream. So that is probed after this many silences. */
const provenSilencesMax = 9;
/** A shorter loss is a change to another member, which must be quick. */
export const outageMs = 5_000;

export interface StreamLivenessOptions {
  readonly clock: Clock;
  readonly silenceMs: number | undefined;
  /** Whether a create request has no response yet. */
  readonly isWaiting: () => boolean;
  /** When a keepalive on the same connection has last shown that the member works. */
  readonly provenAtMs: () => number | undefined;
  readonly probe: () => void;
  readonly drop: (error: Error) => void;
}

export class StreamLiveness {
  readonly #options: StreamLivenessOptions;
  readonly #silenceMs: number;
  /** The last response, or the request that began the wait for one. */
  #silentSinceMs = 0;
  #lastHeardMs = 0;
  /** Undefined while the server answers. */
  #lostAtMs: number | undefined;
  #timer: Timer | undefined;

  constructor(options: StreamLivenessOptions) {
    this.#options = options;
    this.#silenceMs = options.silenceMs ?? silenceDefaultMs;
  }

  /** For how much longer the last keepalive proves the member. */
  get provenForMs(): number {
    const provenAtMs = this.#options.provenAtMs();
    return provenAtMs === undefined ? 0 : provenAtMs + silenceDefaultMs + proofGraceMs - this.#nowMs;
  }

  /** A new stream is open. Returns whether the last one was lost in an outage. */
  opened(): boolean {
    this.#lastHeardMs = this.#nowMs;
    return this.#lastHeardMs - (this.#lostAtMs ?? this.#lastHeardMs) >= outageMs;
  }

  /** A request is sent while no other one waits for its response. */
  beginWait(): void {
    this.#silentSinceMs = this.#nowMs;
    this.#checkAfter(answerMs);
  }

  /** Returns whether this is the first response after a loss. */
  heard(): boolean {
    const wasLost = this.#lostAtMs !== undefined;
    this.#lastHeardMs = this.#silentSinceMs = this.#nowMs;
    this.#lostAtMs = undefined;
    return wasLost;
  }

  lost(): void {
    this.#lostAtMs ??= this.#nowMs;
  }

  stop(): void {
    this.#timer?.cancel();
  }

  get #nowMs(): number {
    return this.#options.clock.monotonicMs();
  }

  #checkAfter(delayMs: number): void {
    this.#timer?.cancel();
    this.#timer = this.#options.clock.after(delayMs, () => this.#check());
  }

  #check(): void {
    const [nowMs, isWaiting] = [this.#nowMs, this.#options.isWaiting()];
    const leftMs = this.#silentSinceMs + (isWaiting ? answerMs : this.#silenceMs) - nowMs;
    if (leftMs > 0) this.#checkAfter(leftMs);
    else if (!isWaiting) this.#probeUnlessProven();
    else {
      // The silence may be that of a busy cluster, so it counts as an outage.
      this.#lostAtMs ??= this.#silentSinceMs;
      this.#options.drop(
        new Error(`nothing heard on the watch stream for ${Math.round(nowMs - this.#lastHeardMs)} ms`),
      );
    }
  }

  #probeUnlessProven(): void {
    const leftMs = Math.min(this.provenForMs, this.#silentSinceMs + provenSilencesMax * this.#silenceMs - this.#nowMs);
    if (leftMs > 0) {
      this.#checkAfter(leftMs);
      return;
    }
    const lateMs = this.#nowMs - this.#silentSinceMs - this.#silenceMs;
    this.#options.probe();
    // The wait for a keepalive must not make a dead member last longer than it would without any.
    if (!this.#options.isWaiting()) return;
    const graceMs = Math.min(lateMs, proofGraceMs);
    this.#silentSinceMs -= graceMs;
    this.#checkAfter(answerMs - graceMs);
  }
}
