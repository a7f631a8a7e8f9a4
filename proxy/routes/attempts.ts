// The one loop that takes a client's request or connection to an instance, for every protocol. It
// chooses instances, keeps the time limits, decides about retries and hedges, and writes the line
// of the access log. A protocol (`Work`) only opens legs and says what may be repeated.
//
// An instance that has certainly not processed the work costs nothing: the next one is tried.
// Otherwise the work is delivered twice at most, and only within the retry budget of its service.

import { formatHostPort } from '../../common/config/host-port.ts';
import type { Clock, Timer } from '../../common/runtime/clock.ts';
import { formatDuration } from '../../common/runtime/units.ts';
import type { UseMark } from '../../registry/usage/use-mark.ts';
import type { AccessLog, AccessRecord } from '../access-log.ts';
import type { Absence, Balancer, Destination } from './balancer.ts';
import { doubtMs, type InstanceLoad } from './instance-load.ts';
import type { JoinedTable } from './joined-sockets.ts';
import { Leg, type LegOwner, type Loss } from './leg.ts';
import type { Place } from './open-instance.ts';
import type { SavedInstance } from './saved-instance.ts';
import { savedInstance } from './saved-instance.ts';
import type { SocketShares, SocketUser } from './socket-shares.ts';

const deliveriesMax = 2;
/** Limits the work for one client while most instances of a large service are down. */
const legsMax = 32;
/** Any instance that is not avoided. */
const anyPriority = 0xffff;
const tickMsMin = 25;
/** A host stops following a service that nobody asks for, and drains of it would not know of this proxy. */
const askAgainMs = 3_600_000;

/** Instances of a service, or one host that is none. */
export type Target = Destination | Place;

/**
 * When work may be sent again. `unprocessed`: if no instance has processed it. `idempotent`: also
 * after its connection broke. `safe`: also while an instance may still be working on it.
 */
export type Repeat = 'never' | 'unprocessed' | 'idempotent' | 'safe';

export interface Work {
  /** A request ends by itself; a connection may stay forever. */
  readonly isRequest: boolean;
  readonly repeat: Repeat;
  /** The instance has taken all that the client has sent, and needs more. */
  readonly isClientsTurn: boolean;
  /** Starts the work on this leg, and sets `leg.cancel`. */
  open(leg: Leg): void;
  /** The loop has given up and cancelled all legs. Informs the client. */
  abort(failure: Failure): void;
  /** Called once, at the end. `service` is empty if no instance was chosen. */
  ended(service: string): void;
  /** The fields of the access log that only the protocol knows. */
  record(): AccessRecord;
}

export interface Failure {
  readonly kind: 'no instance' | 'broken' | 'timeout' | 'idle' | 'full';
  /** For `no instance`: why the last one could not be reached, or empty. For `full`: the limit. */
  readonly cause: string;
  readonly absence?: Absence | undefined;
}

/** 0 means no limit. */
export interface Limits {
  readonly connectMs: number;
  /** Without an answer after this time, a second instance gets safe work as well. */
  readonly hedgeMs: number;
  /** Until the answer begins. */
  readonly responseMs: number;
  /** Without a byte in either direction, unless `responseMs` applies. */
  readonly idleMs: number;
  /** How long the instance may have been frozen while the client waits. */
  readonly frozenMs: number;
  /** How long the client stays at an instance that its destination no longer leads to. */
  readonly unmatchedMs: number;
}

export interface AttemptsContext {
  readonly balancer: Balancer;
  readonly clock: Clock;
  readonly accessLog: Pick<AccessLog, 'write'> | undefined;
  /** Absent if no connection outlives this process. */
  readonly joined?: JoinedTable | undefined;
  /** Without them, no work is refused. */
  readonly shares?: SocketShares | undefined;
}

export interface Plan extends SocketUser {
  readonly limits: Limits;
  /** The instance that this client should stay with. */
  readonly preferred?: InstanceLoad | undefined;
  /** A health check of Rollcall, which counts as no use. */
  readonly isProbe?: boolean;
}

