// Decides whether the instances of a service that went silent are held. A single silent agent is
// most likely a dead host, so its instances are dropped, as long as others remain. If most of a
// service vanishes at once, or its last instance, the network is the more likely cause.

import type { Instance } from '../records/instances/instance.ts';
import { isHiddenBy, type Split } from '../records/routing/split.ts';

/** Selects the instances that some clients of a service can reach. */
export type View = (instance: Instance) => boolean;

/**
 * An instance is held if the rule says so for any view that has it. Tags lead to all instances, but
 * the plain name only to those that the split does not hide.
 */
export function viewsOf(split: Split): readonly View[] {
  const all: View = () => true;
  return split.some(({ percent }) => percent === 0) ? [all, (instance) => !isHiddenBy(split, instance)] : [all];
}

/** The instances of one service that clients get. */
export interface ServiceLoss {
  /** Those whose leases expired within one lease time. */
  readonly vanished: number;
  /** Those that are still registered. */
  readonly present: number;
  /**
   * Those among `present` whose leases are not being renewed: they will vanish too. Agents that
   * lose the cluster together differ by up to a third of a lease time.
   */
  readonly fading: number;
}

export function isHeld({ vanished, present, fading }: ServiceLoss): boolean {
  return present === fading || 2 * (vanished + fading) > vanished + present;
}

/**
 * Whether a lease will expire within `ttlSeconds`, because nobody renews it. Clients renew at a
 * third of the TTL, so two thirds remain at any time; less than half means that at least one
 * renewal is missing. The answers are in whole seconds, rounded down, and negative if the lease is
 * gone.
 */
export function isFading(
  { ttl, grantedTtl }: { readonly ttl: number; readonly grantedTtl: number },
  ttlSeconds: number,
): boolean {
  return ttl < 0 || (ttl + 0.5 < grantedTtl / 2 && ttl <= ttlSeconds);
}
