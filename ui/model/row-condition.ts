// The condition of a service, computed once for each row that has arrived: the list, the headline
// and the filter ask for it with every update.

import { type Condition, conditionOf } from '../../registry/overview/condition.ts';
import type { ServiceRow } from '../../registry/overview/rows.ts';
import type { Mark } from './mark-shapes.ts';

/** The shape and the word for each condition. */
export const conditionWords: Readonly<Record<Condition, readonly [Mark, string]>> = {
  down: ['critical', 'down'],
  errors: ['errors', 'errors'],
  failing: ['critical', 'failing'],
  flapping: ['warning', 'flapping'],
  warning: ['warning', 'warning'],
  missing: ['gone', 'missing'],
  held: ['held', 'held'],
  paused: ['draining', 'paused'],
  unchecked: ['unchecked', 'unchecked'],
  ok: ['passing', 'ok'],
  absent: ['gone', 'removed'],
};

const known = new WeakMap<ServiceRow, Condition>();

export function rowCondition(row: ServiceRow): Condition {
  let condition = known.get(row);
  if (condition === undefined) {
    condition = conditionOf(row.states, row.answered);
    const isPartlyAnswered = condition === 'failing' || condition === 'ok';
    if (row.flapsSince !== undefined && isPartlyAnswered) condition = 'flapping';
    if (row.errors !== undefined) condition = 'errors';
    if (row.vacantSince !== undefined) condition = 'down';
    known.set(row, condition);
  }
  return condition;
}
