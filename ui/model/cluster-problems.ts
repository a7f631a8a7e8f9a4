// What is wrong with the cluster itself, for the sentence at the top: members that do not answer,
// and alarms.

import type { ClusterFacts, MemberFacts } from '../../common/client/member-facts.ts';
import type { Problem } from './headline.ts';
import { clockText } from './time-text.ts';

/** Worst first. */
export function clusterProblems(cluster: ClusterFacts | undefined, nowMs: number): readonly Problem[] {
  if (cluster === undefined) return [];
  const { members, alarms, spare } = cluster;
  const found = { place: { view: 'cluster', item: '' }, tone: 'bad' } as const;
  const outlook =
    spare < 0
      ? 'there is no majority, so nothing can be changed'
      : `the cluster can lose ${spare === 0 ? 'no other member' : `${spare} more`}`;
  const silent = members.filter(({ role }) => role === 'silent');
  return [
    ...(silent.length === 0 ? [] : [{ ...found, ...silence(silent, nowMs, outlook) }]),
    ...alarms.map((alarm) => ({ ...found, name: 'Alarm', text: alarm })),
  ];
}

/** All silent members are one problem. `since`: when the last of them fell silent. */
function silence(silent: readonly MemberFacts[], nowMs: number, outlook: string): Pick<Problem, 'name' | 'text'> {
  const latestMs = Math.max(...silent.map(({ silentSince = 0 }) => silentSince));
  const since = latestMs === 0 ? '' : ` since ${clockText(latestMs, nowMs)}`;
  return {
    name: silent.map(({ name, id }) => name || id).join(', '),
    text: `core ${silent.length === 1 ? 'member' : 'members'} unreachable${since}; ${outlook}`,
  };
}
