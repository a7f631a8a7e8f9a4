// Decides when this proxy tells the cluster which instances fail for it. All hosts of a fleet may see
// the same failure at once, so each writes at a random moment, and hardly again while it lasts. In a large
// fleet, it leaves out what enough other hosts have reported (registry/usage/well-known.ts).

import type { Clock, Timer } from '../../common/runtime/clock.ts';
import { TokenBucket } from '../../common/runtime/limits/token-bucket.ts';
import type { Random } from '../../common/runtime/random.ts';
import type { Instance } from '../../registry/records/instances/instance.ts';
import { type OutlierReport, outlierReportsMax, reportedKey } from '../../registry/records/reports/proxy-reports.ts';
import type { Outcome } from '../../registry/usage/traffic-reporter.ts';
import type { InstanceLoad } from '../balance/instance-load.ts';
import { Suspect } from './suspect.ts';

const reviewMs = 1_000;
export const spreadMs = 6_000;
const suspectsMax = 1_000;
const writes = { burst: 3, perSecond: 1 / 60 } as const;
/** Better figures for the same news wait this long, and twice as long each time. */
const refinement = { minMs: 60_000, maxMs: 1_800_000, share: 0.1 } as const;
/** The hosts that have reported a failure may cease to see it. */
const withheldMs = 120_000;

export interface ComplaintsOptions {
  readonly clock: Clock;
  readonly random: Random;
  /** False if the registry already says that clients do not get it. */
  readonly isAvailable: (instance: Instance) => boolean;
  /** Over which time a large fleet spreads its reports. Default: 0. */
  readonly jitterMs?: () => number;
  /** Only used in a large fleet. Never rejects. */
  readonly readWellKnown?: () => Promise<(complaint: OutlierReport) => boolean>;
  /** `reported` has changed. */
  readonly onChange: () => void;
}

export class Complaints {
  reported: readonly OutlierReport[] = [];
  readonly #options: ComplaintsOptions;
  readonly #suspects = new Map<InstanceLoad, Suspect>();
  readonly #budget: TokenBucket;
  /** Those of the last turn, including the ones that were left out. */
  #seen: readonly OutlierReport[] = [];
  /** Runs only while there is something to review. */
  #timer: Timer | undefined;
  /** These are on the monotonic clock. */
  #turnAtMs: number | undefined;
  #reportedAtMs = 0;
  #refineAfterMs: number = refinement.minMs;
  #isClosed = false;

  constructor(options: ComplaintsOptions) {
    this.#options = options;
    this.#budget = new TokenBucket(writes, options.clock.monotonicMs());
  }

  /** Call this with each outcome that has a fault, after the load has counted it. */
  failed(load: InstanceLoad, { fault, isFirst }: Outcome): void {
    const { clock } = this.#options;
    if (this.#isClosed) return;
    if (!this.#suspects.has(load) && this.#suspects.size < suspectsMax) {
      this.#suspects.set(load, new Suspect(load, load.outcomes - Number(isFirst), clock.monotonicMs()));
    }
    if (fault !== undefined && fault !== 'frozen') this.#suspects.get(load)?.failed(fault);
    this.#timer ??= clock.every(reviewMs, () => this.#review());
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  #review(): void {
    const { clock, jitterMs, random } = this.#options;
    const nowMs = clock.monotonicMs();
    const complaints = this.#present(nowMs);
    const isNews = headline(complaints) !== headline(this.#seen);
    const isBetter = nowMs - this.#reportedAtMs >= this.#refineAfterMs && differs(complaints, this.#seen);
    const isWithheld = this.#seen.length > this.reported.length && nowMs - this.#reportedAtMs >= withheldMs;
    this.#turnAtMs =
      isNews || isBetter || isWithheld
        ? (this.#turnAtMs ?? nowMs + Math.max(spreadMs, jitterMs?.() ?? 0) * random.next())
        : undefined;
    if (this.#turnAtMs !== undefined && nowMs >= this.#turnAtMs && this.#budget.take(nowMs)) {
      this.#turnAtMs = undefined;
      this.#refineAfterMs = isNews ? refinement.minMs : Math.min(refinement.maxMs, 2 * this.#refineAfterMs);
      this.#reportedAtMs = nowMs;
      this.#seen = complaints;
      void this.#report(complaints);
    }
    if (this.#suspects.size > 0 || this.#seen.length > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  async #report(complaints: readonly OutlierReport[]): Promise<void> {
    const { jitterMs, onChange, readWellKnown } = this.#options;
    let news = complaints;
    if (complaints.length > 0 && jitterMs?.() && readWellKnown) {
      const isWellKnown = await readWellKnown();
      if (this.#isClosed || this.#seen !== complaints) return;
      // The others rely on the hosts that have reported a failure.
      const own = new Set(this.reported.map(reportedKey));
      news = complaints.flatMap((it) =>
        isWellKnown(it) && !own.has(reportedKey(it)) ? [] : { ...it, isSample: true },
      );
    }
    if (news.length + this.reported.length === 0) return;
    this.reported = news;
    onChange();
  }

  #present(nowMs: number): OutlierReport[] {
    const { clock, isAvailable } = this.#options;
    const all: OutlierReport[] = [];
    for (const [load, suspect] of this.#suspects) {
      const complaint = isAvailable(load.instance) ? suspect.review(nowMs, clock.wallMs()) : undefined;
      if (complaint !== undefined) all.push(complaint);
      else if (suspect.isCleared || !isAvailable(load.instance)) this.#suspects.delete(load);
    }
    // An instance has a load for each of its ports, and the worst one counts.
    const byInstance = new Map(all.sort((a, b) => shareOf(a) - shareOf(b)).map((each) => [reportedKey(each), each]));
    return [...byInstance.values()].sort((a, b) => a.sinceMs - b.sinceMs).slice(0, outlierReportsMax);
  }
}

/** Which instances fail. Beyond two of a service, another one is no news. */
function headline(complaints: readonly OutlierReport[]): string {
  const slots = new Map<string, string[]>();
  for (const { service, slot } of complaints) slots.set(service, [...(slots.get(service) ?? []), slot]);
  return JSON.stringify([...slots].map(([service, all]) => `${service} ${all.length > 2 ? '' : all.sort()}`).sort());
}

function differs(present: readonly OutlierReport[], reported: readonly OutlierReport[]): boolean {
  const before = new Map(reported.map((complaint) => [reportedKey(complaint), complaint]));
  const isSame = (now: OutlierReport, then: OutlierReport | undefined): boolean =>
    then?.kind === now.kind &&
    then.isAvoided === now.isAvoided &&
    Math.abs(shareOf(now) - shareOf(then)) < refinement.share;
  return present.length !== reported.length || !present.every((each) => isSame(each, before.get(reportedKey(each))));
}

function shareOf({ failed, requests }: OutlierReport): number {
  return requests === 0 ? 1 : failed / requests;
}
