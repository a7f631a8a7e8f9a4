// The time limits of one request or connection: when a leg is given up, when another instance is asked
// as well, and when an instance is doubted. next-step.ts decides what follows from that.
//
// Without a limit that the operator has set, only one thing ends a connection that TCP would keep: its
// machine answers nothing, and the registry no longer offers its instance. A process that ignores
// its client's keepalive counts like such a machine.

import type { Timer } from '../../common/runtime/clock.ts';
import { formatDuration } from '../../common/runtime/units.ts';
import { doubtMs } from '../balance/probe-ration.ts';
import type { Leg } from './leg.ts';
import type { Limits } from './limits.ts';
import type { AttemptsContext, Failure, Target, Work } from './work.ts';

const tickMsMin = 25;
/** How long the machine of an instance that is not offered may be away. */
const awayMsMax = 60_000;
/** The same for an idle client if the instance is only missing, because a lease expires in any loss of packets. */
const idleAwayMsMax = 5 * 60_000;
/** How long a client waits for a refusal that its proxy expects. */
const trialLimits = { connectMs: 300, lastConnectMs: 300 } as const;
const awayLookMs = 5_000;
/** After an instance has been frozen for this long, a safe request goes to another one as well. */
const frozenHedgeMs = 60_000;

/** `missing`: its agent has registered it, and may only be cut off. `down`: it fails its checks, or was removed. */
type Standing = 'offered' | 'missing' | 'down';

const timedLimits = [
  'connectMs',
  'lastConnectMs',
  'hedgeMs',
  'responseMs',
  'idleMs',
  'frozenMs',
  'unmatchedMs',
] as const;
type TimedLimit = (typeof timedLimits)[number];

export interface TimedLoop {
  readonly target: Target;
  /** `lasted` may change them. */
  readonly limits: Limits;
  /** Those that are open. */
  readonly legs: readonly Leg[];
  readonly isAnswered: boolean;
  /** Gives the work to one more instance that is not avoided. Returns false if it cannot. */
  hedge(): boolean;
  /** Gives up a leg that is still connecting, unless it is the last candidate. */
  passOver(leg: Leg, cause: string): void;
  abort(failure: Failure): void;
  /** The work has been open for this much longer. */
  lasted(ms: number): void;
}

export class Deadlines {
  readonly #context: AttemptsContext;
  readonly #work: Work;
  readonly #loop: TimedLoop;
  /** Those of the latest tick. */
  #limits!: Limits;
  #ageMs = 0;
  /** The age at which each limit has last changed. */
  #changedAtMs: Partial<Record<TimedLimit, number>> | undefined;
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(context: AttemptsContext, work: Work, loop: TimedLoop) {
    this.#context = context;
    this.#work = work;
    this.#loop = loop;
  }

  start(): void {
    this.#limits = this.#loop.limits;
    this.#wait();
  }

