// An instance that the balancer has assigned to one attempt. It is counted from the choice until
// `closed`, and its outcome is evidence for or against the instance. A slow answer is no evidence,
// but operators learn of one that is overdue.

import { formatHostPort } from '../../common/config/host-port.ts';
import type { LogFields } from '../../common/log.ts';
import type { TaskEnvironment } from '../../common/runtime/tasks/task.ts';
import { formatDuration } from '../../common/runtime/units.ts';
import type { Instance } from '../../registry/records/instances/instance.ts';
import { isAtPort } from '../../registry/records/instances/port-views.ts';
import type { FaultKind } from '../../registry/records/reports/proxy-reports.ts';
import { isHiddenBy } from '../../registry/records/routing/split.ts';
import type { Outcome } from '../../registry/usage/traffic-reporter.ts';
import type { Dialogue } from '../sockets/dialogue.ts';
import type { Endpoint } from '../sockets/open-instance.ts';
import type { InstanceLoad } from './instance-load.ts';
import type { Wait } from './probe-ration.ts';
import type { Rotation } from './rotation.ts';
import type { ServiceLoad } from './service-load.ts';

/** `error`: an answer such as status 500. `broken`: the connection ended before the answer did. */
export type Fault = 'unreachable' | 'timeout' | 'broken' | 'error';

/** One request can cause these faults at a healthy instance, so only a run of them counts. */
const runLengths = { timeout: 3, broken: 3, error: 5 } as const;

/** A shorter wait is never overdue: for a client that has given up, and for one that still waits. */
const overdueMs = { abandoned: 250, stalled: 5_000 } as const;
/** An overdue request that has waited for this long counts like one that has timed out, but goes on. */
const hungMs = 60_000;
/** For this time after a blue-green switch, the old version shows how long a response may take. */
const formerForMs = 60_000;

export interface AttemptEnvironment extends TaskEnvironment {
  /** Probes an instance: resolves when it is not, or no longer, frozen. */
  readonly thawed?: ((place: Endpoint) => Promise<void>) | undefined;
  /** For operators. It has no effect on the choice of instances. */
  readonly onOutcome?: ((service: ServiceLoad, load: InstanceLoad, outcome: Outcome) => void) | undefined;
  /** See `Attempt.unserved`. */
  readonly onUnserved?: ((instance: Instance, outcome: Outcome) => void) | undefined;
}

interface Choice {
  readonly service: ServiceLoad;
  readonly load: InstanceLoad;
  /** The instance and its peers. */
  readonly rotation: Rotation;
  readonly host: string;
  readonly nowMs: number;
}

export class Assignment {
  readonly instance: Instance;
  readonly load: InstanceLoad;
  /** Where to connect: an IP address, or a host name that has not been resolved yet. */
  readonly host: string;
  readonly port: number;
  readonly #environment: AttemptEnvironment;
  readonly #choice: Choice;
  readonly #incidents: number;
  /** The instance is used during its pause, because there is no other. */
  readonly #isLastResort: boolean;
  #isRequest = false;
  #isGood = false;
  #isOver = false;
  #outcome: 'unknown' | 'good' | 'bad' = 'unknown';
  #hasResponse = false;
  #isStalled = false;
  #isHung = false;
  #dialogue: Dialogue | undefined;
  #forgetDialogue: (() => void) | undefined;

  constructor(environment: AttemptEnvironment, choice: Choice) {
    const { service, load, host, nowMs } = choice;
    this.instance = load.instance;
    this.load = load;
    this.host = host;
    this.port = load.instance.port;
    this.#environment = environment;
    this.#choice = choice;
    this.#incidents = load.incidents;
    this.#isLastResort = load.pauseLeftMs(nowMs) > 0;
    service.open++;
    load.open++;
    load.began(nowMs);
  }

