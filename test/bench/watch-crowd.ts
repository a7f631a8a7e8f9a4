// The watchers of a run. They are worker processes, so that the measurement is not limited by a
// single thread; this file controls them and reads their results.

import { type ChildProcess, fork } from 'node:child_process';
import { join } from 'node:path';
import type { Cleanup } from './cleanup.ts';
import type { FromWorker, ToWorker, WatchOrder } from './watch-orders.ts';

const answersWithinMs = 240_000;

export interface Received {
  /** When the last watcher had received its last event, on the machine's monotonic clock. */
  readonly atMs: number;
  /** Processor time of the busiest worker. */
  readonly cpuMs: number;
  readonly latenciesMs: number[];
}

export class WatchCrowd {
  readonly #workers: readonly WatchWorker[];

  private constructor(workers: readonly WatchWorker[]) {
    this.#workers = workers;
  }

  /** Resolves when every watch is created; each worker executes the order. */
  static async start(workers: number, order: WatchOrder, cleanup: Cleanup): Promise<WatchCrowd> {
    const crowd = new WatchCrowd(Array.from({ length: workers }, () => new WatchWorker()));
    cleanup.teardown(() => crowd.end());
    await crowd.#all((worker) => worker.ask({ kind: 'watch', order }, 'watching'));
    return crowd;
  }

  /**
   * Resolves when the workers are ready to count. The promise inside resolves when each watch has
   * received this many events.
   */
  async expect(events: number, timed: boolean): Promise<{ received: Promise<Received> }> {
    await this.#all((worker) => worker.ask({ kind: 'expect', events, timed }, 'expecting'));
    const received = this.#all((worker) => worker.next('done')).then((all) => ({
      atMs: Math.max(...all.map(({ atMs }) => atMs)),
      cpuMs: Math.max(...all.map(({ cpuMs }) => cpuMs)),
      latenciesMs: all.flatMap(({ latenciesMs }) => latenciesMs),
    }));
    // The caller awaits it after the puts, and handles the error then.
    received.catch(() => {});
    return { received };
  }

  async end(): Promise<void> {
    await Promise.all(this.#workers.map((worker) => worker.end()));
  }

  #all<T>(work: (worker: WatchWorker) => Promise<T>): Promise<T[]> {
    return Promise.all(this.#workers.map(work));
  }
}

type Answer<Kind extends FromWorker['kind']> = Extract<FromWorker, { kind: Kind }>;

class WatchWorker {
  readonly #child: ChildProcess = fork(join(import.meta.dirname, 'watch-worker.ts'));

  ask<Kind extends FromWorker['kind']>(message: ToWorker, kind: Kind): Promise<Answer<Kind>> {
    const answer = this.next(kind);
    this.#child.send(message);
    return answer;
  }

  /** The next message of the worker, which must be of this kind. */
  next<Kind extends FromWorker['kind']>(kind: Kind): Promise<Answer<Kind>> {
    return new Promise((resolve, reject) => {
      const done = (): void => {
        clearTimeout(timer);
        this.#child.off('message', message);
        this.#child.off('exit', exit);
      };
      const refuse = (reason: string): void => {
        done();
        reject(new Error(`watch worker: ${reason}`));
      };
      const message = (received: unknown): void => {
        const answer = received as FromWorker;
        if (answer.kind !== kind) {
          refuse(answer.kind === 'failed' ? answer.message : `${answer.kind} instead of ${kind}`);
          return;
        }
        done();
        resolve(answer as Answer<Kind>);
      };
      const exit = (): void => refuse('it ended');
      const timer = setTimeout(() => refuse(`not ${kind} within ${answersWithinMs} ms`), answersWithinMs);
      this.#child.on('message', message);
      this.#child.on('exit', exit);
    });
  }

  async end(): Promise<void> {
    if (this.#child.exitCode !== null || this.#child.signalCode !== null) return;
    const ended = new Promise((resolve) => this.#child.once('exit', resolve));
    this.#child.kill('SIGKILL');
    await ended;
  }
}
