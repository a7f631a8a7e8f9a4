// Slow jobs, one at a time, for clients that take turns (common/runtime/tasks/fair-queue.ts).
//
//     10.0.0.7, anna              a client
//     10.0.0.9, 10.1.0.1, root    a client of the proxy 10.0.0.9 tries many passwords
//     10.0.0.9, 10.1.0.2, bert    waits for one of them; anna waits for one job of the proxy

import { FairQueue } from '../../common/runtime/tasks/fair-queue.ts';
import { apiError } from '../../common/wire/api/errors.ts';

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
  readonly #jobs = new FairQueue<Job>();
  #isRunning = false;

  /** Rejects like `work`, and with `tooManyRequests` if the waiter has gone. */
  run<T>(waiter: Waiter, work: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const refuse = (): void => reject(apiError('tooManyRequests'));
      this.#jobs.push(waiter.path, { waiter, run: () => work().then(resolve, reject), refuse });
      if (!this.#isRunning) void this.#runAll();
    });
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
