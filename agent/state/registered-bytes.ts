// The bytes that an agent registers. Every host that follows the whole registry keeps them in memory.
// ../DESIGN.md has the rules.
//
// Worked example: an application registers `job-1`, `job-2` and so on, with 40 KiB each. They count
// for "large registrations, services job*", and are refused long before `web` is.

import { FairShare, type Holder } from '../../common/runtime/limits/fair-share.ts';
import { type LimitList, nearShare, usedShare } from '../../common/runtime/limits/limit-list.ts';
import { definitionLimits } from '../definitions/service-definition.ts';

/** An ordinary service with two checks has a third of this. */
const largeBytes = 2 * 1024;
/** The part of the limit that large registrations may have. */
const largeShare = 1 / 4;
const reserveShare = 1 / 4;

export interface RoomOptions {
  /** --max-registered-bytes. */
  readonly registeredBytesMax?: number | undefined;
  readonly limitList?: LimitList | undefined;
}

export interface Share {
  readonly holder: Holder;
  readonly bytes: number;
}

/**
 * Programs on a host share their address, and often their token, so the registration itself says
 * whose it is. A leak repeats the start of its name, or has generated names, which have digits.
 */
export function shareOf(name: string, bytes: number, noun: 'node' | 'service' = 'service'): Share {
  const kind = bytes > largeBytes ? 'large registrations' : /\d/.test(name) ? 'names with digits' : '';
  const stem = /^[a-z]*/i.exec(name)![0];
  const names = stem === name ? [`${noun} ${name}`, ''] : [`${noun}s ${stem}*`, `${noun} ${name}`];
  return { holder: [kind, ...names], bytes };
}

export class RegisteredBytes {
  readonly #all: FairShare;
  readonly #large: FairShare;

  constructor(name: string, { limitList, registeredBytesMax = definitionLimits.registeredBytes }: RoomOptions) {
    const shareWith = (name: string, max: number): FairShare => {
      const share = new FairShare({ name, max, reserve: max * reserveShare });
      limitList?.add(share);
      return share;
    };
    this.#all = shareWith(name, registeredBytesMax);
    this.#large = shareWith(`${name} in large records`, Math.floor(registeredBytesMax * largeShare));
  }

  get isNear(): boolean {
    return Math.max(usedShare(this.#all), usedShare(this.#large)) >= nearShare;
  }

  /** Why `after` cannot replace `before`. One that is not larger always can. */
  refusalOf({ after, before }: { readonly after: Share; readonly before: Share | undefined }): string | undefined {
    const full = this.#sharesOf(after).find((share) => {
      const growth = after.bytes - (before !== undefined && this.#sharesOf(before).includes(share) ? before.bytes : 0);
      return growth > 0 && !share.admits(after.holder, growth);
    });
    return full && `this agent has reached its limit of ${full.max} ${full.name}; see --max-registered-bytes`;
  }

  /** Also beyond the limit. */
  replace({ after, before }: { readonly after: Share | undefined; readonly before: Share | undefined }): void {
    if (before !== undefined) for (const share of this.#sharesOf(before)) share.remove(before.holder, before.bytes);
    if (after !== undefined) for (const share of this.#sharesOf(after)) share.add(after.holder, after.bytes);
  }

  #sharesOf({ bytes }: Share): readonly FairShare[] {
    return bytes > largeBytes ? [this.#large, this.#all] : [this.#all];
  }
}
