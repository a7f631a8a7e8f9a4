// The list of certificates of the cluster's CA that clients use and nothing renews. `cert create` works
// without the cluster, so core nodes learn of one only when it connects. Pure.

import type { Authority, HandMade } from '../../registry/records/access/join-records.ts';
import { digestOf } from '../trust/authority.ts';

export const handMadeMax = 500;
const inUseForMs = 30 * 86_400_000;

/** The latest use of each certificate that is valid and was used lately, newest first. */
export function stillInUse(uses: readonly HandMade[], { lineage, trusted }: Authority, nowMs: number): HandMade[] {
  const signers = lineage.slice(0, trusted).map(digestOf);
  const latest = new Map(uses.toSorted((a, b) => a.seenMs - b.seenMs).map((use) => [use.signer + use.serial, use]));
  return [...latest.values()]
    .filter(({ endMs, seenMs, signer }) => signers.includes(signer) && nowMs < Math.min(endMs, seenMs + inUseForMs))
    .sort((a, b) => b.seenMs - a.seenMs)
    .slice(0, handMadeMax);
}
