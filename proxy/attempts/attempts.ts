// The one loop that takes a client's request or connection to an instance, for every protocol. It
// chooses instances, and decides about retries. A protocol (work.ts) only opens legs and says what may
// be repeated. deadlines.ts keeps the time limits, and journey.ts the record of the work. admission.ts applies intentions.
//
// An instance that has certainly not processed the work costs nothing: the next one is tried.
// Otherwise the work is delivered twice at most, and only within the retry budget of its service.

import { noRules } from '../../registry/model/service-rules.ts';
import { balanceHeader } from '../../registry/model/traffic-settings.ts';
import type { UseMark } from '../../registry/usage/use-mark.ts';
import type { InstanceLoad } from '../balance/instance-load.ts';
import { Admission } from './admission.ts';
import { Deadlines, type TimedLoop } from './deadlines.ts';
import { Journey, type SavedWork } from './journey.ts';
import { Leg, type LegOwner, type Loss } from './leg.ts';
import { type Limits, underRules } from './limits.ts';
import type { AttemptsContext, Failure, Plan, Target, Work } from './work.ts';

const deliveriesMax = 2;
/** Limits the work for one client while most instances of a large service are down. */
const legsMax = 32;
/** Any instance that is not avoided. */
const anyPriority = 0xffff;
/** A host stops following a service that nobody asks for, and drains of it would not know of this proxy. */
const askAgainMs = 3_600_000;
/** A client may connect again before its instance has closed the last connection. */
const roomPausesMs = [10, 20, 70, 150, 250] as const;

export class Attempts implements LegOwner, TimedLoop {
  /** Those that are open: one, or two while the work is hedged. */
  legs: readonly Leg[] = [];
  /** That of the plan, with the tag that the client's header names. */
  target: Target;
  /** Those of the plan under `#rules`. */
  limits: Limits;
  /** Those of the service, at the start or at the latest tick. */
  #rules = noRules;
  readonly #context: AttemptsContext;
  readonly #work: Work;
  readonly #plan: Plan;
  readonly #journey: Journey;
  readonly #deadlines: Deadlines;
  readonly #admission: Admission | undefined;
  #unaskedMs = 0;
  #tried: InstanceLoad[] = [];
  /** Those that were passed over while they might still have connected. Undefined after their second chance. */
  #slow: InstanceLoad[] | undefined = [];
  /** Legs that have ended and may have been processed. */
  #deliveries = 0;
  /** The budget has been charged for the second delivery. */
  #isPaid = false;
  #hasReturned = false;
  /** How the latest delivery failed. */
  #failure: Failure | undefined;
  #use: UseMark | undefined;
  #release: (() => void) | undefined;
  #leaveGate: (() => void) | undefined;
  #isOver = false;

  constructor(context: AttemptsContext, work: Work, plan: Plan) {
    this.#context = context;
    this.#work = work;
    this.#plan = plan;
    this.target = plan.target;
    this.limits = plan.limits;
    this.#journey = new Journey(context.clock, plan);
    this.#deadlines = new Deadlines(context, work, this);
    this.#admission = context.gate && new Admission(context.gate, plan.sender);
  }

  get isAnswered(): boolean {
    return this.#journey.isAnswered;
  }

