// What has happened to one request or connection: the progress by which next-step.ts decides, its line
// in the access log, and the form in which the next process gets it. Pure.

import { formatHostPort } from '../../common/config/host-port.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { AccessRecord } from '../access-log.ts';
import type { Attempt } from '../balance/attempt.ts';
import { type SavedInstance, savedInstance } from '../balance/saved-instance.ts';
import type { Place } from '../sockets/open-instance.ts';
import type { Leg, Loss } from './leg.ts';
import type { Opening, Progress } from './next-step.ts';
import type { Failure, Plan } from './work.ts';

/** Work at an instance, as the next process gets it. Later releases read it, so fields may only be added. */
export interface SavedWork extends Pick<Plan, 'address' | 'limits' | 'sender' | 'target'> {
  readonly place: Place;
  /** Absent for a host that is no instance. */
  readonly instance?: SavedInstance | undefined;
  /** See `Leg`. Releases up to 0.4.0 do not save it. */
  readonly isStandIn?: boolean;
  readonly record: AccessRecord;
  readonly ageMs: number;
  /** The age at which the answer began. */
  readonly answeredMs?: number | undefined;
  readonly bytesSent: number;
  readonly bytesReceived: number;
}

/** One unanswered trial may be a dead machine. After two, the gate is believed. */
const trialsMax = 2;
const none: readonly never[] = [];

export class Journey implements Progress {
  /** The open legs: one, or two while the work is hedged. */
  legs: readonly Leg[] = none;
  /** The leg that has answered, or else the newest. */
  latest: Leg | undefined;
  legCount = 0;
  deliveries = 0;
  isPaid = false;
  failure: Failure | undefined;
  denial: Progress['denial'];
  /** The attempts whose instances have refused the connection. */
  refusers: readonly Attempt[] = none;
  isOver = false;
  /** The next process writes the line of the access log. */
  isSaved = false;
  #unansweredTrials = 0;
  readonly #clock: Clock;
  readonly #plan: Plan;
  #beganMs: number;
  /** The age at which the answer began. */
  #answeredMs: number | undefined;

  constructor(clock: Clock, plan: Plan) {
    this.#clock = clock;
    this.#plan = plan;
    this.#beganMs = clock.monotonicMs();
  }

  get isAnswered(): boolean {
    return this.#answeredMs !== undefined;
  }

  get openLegs(): number {
    return this.legs.length;
  }

  /** Whether a leg may be dialed although the gate guesses that its receiver refuses it. */
  get mayTry(): boolean {
    return this.#unansweredTrials < trialsMax;
  }

  opened(leg: Leg, { kind }: Pick<Opening, 'kind'>): void {
    this.legs = this.legs.length === 0 ? [leg] : [...this.legs, leg];
    this.legCount++;
    this.latest = leg;
    this.isPaid ||= kind !== 'connect';
  }

  ended(leg: Leg): void {
    this.legs = this.legs.length === 1 && this.legs[0] === leg ? none : this.legs.filter((other) => other !== leg);
  }

  /** Returns whether the instance may have processed the work. */
  lost({ attempt, isConnected }: Leg, loss: Loss, cause: string): boolean {
    if (loss === 'refused' && attempt !== undefined) this.refusers = [...this.refusers, attempt];
    if (loss === 'shortage') this.failure ??= { kind: 'full', cause };
    if (!isConnected || loss === 'declined') return false;
    this.deliveries++;
    this.failure = { kind: loss === 'timeout' ? 'timeout' : 'broken', cause };
    return true;
  }

  denied(denial: NonNullable<Progress['denial']>): void {
    this.denial = denial;
  }

  /** The SYN of a leg on trial got no answer. */
  trialDropped(): void {
    this.#unansweredTrials++;
  }

  finished(): void {
    this.isOver = true;
  }

  /** Forgets the legs that were denied provisionally. */
  startOver(): void {
    this.denial = undefined;
    this.legCount = 0;
  }

  answered(leg: Leg): void {
    this.#answeredMs = this.#ageMs;
    this.latest = leg;
  }

  /** Continues the journey of an earlier process on `leg`. */
  resume({ ageMs, answeredMs }: SavedWork, leg: Leg): void {
    this.#beganMs -= ageMs;
    this.#answeredMs = answeredMs;
    this.opened(leg, { kind: 'connect' });
  }

  /** `record`: the fields of the protocol. */
  save(record: AccessRecord, leg = this.latest!): SavedWork {
    const { address, limits, sender, target } = this.#plan;
    const { attempt, bytesReceived, bytesSent, host, isStandIn, port } = leg;
    this.isSaved = true;
    return {
      target,
      limits,
      address,
      sender,
      place: { host, port },
      instance: attempt && savedInstance(attempt.instance),
      isStandIn,
      record,
      ageMs: this.#ageMs,
      answeredMs: this.#answeredMs,
      bytesSent,
      bytesReceived,
    };
  }

  line(record: AccessRecord, problem: string | undefined): AccessRecord {
    const { target } = this.#plan;
    const [leg, ageMs] = [this.latest, this.#ageMs];
    return {
      time: new Date(this.#clock.wallMs()).toISOString(),
      ...record,
      ...('service' in target ? { service: target.service, tag: target.tag, port: target.portName } : {}),
      instance: leg?.attempt?.instance.id,
      upstream: leg && formatHostPort(leg),
      attempts: this.legCount,
      openedMs: toMicrosecond(this.#answeredMs ?? ageMs),
      durationMs: toMicrosecond(ageMs),
      bytesReceived: leg?.bytesSent ?? 0,
      bytesSent: leg?.bytesReceived ?? 0,
      problem,
    };
  }

  get #ageMs(): number {
    return this.#clock.monotonicMs() - this.#beganMs;
  }
}

function toMicrosecond(ms: number): number {
  return Math.round(ms * 1000) / 1000;
}
