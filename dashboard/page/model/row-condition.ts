// The condition of a service, computed once for each row that has arrived: the list, the headline
// and the filter ask for it with every update.

import { type Condition, conditionOfRow } from '../../../registry/overview/condition.ts';
import type { ServiceRow } from '../../../registry/overview/rows.ts';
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
  if (!known.has(row)) known.set(row, conditionOfRow(row));
  return known.get(row)!;
}