  start(): void {
    if (!this.#takeSockets(false)) return;
    this.#whenKnown(() => {
      if (this.#rules.tagHeader !== undefined && 'service' in this.target) {
        this.target = this.#context.balancer.forClient(this.target, this.#plan);
      }
      this.#openFirst(this.#work.isRequest ? roomPausesMs.length : 0);
    });
  }

  #openFirst(pauses: number): void {
    if (this.#isOver) return;
    const cause = this.#whyFull();
    if (cause === undefined) {
      if (!this.#openNext()) this.#giveUp('');
    } else if (pauses === roomPausesMs.length) this.abort({ kind: 'full', cause });
    else this.#context.clock.after(roomPausesMs[pauses]!, () => this.#openFirst(pauses + 1));
  }

  /** Instead of `start`: continues the work of an earlier process, on the leg that is returned. */
  resume(saved: SavedWork): Leg {
    const attempt = saved.instance && this.#context.balancer.adopt(saved.instance, saved.place.host);
    attempt?.countAsRequest(this.#work.isRequest);
    const leg = new Leg(this, saved.place, attempt);
    this.#admission?.begin(leg);
    this.#journey.resume(saved, leg);
    this.legs = [leg];
    this.#takeSockets(true);
    // The protocol must have the leg before that can end.
    queueMicrotask(() => this.askGate());
    this.#whenKnown(() => {});
    return leg;
  }

  /** The work on this leg. The caller ends it in this process. */
  save(leg?: Leg): SavedWork {
    return { ...this.#journey.save(this.#work.record(), leg), target: this.target };
  }

  /** Returns false if the work has been refused. */
  #takeSockets(isOpen: boolean): boolean {
    this.#leaveGate = this.#context.gate?.onChange(() => this.askGate());
    const taken = this.#context.shares?.take(this.#plan, isOpen);
    if (typeof taken === 'string') this.abort({ kind: 'full', cause: taken });
    else this.#release = taken;
    return typeof taken !== 'string';
  }

  /** Undefined if the rules allow one more leg. A route with a limit of its own has applied that instead. */
  #whyFull(): string | undefined {
    const { limits, target } = this.#plan;
    const max = this.#rules.maxConnections;
    if (max === undefined || limits.fixed?.maxConnections !== undefined) return undefined;
    if (!('service' in target) || this.#context.balancer.openAt(target, max) < max) return undefined;
    return `the service has reached its rule max-connections=${max} at this proxy`;
  }

  /** Waits until the resolver has an answer. Then the work counts as a use, and its time limits run. */
  #whenKnown(next: () => void): void {
    const { target } = this.#plan;
    const begin = (): void => {
      if (this.#isOver) return;
      this.#use = 'service' in target && !this.#plan.isProbe ? this.#context.balancer.useOf(target) : undefined;
      this.#use?.set(this.#plan.address);
      this.#readRules();
      this.#deadlines.start();
      next();
    };
    const pending = this.#ask();
    if (pending === undefined) begin();
    else void pending.then(begin);
  }

  #readRules(): void {
    const { limits, target } = this.#plan;
    if ('service' in target) this.#rules = this.#context.balancer.rulesOf(target);
    this.limits = underRules(limits, this.#rules);
  }

  #ask(): Promise<unknown> | undefined {
    const { target } = this.#plan;
    this.#unaskedMs = 0;
    return 'service' in target ? this.#context.balancer.pending(target) : undefined;
  }

  /** A connection that stays open is a use that lasts. */
  lasted(ms: number): void {
    this.#use?.set(this.#plan.address);
    this.#readRules();
    this.#unaskedMs += ms;
    if (this.#unaskedMs < askAgainMs) return;
    void this.#ask();
    this.askGate();
  }

  /** Ends the work if an intention denies it now. */
  askGate(): void {
    for (const leg of this.legs) {
      if (this.legs.includes(leg) && this.#admission?.denies(leg)) this.abort(this.#admission.denial!);
    }
  }

  openAnother(): boolean {
    return this.#whyFull() === undefined && this.#openNext(anyPriority);
  }

  passOver(leg: Leg, cause: string): void {
    const isAlone = this.legs.length === 1;
    if (isAlone && (this.#work.repeat === 'never' || !this.#openNext(undefined, leg))) return;
    if (isAlone && leg.attempt !== undefined) this.#slow?.push(leg.attempt.load);
    this.lost(leg, 'timeout', cause);
  }

  /** Ends a hedge that has an error. Errors are fast, and would fail requests that the first instance serves. */
  discards(leg: Leg, httpStatus: number): boolean {
    if (httpStatus < 400 || leg !== this.legs[1]) return false;
    const first = this.legs[0]!;
    if (httpStatus < 500 && !this.#mayAnswerBetter(first)) return false;
    first.hasFailedHedge = true;
    if (httpStatus >= 500) leg.judged(`status ${httpStatus}`);
    this.lost(leg, 'stale', `status ${httpStatus}`);
    return true;
  }

  /** A 4xx is the answer of every instance, unless they run different versions or keep the state of their clients. */
  #mayAnswerBetter({ attempt }: Leg): boolean {
    const { balance, split = [] } = this.#rules;
    const mayDiffer = split.length > 0 || balance === 'source' || balanceHeader(balance) !== undefined;
    return mayDiffer && this.limits.hedgeMs > 0 && !attempt?.load.frozenForMs(this.#context.clock.monotonicMs());
  }

  answered(leg: Leg): void {
    if (this.legs.length > 1) this.#abandon(this.legs.filter((other) => other !== leg));
    if (leg !== this.legs[0]) this.legs[0]?.attempt?.unserved();
    this.#journey.answered(leg);
    leg.attempt?.opened();
    for (const other of this.legs) if (other !== leg) this.#end(other);
  }

  lost(leg: Leg, loss: Loss, cause: string): void {
    if (!this.legs.includes(leg)) return;
    if (this.#admission?.explains(leg, loss)) {
      this.#end(leg);
      if (this.legs.length === 0 && !this.#openNext()) this.#giveUp('');
      return;
    }
    if (!leg.isConnected) leg.attempt?.failed('unreachable', cause);
    else if (loss === 'broken' || loss === 'timeout') leg.attempt?.failed(loss, cause);
    this.#end(leg);
    const isDelivered = leg.isConnected && loss !== 'declined';
    if (isDelivered) {
      this.#deliveries++;
      this.#failure = { kind: loss === 'timeout' ? 'timeout' : 'broken', cause };
    }
    if (this.legs.length > 0) return;
    const { repeat } = this.#work;
    // After a timeout, the instance may still carry out a write, and overwrite a later one.
    const mayRepeat = repeat === 'safe' || (repeat === 'idempotent' && loss !== 'timeout' && !leg.isHeard);
    const mayGoOn = !this.isAnswered && (isDelivered ? mayRepeat : repeat !== 'never');
    const isBlameless = loss === 'stale' || loss === 'declined';
    const open = (): boolean => (isBlameless ? this.#openEqual(leg) : this.#openNext()) || this.#openSlow();
    if (!mayGoOn || !open()) this.#giveUp(cause);
  }

  /** The work is over. `problem`: why, if that is not normal. */
  finish(problem?: string): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#deadlines.stop();
    this.#release?.();
    this.#leaveGate?.();
    this.#abandon(this.legs);
    for (const leg of this.legs) {
      if (leg.silentMs > 0 && (this.#isDue || this.#work.isOwed?.(leg))) leg.attempt?.unserved();
      this.#end(leg);
    }
    this.#work.ended(this.#journey.latest?.attempt?.instance.service ?? '');
    if (!this.#journey.isSaved) this.#context.accessLog?.write(this.#journey.line(this.#work.record(), problem));
  }

  /** Returns false if there is no instance that may get the work. `replaced` has delivered nothing, and will end. */
  #openNext(priorityMax?: number, replaced?: Leg): boolean {
    const { target } = this;
    const client = this.#plan;
    const deliveries = this.#deliveries + this.legs.length - Number(replaced !== undefined);
    if (deliveries >= deliveriesMax || this.#journey.legCount >= legsMax) return false;
    let leg: Leg;
    if ('service' in target) {
      const staysHome = (label: string): boolean => this.#admission?.deniesStandIn(label) === true;
      const wish = { tried: this.#tried, preferred: client.preferred, priorityMax, client, staysHome };
      const attempt = this.#context.balancer.pick(target, wish, deliveries > 0 && !this.#isPaid);
      if (attempt === undefined) return priorityMax === undefined && this.#openPlain(replaced);
      this.#isPaid = deliveries > 0;
      this.#tried.push(attempt.load);
      attempt.countAsRequest(this.#work.isRequest);
      leg = new Leg(this, attempt, attempt);
      leg.isStandIn = attempt.instance.datacenter !== undefined && this.#context.balancer.isAnsweredAtHome(target);
    } else if (this.#journey.legCount === Number(this.#hasReturned)) leg = new Leg(this, target, undefined);
    else return false;
    this.#journey.opened(leg);
    this.legs = [...this.legs, leg];
    const resolving = this.#context.gate?.addressFor(leg);
    if (resolving === undefined) return this.#openAdmitted(leg) || this.#openNext(priorityMax, replaced);
    void resolving.then((address) => {
      if (address === undefined) return this.lost(leg, 'broken', `${leg.host} has no address`);
      leg.host = address;
      if (this.legs.includes(leg) && !this.#openAdmitted(leg) && this.legs.length === 0 && !this.#openNext())
        this.#giveUp('');
    });
    return true;
  }

  /** A refusal is no evidence against the instance, and another one may be at a port that is open. */
  #openAdmitted(leg: Leg): boolean {
    this.#admission?.begin(leg);
    const isDenied = this.#admission?.denies(leg);
    if (isDenied) this.#end(leg);
    else this.#work.open(leg);
    return !isDenied;
  }

  /** No instance is left of the tag that the header names, so the work is balanced as usual. */
  #openPlain(replaced: Leg | undefined): boolean {
    if (this.target === this.#plan.target) return false;
    this.target = this.#plan.target;
    return this.#openNext(undefined, replaced);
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

  /** All others have failed, so those that were only slow are the last candidates. */
  #openSlow(): boolean {
    const slow = this.#slow;
    if (slow === undefined || slow.length === 0) return false;
    this.#slow = undefined;
    this.#tried = this.#tried.filter((load) => !slow.includes(load));
    return this.#openNext();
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
    this.legs = this.legs.filter((other) => other !== leg);
    leg.cancel?.();
    leg.attempt?.closed();
  }

  #giveUp(cause: string): void {
    const { target } = this.#plan;
    const absence = 'service' in target ? this.#context.balancer.absence(target) : undefined;
    const failure = this.#failure ?? this.#admission?.denial ?? { kind: 'no instance', cause, absence };
    const report = this.#admission?.reconsider(failure, this.#context.clock);
    if (report === undefined) this.abort(failure);
    else void report.then((isKnown) => this.#startOver(isKnown, failure));
  }

  #startOver(isKnown: boolean, denial: Failure): void {
    if (this.#isOver) return;
    [this.#tried, this.#journey.legCount] = [[], 0];
    if (isKnown && this.#work.repeat !== 'never') this.#openFirst(0);
    else this.abort(denial);
  }

  abort(failure: Failure): void {
    const { kind, cause, absence = 'unreachable' } = failure;
    for (const leg of this.legs) this.#end(leg);
    this.#work.abort(failure);
    this.finish(kind === 'no instance' ? `no instance: ${absence}${cause && `: ${cause}`}` : cause);
  }
}