  /** Whether it carries a request, which a drain waits for, or a connection. */
  countAsRequest(isRequest: boolean): void {
    this.load.requests += Number(isRequest) - Number(this.#isRequest);
    this.#isRequest = isRequest;
  }

  /** It is a hedge. `drop` ends it for a client that needs its place, and returns whether it could. */
  yieldsBy(drop: () => boolean): void {
    this.#choice.service.hedges.set(this, drop);
  }

  /** Whether its client may be waiting for an answer. One that is between two requests is not, or it could stay for ever. */
  isAwaited(nowMs: number): boolean {
    const phase = this.#dialogue?.phase(nowMs);
    return this.#isRequest || phase === 'waiting' || phase === 'unsure';
  }

  /** It has become a joined connection. */
  carries(dialogue: Dialogue): void {
    this.#dialogue = dialogue;
    if (!this.#isOver) this.#forgetDialogue = this.load.dialogues.add(dialogue);
  }

  connected(): void {
    if (this.load.isUnreachable) this.#recover();
  }

  /** The client stays with this instance. */
  opened(): void {
    this.load.total++;
    this.#choice.service.total++;
  }

  /** An answer has begun that is no error. */
  succeeded(): void {
    this.#isGood = true;
    this.load.ration.answered();
    this.#count(undefined, true);
    this.#recover();
  }

  /** `cause` is for operators: `connection refused`. `kind` says more about an `error`. */
  failed(fault: Fault, cause: string, kind: FaultKind = fault === 'error' ? 'status' : fault): void {
    const { clock, random, log } = this.#environment;
    const { service, load, nowMs: beganMs } = this.#choice;
    this.#isGood = false;
    this.#count(kind, kind === 'status' || kind === 'grpc');
    if (fault !== 'error') {
      load.failed++;
      service.failed++;
      this.#record(cause);
    }
    if (fault !== 'unreachable') load.errors++;
    if (load.incidents !== this.#incidents || this.#isLastResort) return;
    const isSilent = fault === 'timeout' && load.heardAtMs <= beganMs;
    if (fault !== 'unreachable' && !isSilent) {
      if (load.errors < runLengths[fault] || !this.#hasSoundPeer()) {
        load.endPause();
        return;
      }
      if (fault === 'error') this.#record(`${load.errors} errors in a row; the last one: ${cause}`);
    }
    load.isUnreachable = fault === 'unreachable';
    if (!load.pause(clock.monotonicMs(), random)) return;
    const message = load.isUnreachable ? 'cannot reach an instance' : 'an instance fails';
    log.warn(`${message}: using the others`, { ...this.#fields(), cause });
  }

  /** A later probe was refused as well. After each pause, that counts like a client's try, so operators learn of it. */
  stillRefuses(): void {
    const nowMs = this.#environment.clock.monotonicMs();
    if (this.load.pauseLeftMs(nowMs) > 0) return;
    const again = new Assignment(this.#environment, { ...this.#choice, nowMs });
    again.failed('unreachable', 'the connection of a probe was refused');
    again.closed();
  }

  closed(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.countAsRequest(false);
    this.#setStalled(false);
    this.#forgetDialogue?.();
    this.load.open--;
    this.#choice.service.open--;
    if (this.#choice.service.hedges.size > 0) this.#choice.service.hedges.delete(this);
    if (this.#isGood) this.load.errors = 0;
  }

  /** The client waits. That may be normal, so the instance is only probed. */
  doubted(wait: Wait): void {
    const { thawed, clock, log } = this.#environment;
    const { load } = this;
    if (thawed !== undefined && load.doubt(wait, clock.monotonicMs())) {
      void thawed(this).then(() => load.reacted(clock.monotonicMs()));
    } else if (load.isNewlyFrozen(clock.monotonicMs())) {
      log.warn('an instance is frozen: using the others', this.#fields());
      this.#record('no reaction to a probe');
      this.#environment.onOutcome?.(this.#choice.service, load, {
        isFirst: false,
        fault: 'frozen',
        latencyMs: undefined,
      });
    }
  }

  /** A request has been without a response for so long, and its client still waits. */
  waiting(forMs: number): void {
    if (forMs > hungMs && this.#outcome === 'bad' && !this.#isHung) {
      this.#isHung = true;
      this.failed('timeout', `no response within ${formatDuration(hungMs)}`);
    }
    if (forMs < overdueMs.stalled || this.#isStalled) return;
    this.#setStalled(true);
    // If requests wait at every instance, they are long polls.
    if (this.#isOverdue(forMs, ({ stalled }) => stalled === 0)) this.#count('overdue', false);
  }

  /** The same, but nobody waits for the response any more. */
  abandoned(afterMs: number): void {
    if (afterMs >= overdueMs.abandoned && this.#isOverdue(afterMs, () => true)) this.#count('overdue', false);
  }

  /** The rest of a response, or the first answer on a connection, has been missing for so long. */
  owing(forMs: number): void {
    if (this.#isCompared && forMs >= overdueMs.stalled && this.#isOverdue(forMs, () => true)) this.unserved();
  }

  /**
   * The client has gone without its answer. It may only have been impatient, so that is no evidence. But it
   * is an error in the traffic of a service with a split, whose tags have the same clients.
   */
  unserved(): void {
    if (!this.#isCompared) return;
    const outcome = { isFirst: this.#outcome === 'unknown', fault: 'overdue', latencyMs: undefined } as const;
    this.#outcome = 'bad';
    this.#environment.onUnserved?.(this.instance, outcome);
  }

  /** Some protocols have no answers at all. */
  get #isCompared(): boolean {
    const { rotation, service } = this.#choice;
    return rotation.split.length > 0 && this.#outcome !== 'bad' && (this.#isRequest || service.bytesReceived > 0);
  }

  /** How long the instance has been frozen; 0 if it is not. */
  get frozenMs(): number {
    return this.load.frozenForMs(this.#environment.clock.monotonicMs());
  }

  /** Counts bytes sent to the instance. */
  sent(bytes: number): void {
    this.load.bytesSent += bytes;
    this.#choice.service.bytesSent += bytes;
  }

  /** Counts bytes received from the instance, which show that it runs. */
  received(bytes: number): void {
    this.load.heardAtMs = this.#environment.clock.monotonicMs();
    this.load.bytesReceived += bytes;
    this.#choice.service.bytesReceived += bytes;
  }

  /** An attempt counts once, and fails once at most. */
  #count(fault: FaultKind | undefined, isResponse: boolean): void {
    const { clock, onOutcome } = this.#environment;
    const { load, nowMs: beganMs, service } = this.#choice;
    const isFirst = this.#outcome === 'unknown';
    const isNewFault = fault !== undefined && this.#outcome !== 'bad';
    let latencyMs: number | undefined;
    if (isResponse && !this.#hasResponse) {
      const nowMs = clock.monotonicMs();
      latencyMs = nowMs - beganMs;
      this.#hasResponse = true;
      this.#setStalled(false);
      load.responded(latencyMs, nowMs);
    }
    if (!isFirst && !isNewFault && latencyMs === undefined) return;
    if (isFirst) load.outcomes++;
    if (isNewFault) load.faults++;
    this.#outcome = isNewFault || this.#outcome === 'bad' ? 'bad' : 'good';
    onOutcome?.(service, load, {
      isFirst,
      isRequest: this.#isRequest,
      fault: isNewFault ? fault : undefined,
      latencyMs,
    });
  }

  /** Whether one of the service's instances has lately needed less than half of this time for every response. */
  #isOverdue(waitedMs: number, isComparable: (load: InstanceLoad) => boolean): boolean {
    const { nowMs, rotation, service } = this.#choice;
    const isFormer = ({ heardAtMs, instance }: InstanceLoad): boolean =>
      nowMs - heardAtMs < formerForMs && isHiddenBy(rotation.split, instance) && isAtPort(instance);
    const former = rotation.split.length > 0 && isAtPort(this.instance) ? [...service.loads()].filter(isFormer) : [];
    return [...rotation.loads(), ...former].some((load) => 2 * load.slowestMs < waitedMs && isComparable(load));
  }

  #setStalled(isStalled: boolean): void {
    this.load.stalled += Number(isStalled) - Number(this.#isStalled);
    this.#isStalled = isStalled;
  }

  /** Errors that all instances have are caused by the requests, or by something they share. */
  #hasSoundPeer(): boolean {
    for (const peer of this.#choice.rotation.loads()) if (peer.errors === 0 && !peer.isUnreachable) return true;
    return false;
  }

  #recover(): void {
    if (this.load.incidents !== this.#incidents || !this.load.endPause()) return;
    this.#environment.log.info('an instance can be reached again', this.#fields());
  }

  #record(cause: string): void {
    const atMs = this.#environment.clock.wallMs();
    this.#choice.service.failures.add({ atMs, instance: this.instance.id, address: formatHostPort(this), cause });
  }

  #fields(): LogFields {
    return { service: this.instance.service, instance: this.instance.id, address: formatHostPort(this) };
  }
}