/** Work at an instance, as the next process gets it. Later releases read it, so fields may only be added. */
export interface SavedWork extends Pick<Plan, 'address' | 'limits' | 'target'> {
  readonly place: Place;
  /** Absent for a host that is no instance. */
  readonly instance?: SavedInstance | undefined;
  readonly record: AccessRecord;
  readonly ageMs: number;
  /** The age at which the answer began. */
  readonly answeredMs?: number | undefined;
  readonly bytesSent: number;
  readonly bytesReceived: number;
}

export class Attempts implements LegOwner {
  readonly #context: AttemptsContext;
  readonly #work: Work;
  readonly #plan: Plan;
  #beganMs: number;
  #unaskedMs = 0;
  /** The next process writes the line of the access log. */
  #isSaved = false;
  readonly #tried: InstanceLoad[] = [];
  /** Those that are open: one, or two while the work is hedged. */
  #legs: Leg[] = [];
  /** The one that has answered, or else the newest. */
  #latest: Leg | undefined;
  #legCount = 0;
  /** Legs that have ended and may have been processed. */
  #deliveries = 0;
  /** The budget has been charged for the second delivery. */
  #isPaid = false;
  #hasReturned = false;
  #answeredAtMs: number | undefined;
  /** How the latest delivery failed. */
  #failure: Failure | undefined;
  #unmatchedMs = 0;
  #use: UseMark | undefined;
  #timer: Timer | undefined;
  #release: (() => void) | undefined;
  #isOver = false;

  constructor(context: AttemptsContext, work: Work, plan: Plan) {
    this.#context = context;
    this.#work = work;
    this.#plan = plan;
    this.#beganMs = context.clock.monotonicMs();
  }

  start(): void {
    if (!this.#takeSockets(false)) return;
    this.#whenKnown(() => {
      if (!this.#openNext()) this.#giveUp('');
    });
  }

  /** Instead of `start`: continues the work of an earlier process, on the leg that is returned. */
  resume({ ageMs, answeredMs, bytesReceived, bytesSent, instance, place }: SavedWork): Leg {
    const attempt = instance && this.#context.balancer.adopt(instance, place.host);
    attempt?.countAsRequest(this.#work.isRequest);
    const leg = Object.assign(new Leg(this, place, attempt), { bytesSent, bytesReceived, isConnected: true });
    this.#beganMs -= ageMs;
    this.#answeredAtMs = answeredMs === undefined ? undefined : this.#beganMs + answeredMs;
    this.#legs = [leg];
    this.#latest = leg;
    this.#legCount = 1;
    this.#takeSockets(true);
    this.#whenKnown(() => {});
    return leg;
  }

  /** The work on this leg. The caller ends it in this process. */
  save(leg = this.#latest!): SavedWork {
    const { address, limits, target } = this.#plan;
    const { attempt, bytesReceived, bytesSent, host, port } = leg;
    this.#isSaved = true;
    return {
      target,
      limits,
      address,
      place: { host, port },
      instance: attempt && savedInstance(attempt.instance),
      record: this.#work.record(),
      ageMs: this.#context.clock.monotonicMs() - this.#beganMs,
      answeredMs: this.#answeredAtMs === undefined ? undefined : this.#answeredAtMs - this.#beganMs,
      bytesSent,
      bytesReceived,
    };
  }

  /** Returns false if the work has been refused. */
  #takeSockets(isOpen: boolean): boolean {
    const taken = this.#context.shares?.take(this.#plan, isOpen);
    if (typeof taken === 'string') this.#abort({ kind: 'full', cause: taken });
    else this.#release = taken;
    return typeof taken !== 'string';
  }

  /** Waits until the resolver has an answer. Then the work counts as a use, and its time limits run. */
  #whenKnown(next: () => void): void {
    const { target } = this.#plan;
    const begin = (): void => {
      if (this.#isOver) return;
      this.#use = 'service' in target && !this.#plan.isProbe ? this.#context.balancer.useOf(target) : undefined;
      this.#use?.set(this.#plan.address);
      this.#scheduleTick();
      next();
    };
    const pending = this.#ask();
    if (pending === undefined) begin();
    else void pending.then(begin);
  }

