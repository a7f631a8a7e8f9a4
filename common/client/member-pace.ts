// How often a client reads the member list. It must see a new member before the last old one is
// gone, and a large fleet must not cause more load than its lease keepalives.

import type { Clock } from '../runtime/clock.ts';
import type { Random } from '../runtime/random.ts';
import type { MemberListResponse } from '../wire/api/generated/messages.ts';
import { memberListText } from './member-news.ts';

/** Pauses are between half and all of this, so that the clients of a fleet spread out. */
const periodMs = 5_000;
/** A new member has no client URLs before it starts, and it may replace the only one. */
const changingPeriodMs = 1_000;
/** A member that never starts must not keep all clients busy. */
const changingMaxMs = 60_000;
/** While changes are announced, pauses are between this and half as much again. */
const announcedPeriodDefaultMs = 60_000;
/** A list of up to this many members may be replaced as a whole within a moment. */
const fewMembers = 2;
/** After an announcement, reads spread over this time. With few members, it is a sixth of it. */
const newsMs = 3_000;
export const pausesAfterFailure = { minMs: periodMs, maxMs: 60_000 } as const;
/** After a member has returned, all its clients read the list; they spread over this period. */
export const soonMs = 1_000;

/** The pauses, in ms. */
export function memberPace(clock: Clock, random: Random, announcedPeriodMs = announcedPeriodDefaultMs) {
  let known = { text: '', count: 0, sinceMs: 0 };
  return {
    /** Undefined if the last list was the announced one. */
    afterNews(announced: string | undefined): number | undefined {
      if (announced === known.text) return undefined;
      return random.next() * (known.count <= fewMembers ? newsMs / 6 : newsMs);
    },
    /** `announced`: see `MemberNews`. */
    after({ members }: MemberListResponse, announced?: string): number {
      const nowMs = clock.monotonicMs();
      const text = memberListText(members);
      if (text !== known.text) known = { text, count: members.length, sinceMs: nowMs };
      const isIncomplete = members.some(({ isLearner, clientUrls }) => isLearner || clientUrls.length === 0);
      const isChanging = isIncomplete && nowMs - known.sinceMs < changingMaxMs;
      const isUrgent = isChanging && members.length <= fewMembers;
      if (announced === text && !isUrgent) return announcedPeriodMs * (1 + random.next() / 2);
      return (isChanging ? changingPeriodMs : periodMs) * (0.5 + random.next() / 2);
    },
  };
}
