// The instances that one request or connection may still try. It remembers which ones the work has
// had, and asks the balancer for the next. next-step.ts decides where to look.

import type { Assignment } from '../balance/assignment.ts';
import type { InstanceLoad } from '../balance/instance-load.ts';
import { priorityValueMax } from '../balance/rotation.ts';
import { none, withItem } from '../sockets/short-lists.ts';
import type { Attempt, Candidate } from './attempt.ts';
import type { Among, Opening } from './next-step.ts';
import type { AttemptsContext, Plan, Target } from './work.ts';

export class Candidates {
  /** The target of the plan, with the tag that the client's header names. */
  target: Target;
  readonly #context: AttemptsContext;
  readonly #plan: Plan;
  /** A host that is no instance has no load. */
  #tried: readonly (InstanceLoad | undefined)[] = none;
  /** The instances that were passed over while they might still have connected. Undefined after their second chance. */
  #slow: readonly (InstanceLoad | undefined)[] | undefined = none;
  #hasReturned = false;

  constructor(context: AttemptsContext, plan: Plan, target: Target = plan.target) {
    this.#context = context;
    this.#plan = plan;
    this.target = target;
  }

  passedOver({ assignment }: Attempt): void {
    this.#slow &&= withItem(this.#slow, assignment?.load);
  }

  /** `lost` is the attempt whose end has led to the step. */
  next({ among, isCharged }: Opening, lost: Attempt | undefined): Candidate | undefined {
    for (const each of among) {
      const found = this.#among(each, isCharged, lost?.assignment);
      if (found !== undefined) return found;
    }
    return undefined;
  }

  #among(among: Among, isCharged: boolean, lost: Assignment | undefined): Candidate | undefined {
    if (among === 'untried') return this.#pick(isCharged);
    if (among === 'sound') return this.#pick(isCharged, priorityValueMax);
    if (among === 'equal') return this.#pick(isCharged, lost?.instance.priority);
    const again = (among === 'slow' ? this.#slow : this.#hasReturned ? [] : [lost?.load]) ?? [];
    if (again.length === 0) return undefined;
    if (among === 'slow') this.#slow = undefined;
    else this.#hasReturned = true;
    this.#tried = this.#tried.filter((load) => !again.includes(load));
    return this.#pick(isCharged);
  }

  #pick(isCharged: boolean, priorityMax?: number): Candidate | undefined {
    const { balancer } = this.#context;
    const { target } = this;
    const client = this.#plan;
    const tried = this.#tried;
    if (!('service' in target)) {
      this.#tried = withItem(tried, undefined);
      return tried.length === 0 ? { place: target } : undefined;
    }
    const wish = { tried, preferred: client.preferred, priorityMax, client, staysHome: this.#staysHome };
    const assignment = balancer.pick(target, wish, isCharged);
    if (assignment !== undefined) {
      this.#tried = withItem(tried, assignment.load);
      const isStandIn = assignment.instance.datacenter !== undefined && balancer.isAnsweredAtHome(target);
      return { place: assignment, assignment, isStandIn };
    }
    if (priorityMax !== undefined || target === client.target) return undefined;
    // No instance is left of the tag that the header names, so the work is balanced as usual.
    this.target = client.target;
    return this.#pick(isCharged);
  }

  readonly #staysHome = (label: string): boolean =>
    this.#context.gate?.refusalOfStandIn(this.#plan.sender, label) !== undefined;
}
