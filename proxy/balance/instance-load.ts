// What this proxy knows about one instance: its traffic, and the evidence against it. Two things
// make the balancer avoid an instance: a pause after failures, and a probe without a reaction.
// assignment.ts decides what counts as a failure. Pure.

import { backoffMs } from '../../common/runtime/backoff.ts';
import type { Random } from '../../common/runtime/random.ts';
import { TransientSet } from '../../common/runtime/transient-map.ts';
import type { Instance } from '../../registry/records/instances/instance.ts';
import type { Dialogue } from '../sockets/dialogue.ts';
import { doubtMs, ProbeRation, type Wait } from './probe-ration.ts';

const pauseMinMs = 1_000;
const pauseMaxMs = 30_000;
/** How long the others wait at least for the attempt that tries an instance after its pause. */
const trialMs = 3_000;
/** So many new clients without an answer to anybody are unusual. */
const pileMin = 4;
/** How long its slowest response is remembered. */
const slowestForMs = 300_000;

export class InstanceLoad {
  /** As registered now, or when it was last seen. */
  instance: Instance;
  /** Open connections and requests, including those that are still being opened. */
  open = 0;
  /** The part of `open` that will end by itself: HTTP requests and gRPC calls. */
  requests = 0;
  /** One for each joined connection in `open`. */
  readonly dialogues = new TransientSet<Dialogue>();
  readonly ration = new ProbeRation();
  /** Connections and requests since this proxy first used the instance. */
  total = 0;
  /** Failed attempts since then. */
  failed = 0;
  /** Attempts whose outcome is known, and how many of them ended with any fault, also with an error status. */
  outcomes = 0;
  faults = 0;
  /** Responses, and the time until they began. */
  responses = 0;
  waitedMs = 0;
  /** Requests that have waited for seconds, and still do. */
  stalled = 0;
  bytesSent = 0;
  bytesReceived = 0;
  /** Errors since the last exchange that went well. */
  errors = 0;
  /** Counts the pauses. An attempt that began before the latest one is no news. */
  incidents = 0;
  /** Whether the latest pause is for a connection that could not be opened. */
  isUnreachable = false;
  heardAtMs = Number.NEGATIVE_INFINITY;
  /** Pauses in a row; each is longer than the one before. */
  #pauses = 0;
  #pauseMs = 0;
  #pausedUntilMs = 0;
  /** Since when a probe waits for a reaction. */
  #probedAtMs: number | undefined;
  #slowestMs = Number.POSITIVE_INFINITY;
  #slowestAtMs = Number.NEGATIVE_INFINITY;
  #isFreezeKnown = false;
  /** How many attempts have begun since it last sent something, and when the first of them did. */
  #pile = 0;
  #pileSinceMs = Number.NEGATIVE_INFINITY;

  constructor(instance: Instance) {
    this.instance = instance;
  }

  /** The longest time that a recent response has taken to begin; infinite without any. */
  get slowestMs(): number {
    return this.#slowestMs;
  }

  responded(latencyMs: number, nowMs: number): void {
    this.responses++;
    this.waitedMs += latencyMs;
    if (latencyMs < this.#slowestMs && nowMs - this.#slowestAtMs < slowestForMs) return;
    this.#slowestMs = latencyMs;
    this.#slowestAtMs = nowMs;
  }

  /** It has failed, and has not worked since. */
  get hasFailed(): boolean {
    return this.#pauses > 0;
  }

  /** It has failed again after a pause, and has not worked since. */
  get hasFailedTrial(): boolean {
    return this.#pauses > 1;
  }

  /** How much longer its pause lasts; 0 if it has none. */
  pauseLeftMs(nowMs: number): number {
    return this.#pauses === 0 ? 0 : Math.max(0, this.#pausedUntilMs - nowMs);
  }

  /** After the pause, one attempt tries the instance, and the others wait for its outcome. */
  began(nowMs: number): void {
    if (this.heardAtMs > this.#pileSinceMs) {
      this.#pile = 0;
      this.#pileSinceMs = nowMs;
    }
    this.#pile++;
    if (this.#pauses > 0 && this.pauseLeftMs(nowMs) === 0) {
      this.#pausedUntilMs = nowMs + Math.max(trialMs, this.#pauseMs);
    }
  }

  /** Returns whether the instance worked until now. */
  pause(nowMs: number, random: Random): boolean {
    this.incidents++;
    this.#pauseMs = backoffMs(this.#pauses++, { minMs: pauseMinMs, maxMs: pauseMaxMs, random });
    this.#pausedUntilMs = nowMs + this.#pauseMs;
    return this.#pauses === 1;
  }

  /** Returns whether it had a pause. */
  endPause(): boolean {
    const wasPaused = this.#pauses > 0;
    this.#pauses = 0;
    this.isUnreachable = false;
    return wasPaused;
  }

  /** How long it has neither reacted to a probe nor sent anything; 0 if it is not frozen. */
  frozenForMs(nowMs: number): number {
    if (this.#probedAtMs === undefined || this.heardAtMs >= this.#probedAtMs) return 0;
    return nowMs - this.#probedAtMs < doubtMs ? 0 : nowMs - this.#probedAtMs;
  }

  /** A client waits for the instance. Returns whether the caller must start a probe. */
  doubt({ isFirst, waitedMs }: Wait, nowMs: number): boolean {
    const [probedAtMs, silentMs] = [this.#probedAtMs, nowMs - this.heardAtMs];
    if (silentMs < doubtMs) return false;
    const wait = { isFirst, waitedMs: Math.min(waitedMs, silentMs) };
    const isPiling = this.heardAtMs <= this.#pileSinceMs && this.#pile >= pileMin;
    const isUnusual = isPiling || wait.waitedMs > 2 * this.#slowestMs;
    if (probedAtMs === undefined && !this.ration.take(wait, nowMs, isUnusual)) return false;
    // A probe that the instance has ignored while it answered clients counts from now on.
    if (probedAtMs === undefined || this.heardAtMs >= probedAtMs) this.#probedAtMs = nowMs;
    return probedAtMs === undefined;
  }

  /** True once for each probe that finds it frozen. */
  isNewlyFrozen(nowMs: number): boolean {
    if (this.#isFreezeKnown) return false;
    this.#isFreezeKnown = this.frozenForMs(nowMs) > 0;
    return this.#isFreezeKnown;
  }

  /** The probe has ended. */
  reacted(nowMs: number): void {
    this.#probedAtMs = undefined;
    this.#isFreezeKnown = false;
    this.ration.reacted(nowMs);
  }
}
