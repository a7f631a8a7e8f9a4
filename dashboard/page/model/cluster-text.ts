// Whether the cluster can lose a member, in words.

import type { ClusterFacts } from '../../../common/client/member-facts.ts';

/** `3 of 3, can lose 1` */
export function clusterSentence({ members, spare }: ClusterFacts): string {
  const answering = members.filter(({ role }) => role !== 'silent').length;
  const count = `${answering} of ${members.length}`;
  if (members.length === 0) return 'unknown';
  if (spare < 0) return `${count}, no majority`;
  return spare === 0 ? `${count}, can lose none` : `${count}, can lose ${spare}`;
}
