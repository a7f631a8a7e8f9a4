// What operators should correct in one process. Each part sets the problems of its own subject, and
// tasks that keep failing appear by themselves. The record of the node shows the list if the process
// has an agent, and its record for drains otherwise (../status-report.ts).

import type { TaskList } from '../../common/runtime/task-list.ts';
import { type Changes, toldTo } from '../../common/runtime/wait.ts';
import { taskProblems } from './task-problems.ts';

export type ProblemSubject =
  | 'clock'
  | 'containers'
  | 'disk'
  | 'files'
  | 'intentions'
  | 'limits'
  | 'login file'
  | 'registrations'
  | 'rights'
  | 'tasks';

export class ProblemList {
  readonly #bySubject = new Map<ProblemSubject, readonly string[]>();
  readonly #listeners = new Set<() => void>();
  readonly onChange: Changes = toldTo(this.#listeners);

  constructor(tasks: TaskList | undefined) {
    // In a slow start, a task may have been failing for long.
    this.set('tasks', taskProblems(tasks));
    tasks?.onChange(() => this.set('tasks', taskProblems(tasks)));
  }

  /** The subjects are in the order in which they first had a problem. */
  get bySubject(): ReadonlyMap<ProblemSubject, readonly string[]> {
    return this.#bySubject;
  }

  /** Replaces the problems of a subject. Listeners are called only if they differ. */
  set(subject: ProblemSubject, problems: readonly string[]): void {
    if (JSON.stringify(this.#bySubject.get(subject) ?? []) === JSON.stringify(problems)) return;
    this.#bySubject.set(subject, problems);
    for (const listener of this.#listeners) listener();
  }
}
