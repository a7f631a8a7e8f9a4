// The time limits of one request or connection: when a leg is given up, when another instance is asked
// as well, and when an instance is doubted. attempts.ts decides what follows from that.
//
// Without a limit that the operator has set, only one thing ends a connection that TCP would keep: its
// machine answers nothing, and the registry no longer offers its instance.

import type { Timer } from '../../common/runtime/clock.ts';
import { formatDuration } from '../../common/runtime/units.ts';
import type { Leg } from './leg.ts';
import { doubtMs } from './probe-ration.ts';
import type { AttemptsContext, Failure, Plan, Work } from './work.ts';

const tickMsMin = 25;
/** How long the machine of an instance that is not offered may be away. */
const awayMsMax = 60_000;
/** The same for an idle client if the instance is only missing, because a lease expires in any loss of packets. */
const idleAwayMsMax = 5 * 60_000;
const awayLookMs = 5_000;
/** After an instance has been frozen for this long, a safe request goes to another one as well. */
const frozenHedgeMs = 60_000;

/** `missing`: its agent has registered it, and may only be cut off. `down`: it fails its checks, or was removed. */
type Standing = 'offered' | 'missing' | 'down';

export interface TimedLoop {
  /** Those that are open. */
  readonly legs: readonly Leg[];
  readonly isAnswered: boolean;
  /** Gives the work to one more instance that is not avoided. Returns false if it cannot. */
  openAnother(): boolean;
  /** Gives up a leg that is still connecting, unless it is the last candidate. */
  passOver(leg: Leg, cause: string): void;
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
    leg.silentMs += tickMs;
    if (!leg.isConnected) {
      this.#limitConnecting(leg);
      return;
    }
    leg.unheardMs += tickMs;
    const { hedgeMs, responseMs, idleMs, frozenMs, unmatchedMs } = this.#plan.limits;
    const { isClientsTurn, isRequest, repeat } = this.#work;
    const isDue = !this.#loop.isAnswered && !isClientsTurn;
    const frozenForMs = isClientsTurn ? 0 : this.#doubt(leg, tickMs);
    if (isDue && responseMs > 0) {
      if (leg.silentMs > responseMs) leg.lost('timeout', `no response within ${formatDuration(responseMs)}`);
    } else if (idleMs > 0 && leg.silentMs > idleMs && !(isDue && isRequest)) {
      this.#loop.abort({ kind: 'idle', cause: 'idle' });
    } else if (frozenMs > 0 && frozenForMs >= frozenMs) {
      leg.lost('timeout', `instance: frozen for ${formatDuration(frozenMs)}`);
    } else if (unmatchedMs > 0 && this.#countUnmatched(leg, tickMs) > unmatchedMs) {
      this.#loop.abort({ kind: 'broken', cause: 'the instance no longer matches' });
    }
    if (leg.unheardMs % awayLookMs < tickMs && this.#isDead(leg, frozenForMs)) {
      leg.lost('timeout', 'instance: it is no longer available, and its machine does not answer');
    }
    if (!isDue || !this.#loop.legs.includes(leg)) return;
    if (isRequest) leg.attempt?.waiting(leg.silentMs);
    if (repeat !== 'safe') return;
    if (isRequest && frozenForMs > 0 && this.#standingOf(leg) === 'down') {
      if (this.#loop.openAnother()) leg.lost('timeout', 'it is frozen and has failed its checks');
    } else if (((hedgeMs > 0 && leg.silentMs > hedgeMs) || frozenForMs >= frozenHedgeMs) && this.#loop.openAnother()) {
      leg.attempt?.doubted({ waitedMs: leg.silentMs, isFirst: true });
    }
  }

  #limitConnecting(leg: Leg): void {
    const { connectMs, lastConnectMs = connectMs } = this.#plan.limits;
    if (leg.silentMs <= connectMs) return;
    const cause = (ms: number): string => `no connection within ${formatDuration(ms)}`;
    if (leg.silentMs > lastConnectMs) leg.lost('timeout', cause(lastConnectMs));
    else if (this.#standingOf(leg) === 'down') leg.lost('timeout', cause(connectMs));
    else this.#loop.passOver(leg, cause(connectMs));
  }

  /** Returns how long the instance has been frozen while the client waited, and none of its bytes were accepted. */
  #doubt(leg: Leg, tickMs: number): number {
    if (leg.waitedMs === undefined || leg.attempt === undefined) return 0;
    const accepted = leg.link?.linkState()?.bytesAccepted ?? leg.bytesSent;
    leg.waitedMs = accepted > (leg.bytesAccepted ?? accepted) ? 0 : leg.waitedMs + tickMs;
    leg.bytesAccepted = accepted;
    if (leg.waitedMs <= doubtMs) return 0;
    leg.attempt.doubted({ waitedMs: leg.waitedMs, isFirst: !leg.isHeard });
    return Math.min(leg.waitedMs, leg.attempt.frozenMs);
  }

  /** Where the system does not tell whether the machine answers, the probe does. */
  #isDead(leg: Leg, frozenForMs: number): boolean {
    if (leg.unheardMs < awayMsMax) return false;
    const awayMs = leg.link?.linkState()?.awayMs ?? frozenForMs;
    const standing = awayMs < awayMsMax ? 'offered' : this.#standingOf(leg);
    if (standing !== 'missing') return standing === 'down';
    return (leg.waitedMs ?? 0) >= awayMsMax || awayMs >= idleAwayMsMax;
  }

  #standingOf({ attempt }: Leg): Standing {
    if (attempt === undefined) return 'offered';
    const status = this.#context.balancer.statusOf(attempt.instance);
    if (status === undefined) return attempt.instance.node === '' ? 'down' : 'missing';
    return status === 'critical' ? 'down' : 'offered';
  }

  #countUnmatched({ attempt }: Leg, tickMs: number): number {
    const { target } = this.#plan;
    const matches = attempt === undefined || !('service' in target) || this.#context.balancer.matches(target, attempt);
    this.#unmatchedMs = matches ? 0 : this.#unmatchedMs + tickMs;
    // The first tick may come just after the change.
    return this.#unmatchedMs - tickMs + 1;
  }
}
