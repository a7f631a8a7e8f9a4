// The background tasks of one process (task.ts), and how each of them fails. The metric and the
// records that `doctor` reads are made from this list, so no task needs its own way to complain.

import { type Changes, toldTo } from '../wait.ts';

export interface TaskFailure {
  /** The name of the task. */
  readonly task: string;
  /** The message of its last error. */
  readonly error: string;
  /** The kind of that error, such as `PERMISSION_DENIED`, `ENOSPC` or `HTTP_429`; else `OTHER`. */
  readonly code: string;
  /** Since when it has not worked, in wall-clock ms. */
  readonly sinceMs: number;
  /** It has failed again long after the first time. */
  readonly isLasting: boolean;
  /** Its owner reports it to operators. */
  readonly isReported: boolean;
}

export interface ListedTask {
  readonly name: string;
  readonly failure: TaskFailure | undefined;
}

export class TaskList {
  readonly #tasks = new Set<ListedTask>();
  readonly #listeners = new Set<() => void>();
  /** Reports when `problems` may have changed, until the result is called. */
  readonly onChange: Changes = toldTo(this.#listeners);

  add(task: ListedTask): void {
    this.#tasks.add(task);
  }

  delete(task: ListedTask): void {
    if (this.#tasks.delete(task) && task.failure?.isLasting) this.changed();
  }

  /** One entry for each name. Of several tasks with one name, the oldest failure counts. */
  all(): readonly ListedTask[] {
    const byName = new Map<string, ListedTask>();
    const sinceMs = (task: ListedTask | undefined): number => task?.failure?.sinceMs ?? Number.POSITIVE_INFINITY;
    for (const task of this.#tasks) {
      const { failure, name } = task;
      if (sinceMs(task) <= sinceMs(byName.get(name))) byName.set(name, { name, failure });
    }
    return [...byName.values()];
  }

  /**
   * The failures that this process publishes for `doctor`. An outage is left out: it hits all hosts,
   * and each would write twice when the cluster returns.
   */
  problems(): readonly TaskFailure[] {
    const failures = this.all().flatMap(({ failure }) => failure ?? []);
    return failures.filter((failure) => failure.isLasting && !failure.isReported && !isOutage(failure));
  }

  changed(): void {
    for (const listener of this.#listeners) listener();
  }
}

const outageCodes: ReadonlySet<string> = new Set([
  'UNAVAILABLE',
  'DEADLINE_EXCEEDED',
  'CANCELLED',
  'RESOURCE_EXHAUSTED',
]);

/** Whether the whole cluster is away, overloaded or full. */
export function isOutage({ code }: Pick<TaskFailure, 'code'>): boolean {
  return outageCodes.has(code);
}

/** What an operator can do about this kind of error, if that is the same for all tasks. */
export function adviceFor({ code }: Pick<TaskFailure, 'code'>): string | undefined {
  if (code === 'PERMISSION_DENIED') return 'its user lacks a right: run "rollcall auth setup" for it again';
  if (code === 'ADDRESS_MISSING') return 'correct the address if it is mistyped, or wait for its interface';
  return code === 'ENOSPC' || code === 'EDQUOT' ? 'free some space on its disk' : undefined;
}
