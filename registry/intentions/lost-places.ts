// A restored cluster lacks the places that are newer than its backup. Their guards still admit this machine
// because it filters them, so it goes on until their hosts have had time to notice. Pure.

import { noNode } from '../model/guard-records.ts';
import type { KnownPlace, KnownService } from './make-plan.ts';
import { placeText } from './plan.ts';
import { hasExpired } from './port-claims.ts';

/** The places of `before` to filter besides those that were read. `nowMs` is of the wall clock. */
export function lostPlaces(
  before: KnownService | undefined,
  read: Pick<KnownService, 'clusterId' | 'places'>,
  nowMs: number,
): KnownPlace[] {
  if (before?.calledBy !== 'programs') return [];
  const isRestored = (before.clusterId ?? read.clusterId) !== read.clusterId;
  const present = new Set(read.places.map(placeText));
  return before.places
    .filter((it) => (isRestored || it.goneMs !== undefined) && !present.has(placeText(it)) && !hasExpired(it, nowMs))
    .map((it) => ({ ...it, node: noNode, revision: 0, goneMs: Math.min(it.goneMs ?? nowMs, nowMs) }));
}
