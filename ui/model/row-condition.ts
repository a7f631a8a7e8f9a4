// The condition of a service, computed once for each row that has arrived: the list, the headline
// and the filter ask for it with every update.

import { type Condition, conditionOf } from '../../dashboard/condition.ts';
import type { ServiceRow } from '../../dashboard/messages.ts';

const known = new WeakMap<ServiceRow, Condition>();

export function rowCondition(row: ServiceRow): Condition {
  let condition = known.get(row);
  if (condition === undefined) {
    condition = conditionOf(row.states, row.answered);
    const isPartlyAnswered = condition === 'failing' || condition === 'ok';
    if (row.flapsSince !== undefined && isPartlyAnswered) condition = 'flapping';
    known.set(row, condition);
  }
  return condition;
}
