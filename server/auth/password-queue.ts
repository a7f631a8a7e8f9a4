// Slow jobs, one at a time, for clients that take turns (common/runtime/fair-queue.ts).
//
//     10.0.0.7, anna              a client
//     10.0.0.9, 10.1.0.1, root    a client of the proxy 10.0.0.9 tries many passwords
//     10.0.0.9, 10.1.0.2, bert    waits for one of them; anna waits for one job of the proxy
//
// At a limit, the branch with the most waiting jobs loses its newest one. So a client that fills
// the queue is refused itself, and the others are not.

import { FairQueue } from '../../common/runtime/fair-queue.ts';
import { apiError } from '../../common/wire/api/errors.ts';

export interface PasswordQueueLimits {
  /** Waiting jobs of all clients, and of each. */
  readonly jobsMax: number;
  readonly jobsOfClientMax: number;
}

/** The caller for whom a job is done. */
export interface Waiter {
  /** The client, after the proxies that its call came through, and the user that it names. */
  readonly path: readonly [string, ...string[], string];
  /** Its job is not done any more once it has gone. */
  readonly cancelled: boolean;
}

interface Job {
  readonly waiter: Waiter;
  run(): Promise<void>;
  refuse(): void;
}

export class PasswordQueue {
  readonly #limits: PasswordQueueLimits;
  readonly #jobs = new FairQueue<Job>();
  #isRunning = false;

  constructor(limits: PasswordQueueLimits) {
    this.#limits = limits;
  }

  /** Rejects like `work`, and with `tooManyRequests` at a limit. */
  run<T>(waiter: Waiter, work: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const refuse = (): void => reject(apiError('tooManyRequests'));
      this.#add({ waiter, run: () => work().then(resolve, reject), refuse });
      if (!this.#isRunning) void this.#runAll();
    });
  }

  #add(job: Job): void {
    const { path } = job.waiter;
    const client = path.slice(0, -1);
    this.#jobs.push(path, job);
    if (this.#jobs.lengthOf(client) > this.#limits.jobsOfClientMax) this.#jobs.popLongest(client).refuse();
    else if (this.#jobs.length > this.#limits.jobsMax) this.#jobs.popLongest().refuse();
  }

  async #runAll(): Promise<void> {
    this.#isRunning = true;
    while (this.#jobs.length > 0) {
      const job = this.#jobs.shift()!;
      if (job.waiter.cancelled) job.refuse();
      else await job.run();
    }
    this.#isRunning = false;
  }
}
