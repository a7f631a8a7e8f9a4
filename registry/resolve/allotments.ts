// The whole decision about a name as one list: each instance with its priority and its share. It is for clients that
// choose by themselves. The resolver has applied aliases, drains and the policy; shares.ts divides each place. Pure.
//
// With the split canary=10, a preferred zone, and failover to dc2:
//
//     instance  where           priority  share
//     a         our zone        0         0.9
//     canary    our zone        0         0.1
//     b         another zone    1         1
//     c         dc2             2         1

import type { Instance } from '../records/instances/instance.ts';
import { reportedKey } from '../records/reports/proxy-reports.ts';
import { noSplit } from '../records/routing/split.ts';
import { firstInOrder } from './client-order.ts';
import type { Known } from './resolution.ts';
import { type Portion, sharesOf } from './shares.ts';

export interface Allotment {
  readonly instance: Instance;
  /** From 0, without gaps. A client uses a higher value only while all instances with a lower one fail for it. */
  readonly priority: number;
  /** Above 0. The shares of one priority add up to 1. */
  readonly share: number;
}

export interface AllotmentOptions {
  /** Whether a client can use the instance. Those without a port are always left out. */
  readonly isUsable?: (instance: Instance) => boolean;
  /** Other datacenters are left out while our own has an instance. */
  readonly staysHome?: boolean;
  /** The client with this mark gets at most `count` instances. Each tag of the split keeps its share. */
  readonly subset?: { readonly client: number; readonly count: number };
}

/** The best priority comes first, and the order does not change while the instances stay. */
export function allotmentsOf({ ranked }: Pick<Known, 'ranked'>, options: AllotmentOptions = {}): Allotment[] {
  const { isUsable = () => true, staysHome, subset } = options;
  const tiers = staysHome && ranked[0]?.place.isHome ? ranked.filter(({ place }) => place.isHome) : ranked;
  const allotments: Allotment[] = [];
  for (const { serving, split = noSplit } of tiers.map(({ selection }) => selection)) {
    // A datacenter has the instances of its zone again.
    const listed = new Set(allotments.map(({ instance }) => reportedKey(instance)));
    const count = (subset?.count ?? Number.POSITIVE_INFINITY) - allotments.length;
    if (count === 0) break;
    let members = serving.filter(({ instance: it }) => it.port > 0 && isUsable(it) && !listed.has(reportedKey(it)));
    if (members.length > count) {
      members = firstInOrder({ members, isTiered: true, split }, subset!.client, count).slice(0, count);
    }
    members.sort((a, b) => a.mark - b.mark);
    // A reserve comes after the others of its priority, and is then divided by its weights.
    const levels = Map.groupBy(sharesOf(members, split), ({ priority, share }) => `${priority} ${share === 0}`);
    for (const portions of levels.values()) {
      const level = portions[0]!.share === 0 ? sharesOf(portions[0]!.members, noSplit) : portions;
      const priority = (allotments.at(-1)?.priority ?? -1) + 1;
      for (const portion of level) for (const each of allotted(portion, priority)) allotments.push(each);
    }
  }
  return allotments;
}

function allotted({ members, shares }: Portion<{ readonly instance: Instance }>, priority: number): Allotment[] {
  return members.map(({ instance }, at) => ({ instance, priority, share: shares[at]! }));
}

/** A share as a whole number from 1 to a million, for programs that take weights. */
export function weightOfShare(share: number): number {
  return Math.max(1, Math.round(share * 1_000_000));
}
