// What the page knows: the sum of the updates that it has received. Pure.

import type { ClusterFacts } from '../../../common/client/member-facts.ts';
import type { NodeRow, ServiceRow, Timeline } from '../../../registry/overview/rows.ts';
import type { SiteFacts, Update } from '../../messages.ts';

export interface Overview {
  readonly services: ReadonlyMap<string, ServiceRow>;
  readonly nodes: ReadonlyMap<string, NodeRow>;
  readonly cluster: ClusterFacts | undefined;
  readonly sites?: SiteFacts | undefined;
  readonly timeline: Timeline | undefined;
  readonly latest:
    | Pick<
        Update,
        'at' | 'revision' | 'freshness' | 'lostForMs' | 'problem' | 'unreadable' | 'isUnkept' | 'hasOnlyUsed'
      >
    | undefined;
}

export const emptyOverview: Overview = {
  services: new Map(),
  nodes: new Map(),
  cluster: undefined,
  timeline: undefined,
  latest: undefined,
};

export function withUpdate(before: Overview, update: Update): Overview {
  const { services, goneServices, nodes, goneNodes, isFull } = update;
  return {
    services: merged(before.services, { isFull, set: services, gone: goneServices, keyOf: ({ label }) => label }),
    nodes: merged(before.nodes, { isFull, set: nodes, gone: goneNodes, keyOf: ({ name }) => name }),
    cluster: update.cluster ?? before.cluster,
    sites: update.sites === undefined && !isFull ? before.sites : (update.sites ?? undefined),
    timeline: update.timeline ?? before.timeline,
    latest: update,
  };
}

interface Changes<T> {
  readonly isFull: boolean;
  readonly set: readonly T[];
  readonly gone: readonly string[];
  readonly keyOf: (entry: T) => string;
}

/** Returns the same map if nothing has changed, so that nothing is drawn again. */
function merged<T>(before: ReadonlyMap<string, T>, { isFull, set, gone, keyOf }: Changes<T>): ReadonlyMap<string, T> {
  if (!isFull && set.length === 0 && gone.length === 0) return before;
  const after = new Map(isFull ? [] : before);
  for (const key of gone) after.delete(key);
  for (const entry of set) after.set(keyOf(entry), entry);
  return after;
}
