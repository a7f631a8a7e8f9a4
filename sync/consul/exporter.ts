// Carries out the plans of exports.ts, a few at a time. It keeps no state about Consul: after its writes,
// the service is read again and gets a new plan. So a write of a replaced copy that arrives late is
// corrected like any other change.

import type { ConsulApi } from '../../common/consul/consul-api.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { runBounded } from '../../common/runtime/run-bounded.ts';
import { Task } from '../../common/runtime/task.ts';
import type { WriteCounters } from '../additions-first.ts';
import type { ExportPlan, ExportWrite } from './exports.ts';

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
  /** The writes of the last run. If they come back, they have failed, or somebody undoes them. */
  plan?: string;
  failure?: string | undefined;
}

export class Exporter {
  readonly #options: ExporterOptions;
  readonly #attempts = new Map<string, Attempt>();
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

  /** Why the last writes for this subject have failed. */
  failureOf(subject: string): string | undefined {
    return this.#attempts.get(subject)?.failure;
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

  async #inTurn(step: () => Promise<void>): Promise<void> {
    if (++this.#writing > subjectsMax) await new Promise<void>((resolve) => this.#waiting.push(resolve));
    await step().finally(() => {
      this.#writing--;
      this.#waiting.shift()?.();
    });
  }

  async #export(subject: string, attempt: Attempt): Promise<void> {
    const { onWritten, plan: planOf } = this.#options;
    const { task } = attempt;
    const plan = task.isStopped ? undefined : planOf(subject);
    if (plan === undefined) return;
    if (textOf(plan) === noWrites) {
      this.#attempts.delete(subject);
      void task.stop();
      return;
    }
    const isRepeat = attempt.plan === textOf(plan);
    attempt.plan = textOf(plan);
    // A dead instance must go even if a new one is refused.
    const errors = [await this.#write(plan.first, task), await this.#write(plan.afterwards, task)];
    const error = errors.find((each) => each !== undefined);
    if (task.isStopped) return;
    attempt.failure = error === undefined ? undefined : messageOf(error);
    onWritten(subject);
    if (error !== undefined) throw error;
    if (isRepeat) throw new Error(`the same writes for ${JSON.stringify(subject)} are needed again and again`);
    task.rest(repeatPauses.minMs);
    task.want();
  }

  /** Resolves with the first error. */
  #write(writes: readonly ExportWrite[], { signal }: Task): Promise<unknown> {
    const { api, counters } = this.#options;
    const call = (write: ExportWrite) => async (): Promise<void> => {
      await api.request({ ...write, method: 'PUT', signal }).catch((error: unknown) => {
        counters.failures++;
        throw error;
      });
      counters.writes++;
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
