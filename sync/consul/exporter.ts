// Carries out the plans of exports.ts, a few at a time. It keeps no state about Consul: after its writes,
// the service is read again and gets a new plan. So a write of a replaced copy that arrives late is
// corrected like any other change.

import type { ConsulApi } from '../../common/consul/consul-api.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { runBounded } from '../../common/runtime/tasks/run-bounded.ts';
import { Task } from '../../common/runtime/tasks/task.ts';
import type { WriteCounters } from '../source.ts';
import type { ExportPlan, ExportWrite } from './exports.ts';
import { RepeatedWrites } from './repeated-writes.ts';

const subjectsMax = 4;
const writesPerSubjectMax = 4;
const repeatPauses = { minMs: 100, maxMs: 10_000 } as const;

export interface ExporterOptions extends RoleEnvironment {
  readonly api: ConsulApi;
  readonly counters: WriteCounters;
  /** Undefined if one of the two registries is not known well enough. */
  readonly plan: (subject: string) => ExportPlan | undefined;
  /** Its writes have ended. It must be read again, and then be passed to `review`. */
  readonly onWritten: (subject: string) => void;
}

/** A subject that has had writes since it was last in order. */
interface Attempt {
  readonly task: Task;
  /** The writes of the last run. If they come back, they have failed. */
  plan?: string;
  isWriting?: boolean;
  failure?: string | undefined;
}

export class Exporter {
  readonly #options: ExporterOptions;
  readonly #attempts = new Map<string, Attempt>();
  readonly #repeats = new RepeatedWrites();
  /** The runs that write, and those that wait for their turn. */
  #writing = 0;
  readonly #waiting: (() => void)[] = [];
  #isClosed = false;

  constructor(options: ExporterOptions) {
    this.#options = options;
  }

  /** No write is on its way, or waits. */
  get isIdle(): boolean {
    return this.#writing === 0;
  }

  isWriting(subject: string): boolean {
    return this.#attempts.get(subject)?.isWriting === true;
  }

  /** Why the last writes for this subject have failed, or do not last. */
  failureOf(subject: string): string | undefined {
    return this.#attempts.get(subject)?.failure ?? this.#repeats.problemOf(subject);
  }

  /** Returns the subjects whose writes last again. */
  sweep(): readonly string[] {
    return this.#repeats.sweep(this.#options.clock.monotonicMs());
  }

  review(subject: string): void {
    const plan = this.#isClosed ? undefined : this.#options.plan(subject);
    const last = this.#attempts.get(subject);
    if (plan === undefined || (last === undefined && textOf(plan) === noWrites)) return;
    const { task, plan: lastPlan } = last ?? this.#open(subject);
    if (lastPlan === textOf(plan)) {
      task.want();
      return;
    }
    task.resetPauses();
    void task.runNow();
  }

  close(): void {
    this.#isClosed = true;
    for (const { task } of this.#attempts.values()) void task.stop();
  }

  #open(subject: string): Attempt {
    const task = new Task(this.#options, {
      name: 'export to Consul',
      retry: repeatPauses,
      isPatient: true,
      isReported: () => attempt.failure !== undefined,
      run: () => this.#inTurn(() => this.#export(subject, attempt)),
    });
    const attempt: Attempt = { task };
    this.#attempts.set(subject, attempt);
    return attempt;
  }

  async #inTurn<T>(step: () => Promise<T>): Promise<T> {
    if (++this.#writing > subjectsMax) await new Promise<void>((resolve) => this.#waiting.push(resolve));
    return step().finally(() => {
      this.#writing--;
      this.#waiting.shift()?.();
    });
  }

  /** Resolves with a pause if the writes have to wait. */
  async #export(subject: string, attempt: Attempt): Promise<number | undefined> {
    const { clock, onWritten, plan: planOf } = this.#options;
    const { task } = attempt;
    const plan = task.isStopped ? undefined : planOf(subject);
    if (plan === undefined) return undefined;
    if (textOf(plan) === noWrites) {
      this.#attempts.delete(subject);
      void task.stop();
      return undefined;
    }
    const writes = [...plan.first, ...plan.afterwards];
    const pauseMs = writes.reduce(
      (ms, write) => Math.min(ms, this.#repeats.pauseMs(write, clock.monotonicMs())),
      Infinity,
    );
    if (pauseMs > 0) return pauseMs;
    [attempt.plan, attempt.isWriting] = [textOf(plan), true];
    // A dead instance must go even if a new one is refused.
    const errors = [await this.#write(subject, plan.first, task), await this.#write(subject, plan.afterwards, task)];
    const error = errors.find((each) => each !== undefined);
    attempt.isWriting = false;
    if (task.isStopped) return undefined;
    attempt.failure = error === undefined ? undefined : messageOf(error);
    onWritten(subject);
    if (error !== undefined) throw error;
    return repeatPauses.minMs;
  }

  /** Resolves with the first error. */
  #write(subject: string, writes: readonly ExportWrite[], { signal }: Task): Promise<unknown> {
    const { api, clock, counters } = this.#options;
    const call = (write: ExportWrite) => async (): Promise<void> => {
      await api.request({ path: write.path, body: write.body, method: 'PUT', signal }).catch((error: unknown) => {
        counters.failures++;
        throw error;
      });
      counters.writes++;
      this.#repeats.worked(subject, write, clock.monotonicMs());
    };
    return runBounded(writes.map(call), writesPerSubjectMax).then(
      () => undefined,
      (error: unknown) => error,
    );
  }
}

const noWrites = '[]';

function textOf({ afterwards, first }: ExportPlan): string {
  return JSON.stringify([...first, ...afterwards]);
}
