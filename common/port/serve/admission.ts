// Admits calls by their cost (call-cost.ts). Only a window of work is in progress at a time, so the
// queues behind it stay short: the log of a member, or the connection of a proxy. The other calls
// wait here, where their callers take turns. A caller is refused only when very much of it waits.

import type { Limit } from '../../runtime/limits/limit-list.ts';
import { FairQueue } from '../../runtime/tasks/fair-queue.ts';
import type { Call, MaybePromise } from '../../wire/api/call.ts';
import { apiError } from '../../wire/api/errors.ts';

export interface AdmissionLimits {
  /** The cost of the calls in progress. A call may begin while less is used, whatever it costs. */
  readonly window: number;
  /** Beyond this cost of waiting calls, only a caller that has few of them may add one. */
  readonly waitingMax: number;
}

/** The window is about 50 ms of work, and enough for 20,000 puts a second that take 50 ms each. */
export const admissionDefaults: AdmissionLimits = { window: 4_096, waitingMax: 1_000_000 };
const fewCalls = 4;

export interface AdmissionOptions {
  readonly limits: AdmissionLimits;
  readonly pathOf: (call: Call) => readonly string[];
}

interface Waiting {
  readonly call: Call;
  readonly cost: number;
  readonly begin: () => void;
  readonly refuse: (error: Error) => void;
}

export class Admission {
  /** How many calls have had to wait since the start. */
  delayed = 0;
  readonly #options: AdmissionOptions;
  readonly #queue = new FairQueue<Waiting>();
  #used = 0;
  #waitingCost = 0;

  constructor(options: AdmissionOptions) {
    this.#options = options;
  }

  /** How many calls wait now. */
  get waiting(): number {
    return this.#queue.length;
  }

  /** The cost of the calls that wait. The holder is the client with the most calls. */
  get limit(): Limit {
    const cost = (): number => this.#waitingCost;
    return {
      name: 'queued writes',
      max: this.#options.limits.waitingMax,
      get used() {
        return cost();
      },
      largestHolder: () => this.#queue.longestOwner(),
    };
  }

  /** Does the work now or when its turn comes. Throws `tooManyRequests` at the limit. */
  run<T>(call: Call, estimate: number, work: () => MaybePromise<T>): MaybePromise<T> {
    const { limits, pathOf } = this.#options;
    const cost = Math.min(estimate, limits.window);
    if (this.#used < limits.window && this.#queue.length === 0) return this.#begin(cost, work);
    const path = pathOf(call);
    if (this.#waitingCost > limits.waitingMax && this.#queue.lengthOf(path) >= fewCalls) {
      throw apiError('tooManyRequests');
    }
    this.delayed++;
    this.#waitingCost += cost;
    return new Promise((resolve, refuse) => {
      this.#queue.push(path, { call, cost, begin: () => resolve(this.#begin(cost, work)), refuse }, cost);
    });
  }

  #begin<T>(cost: number, work: () => MaybePromise<T>): MaybePromise<T> {
    const result = work();
    if (!(result instanceof Promise)) return result;
    this.#used += cost;
    const end = (): void => {
      this.#used -= cost;
      if (this.#queue.length > 0) this.#admit();
    };
    result.then(end, end);
    return result;
  }

  #admit(): void {
    while (this.#used < this.#options.limits.window && this.#queue.length > 0) {
      const { begin, call, cost, refuse } = this.#queue.shift()!;
      this.#waitingCost -= cost;
      try {
        if (call.cancelled) refuse(apiError('requestCancelled'));
        else begin();
      } catch (error) {
        refuse(error as Error);
      }
    }
  }
}
