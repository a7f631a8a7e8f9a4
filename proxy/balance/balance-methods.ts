// The ways to choose one of several contenders that have shares. A contender is an instance, or a tag
// of a split; rotation.ts decides who contends. No list is empty. Pure.

import type { Random } from '../../common/runtime/random.ts';
import { weightOf } from '../../registry/records/instances/instance.ts';
import { spreadBits } from '../../registry/records/names/dns-label.ts';
import type { InstanceLoad } from './instance-load.ts';

export interface Contender {
  /** A hash of its name, equal on all hosts. */
  readonly mark: number;
  /** Above 0, and relative to those of the others. */
  share: number;
}

export interface InstanceContender extends Contender {
  readonly load: InstanceLoad;
  /** The turns that it has earned and not had. */
  credit: number;
  /** Its share is reduced by a slow start. */
  isWarming: boolean;
}

/**
 * Smooth weighted round robin: each contender earns its share of one turn, and the one with the most
 * credit pays for the turn. Shares of 3 and 1 give `a a b a  a a b a`.
 */
export function inTurn<T extends InstanceContender>(contenders: readonly T[]): T {
  const sum = shareSum(contenders);
  let best = contenders[0]!;
  for (const contender of contenders) {
    contender.credit += contender.share / sum;
    if (contender.credit > best.credit) best = contender;
  }
  best.credit--;
  return best;
}

/**
 * Weighted rendezvous hashing. It has no state, so all proxies agree, and a change moves only the
 * clients that its contender gains or loses. `client` is a hash.
 */
export function byAffinity<T extends Contender>(contenders: readonly T[], client: number): T {
  const distance = ({ mark, share }: T): number =>
    -Math.log(((spreadBits(mark ^ client) >>> 0) + 0.5) / 2 ** 32) / share;
  return lowest(contenders, distance)[0]!;
}

/**
 * The instance with the least open work for its share; equals take turns. An idle instance would win
 * against any share, so those that are to get little contend only as often as their shares say.
 */
export function leastBusy<T extends InstanceContender>(contenders: readonly T[], random: Random): T {
  const isHeldBack = ({ isWarming, load }: T): boolean => isWarming || weightOf(load.instance) === 0;
  const heldBack = shareSum(contenders.filter(isHeldBack));
  const isTheirTurn = heldBack > 0 && random.next() * shareSum(contenders) < heldBack;
  const rivals = heldBack > 0 ? contenders.filter((each) => isHeldBack(each) === isTheirTurn) : contenders;
  return inTurn(lowest(rivals, ({ load, share }) => load.open / share));
}

function shareSum(contenders: readonly Contender[]): number {
  let sum = 0;
  for (const { share } of contenders) sum += share;
  return sum;
}

function lowest<T>(items: readonly T[], valueFor: (item: T) => number): readonly T[] {
  let least = Number.POSITIVE_INFINITY;
  let found: T[] = [];
  for (const item of items) {
    const value = valueFor(item);
    if (value < least) [least, found] = [value, []];
    if (value === least) found.push(item);
  }
  return found;
}