  /** Time is counted in ticks, so that a stall of this process is not taken for silence. */
  #wait(): void {
    const { connectMs, hedgeMs, responseMs, idleMs, unmatchedMs } = this.#limits;
    let shortestMs = Math.min(4 * doubtMs, idleMs || Infinity, unmatchedMs > 0 ? doubtMs : Infinity);
    if (!this.#loop.isAnswered) {
      shortestMs = Math.min(shortestMs, doubtMs, connectMs, hedgeMs || Infinity, responseMs || Infinity);
    }
    const tickMs = Math.max(tickMsMin, Math.ceil(shortestMs / 4));
    this.#timer = this.#context.clock.after(tickMs, () => {
      this.#ageMs += tickMs;
      this.#loop.lasted(tickMs);
      this.#follow(this.#loop.limits);
      for (const leg of this.#loop.legs) if (this.#loop.legs.includes(leg)) this.#tick(leg, tickMs);
      if (!this.#isStopped) this.#wait();
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  #follow(limits: Limits): void {
    if (limits === this.#limits) return;
    this.#changedAtMs ??= {};
    for (const name of timedLimits) if (limits[name] !== this.#limits[name]) this.#changedAtMs[name] = this.#ageMs;
    this.#limits = limits;
  }

  /** The part of a wait that counts for a limit: what has passed since that last changed. */
  #counted(name: TimedLimit, waitedMs: number): number {
    return Math.min(waitedMs, this.#ageMs - (this.#changedAtMs?.[name] ?? -Infinity));
  }

  #tick(leg: Leg, tickMs: number): void {
    leg.silentMs += tickMs;
    if (!leg.isConnected) {
      this.#limitConnecting(leg);
      return;
    }
    leg.unheardMs += tickMs;
    if (leg.unansweredMs !== undefined) leg.unansweredMs = leg.link?.isAsked ? leg.unansweredMs + tickMs : undefined;
    const { hedgeMs, responseMs, idleMs, frozenMs, unmatchedMs } = this.#limits;
    const { isClientsTurn, isRequest, repeat } = this.#work;
    const isDue = !this.#loop.isAnswered && !isClientsTurn;
    const frozenForMs = isClientsTurn ? 0 : this.#doubt(leg, tickMs);
    if (isDue && responseMs > 0 && this.#counted('responseMs', leg.silentMs) > responseMs) {
      leg.lost('timeout', `no response within ${formatDuration(responseMs)}`);
    } else if (idleMs > 0 && this.#counted('idleMs', leg.silentMs) > idleMs && !(isDue && isRequest)) {
      this.#loop.abort({ kind: 'idle', cause: 'idle' });
    } else if (frozenMs > 0 && this.#counted('frozenMs', frozenForMs) >= frozenMs) {
      leg.lost('timeout', `instance: frozen for ${formatDuration(frozenMs)}`);
    } else if (unmatchedMs > 0 && this.#counted('unmatchedMs', this.#countUnmatched(leg, tickMs)) > unmatchedMs) {
      const cause = 'the instance no longer matches';
      // That is no fault of the instance, and another one may answer.
      if (isDue && repeat === 'safe') leg.lost('stale', cause);
      else this.#loop.abort({ kind: 'broken', cause });
    }
    if (leg.unheardMs % awayLookMs < tickMs && this.#isDead(leg, frozenForMs)) {
      leg.lost('timeout', 'instance: it is no longer available, and its machine does not answer');
    }
    if (this.#work.isOwed?.(leg)) leg.attempt?.owing(leg.silentMs);
    if (!isDue || !this.#loop.legs.includes(leg)) return;
    if (isRequest) leg.attempt?.waiting(leg.silentMs);
    if (repeat !== 'safe') return;
    const isLate = hedgeMs > 0 && this.#counted('hedgeMs', leg.silentMs) > hedgeMs;
    if (isRequest && frozenForMs > 0 && this.#standingOf(leg) === 'down') {
      if (leg.hasFailedHedge || this.#loop.hedge()) leg.lost('timeout', 'it is frozen and has failed its checks');
    } else if (leg.hasFailedHedge && frozenForMs >= frozenHedgeMs) {
      leg.lost('timeout', 'it is frozen, and another instance has failed');
    } else if ((isLate || frozenForMs >= frozenHedgeMs) && this.#loop.hedge()) {
      leg.attempt?.doubted({ waitedMs: leg.silentMs, isFirst: true });
    }
  }

  #limitConnecting(leg: Leg): void {
    const { connectMs, lastConnectMs = connectMs } = leg.isOnTrial ? trialLimits : this.#limits;
    if (this.#counted('connectMs', leg.silentMs) <= connectMs) return;
    const cause = (ms: number): string => `no connection within ${formatDuration(ms)}`;
    if (this.#counted('lastConnectMs', leg.silentMs) > lastConnectMs) leg.lost('timeout', cause(lastConnectMs));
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
    const awayMs = Math.max(leg.link?.linkState()?.awayMs ?? frozenForMs, leg.unansweredMs ?? 0);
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

  #countUnmatched(leg: Leg, tickMs: number): number {
    const [{ attempt }, { target }] = [leg, this.#loop];
    const matches = attempt === undefined || !('service' in target) || this.#context.balancer.matches(target, attempt);
    leg.unmatchedMs = matches ? 0 : leg.unmatchedMs + tickMs;
    // The first tick may come just after the change.
    return leg.unmatchedMs - tickMs + 1;
  }
}
