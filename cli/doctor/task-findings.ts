// The background tasks that keep failing. Hosts and syncs name them in their records, and core nodes
// in their metrics, which have only the kind of each error. Pure.

import { taskMetric } from '../../common/metrics/task-metrics.ts';
import { adviceFor } from '../../common/runtime/tasks/task-list.ts';
import { formatDuration } from '../../common/runtime/units.ts';
import { parseTaskProblem, type TaskProblem } from '../../registry/records/nodes/problem-list.ts';
import { type Finding, shortened, warning } from './finding.ts';
import { samplesOf } from './metric-samples.ts';
import type { MemberReport } from './upkeep-findings.ts';

/** Until then, a core node may only be waiting for an election. */
const lastingSeconds = 10;

export interface ProcessProblems {
  /** For operators: `host-a`, `dns on host-a`. */
  readonly name: string;
  readonly problems?: readonly string[] | undefined;
}

export function taskFindings(processes: readonly ProcessProblems[], nowMs: number): Finding[] {
  return shortened(
    processes.flatMap(({ name, problems = [] }) =>
      problems.flatMap((text) => parseTaskProblem(text) ?? []).map((problem) => findingOf(name, problem, nowMs)),
    ),
  );
}

export function memberTaskFindings(reports: readonly MemberReport[], nowMs: number): Finding[] {
  return reports.flatMap(({ member, text }) =>
    samplesOf(text, taskMetric)
      .filter(({ value }) => value >= lastingSeconds)
      .map(({ labels: { error: code = '', task = '' }, value }) =>
        findingOf(member, { task, code, error: code, sinceMs: nowMs - 1000 * value }, nowMs),
      ),
  );
}

function findingOf(name: string, problem: TaskProblem, nowMs: number): Finding {
  const duration = formatDuration(1000 * Math.round(Math.max(0, nowMs - problem.sinceMs) / 1000));
  const text = `${name} has been unable to ${problem.task} for ${duration}: ${problem.error}`;
  return warning('tasks', text, `${adviceFor(problem) ?? 'see its log'}; it recovers without a restart`);
}
