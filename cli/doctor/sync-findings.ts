// What is wrong with the syncs: no copy runs, the source cannot be read, or something in it is not
// synced as its owner has asked. Pure.

import { formatDuration } from '../../common/runtime/units.ts';
import type { Instance } from '../../registry/records/instances/instance.ts';
import { parseTaskProblem } from '../../registry/records/nodes/problem-list.ts';
import type { ListedSync } from '../reads/sync-read.ts';
import { type Finding, ok, problem, warning } from './finding.ts';

export function syncFindings(syncs: readonly ListedSync[], instances: readonly Instance[]): Finding[] {
  return syncs.flatMap(({ leader, leftSeconds, node, status }) => {
    const count = instances.filter((instance) => instance.node === node).length;
    if (leader === undefined) {
      const end = leftSeconds === undefined ? '' : `, and leave in ${formatDuration(Math.max(0, leftSeconds) * 1000)}`;
      const advice = `start it, or see the log of a copy that waits; if its source is gone for good: rollcall node forget ${node}`;
      return problem('sync', `no copy of ${node} is working; its instances (${count}) are not updated${end}`, advice);
    }
    const { problemCount = 0, problems = [], trouble } = status ?? {};
    const more = problemCount > problems.length ? [`${problemCount - problems.length} more problems`] : [];
    return [
      trouble === undefined
        ? ok('sync', `${node} runs on ${leader}; instances: ${count}`)
        : problem(
            'sync',
            `${node}: ${trouble}`,
            `its instances stay as they are; see the log of the sync on ${leader}`,
          ),
      ...problems
        .filter((text) => parseTaskProblem(text) === undefined)
        .map((text) => warning('sync', `${node}: ${text}`, 'correct that where it comes from')),
      ...more.map((text) => warning('sync', `${node}: ${text}`, `see the log of the sync on ${leader}`)),
    ];
  });
}
