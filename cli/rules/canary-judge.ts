// Decides from the outcomes of requests whether a split has failed. ../DESIGN.md has the reasons for
// the test. Pure.
//
// Worked example: 5 of 5 requests fail at the canary, and 0 of 95 elsewhere. If both were equally good,
// the chance of that would be 1 in 75 million, so the canary has failed.

import { dnsLabel } from '../../registry/records/names/dns-label.ts';
import type { Split, TagShare } from '../../registry/records/routing/split.ts';
import { partName } from '../../registry/resolve/split-parts.ts';

/** The chance that one whole watch blames a tag that is as good as the rest. */
const falseAlarmChance = 0.01;
/** In looks. A tag that breaks late has too few errors to change its total, because proxies avoid it. */
const windows = [1, 2, 4, 8, 16, 32] as const;
/** Smaller differences between error rates are tolerated, however certain they are. */
const excessMin = { whole: 0.01, window: 0.05 } as const;
const oddsRatioMin = 2;
/** Without an error in so many requests, the error rate is below 10 % with a confidence of 95 %. */
const requestsMin = 30;

export interface Counts {
  readonly requests: number;
  readonly failed: number;
  /** The part of `requests` that were connections, whose error statuses nobody sees. Default: 0. */
  readonly unseen?: number;
}

/** By the tag of each part of the split. */
export type PartCounts = ReadonlyMap<string, Counts>;

export interface Judgement {
  /**
   * Only `passed` approves the tag. `uncompared`: only the tag had traffic, and it had errors. `all-fail`: most
   * requests fail, but also at the rest. `no-statuses`: its traffic was mostly connections.
   */
  readonly outcome: 'failed' | 'passed' | 'too-little-traffic' | 'no-statuses' | 'uncompared' | 'all-fail';
  readonly tag: string;
  readonly text: string;
}

export interface JudgeOptions {
  readonly tags: readonly string[];
  /** How often `look` is called at most. */
  readonly looks: number;
}

interface Sample {
  readonly tag: string;
  readonly own: Counts;
  readonly rest: Counts;
}

export const noCounts: Counts = { requests: 0, failed: 0 };

export function added(a: Counts, b: Counts): Counts {
  return { requests: a.requests + b.requests, failed: a.failed + b.failed, unseen: (a.unseen ?? 0) + (b.unseen ?? 0) };
}

/** The tags whose share was raised, or else those with a share, or else the remainder. */
export function watchedTags({ after, before }: { readonly before: Split; readonly after: Split }): string[] {
  const earlier = ({ tag }: TagShare): number => before.find((it) => dnsLabel(it.tag) === dnsLabel(tag))?.percent ?? 0;
  const raised = after.filter((share) => share.percent > earlier(share));
  const shares = raised.length > 0 ? raised : after.filter(({ percent }) => percent > 0);
  return shares.length > 0 ? shares.map(({ tag }) => tag) : [''];
}

export class CanaryJudge {
  readonly #tags: readonly string[];
  /** For each single test (Bonferroni). */
  readonly #chanceMax: number;
  readonly #whole = new Map<string, Counts>();
  /** The newest come last. */
  #recent: readonly PartCounts[] = [];

  constructor({ looks, tags }: JudgeOptions) {
    this.#tags = tags;
    this.#chanceMax = falseAlarmChance / (looks * tags.length * (windows.length + 1));
  }

