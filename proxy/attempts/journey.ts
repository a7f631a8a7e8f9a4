// The way that one request or connection has come: its line in the access log, and the form in which
// the next process gets it. Pure.

import { formatHostPort } from '../../common/config/host-port.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { AccessRecord } from '../access-log.ts';
import { type SavedInstance, savedInstance } from '../balance/saved-instance.ts';
import type { Place } from '../sockets/open-instance.ts';
import type { Leg } from './leg.ts';
import type { Plan } from './work.ts';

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

export class Journey {
  /** The leg that has answered, or else the newest. */
  latest: Leg | undefined;
  legCount = 0;
  /** The next process writes the line of the access log. */
  isSaved = false;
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

  opened(leg: Leg): void {
    this.legCount++;
    this.latest = leg;
  }

  answered(leg: Leg): void {
    this.#answeredMs = this.#ageMs;
    this.latest = leg;
  }

  /** Continues the journey of an earlier process on `leg`. */
  resume({ ageMs, answeredMs, bytesReceived, bytesSent, isStandIn = false }: SavedWork, leg: Leg): void {
    this.#beganMs -= ageMs;
    this.#answeredMs = answeredMs;
    this.opened(Object.assign(leg, { bytesSent, bytesReceived, isConnected: true, isStandIn }));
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
