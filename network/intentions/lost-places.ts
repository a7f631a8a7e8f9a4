// The places that a calling machine filters although the cluster no longer has them. Pure.

import { noNode } from '../../registry/model/guard-records.ts';
import type { KnownPlace, KnownService } from './make-plan.ts';
import { placeText } from './plan.ts';
import { hasExpired } from './port-claims.ts';

/**
 * A restored cluster lacks the places that are newer than its backup. Their guards still admit this machine because
 * it filters them, so it goes on until their hosts have had time to notice. `nowMs` is of the wall clock.
 */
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

/**
 * Places vanish with their intention, and return with the next. A host that has heard of neither would admit
 * everybody in between, and then cut those connections for an intention that no longer exists.
 */
export function withdrawnPlaces(before: KnownService | undefined, places: readonly KnownPlace[]): KnownPlace[] {
  if (before?.calledBy === undefined) return [];
  const present = new Set(places.map(placeText));
  return before.places.filter((it) => !present.has(placeText(it))).map((it) => ({ ...it, node: noNode, revision: 0 }));
}
