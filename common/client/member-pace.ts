// How often a client reads the member list. It must see a new member before the last old one is
// gone, and a large fleet must not cause more load than its lease keepalives.

import type { MemberListResponse } from '../api/generated/messages.ts';
import type { Clock } from '../runtime/clock.ts';
import type { Random } from '../runtime/random.ts';
import { createBackoff } from './backoff.ts';

/** Pauses are between half and all of this, so that the clients of a fleet spread out. */
const periodMs = 5_000;
/** A new member has no client URLs before it starts, and it may replace the only one. */
const changingPeriodMs = 1_000;
/** A member that never starts must not keep all clients busy. */
const changingMaxMs = 60_000;
const failurePeriodMaxMs = 60_000;
/** After a member has returned, all its clients read the list; they spread over this period. */
export const soonMs = 1_000;

/** The pauses, in ms. */
export function memberPace(clock: Clock, random: Random) {
  const backoff = createBackoff({ minMs: periodMs, maxMs: failurePeriodMaxMs, random });
  let known = { text: '', sinceMs: 0 };
  return {
    afterFailure: (): number => backoff.nextMs(),
    after({ members }: MemberListResponse): number {
      backoff.reset();
      const nowMs = clock.monotonicMs();
      const text = members.map(({ id, isLearner, clientUrls }) => `${id} ${isLearner} ${clientUrls}`).join('\n');
      if (text !== known.text) known = { text, sinceMs: nowMs };
      const isIncomplete = members.some(({ isLearner, clientUrls }) => isLearner || clientUrls.length === 0);
      const isChanging = isIncomplete && nowMs - known.sinceMs < changingMaxMs;
      return (isChanging ? changingPeriodMs : periodMs) * (0.5 + random.next() / 2);
    },
  };
}
