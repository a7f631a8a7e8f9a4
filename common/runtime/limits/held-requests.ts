// Sizes the limit of requests that keep their connection for long. A port gives one address half of
// its connections, and programs on loopback have one address. So limit and reserve must end before
// that half does, or the port would refuse a small client before anybody knows who it is.
//
// Worked example: with 1,024 file descriptors, a port has 768 connections and an address 384. The
// limit is then 288, its reserve 76, and 20 connections remain for other requests.

import type { FairShareOptions } from './fair-share.ts';

export type LimitSize = Pick<FairShareOptions, 'max' | 'reserve'>;

/** `wanted`: the limit if the port has enough connections. */
export function heldRequestsLimit(limits: { readonly wanted: number; readonly connectionsMax: number }): LimitSize {
  const ofAddress = limits.connectionsMax / 2;
  return { max: Math.min(limits.wanted, Math.floor(0.75 * ofAddress)), reserve: Math.floor(0.2 * ofAddress) };
}
