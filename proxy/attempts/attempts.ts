// The one loop that takes a client's request or connection to an instance, for every protocol. Each
// event goes to next-step.ts, and `#advance` carries out the step. A protocol (work.ts) only opens attempts
// and says what may be repeated. deadlines.ts keeps the time limits, and history.ts what has happened.

import type { Timer } from '../../common/runtime/clock.ts';
import { waitUntil } from '../../common/runtime/wait.ts';
import type { Verdict } from '../../network/intentions/gate.ts';
import { type Attempt, type AttemptOwner, type Loss, newAttempt } from './attempt.ts';
import { Candidates } from './candidates.ts';
import { Deadlines, type TimedLoop } from './deadlines.ts';
import { History, type SavedWork } from './history.ts';
import type { Limits } from './limits.ts';
import { type Event, type NoRoom, nextStep, type Opening, type TimedEvent } from './next-step.ts';
import { Terms } from './terms.ts';
import type { AttemptsContext, Failure, Plan, Target, Work } from './work.ts';

/** How long the program of a container may be ahead of its engine's report. */
const newcomerMs = 3_000;
const allowed: Verdict = { kind: 'allow' };

export class Attempts implements AttemptOwner, TimedLoop {
  readonly #context: AttemptsContext;
  readonly #work: Work;
  readonly #plan: Plan;
  readonly #history: Readonly<History>;
  readonly #terms: Terms;
  readonly #deadlines: Deadlines;
  #candidates: Candidates;
  /** They give back what `#enter` has taken. */
  #releaseSockets: (() => void) | undefined;
  #leaveGate: (() => void) | undefined;
  /** Set while the work waits for a place. */
  #queued: { readonly leave: () => void; readonly timer: Timer } | undefined;

  constructor(context: AttemptsContext, work: Work, plan: Plan) {
    this.#context = context;
    this.#work = work;
    this.#plan = plan;
    this.#history = new History(context.clock, plan);
    this.#terms = new Terms(context.balancer, plan);
    this.#deadlines = new Deadlines(context, work, this);
    this.#candidates = new Candidates(context, plan);
  }

  get active(): readonly Attempt[] {
    return this.#history.active;
  }

  get target(): Target {
    return this.#candidates.target;
  }

  get limits(): Limits {
    return this.#terms.limits;
  }

  get isAnswered(): boolean {
    return this.#history.isAnswered;
  }

  start(): void {
    this.#enter(false);
  }

