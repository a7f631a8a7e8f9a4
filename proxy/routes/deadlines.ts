// The time limits of one request or connection: when a leg is given up, when another instance is asked
// as well, and when an instance is doubted. attempts.ts decides what follows from that.

import type { Timer } from '../../common/runtime/clock.ts';
import { formatDuration } from '../../common/runtime/units.ts';
import { doubtMs } from './instance-load.ts';
import type { Leg } from './leg.ts';
import type { AttemptsContext, Failure, Plan, Work } from './work.ts';

const tickMsMin = 25;

export interface TimedLoop {
  /** Those that are open. */
  readonly legs: readonly Leg[];
  readonly isAnswered: boolean;
  /** Gives the work to one more instance that is not avoided. Returns false if it cannot. */
  openAnother(): boolean;
  abort(failure: Failure): void;
  /** The work has been open for this much longer. */
  lasted(ms: number): void;
}

export class Deadlines {
  readonly #context: AttemptsContext;
  readonly #work: Work;
  readonly #plan: Plan;
  readonly #loop: TimedLoop;
  #unmatchedMs = 0;
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(context: AttemptsContext, work: Work, plan: Plan, loop: TimedLoop) {
    this.#context = context;
    this.#work = work;
    this.#plan = plan;
    this.#loop = loop;
  }

  /** Time is counted in ticks, so that a stall of this process is not taken for silence. */
  start(): void {
    const { connectMs, hedgeMs, responseMs, idleMs, unmatchedMs } = this.#plan.limits;
    let shortestMs = Math.min(4 * doubtMs, idleMs || Infinity, unmatchedMs > 0 ? doubtMs : Infinity);
    if (!this.#loop.isAnswered) {
      shortestMs = Math.min(shortestMs, doubtMs, connectMs, hedgeMs || Infinity, responseMs || Infinity);
    }
    const tickMs = Math.max(tickMsMin, Math.ceil(shortestMs / 4));
    this.#timer = this.#context.clock.after(tickMs, () => {
      this.#loop.lasted(tickMs);
      for (const leg of this.#loop.legs) if (this.#loop.legs.includes(leg)) this.#tick(leg, tickMs);
      if (!this.#isStopped) this.start();
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  #tick(leg: Leg, tickMs: number): void {
    const { connectMs, hedgeMs, responseMs, idleMs, frozenMs, unmatchedMs } = this.#plan.limits;
    leg.silentMs += tickMs;
    if (!leg.isConnected) {
      if (leg.silentMs > connectMs) leg.lost('timeout', `no connection within ${formatDuration(connectMs)}`);
      return;
    }
    const { isClientsTurn, repeat } = this.#work;
    const isDue = !this.#loop.isAnswered && !isClientsTurn;
    const frozenForMs = isClientsTurn ? 0 : this.#doubt(leg, tickMs);
    if (isDue && this.#work.isRequest) leg.attempt?.waiting(leg.silentMs);
    if (isDue && responseMs > 0) {
      if (leg.silentMs > responseMs) leg.lost('timeout', `no response within ${formatDuration(responseMs)}`);
      else if (frozenForMs > 0 && repeat === 'safe' && this.#isCritical(leg) && this.#loop.openAnother()) {
        leg.lost('timeout', 'it is frozen and has failed its checks');
      }
    } else if (idleMs > 0 && leg.silentMs > idleMs) {
      this.#loop.abort({ kind: 'idle', cause: 'idle' });
    } else if (frozenMs > 0 && frozenForMs >= frozenMs) {
      leg.lost('timeout', `instance: frozen for ${formatDuration(frozenMs)}`);
    } else if (unmatchedMs > 0 && this.#countUnmatched(leg, tickMs) > unmatchedMs) {
      this.#loop.abort({ kind: 'broken', cause: 'the instance no longer matches' });
    }
    if (isDue && hedgeMs > 0 && leg.silentMs > hedgeMs && repeat === 'safe' && this.#loop.legs.includes(leg)) {
      if (this.#loop.openAnother()) leg.attempt?.doubted();
    }
  }

  /** Returns how long the instance has been frozen, if the client waits for it. */
  #doubt(leg: Leg, tickMs: number): number {
    if (leg.waitedMs === undefined || leg.attempt === undefined) return 0;
    leg.waitedMs += tickMs;
    if (leg.waitedMs <= doubtMs) return 0;
    leg.attempt.doubted();
    return leg.attempt.frozenMs;
  }

  #isCritical({ attempt }: Leg): boolean {
    return attempt !== undefined && this.#context.balancer.statusOf(attempt.instance) === 'critical';
  }

  #countUnmatched({ attempt }: Leg, tickMs: number): number {
    const { target } = this.#plan;
    const matches = attempt === undefined || !('service' in target) || this.#context.balancer.matches(target, attempt);
    this.#unmatchedMs = matches ? 0 : this.#unmatchedMs + tickMs;
    // The first tick may come just after the change.
    return this.#unmatchedMs - tickMs + 1;
  }
}
