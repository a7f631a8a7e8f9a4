// Decides whether an instance may get another probe. Servers count empty connections against us:
// MariaDB blocks a machine after 100 in a row, and fail2ban after 5 in ten minutes. So each false alarm
// makes us ten times as patient. Pure.
//
// Worked example: a query of 25 minutes causes probes after 1 s, 11 s, 110 s and 1,100 s. Later queries
// cause none unless they take hours, and a new client that gets no answer still causes one at once.

export interface Wait {
  readonly waitedMs: number;
  /** The instance has not sent this client anything yet. Few servers are slow with that, so it is judged apart. */
  readonly isFirst: boolean;
}

/** How long an instance may be silent before it is probed, and a probe before it is evidence. */
export const doubtMs = 1_000;
const patienceFactor = 10;
/** No probe follows a reaction sooner. */
const trustMs = 10_000;
/** Beyond the free ones, only an unusual wait is worth a false alarm. */
const alarms = { free: 2, max: 4, withinMs: 10 * 60_000 } as const;
/** After this time without a probe, the patience ends, if the instance has answered a new client. */
const forgetMs = 30 * 60_000;
/** Probes that find it frozen are no false alarms, until there were this many without a new client between them. */
const inRowMax = 5;

export class ProbeRation {
  #patienceMs = { first: 0, later: 0 };
  #latest: (Wait & { readonly atMs: number }) | undefined;
  #reactedAtMs = Number.NEGATIVE_INFINITY;
  /** When the latest false alarms ended, the newest first. */
  #alarmsAtMs: readonly number[] = [];
  #inRow = 0;

  /**
   * Returns whether this wait is worth a probe, which the caller must then start. `isUnusual`: the
   * instance has lately been much quicker, or several new clients are stuck.
   */
  take(wait: Wait, nowMs: number, isUnusual = false): boolean {
    const sinceMs = nowMs - this.#reactedAtMs;
    if (sinceMs >= forgetMs && this.#inRow === 0) this.#patienceMs = { first: 0, later: 0 };
    const recent = this.#alarmsAtMs.filter((atMs) => nowMs - atMs < alarms.withinMs).length;
    // Each new client of a frozen instance is stuck, so there is less patience while the count is at zero.
    const isUrgent = wait.isFirst && this.#inRow === 0 && (recent < alarms.free || isUnusual);
    const isWorth = isUrgent || wait.waitedMs >= this.#patienceMs[kindOf(wait)];
    if (!isWorth || sinceMs < trustMs || recent >= alarms.max) return false;
    this.#latest = { ...wait, atMs: nowMs };
    this.#inRow++;
    return true;
  }

  /** The probe has ended. */
  reacted(nowMs: number): void {
    const latest = this.#latest!;
    this.#reactedAtMs = nowMs;
    if (nowMs - latest.atMs >= doubtMs && this.#inRow <= inRowMax) return;
    this.#patienceMs[kindOf(latest)] = patienceFactor * Math.max(doubtMs, latest.waitedMs);
    this.#alarmsAtMs = [nowMs, ...this.#alarmsAtMs.slice(0, alarms.max - 1)];
  }

  /** The instance has answered a new client, after which servers count from zero. */
  answered(): void {
    this.#inRow = 0;
  }
}

function kindOf({ isFirst }: Wait): 'first' | 'later' {
  return isFirst ? 'first' : 'later';
}
