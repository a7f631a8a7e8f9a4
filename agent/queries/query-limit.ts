// Decides whether a datacenter has room for another prepared query. Queries do not record who has
// created them, so the queries of one service count as one client.

import { FairShare, type Holder } from '../../common/runtime/limits/fair-share.ts';
import { shownName } from '../../common/runtime/limits/holder-names.ts';
import type { Limit } from '../../common/runtime/limits/limit-list.ts';
import type { QueryTable } from '../../registry/catalog/query-table.ts';
import { isUnnamed, type PreparedQuery, queriesMax } from '../../registry/records/routing/prepared-query.ts';

const queryLimit = { name: 'prepared queries', max: queriesMax, reserve: queriesMax / 5 } as const;

type Queries = Pick<QueryTable, 'all' | 'size'>;

export function admitsQuery(table: Queries, query: PreparedQuery): boolean {
  return table.size < queriesMax || shareOf(table).admits(holderOf(query));
}

/** For the list of the process. */
export function queriesInUse(table: () => Queries): Limit {
  return {
    name: queryLimit.name,
    max: queryLimit.max,
    get used() {
      return table().size;
    },
    largestHolder: () => shareOf(table()).largestHolder(),
  };
}

function shareOf(table: Queries): FairShare {
  const share = new FairShare(queryLimit);
  for (const query of table.all()) share.add(holderOf(query));
  share.add(['hidden or unreadable queries'], table.size - share.used);
  return share;
}

/** A query without a name needs no right to queries, so those never take the whole reserve. */
function holderOf(query: PreparedQuery): Holder {
  return [isUnnamed(query) ? 'queries without a name' : '', shownName('service', query.Service.Service)];
}
