// The limits that the clients of one process share, and how much of each is in use. The metric and
// the records that `doctor` reads are made from this list. fair-share.ts decides who is refused.

/** From this share on, a limit and its largest holder are reported. */
export const nearShare = 0.8;

export interface LimitUse {
  /** A plural noun, such as `waits`. It labels a metric, so it has no text of users. */
  readonly name: string;
  readonly max: number;
  /** It may exceed `max`, because small clients have a reserve. */
  readonly used: number;
}

export interface Limit extends LimitUse {
  /** The client that holds the most, such as `address 10.0.0.7, service web`. It has no secret. */
  largestHolder(): string | undefined;
}

export interface NearLimit extends LimitUse {
  readonly holder: string | undefined;
}

export class LimitList {
  readonly #limits = new Set<Limit>();

  /** Lists the limit, until the result is called. */
  add(limit: Limit): () => void {
    this.#limits.add(limit);
    return () => void this.#limits.delete(limit);
  }

  /** One limit for each name. Of several with one name, the fullest counts. */
  all(): readonly Limit[] {
    const byName = new Map<string, Limit>();
    for (const limit of this.#limits) {
      const other = byName.get(limit.name);
      if (other === undefined || usedShare(limit) > usedShare(other)) byName.set(limit.name, limit);
    }
    return [...byName.values()];
  }

  near(): readonly NearLimit[] {
    return this.all()
      .filter((limit) => usedShare(limit) >= nearShare)
      .map((limit) => ({ name: limit.name, max: limit.max, used: limit.used, holder: limit.largestHolder() }));
  }
}

export function usedShare({ max, used }: LimitUse): number {
  return used === 0 ? 0 : used / max;
}
