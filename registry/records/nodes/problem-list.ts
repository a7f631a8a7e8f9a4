// What operators should correct in one process. Each part sets the problems of its own subject, and
// tasks that keep failing appear by themselves. The record of the node shows the list if the process
// has an agent, and its record for drains otherwise (../../status-report.ts).

import { type LimitList, usedShare } from '../../../common/runtime/limits/limit-list.ts';
import type { TaskFailure, TaskList } from '../../../common/runtime/tasks/task-list.ts';
import { type Changes, toldTo } from '../../../common/runtime/wait.ts';

export type ProblemSubject =
  | 'address'
  | 'clock'
  | 'containers'
  | 'direct clients'
  | 'disk'
  | 'files'
  | 'intentions'
  | 'limits'
  | 'listeners'
  | 'login file'
  | 'protection'
  | 'registrations'
  | 'rights'
  | 'tasks'
  | 'xds';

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

const problemCharsMax = 200;

export interface LimitProblem {
  readonly limit: string;
  readonly percent: number;
  readonly holder: string | undefined;
}

export function limitProblems(list: LimitList): readonly string[] {
  return list.near().map((near) => {
    const percent = 10 * Math.min(10, Math.floor(10 * usedShare(near)));
    return limitProblemText({ limit: near.name, percent, holder: near.holder }).slice(0, problemCharsMax);
  });
}

export function limitProblemText({ holder, limit, percent }: LimitProblem): string {
  return `${percent}% of the limit of ${limit} is in use${holder ? `, the largest part by ${holder}` : ''}`;
}

/**
 * How a process says in its record that a limit is almost used up: as one of its `problems`. Older releases show it as
 * text. The share is rounded down to a tenth, so that the record rarely changes.
 *
 *     80% of the limit of waits is in use, the largest part by address 10.0.0.7, key app/
 *
 * Undefined for any other problem.
 */
export function parseLimitProblem(text: string): LimitProblem | undefined {
  const [head, percent, limit] = /^(\d{1,3})% of the limit of ([^,]{1,60}) is in use/.exec(text) ?? [];
  if (head === undefined) return undefined;
  const holder = text.slice(`${head}, the largest part by `.length);
  return { limit: limit!, percent: Number(percent), holder: holder === '' ? undefined : holder };
}

/** Begins each problem that is about a direct client. */
export const clientProblemStart = 'the client ';

/** Follows the id of an instance that has no socket at its registered address. */
export const listensElsewhere = ' listens only on ';

const problemsMax = 10;

export type TaskProblem = Pick<TaskFailure, 'task' | 'error' | 'code' | 'sinceMs'>;

/**
 * How a process says in its record that a background task keeps failing: as one of its `problems`. Agents, DNS
 * responders, proxies and syncs have that field, and older releases show it as text.
 *
 *     cannot save the ACLs since 2026-03-01T12:00:00Z (ENOSPC): no space left on device
 */
export function taskProblems(tasks: TaskList | undefined): readonly string[] {
  return (tasks?.problems() ?? []).slice(0, problemsMax).map(({ code, error, sinceMs, task }) => {
    const since = `${new Date(sinceMs).toISOString().slice(0, 19)}Z`;
    return `cannot ${task} since ${since} (${code}): ${error}`.slice(0, problemCharsMax);
  });
}

/** Undefined for any other problem. */
export function parseTaskProblem(text: string): TaskProblem | undefined {
  const [head, task, since, code] = /^cannot ([^:]{1,99}) since ([\dT:-]{19}Z) \((\w{1,60})\): /.exec(text) ?? [];
  const sinceMs = Date.parse(since ?? '');
  return Number.isNaN(sinceMs) ? undefined : { task: task!, code: code!, sinceMs, error: text.slice(head!.length) };
}