  #ask(): Promise<unknown> | undefined {
    const { target } = this.#plan;
    this.#unaskedMs = 0;
    return 'service' in target ? this.#context.balancer.pending(target) : undefined;
  }

  answered(leg: Leg): void {
    if (this.#legs.length > 1) this.#abandon(this.#legs.filter((other) => other !== leg));
    this.#answeredAtMs = this.#context.clock.monotonicMs();
    this.#latest = leg;
    leg.attempt?.opened();
    for (const other of this.#legs) if (other !== leg) this.#end(other);
  }

  lost(leg: Leg, loss: Loss, cause: string): void {
    if (!this.#legs.includes(leg)) return;
    if (!leg.isConnected) leg.attempt?.failed('unreachable', cause);
    else if (loss === 'broken' || loss === 'timeout') leg.attempt?.failed(loss, cause);
    this.#end(leg);
    const isDelivered = leg.isConnected && loss !== 'declined';
    if (isDelivered) {
      this.#deliveries++;
      this.#failure = { kind: loss === 'timeout' ? 'timeout' : 'broken', cause };
    }
    if (this.#legs.length > 0) return;
    const { repeat } = this.#work;
    // After a timeout, the instance may still carry out a write, and overwrite a later one.
    const mayRepeat = repeat === 'safe' || (repeat === 'idempotent' && loss !== 'timeout' && !leg.isHeard);
    const mayGoOn = this.#answeredAtMs === undefined && (isDelivered ? mayRepeat : repeat !== 'never');
    const isBlameless = loss === 'stale' || loss === 'declined';
    if (!mayGoOn || !(isBlameless ? this.#openEqual(leg) : this.#openNext())) this.#giveUp(cause);
  }

  /** The work is over. `problem`: why, if that is not normal. */
  finish(problem?: string): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#timer?.cancel();
    this.#release?.();
    this.#abandon(this.#legs);
    for (const leg of this.#legs) this.#end(leg);
    this.#work.ended(this.#latest?.attempt?.instance.service ?? '');
    if (!this.#isSaved) this.#context.accessLog?.write(this.#record(problem));
  }

  /** Returns false if there is no instance that may get the work. */
  #openNext(priorityMax?: number): boolean {
    const { target, preferred } = this.#plan;
    const deliveries = this.#deliveries + this.#legs.length;
    if (deliveries >= deliveriesMax || this.#legCount >= legsMax) return false;
    let leg: Leg;
    if ('service' in target) {
      const wish = { tried: this.#tried, preferred, priorityMax };
      const attempt = this.#context.balancer.pick(target, wish, deliveries > 0 && !this.#isPaid);
      if (attempt === undefined) return false;
      this.#isPaid = deliveries > 0;
      this.#tried.push(attempt.load);
      attempt.countAsRequest(this.#work.isRequest);
      leg = new Leg(this, attempt, attempt);
    } else if (this.#legCount === Number(this.#hasReturned)) leg = new Leg(this, target, undefined);
    else return false;
    this.#legCount++;
    this.#legs.push(leg);
    this.#latest = leg;
    this.#work.open(leg);
    return true;
  }

  /**
   * The instance has only closed a connection, which is no reason to charge the budget or to use a
   * worse priority. If it has no equal, it gets the work again, once.
   */
  #openEqual({ attempt }: Leg): boolean {
    this.#isPaid ||= this.#deliveries > 0;
    if (this.#openNext(attempt?.instance.priority)) return true;
    if (!this.#hasReturned) this.#tried.pop();
    this.#hasReturned = true;
    return this.#openNext();
  }

  #abandon(legs: readonly Leg[]): void {
    if (this.#answeredAtMs !== undefined || !this.#work.isRequest || this.#work.isClientsTurn) return;
    for (const leg of legs) if (leg.isConnected) leg.attempt?.abandoned(leg.silentMs);
  }

  #end(leg: Leg): void {
    this.#legs = this.#legs.filter((other) => other !== leg);
    leg.cancel?.();
    leg.attempt?.closed();
  }

  #giveUp(cause: string): void {
    const { target } = this.#plan;
    const absence = 'service' in target ? this.#context.balancer.absence(target) : undefined;
    this.#abort(this.#failure ?? { kind: 'no instance', cause, absence });
  }

  #abort(failure: Failure): void {
    const { kind, cause, absence = 'unreachable' } = failure;
    for (const leg of this.#legs) this.#end(leg);
    this.#work.abort(failure);
    this.finish(kind === 'no instance' ? `no instance: ${absence}${cause && `: ${cause}`}` : cause);
  }

  /** Time is counted in ticks, so that a stall of this process is not taken for silence. */
  #scheduleTick(): void {
    const { connectMs, hedgeMs, responseMs, idleMs, unmatchedMs } = this.#plan.limits;
    let shortestMs = Math.min(4 * doubtMs, idleMs || Infinity, unmatchedMs > 0 ? doubtMs : Infinity);
    if (this.#answeredAtMs === undefined) {
      shortestMs = Math.min(shortestMs, doubtMs, connectMs, hedgeMs || Infinity, responseMs || Infinity);
    }
    const tickMs = Math.max(tickMsMin, Math.ceil(shortestMs / 4));
    this.#timer = this.#context.clock.after(tickMs, () => {
      // A connection that stays open is a use that lasts.
      this.#use?.set(this.#plan.address);
      this.#unaskedMs += tickMs;
      if (this.#unaskedMs >= askAgainMs) void this.#ask();
      for (const leg of this.#legs) if (this.#legs.includes(leg)) this.#tick(leg, tickMs);
      if (!this.#isOver) this.#scheduleTick();
    });
  }

  #tick(leg: Leg, tickMs: number): void {
    const { connectMs, hedgeMs, responseMs, idleMs, frozenMs, unmatchedMs } = this.#plan.limits;
    leg.silentMs += tickMs;
    if (!leg.isConnected) {
      if (leg.silentMs > connectMs) leg.lost('timeout', `no connection within ${formatDuration(connectMs)}`);
      return;
    }
    const { isClientsTurn, repeat } = this.#work;
    const isDue = this.#answeredAtMs === undefined && !isClientsTurn;
    const frozenForMs = isClientsTurn ? 0 : this.#doubt(leg, tickMs);
    if (isDue && this.#work.isRequest) leg.attempt?.waiting(leg.silentMs);
    if (isDue && responseMs > 0) {
      if (leg.silentMs > responseMs) leg.lost('timeout', `no response within ${formatDuration(responseMs)}`);
      else if (frozenForMs > 0 && repeat === 'safe' && this.#isCritical(leg) && this.#openNext(anyPriority)) {
        leg.lost('timeout', 'it is frozen and has failed its checks');
      }
    } else if (idleMs > 0 && leg.silentMs > idleMs) {
      this.#abort({ kind: 'idle', cause: 'idle' });
    } else if (frozenMs > 0 && frozenForMs >= frozenMs) {
      leg.lost('timeout', `instance: frozen for ${formatDuration(frozenMs)}`);
    } else if (unmatchedMs > 0 && this.#countUnmatched(leg, tickMs) > unmatchedMs) {
      this.#abort({ kind: 'broken', cause: 'the instance no longer matches' });
    }
    if (isDue && hedgeMs > 0 && leg.silentMs > hedgeMs && repeat === 'safe' && this.#legs.includes(leg)) {
      if (this.#openNext(anyPriority)) leg.attempt?.doubted();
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

  #record(problem: string | undefined): AccessRecord {
    const { clock } = this.#context;
    const { target } = this.#plan;
    const leg = this.#latest;
    const nowMs = clock.monotonicMs();
    const sinceStartMs = (ms: number): number => Math.round((ms - this.#beganMs) * 1000) / 1000;
    return {
      time: new Date(clock.wallMs()).toISOString(),
      ...this.#work.record(),
      ...('service' in target ? { service: target.service, tag: target.tag, port: target.portName } : {}),
      instance: leg?.attempt?.instance.id,
      upstream: leg && formatHostPort(leg),
      attempts: this.#legCount,
      openedMs: sinceStartMs(this.#answeredAtMs ?? nowMs),
      durationMs: sinceStartMs(nowMs),
      bytesReceived: leg?.bytesSent ?? 0,
      bytesSent: leg?.bytesReceived ?? 0,
      problem,
    };
  }
}