  /** Takes the counts since the last look, and returns a failure. `soleTag`: the only part that has a share. */
  look(counts: PartCounts, soleTag?: string): Judgement | undefined {
    for (const [tag, more] of counts) this.#whole.set(tag, added(this.#whole.get(tag) ?? noCounts, more));
    this.#recent = [...this.#recent, counts].slice(-Math.max(...windows));
    const spans = [
      { looks: [this.#whole], excess: excessMin.whole, when: '' },
      ...windows.map((length) => ({ looks: this.#recent.slice(-length), excess: excessMin.window, when: 'lately ' })),
    ];
    for (const { excess, looks, when } of spans) {
      for (const sample of this.#tags.map((tag) => sampleOf(looks, tag))) {
        if (isWorse(sample, excess) && chanceIfEqual(sample) < this.#chanceMax) {
          return judgement('failed', sample, `${when}clearly more errors than the rest`);
        }
        if (sample.tag === soleTag && mostlyFails(sample.own) && chanceIfTolerable(sample.own) < this.#chanceMax) {
          return judgement('failed', sample, `${when}most requests fail`);
        }
      }
    }
    return undefined;
  }

  /** One judgement for each tag, when the time is over and no look has found a failure. */
  conclude(): Judgement[] {
    return this.#tags.map((tag) => {
      const whole = sampleOf([this.#whole], tag);
      const { requests, unseen = 0 } = whole.own;
      if (requests >= requestsMin && requests - unseen < requestsMin) {
        const text = `${partName(tag)}: no error statuses can be seen in ${unseen} of ${requests} requests or connections`;
        return { outcome: 'no-statuses', tag, text };
      }
      const sample = { tag, own: withoutUnseen(whole.own), rest: withoutUnseen(whole.rest) };
      const { own, rest } = sample;
      const isOpen = own.requests < requestsMin || (rest.requests >= requestsMin && isSuspect(sample));
      if (isOpen) return judgement('too-little-traffic', sample, 'too little traffic to judge');
      if (rest.requests < requestsMin && !mostlyFails(rest)) {
        if (mostlyFails(own)) return judgement('failed', sample, 'most requests fail');
        // It would pass against any rest.
        if (own.failed < excessMin.whole * own.requests) return judgement('passed', sample, 'hardly any errors');
        return judgement('uncompared', sample, 'too little other traffic to compare with');
      }
      if (mostlyFails(own)) return judgement('all-fail', sample, 'most requests fail, but the rest fails too');
      return judgement('passed', sample, 'not clearly more errors than the rest');
    });
  }
}

/** A connection that has not failed may have carried any number of errors, so it must not dilute the others. */
function withoutUnseen({ failed, requests, unseen = 0 }: Counts): Counts {
  return { requests: Math.max(failed, requests - unseen), failed };
}

function sampleOf(looks: readonly PartCounts[], tag: string): Sample {
  const parts = looks.flatMap((look) => [...look]);
  const sum = (isOwn: boolean): Counts =>
    parts.reduce((total, [part, counts]) => ((part === tag) === isOwn ? added(total, counts) : total), noCounts);
  return { tag, own: sum(true), rest: sum(false) };
}

function judgement(outcome: Judgement['outcome'], { own, rest, tag }: Sample, finding: string): Judgement {
  const others = rest.requests === 0 ? '' : `, and ${rest.failed} of ${rest.requests} at the rest`;
  const figures = `${own.failed} of ${own.requests} requests failed${others}`;
  return { outcome, tag, text: `${partName(tag)}: ${finding} (${figures})` };
}

function mostlyFails({ failed, requests }: Counts): boolean {
  return 2 * failed > requests;
}

/** False if either side has no request. */
function isWorse({ own, rest }: Sample, excess: number): boolean {
  const [rate, usual] = [own.failed / own.requests, rest.failed / rest.requests];
  return rate - usual >= excess && rate * (1 - usual) >= oddsRatioMin * usual * (1 - rate);
}

/** A single test would blame the tag, so it has not passed. */
function isSuspect(sample: Sample): boolean {
  return isWorse(sample, excessMin.whole) && chanceIfEqual(sample) < falseAlarmChance;
}

/**
 * An upper bound for Fisher's exact test, one-sided; the tag must have the higher rate. The terms of the
 * hypergeometric tail shrink ever faster, so a geometric series bounds their sum.
 */
function chanceIfEqual({ own, rest }: Sample): number {
  const first = Math.exp(logWays(own) + logWays(rest) - logWays(added(own, rest)));
  const ratio = ((own.requests - own.failed) * rest.failed) / ((own.failed + 1) * (rest.requests - rest.failed + 1));
  return first / (1 - ratio);
}

/** The same for the binomial test against an error rate of one quarter; most requests must have failed. */
function chanceIfTolerable(counts: Counts): number {
  const { failed, requests } = counts;
  const first = Math.exp(logWays(counts) + failed * Math.log(1 / 4) + (requests - failed) * Math.log(3 / 4));
  return first / (1 - (requests - failed) / (3 * (failed + 1)));
}

/** The logarithm of the binomial coefficient. */
function logWays({ failed, requests }: Counts): number {
  return logFactorial(requests) - logFactorial(failed) - logFactorial(requests - failed);
}

/** Stirling's series, whose error is below 0.001 here. */
function logFactorial(n: number): number {
  return n < 2 ? 0 : n * Math.log(n) - n + Math.log(2 * Math.PI * n) / 2 + 1 / (12 * n);
}
