// Measures the time of one request or connection, and reports each timeout that an attempt has reached.
// next-step.ts decides what follows from that.
//
// Without a limit that the operator has set, only one thing ends a connection that TCP would keep: its
// machine answers nothing, and the registry no longer offers its instance. A process that ignores
// its client's keepalive counts like such a machine.

import type { Timer } from '../../common/runtime/clock.ts';
import { doubtMs } from '../balance/probe-ration.ts';
import type { Attempt } from './attempt.ts';
import type { Limits } from './limits.ts';
import type { TimedEvent, Timeout } from './next-step.ts';
import type { AttemptsContext, Target, Work } from './work.ts';

const tickMsMin = 25;
/** How long the machine of an instance that is not offered may be away. */
const awayMsMax = 60_000;
/** The same for an idle client if the instance is only missing, because a lease expires in any loss of packets. */
const idleAwayMsMax = 5 * 60_000;
/** How long a client waits for a refusal that its proxy expects. */
const trialLimits = { connectMs: 300, lastConnectMs: 300 } as const;
const awayLookMs = 5_000;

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

/** `isDue`: the client waits for the answer to begin. */
type Tick = Readonly<{ tickMs: number; frozenMs: number; isDue: boolean }>;

/** The loop of attempts.ts, as its deadlines see it. */
export interface TimedLoop {
  readonly target: Target;
  /** `lasted` may change them. */
  readonly limits: Limits;
  /** Those that are open. */
  readonly active: readonly Attempt[];
  readonly isAnswered: boolean;
  /** The rule `max-connections` allows another attempt. */
  readonly hasRoom: boolean;
  overdue(event: TimedEvent, attempt: Attempt): void;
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
      for (const attempt of this.#loop.active) if (this.#loop.active.includes(attempt)) this.#tick(attempt, tickMs);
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

  #tick(attempt: Attempt, tickMs: number): void {
    attempt.tick(tickMs);
    if (attempt.isConnected) this.#checkConnected(attempt, tickMs);
    else this.#checkConnecting(attempt);
  }

  #checkConnecting(attempt: Attempt): void {
    const { connectMs, lastConnectMs = connectMs } = attempt.isOnTrial ? trialLimits : this.#limits;
    if (this.#counted('connectMs', attempt.silentMs) <= connectMs) return;
    const isLast = this.#counted('lastConnectMs', attempt.silentMs) > lastConnectMs;
    const isDown = this.#standingOf(attempt) === 'down';
    this.#loop.overdue({ kind: 'slow', limitMs: isLast ? lastConnectMs : connectMs, isLast, isDown }, attempt);
  }

  #checkConnected(attempt: Attempt, tickMs: number): void {
    const { isClientsTurn, isRequest } = this.#work;
    const isDue = !this.#loop.isAnswered && !isClientsTurn;
    const frozenMs = isClientsTurn ? 0 : attempt.countFrozen(tickMs);
    const timeout = this.#timeoutOf(attempt, { tickMs, frozenMs, isDue });
    if (timeout !== undefined) {
      const limitMs = timeout === 'dead' ? awayMsMax : this.#limits[`${timeout}Ms`];
      this.#loop.overdue({ kind: 'timeout', timeout, limitMs, isDue }, attempt);
    }
    if (this.#work.isOwed?.(attempt)) attempt.assignment?.owing(attempt.silentMs);
    if (!isDue || timeout !== undefined) return;
    if (isRequest) attempt.assignment?.waiting(attempt.silentMs);
    this.#checkLate(attempt, frozenMs);
  }

  /** The first of the timeouts that the attempt has reached. */
  #timeoutOf(attempt: Attempt, { frozenMs, isDue, tickMs }: Tick): Timeout | undefined {
    const { silentMs } = attempt;
    if (isDue && this.#exceeds('responseMs', silentMs)) return 'response';
    if (!(isDue && this.#work.isRequest) && this.#exceeds('idleMs', silentMs)) return 'idle';
    if (this.#limits.frozenMs > 0 && this.#counted('frozenMs', frozenMs) >= this.#limits.frozenMs) return 'frozen';
    if (
      this.#limits.unmatchedMs > 0 &&
      this.#exceeds('unmatchedMs', attempt.countUnmatched(tickMs, this.#matches(attempt)))
    )
      return 'unmatched';
    return attempt.unheardMs % awayLookMs < tickMs && this.#isDead(attempt, frozenMs) ? 'dead' : undefined;
  }

  #checkLate(attempt: Attempt, frozenMs: number): void {
    const isHedgeDue = this.#exceeds('hedgeMs', attempt.silentMs);
    if (!isHedgeDue && frozenMs === 0) return;
    const [{ hasFailedHedge }, { hasRoom }, isDown] = [attempt, this.#loop, this.#standingOf(attempt) === 'down'];
    this.#loop.overdue({ kind: 'late', isHedgeDue, frozenMs, isDown, hasFailedHedge, hasRoom }, attempt);
  }

  #exceeds(name: 'hedgeMs' | 'responseMs' | 'idleMs' | 'unmatchedMs', waitedMs: number): boolean {
    return this.#limits[name] > 0 && this.#counted(name, waitedMs) > this.#limits[name];
  }

  #isDead(attempt: Attempt, frozenMs: number): boolean {
    if (attempt.unheardMs < awayMsMax) return false;
    const awayMs = attempt.awayMs(frozenMs);
    const standing = awayMs < awayMsMax ? 'offered' : this.#standingOf(attempt);
    if (standing !== 'missing') return standing === 'down';
    return (attempt.waitedMs ?? 0) >= awayMsMax || awayMs >= idleAwayMsMax;
  }

  #standingOf({ assignment }: Attempt): Standing {
    if (assignment === undefined) return 'offered';
    const status = this.#context.balancer.statusOf(assignment.instance);
    if (status === undefined) return assignment.instance.node === '' ? 'down' : 'missing';
    return status === 'critical' ? 'down' : 'offered';
  }

  #matches({ assignment }: Attempt): boolean {
    const { target } = this.#loop;
    return assignment === undefined || !('service' in target) || this.#context.balancer.matches(target, assignment);
  }
}
