// The one loop that takes a client's request or connection to an instance, for every protocol. Each
// event goes to next-step.ts, and `#advance` carries out the step. A protocol (work.ts) only opens legs
// and says what may be repeated. deadlines.ts keeps the time limits, and journey.ts what has happened.

import type { Timer } from '../../common/runtime/clock.ts';
import { waitUntil } from '../../common/runtime/wait.ts';
import type { Verdict } from '../../network/intentions/gate.ts';
import { Candidates } from './candidates.ts';
import { Deadlines, type TimedLoop } from './deadlines.ts';
import { Journey, type SavedWork } from './journey.ts';
import { type Leg, type LegOwner, type Loss, newLeg } from './leg.ts';
import type { Limits } from './limits.ts';
import { type Event, type NoRoom, nextStep, type Opening, type TimedEvent } from './next-step.ts';
import { Terms } from './terms.ts';
import type { AttemptsContext, Failure, Plan, Target, Work } from './work.ts';

/** How long the program of a container may be ahead of its engine's report. */
const newcomerMs = 3_000;
const allowed: Verdict = { kind: 'allow' };

export class Attempts implements LegOwner, TimedLoop {
  readonly #context: AttemptsContext;
  readonly #work: Work;
  readonly #plan: Plan;
  readonly #journey: Readonly<Journey>;
  readonly #terms: Terms;
  readonly #deadlines: Deadlines;
  #candidates: Candidates;
  /** Gives back what `#enter` has taken. */
  #leave: (() => void) | undefined;
  /** Set while the work waits for a place. */
  #queued: { readonly leave: () => void; readonly timer: Timer } | undefined;

  constructor(context: AttemptsContext, work: Work, plan: Plan) {
    this.#context = context;
    this.#work = work;
    this.#plan = plan;
    this.#journey = new Journey(context.clock, plan);
    this.#terms = new Terms(context.balancer, plan);
    this.#deadlines = new Deadlines(context, work, this);
    this.#candidates = new Candidates(context, plan);
  }

  get legs(): readonly Leg[] {
    return this.#journey.legs;
  }

  get target(): Target {
    return this.#candidates.target;
  }

  get limits(): Limits {
    return this.#terms.limits;
  }

  get isAnswered(): boolean {
    return this.#journey.isAnswered;
  }