  /** Instead of `start`: continues the work of an earlier process, on the attempt that is returned. */
  resume(saved: SavedWork, { isHeard = false } = {}): Attempt {
    const assignment = saved.instance && this.#context.balancer.adopt(saved.instance, saved.place.host);
    assignment?.countAsRequest(this.#work.isRequest);
    const attempt = newAttempt(this, { ...saved, assignment });
    attempt.resume(saved, isHeard);
    this.#history.resume(saved, attempt);
    // The protocol must have the attempt before that can end.
    queueMicrotask(() => this.askGate());
    this.#enter(true);
    return attempt;
  }

  /** The work on this attempt. The caller ends it in this process. */
  save(attempt?: Attempt): SavedWork {
    return { ...this.#history.save(this.#work.record(), attempt), target: this.target };
  }

  /** Takes the sockets of the work, and waits until the resolver has an answer. `isOpen`: the work has its attempt. */
  #enter(isOpen: boolean): void {
    const release = this.#context.shares?.take(this.#plan, isOpen);
    if (typeof release === 'string') {
      this.abort({ kind: 'full', cause: release });
      return;
    }
    this.#releaseSockets = release;
    this.#leaveGate = this.#context.gate?.onChange(() => this.askGate());
    const pending = this.#terms.ask();
    if (pending === undefined) this.#resolved(isOpen);
    else void pending.then(() => this.#resolved(isOpen));
  }

  /** The timeouts run from now on. */
  #resolved(isOpen: boolean): void {
    if (this.#history.isOver) return;
    this.#terms.begin();
    this.#deadlines.start();
    if (isOpen) return;
    this.#candidates.target = this.#terms.target;
    this.#begin();
  }

  #begin(): void {
    if (this.#history.isOver) return;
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

  /** `subject` is the attempt that the event is about. */
  #advance(event: Event, subject?: Attempt): void {
    const step = nextStep(event, this.#work, this.#history);
    if (step.kind === 'give up') this.#giveUp(step.failure);
    else if (step.kind === 'end') this.lost(subject!, step.loss, step.cause);
    else if (step.kind !== 'wait') {
      const attempt = this.#choose(step, subject);
      if (attempt === undefined)
        this.#advance({ kind: 'no candidate', cause: event.kind === 'lost' ? event.cause : '' });
      else if (!this.#open(attempt)) this.#advance(event, subject);
      else if (event.kind === 'slow' || event.kind === 'late') this.#overtaken(subject!, step);
    } else if (step.for === 'container') void this.#awaitContainer();
    else if (step.for === 'room') this.#awaitRoom(step.noRoom, step.ms);
  }

  /** Another attempt has been opened, because this one took too long. */
  #overtaken(attempt: Attempt, { kind, replaces }: Opening): void {
    if (kind !== 'hedge') this.#candidates.passedOver(attempt);
    if (replaces === undefined) attempt.assignment?.doubted({ waitedMs: attempt.silentMs, isFirst: true });
    else this.lost(attempt, 'timeout', replaces);
  }

  #choose(step: Opening, lost: Attempt | undefined): Attempt | undefined {
    const candidate = this.#candidates.next(step, lost);
    if (candidate === undefined) return undefined;
    const attempt = newAttempt(this, candidate);
    attempt.assignment?.countAsRequest(this.#work.isRequest);
    this.#history.opened(attempt, step);
    // A hedge whose first attempt has ended is the client's only way.
    if (step.kind === 'hedge')
      attempt.assignment?.yieldsBy(() => attempt === this.active[1] && attempt.lost('stale', 'no room'));
    return attempt;
  }

  /** Returns false if an intention denies the attempt. That is no evidence against the instance, and another one may be open. */
  #open(attempt: Attempt): boolean {
    const verdict = this.#verdictOn(attempt, { mayTry: this.#history.mayTry, mayWait: true });
    if (verdict.kind === 'deny') this.#end(attempt);
    else if (verdict.kind !== 'wait') this.#work.open(attempt);
    else {
      void verdict.address.then((address) => {
        if (address === undefined) attempt.lost('broken', `${attempt.host} has no address`);
        else attempt.resolved(address);
        if (this.active.includes(attempt) && !this.#open(attempt)) this.#goOnWithout(attempt, 'denied', '');
      });
    }
    return verdict.kind !== 'deny';
  }

  #verdictOn(attempt: Attempt, { mayTry = false, mayWait = false }): Verdict {
    const { sender } = this.#plan;
    const { assignment, isStandIn } = attempt;
    const question = { sender, place: attempt, instance: assignment?.instance, isStandIn, mayTry, mayWait };
    const verdict = this.#context.gate?.judge(question) ?? allowed;
    attempt.setTrial(verdict.kind === 'try');
    if (verdict.kind === 'deny') this.#history.denied(verdict);
    return verdict;
  }

  async #awaitContainer(): Promise<void> {
    const [{ clock, gate }, { sender }] = [this.#context, this.#plan];
    const isMet = (): boolean => !gate!.isUnknown(sender);
    const isReported = await waitUntil(clock, { isMet, changes: gate!.onChange, timeoutMs: newcomerMs });
    if (this.#history.isOver) return;
    if (!isReported) return this.abort({ kind: 'denied', cause: this.#history.denial!.cause });
    this.#history.startOver();
    this.#candidates = new Candidates(this.#context, this.#plan, this.target);
    this.#begin();
  }

  /** Ends the work if an intention denies it now. */
  askGate(): void {
    for (const attempt of this.active) {
      const verdict = this.active.includes(attempt) ? this.#verdictOn(attempt, { mayTry: attempt.isOnTrial }) : allowed;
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

  overdue(event: TimedEvent, attempt: Attempt): void {
    this.#advance(event, attempt);
  }

  lost(attempt: Attempt, given: Loss, cause: string): boolean {
    if (!this.active.includes(attempt)) return false;
    // A guard drops the SYN of a stranger, so any other loss on trial is the fault of the instance.
    const isDropped = attempt.isOnTrial && !attempt.isConnected && given === 'timeout';
    if (isDropped) this.#history.trialDropped();
    const loss = isDropped && this.#verdictOn(attempt, {}).kind === 'deny' ? 'denied' : given;
    attempt.blame(loss, cause);
    this.#end(attempt);
    this.#goOnWithout(attempt, loss, cause);
    return true;
  }

  #goOnWithout(attempt: Attempt, loss: Loss, cause: string): void {
    const wasDelivered = this.#history.lost(attempt, loss, cause);
    this.#advance({ kind: 'lost', loss, wasDelivered, wasHeard: attempt.isHeard, cause }, attempt);
  }

  /** Ends a hedge that has an error. Errors are fast, and would fail requests that the first instance serves. */
  discards(attempt: Attempt, httpStatus: number): boolean {
    if (httpStatus < 400 || attempt !== this.active[1]) return false;
    const first = this.active[0]!;
    // A 4xx is the answer of every instance, unless they differ. A frozen one gives no better answer either.
    const mayDoBetter = this.#terms.mayAnswersDiffer && this.limits.hedgeMs > 0 && !first.assignment?.frozenMs;
    if (httpStatus < 500 && !mayDoBetter) return false;
    first.hedgeFailed();
    if (httpStatus >= 500) attempt.judged(`status ${httpStatus}`);
    return this.lost(attempt, 'stale', `status ${httpStatus}`);
  }

  answered(attempt: Attempt): void {
    if (attempt !== this.active[0] || this.active.length > 1) {
      this.#abandon(this.active.filter((other) => other !== attempt));
      if (attempt !== this.active[0]) this.active[0]?.assignment?.unserved();
    }
    this.#history.answered(attempt);
    attempt.assignment?.opened();
    for (const other of this.active) if (other !== attempt) this.#end(other);
  }

  /** The work is over. `problem`: why, if that is not normal. */
  finish(problem?: string): void {
    const history = this.#history;
    if (history.isOver) return;
    history.finished();
    this.#deadlines.stop();
    this.#releaseSockets?.();
    this.#leaveGate?.();
    this.#leaveQueue();
    const { queues } = this.#context.balancer;
    if (!queues.isEmpty) queues.vacated(this.#terms.queueName);
    this.#abandon(this.active);
    for (const attempt of this.active) {
      if (attempt.silentMs > 0 && (this.#isDue || this.#work.isOwed?.(attempt))) attempt.assignment?.unserved();
      this.#end(attempt);
    }
    this.#work.ended(history.latest?.assignment?.instance.service ?? '');
    if (!history.isSaved) this.#context.accessLog?.write(history.line(this.#work.record(), problem));
  }

  abort(failure: Failure): void {
    const { kind, cause, absence = 'unreachable' } = failure;
    for (const attempt of this.active) this.#end(attempt);
    this.#work.abort(failure);
    this.finish(kind === 'no instance' ? `no instance: ${absence}${cause && `: ${cause}`}` : cause);
  }

  #giveUp(failure: Failure): void {
    const { target, onRefusals } = this.#plan;
    if (failure.kind !== 'no instance' || !('service' in target)) this.abort(failure);
    else {
      onRefusals?.(this.#history.refusers);
      this.abort({ ...failure, absence: this.#context.balancer.absence(target) });
    }
  }

  /** A request waits for its response to begin. */
  get #isDue(): boolean {
    return !this.isAnswered && this.#work.isRequest && !this.#work.isClientsTurn;
  }

  #abandon(attempts: readonly Attempt[]): void {
    if (!this.#isDue) return;
    for (const attempt of attempts) if (attempt.isConnected) attempt.assignment?.abandoned(attempt.silentMs);
  }

  #end(attempt: Attempt): void {
    this.#history.ended(attempt);
    attempt.close();
  }
}
