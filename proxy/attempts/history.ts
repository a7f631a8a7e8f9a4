// What has happened to one request or connection: the progress by which next-step.ts decides, its line
// in the access log, and the form in which the next process gets it. Pure.

import { formatHostPort } from '../../common/config/host-port.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { AccessRecord } from '../access-log.ts';
import type { Assignment } from '../balance/assignment.ts';
import { type SavedInstance, savedInstance } from '../balance/saved-instance.ts';
import type { Endpoint } from '../sockets/open-instance.ts';
import { none, withItem, withoutItem } from '../sockets/short-lists.ts';
import type { Attempt, Loss } from './attempt.ts';
import type { Opening, Progress } from './next-step.ts';
import type { Failure, Plan } from './work.ts';

/** Work at an instance, as the next process gets it. Later releases read it, so fields may only be added. */
export interface SavedWork extends Pick<Plan, 'address' | 'limits' | 'sender' | 'target'> {
  readonly place: Endpoint;
  /** Absent for a host that is no instance. */
  readonly instance?: SavedInstance | undefined;
  /** See `Attempt`. */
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

export class History implements Progress {
  /** The open attempts: one, or two while the work is hedged. */
  active: readonly Attempt[] = none;
  /** The attempt that has answered, or else the newest. */
  latest: Attempt | undefined;
  attemptCount = 0;
  deliveries = 0;
  isPaid = false;
  failure: Failure | undefined;
  denial: Progress['denial'];
  /** The attempts whose instances have refused the connection. */
  refusers: readonly Assignment[] = none;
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

  get openAttempts(): number {
    return this.active.length;
  }

  /** Whether an attempt may be dialed although the gate guesses that its receiver refuses it. */
  get mayTry(): boolean {
    return this.#unansweredTrials < trialsMax;
  }

  opened(attempt: Attempt, { kind }: Pick<Opening, 'kind'>): void {
    this.active = withItem(this.active, attempt);
    this.attemptCount++;
    this.latest = attempt;
    this.isPaid ||= kind !== 'connect';
  }

  ended(attempt: Attempt): void {
    this.active = withoutItem(this.active, attempt);
  }

  /** Returns whether the instance may have processed the work. */
  lost({ assignment, isConnected }: Attempt, loss: Loss, cause: string): boolean {
    if (loss === 'refused' && assignment !== undefined) this.refusers = [...this.refusers, assignment];
    if (loss === 'shortage') this.failure ??= { kind: 'full', cause };
    if (!isConnected || loss === 'declined') return false;
    this.deliveries++;
    this.failure = { kind: loss === 'timeout' ? 'timeout' : 'broken', cause };
    return true;
  }

  denied(denial: NonNullable<Progress['denial']>): void {
    this.denial = denial;
  }

  /** The SYN of an attempt on trial got no answer. */
  trialDropped(): void {
    this.#unansweredTrials++;
  }

  finished(): void {
    this.isOver = true;
  }

  /** Forgets the attempts that were denied provisionally. */
  startOver(): void {
    this.denial = undefined;
    this.attemptCount = 0;
  }

  answered(attempt: Attempt): void {
    this.#answeredMs = this.#ageMs;
    this.latest = attempt;
  }

  /** Continues the history of an earlier process on `attempt`. */
  resume({ ageMs, answeredMs }: SavedWork, attempt: Attempt): void {
    this.#beganMs -= ageMs;
    this.#answeredMs = answeredMs;
    this.opened(attempt, { kind: 'connect' });
  }

  /** `record`: the fields of the protocol. */
  save(record: AccessRecord, attempt = this.latest!): SavedWork {
    const { address, limits, sender, target } = this.#plan;
    const { assignment, bytesReceived, bytesSent, host, isStandIn, port } = attempt;
    this.isSaved = true;
    return {
      target,
      limits,
      address,
      sender,
      place: { host, port },
      instance: assignment && savedInstance(assignment.instance),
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
    const [attempt, ageMs] = [this.latest, this.#ageMs];
    return {
      time: new Date(this.#clock.wallMs()).toISOString(),
      ...record,
      ...('service' in target ? { service: target.service, tag: target.tag, port: target.portName } : {}),
      instance: attempt?.assignment?.instance.id,
      upstream: attempt && formatHostPort(attempt),
      attempts: this.attemptCount,
      openedMs: toMicrosecond(this.#answeredMs ?? ageMs),
      durationMs: toMicrosecond(ageMs),
      bytesReceived: attempt?.bytesSent ?? 0,
      bytesSent: attempt?.bytesReceived ?? 0,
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
