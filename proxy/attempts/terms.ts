// What the registry says about one request or connection for as long as it lasts: its rules, the
// limits that follow from them, and whether its service has room. It also counts the work as a use.

import { noRules, type ServiceRules } from '../../registry/records/routing/service-rules.ts';
import { balanceHeader } from '../../registry/records/routing/traffic-settings.ts';
import type { UseMark } from '../../registry/usage/use-mark.ts';
import type { Balancer, Destination } from '../balance/balancer.ts';
import { type Limits, underRules } from './limits.ts';
import type { Plan, Target } from './work.ts';

/** A host stops following a service that nobody asks for, and drains of it would not know of this proxy. */
const askAgainMs = 3_600_000;

export class Terms {
  /** The limits of the plan under the rules. */
  limits: Limits;
  readonly #balancer: Balancer;
  readonly #plan: Plan;
  /** Undefined for a host that is no instance. */
  readonly #service: Destination | undefined;
  #rules: ServiceRules = noRules;
  #use: UseMark | undefined;
  #unaskedMs = 0;

  constructor(balancer: Balancer, plan: Plan) {
    this.#balancer = balancer;
    this.#plan = plan;
    this.#service = 'service' in plan.target ? plan.target : undefined;
    this.limits = plan.limits;
  }

  /** Resolves when the resolver has an answer. Undefined if it has one now. */
  ask(): Promise<unknown> | undefined {
    this.#unaskedMs = 0;
    return this.#service && this.#balancer.pending(this.#service);
  }

  /** Call this when the resolver has an answer. */
  begin(): void {
    if (!this.#plan.isProbe) this.#use = this.#service && this.#balancer.useOf(this.#service);
    this.lasted(0);
  }

  /** A connection that stays open is a use that lasts. Returns whether it has asked for its service again. */
  lasted(ms: number): boolean {
    this.#use?.set(this.#plan.address);
    if (this.#service !== undefined) this.#rules = this.#balancer.rulesOf(this.#service);
    this.limits = underRules(this.#plan.limits, this.#rules);
    this.#unaskedMs += ms;
    if (this.#unaskedMs < askAgainMs) return false;
    void this.ask();
    return true;
  }

  /** The target of the plan, with the tag that the client's header names. */
  get target(): Target {
    const tagged = this.#rules.tagHeader === undefined ? undefined : this.#service;
    return tagged === undefined ? this.#plan.target : this.#balancer.forClient(tagged, this.#plan);
  }

  /** Whether the instances may run different versions, or keep the state of their clients. */
  get mayAnswersDiffer(): boolean {
    const { balance, split = [] } = this.#rules;
    return split.length > 0 || balance === 'source' || balanceHeader(balance) !== undefined;
  }

  /** Whether the rule `max-connections` allows one more attempt. A route with a limit of its own applies that instead. */
  get hasRoom(): boolean {
    const max = this.#plan.limits.fixed?.maxConnections === undefined ? this.#rules.maxConnections : undefined;
    return max === undefined || this.#balancer.openAt(this.#service!, max) < max;
  }

  /** Names the limit that `takePlace` applies. Clients with the same name wait in one queue. */
  get queueName(): string {
    const isRuled = this.#plan.limits.fixed?.maxConnections === undefined && this.#rules.maxConnections !== undefined;
    return isRuled ? `service ${this.#balancer.labelOf(this.#service!)}` : `route ${this.#plan.route}`;
  }

  /** Finds a place for the first attempt, or returns why there is none. A client comes before the hedge of another. */
  takePlace(): string | undefined {
    const cause = this.#plan.takePlace?.();
    if (cause !== undefined) return cause;
    while (!this.hasRoom) {
      if (this.#balancer.dropHedge(this.#service!)) continue;
      return `the service has reached its rule max-connections=${this.#rules.maxConnections} at this proxy`;
    }
    return undefined;
  }
}
