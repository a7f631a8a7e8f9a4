// Lists of things that this cluster never has: network coordinates, and
// what belongs to Consul's service mesh. Many clients ask for them without needing them, and would
// take status 404 for a fault of the agent. Those of the catalog are in catalog-reads.ts.

import { reads } from '../../access/acl/route-needs.ts';
import type { Routes } from '../../common/port/routes/routes.ts';
import { answerJson, setIndex } from '../requests/kv-answers.ts';
import type { CatalogPolls } from '../requests/long-polls.ts';
import { readQuery } from '../requests/read-query.ts';
import { holdRequest } from '../requests/request-holder.ts';

/** Below `/v1/`. */
export const emptyLists: readonly string[] = [
  'peerings',
  'coordinate/datacenters',
  'coordinate/nodes',
  'connect/intentions',
  'config/:kind',
];

export function addEmptyLists(router: Routes, polls: CatalogPolls): void {
  for (const path of emptyLists) {
    router.get(`/v1/${path}`, reads('per row'), async (context) => {
      const { index, waitMs } = readQuery(context.query);
      // An answer at once would make a client that waits for a change ask again at once.
      if (index > 0) await holdRequest(polls, context, { key: ':empty', waitMs, isKnown: () => true });
      setIndex(context, 1);
      answerJson(context, []);
    });
  }
}
