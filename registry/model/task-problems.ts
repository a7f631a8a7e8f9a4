// How a process says in its record that a background task keeps failing: as one of its `problems`.
// Agents, DNS responders, proxies and syncs have that field, and older releases show it as text.
//
//     cannot save the ACLs since 2026-03-01T12:00:00Z (ENOSPC): no space left on device

import type { TaskFailure, TaskList } from '../../common/runtime/task-list.ts';

const problemsMax = 10;
const problemCharsMax = 200;

export type TaskProblem = Pick<TaskFailure, 'task' | 'error' | 'code' | 'sinceMs'>;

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
