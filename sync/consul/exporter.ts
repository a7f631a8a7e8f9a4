// Carries out the plans of exports.ts, a few at a time. It keeps no state about Consul: after its writes,
// the service is read again and gets a new plan. So a write of a replaced copy that arrives late is
// corrected like any other change.

import type { ConsulApi } from '../../common/consul/consul-api.ts';
import { backoffMs } from '../../common/runtime/backoff.ts';
import type { Timer } from '../../common/runtime/clock.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { runBounded } from '../../common/runtime/run-bounded.ts';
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

interface Attempt {
  /** A plan that comes back has failed, or somebody undoes it. */
  readonly plan: string;
  readonly repeats: number;
  failure?: string | undefined;
  pause?: Timer | undefined;
}

export class Exporter {
  readonly #options: ExporterOptions;
  readonly #closing = new AbortController();
  readonly #due = new Set<string>();
  readonly #running = new Set<string>();
  readonly #attempts = new Map<string, Attempt>();

  constructor(options: ExporterOptions) {
    this.#options = options;
  }

  /** No write is on its way, or waits. */
  get isIdle(): boolean {
    return this.#due.size === 0 && this.#running.size === 0;
  }

  /** Why the last writes for this subject have failed. */
  failureOf(subject: string): string | undefined {
    return this.#attempts.get(subject)?.failure;
  }

  review(subject: string): void {
    this.#due.add(subject);
    this.#next();
  }

  close(): void {
    this.#closing.abort();
    for (const { pause } of this.#attempts.values()) pause?.cancel();
  }

  #next(): void {
    for (const subject of this.#due) {
      if (this.#running.size >= subjectsMax || this.#closing.signal.aborted) return;
      if (this.#running.has(subject)) continue;
      this.#due.delete(subject);
      const plan = this.#options.plan(subject);
      if (plan !== undefined) this.#begin(subject, plan);
    }
  }

  #begin(subject: string, plan: ExportPlan): void {
    const { clock, random } = this.#options;
    const last = this.#attempts.get(subject);
    const writes = [...plan.first, ...plan.afterwards];
    const text = JSON.stringify(writes);
    if (last?.plan === text && last.pause !== undefined) return;
    last?.pause?.cancel();
    this.#attempts.delete(subject);
    if (writes.length === 0) return;
    const attempt: Attempt = {
      plan: text,
      repeats: last?.plan === text ? last.repeats + 1 : 0,
      failure: last?.failure,
    };
    this.#attempts.set(subject, attempt);
    this.#running.add(subject);
    void this.#write(plan).then((failure) => {
      this.#running.delete(subject);
      if (this.#closing.signal.aborted) return;
      attempt.failure = failure;
      attempt.pause = clock.after(backoffMs(attempt.repeats, { ...repeatPauses, random }), () => {
        attempt.pause = undefined;
        this.review(subject);
      });
      this.#options.onWritten(subject);
      this.#next();
    });
  }

  /** Resolves with the first failure. A dead instance must go even if a new one is refused. */
  async #write({ afterwards, first }: ExportPlan): Promise<string | undefined> {
    const { api, counters } = this.#options;
    const task = (write: ExportWrite) => async (): Promise<void> => {
      await api.request({ ...write, method: 'PUT', signal: this.#closing.signal }).catch((error: unknown) => {
        counters.failures++;
        throw error;
      });
      counters.writes++;
    };
    const run = (writes: readonly ExportWrite[]): Promise<string | undefined> =>
      runBounded(writes.map(task), writesPerSubjectMax).then(() => undefined, messageOf);
    const failure = await run(first);
    return (await run(afterwards)) ?? failure;
  }
}
