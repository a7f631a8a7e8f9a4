// The metric of background tasks. It has the kind of each error and not its text, which may name
// keys and files, and would make a new series whenever it changes.

import type { TaskEnvironment } from '../runtime/tasks/task.ts';
import type { MetricsRegistry } from './metrics.ts';

export const taskMetric = 'rollcall_task_failing_seconds';

export function registerTaskMetrics(metrics: MetricsRegistry, { clock, tasks }: TaskEnvironment): void {
  metrics.readsSeries({
    name: taskMetric,
    help: 'Seconds for which a background task has been failing, or 0 while the task works; the label error is the code of the last error.',
    labels: ['task', 'error'],
    read: () =>
      (tasks?.all() ?? []).map(({ failure, name }) => [
        [name, failure?.code ?? ''],
        failure === undefined ? 0 : Math.max(0, clock.wallMs() - failure.sinceMs) / 1000,
      ]),
  });
}