  start(): void {
    this.#enter(false, () => {
      this.#candidates.target = this.#terms.target;
      this.#begin();
    });
  }

  /** Instead of `start`: continues the work of an earlier process, on the leg that is returned. */
  resume(saved: SavedWork, { isHeard = false } = {}): Leg {
    const attempt = saved.instance && this.#context.balancer.adopt(saved.instance, saved.place.host);
    attempt?.countAsRequest(this.#work.isRequest);
    const leg = newLeg(this, { ...saved, attempt });
    leg.resume(saved, isHeard);
    this.#journey.resume(saved, leg);
    // The protocol must have the leg before that can end.
    queueMicrotask(() => this.askGate());
    this.#enter(true, () => {});
    return leg;
  }

  /** The work on this leg. The caller ends it in this process. */
  save(leg?: Leg): SavedWork {
    return { ...this.#journey.save(this.#work.record(), leg), target: this.target };
  }

  /** Takes the sockets of the work, and calls `next` when the resolver has an answer. The time limits run from then on. */
  #enter(isOpen: boolean, next: () => void): void {
    const release = this.#context.shares?.take(this.#plan, isOpen);
    if (typeof release === 'string') {
      this.abort({ kind: 'full', cause: release });
      return;
    }
    const leaveGate = this.#context.gate?.onChange(() => this.askGate());
    this.#leave = () => {
      release?.();
      leaveGate?.();
    };
    const known = (): void => {
      if (this.#journey.isOver) return;
      this.#terms.begin();
      this.#deadlines.start();
      next();
    };
    const pending = this.#terms.ask();
    if (pending === undefined) known();
    else void pending.then(known);
  }

  #begin(): void {
    if (this.#journey.isOver) return;
    const { queues } = this.#context.balancer;
    if (!queues.isEmpty) queues.serve(this.#terms.queueName);
    const cause = this.#terms.takePlace();
    if (cause === undefined) this.#advance({ kind: 'begun' });
    else this.#withoutRoom({ cause, isCrowded: queues.isCrowded(this.#terms.queueName), waitedMs: 0 });
  }

  #withoutRoom(soFar: Pick<NoRoom, 'cause' | 'isCrowded' | 'waitedMs'>): void {
    const attention = this.#work.attention?.() ?? (this.#work.isRequest ? 'waits' : 'may close');
    const queueMs = this.limits.lastConnectMs ?? this.limits.connectMs;
    this.#advance({ kind: 'begun', noRoom: { ...soFar, attention, queueMs } });
  }

  /** Stays in the queue for `ms` more, unless a place comes free. */
  #awaitRoom(noRoom: NoRoom, ms: number): void {
    const { balancer, clock } = this.#context;
    const leave =
      this.#queued?.leave ??
      balancer.queues.add(this.#terms.queueName, () => {
        if (this.#terms.takePlace() !== undefined) return false;
        this.#leaveQueue();
        this.#advance({ kind: 'begun' });
        return true;
      });
    const timer = clock.after(ms, () => this.#withoutRoom({ ...noRoom, waitedMs: noRoom.waitedMs + ms }));
    this.#queued = { leave, timer };
  }

  #leaveQueue(): void {
    this.#queued?.leave();
    this.#queued?.timer.cancel();
    this.#queued = undefined;
  }

  /** `subject` is the leg that the event is about. */
  #advance(event: Event, subject?: Leg): void {
    const step = nextStep(event, this.#work, this.#journey);
    if (step.kind === 'give up') this.#giveUp(step.failure);
    else if (step.kind === 'end') this.lost(subject!, step.loss, step.cause);
    else if (step.kind !== 'wait') {
      const leg = this.#choose(step, subject);
      if (leg === undefined) this.#advance({ kind: 'no candidate', cause: event.kind === 'lost' ? event.cause : '' });
      else if (!this.#open(leg)) this.#advance(event, subject);
      else if (event.kind === 'slow' || event.kind === 'late') this.#overtaken(subject!, step);
    } else if (step.for === 'container') void this.#awaitContainer();
    else if (step.for === 'room') this.#awaitRoom(step.noRoom, step.ms);
  }

  /** Another leg has been opened, because this one took too long. */
  #overtaken(leg: Leg, { kind, replaces }: Opening): void {
    if (kind !== 'hedge') this.#candidates.passedOver(leg);
    if (replaces === undefined) leg.attempt?.doubted({ waitedMs: leg.silentMs, isFirst: true });
    else this.lost(leg, 'timeout', replaces);
  }

  #choose(step: Opening, lost: Leg | undefined): Leg | undefined {
    const candidate = this.#candidates.next(step, lost);
    if (candidate === undefined) return undefined;
    const leg = newLeg(this, candidate);
    leg.attempt?.countAsRequest(this.#work.isRequest);
    this.#journey.opened(leg, step);
    // A hedge whose first leg has ended is the client's only way.
    if (step.kind === 'hedge') leg.attempt?.yieldsBy(() => leg === this.legs[1] && leg.lost('stale', 'no room'));
    return leg;
  }

  /** Returns false if an intention denies the leg. That is no evidence against the instance, and another one may be open. */
  #open(leg: Leg): boolean {
    const verdict = this.#verdictOn(leg, { mayTry: this.#journey.mayTry, mayWait: true });
    if (verdict.kind === 'deny') this.#end(leg);
    else if (verdict.kind !== 'wait') this.#work.open(leg);
    else {
      void verdict.address.then((address) => {
        if (address === undefined) leg.lost('broken', `${leg.host} has no address`);
        else leg.resolved(address);
        if (this.legs.includes(leg) && !this.#open(leg)) this.#goOnWithout(leg, 'denied', '');
      });
    }
    return verdict.kind !== 'deny';
  }

  #verdictOn(leg: Leg, { mayTry = false, mayWait = false }): Verdict {
    const [{ sender }, { attempt, isStandIn }] = [this.#plan, leg];
    const question = { sender, place: leg, instance: attempt?.instance, isStandIn, mayTry, mayWait };
    const verdict = this.#context.gate?.judge(question) ?? allowed;
    leg.setTrial(verdict.kind === 'try');
    if (verdict.kind === 'deny') this.#journey.denied(verdict);
    return verdict;
  }

  async #awaitContainer(): Promise<void> {
    const [{ clock, gate }, { sender }] = [this.#context, this.#plan];
    const isMet = (): boolean => !gate!.isUnknown(sender);
    const isReported = await waitUntil(clock, { isMet, changes: gate!.onChange, timeoutMs: newcomerMs });
    if (this.#journey.isOver) return;
    if (!isReported) return this.abort({ kind: 'denied', cause: this.#journey.denial!.cause });
    this.#journey.startOver();
    this.#candidates = new Candidates(this.#context, this.#plan, this.target);
    this.#begin();
  }

  /** Ends the work if an intention denies it now. */
  askGate(): void {
    for (const leg of this.legs) {
      const verdict = this.legs.includes(leg) ? this.#verdictOn(leg, { mayTry: leg.isOnTrial }) : allowed;
      if (verdict.kind === 'deny') this.abort({ kind: 'denied', cause: verdict.cause });
    }
  }

  lasted(ms: number): void {
    if (this.#terms.lasted(ms)) this.askGate();
    this.#work.lasted?.();
  }

  get hasRoom(): boolean {
    return this.#terms.hasRoom;
  }

  overdue(event: TimedEvent, leg: Leg): void {
    this.#advance(event, leg);
  }

  lost(leg: Leg, given: Loss, cause: string): boolean {
    if (!this.legs.includes(leg)) return false;
    // A guard drops the SYN of a stranger, so any other loss on trial is the fault of the instance.
    const isDropped = leg.isOnTrial && !leg.isConnected && given === 'timeout';
    if (isDropped) this.#journey.trialDropped();
    const loss = isDropped && this.#verdictOn(leg, {}).kind === 'deny' ? 'denied' : given;
    leg.blame(loss, cause);
    this.#end(leg);
    this.#goOnWithout(leg, loss, cause);
    return true;
  }

  #goOnWithout(leg: Leg, loss: Loss, cause: string): void {
    const wasDelivered = this.#journey.lost(leg, loss, cause);
    this.#advance({ kind: 'lost', loss, wasDelivered, wasHeard: leg.isHeard, cause }, leg);
  }

  /** Ends a hedge that has an error. Errors are fast, and would fail requests that the first instance serves. */
  discards(leg: Leg, httpStatus: number): boolean {
    if (httpStatus < 400 || leg !== this.legs[1]) return false;
    const first = this.legs[0]!;
    // A 4xx is the answer of every instance, unless they differ. A frozen one gives no better answer either.
    const mayDoBetter = this.#terms.mayAnswersDiffer && this.limits.hedgeMs > 0 && !first.attempt?.frozenMs;
    if (httpStatus < 500 && !mayDoBetter) return false;
    first.hedgeFailed();
    if (httpStatus >= 500) leg.judged(`status ${httpStatus}`);
    return this.lost(leg, 'stale', `status ${httpStatus}`);
  }

  answered(leg: Leg): void {
    if (leg !== this.legs[0] || this.legs.length > 1) {
      this.#abandon(this.legs.filter((other) => other !== leg));
      if (leg !== this.legs[0]) this.legs[0]?.attempt?.unserved();
    }
    this.#journey.answered(leg);
    leg.attempt?.opened();
    for (const other of this.legs) if (other !== leg) this.#end(other);
  }

  /** The work is over. `problem`: why, if that is not normal. */
  finish(problem?: string): void {
    const journey = this.#journey;
    if (journey.isOver) return;
    journey.finished();
    this.#deadlines.stop();
    this.#leave?.();
    this.#leaveQueue();
    const { queues } = this.#context.balancer;
    if (!queues.isEmpty) queues.vacated(this.#terms.queueName);
    this.#abandon(this.legs);
    for (const leg of this.legs) {
      if (leg.silentMs > 0 && (this.#isDue || this.#work.isOwed?.(leg))) leg.attempt?.unserved();
      this.#end(leg);
    }
    this.#work.ended(journey.latest?.attempt?.instance.service ?? '');
    if (!journey.isSaved) this.#context.accessLog?.write(journey.line(this.#work.record(), problem));
  }

  abort(failure: Failure): void {
    const { kind, cause, absence = 'unreachable' } = failure;
    for (const leg of this.legs) this.#end(leg);
    this.#work.abort(failure);
    this.finish(kind === 'no instance' ? `no instance: ${absence}${cause && `: ${cause}`}` : cause);
  }

  #giveUp(failure: Failure): void {
    const { target, onRefusals } = this.#plan;
    if (failure.kind !== 'no instance' || !('service' in target)) this.abort(failure);
    else {
      onRefusals?.(this.#journey.refusers);
      this.abort({ ...failure, absence: this.#context.balancer.absence(target) });
    }
  }

  /** A request waits for its response to begin. */
  get #isDue(): boolean {
    return !this.isAnswered && this.#work.isRequest && !this.#work.isClientsTurn;
  }

  #abandon(legs: readonly Leg[]): void {
    if (!this.#isDue) return;
    for (const leg of legs) if (leg.isConnected) leg.attempt?.abandoned(leg.silentMs);
  }

  #end(leg: Leg): void {
    this.#journey.ended(leg);
    leg.close();
  }
}
