// What operators learn about the quota: how much of it is in use for good, how fast that grows, and
// which prefixes take the room.

import type { Clock, Timer } from '../../common/runtime/clock.ts';
import type { Limit } from '../../common/runtime/limits/limit-list.ts';
import { type PrefixWeight, type SpaceReport, storeLimitName } from '../../common/wire/api/space-report.ts';
import { HeavyPrefixes } from '../mvcc/heavy-prefixes.ts';
import { keyBytes } from '../mvcc/key-range.ts';
import type { KeyRecord } from '../mvcc/key-record.ts';
import type { MvccStore } from '../mvcc/mvcc-store.ts';
import type { EarlyCompaction } from './early-compaction.ts';

const sampleEveryMs = 5_000;
/** Growth is measured over five minutes. */
const samplesMax = 60;
/** A prefix is named from this share on. */
const heavyShare = 0.1;
const prefixCharsMax = 200;
const keysPerTurn = 10_000;

export interface StoreUsageOptions {
  readonly quotaBytes: number;
  /** See `SpaceReport.lastingBytes`. */
  readonly lastingBytes: () => number;
  readonly store: Pick<MvccStore, 'keys' | 'size'>;
  /** Undefined if the operator has set a retention. */
  readonly earlyCompaction: Pick<EarlyCompaction, 'lastMs'> | undefined;
  readonly clock: Clock;
}

export class StoreUsage implements Limit {
  readonly name = storeLimitName;
  readonly max: number;
  readonly #options: StoreUsageOptions;
  readonly #timer: Timer;
  readonly #samples: { readonly atMs: number; readonly bytes: number }[] = [];
  #reporting: Promise<SpaceReport> | undefined;

  constructor(options: StoreUsageOptions) {
    this.#options = options;
    this.max = options.quotaBytes;
    this.#sample();
    this.#timer = options.clock.every(sampleEveryMs, () => this.#sample());
  }

  get used(): number {
    return this.#options.lastingBytes();
  }

  /** Everybody may read the metrics, so only the report has the names of keys. */
  largestHolder(): undefined {
    return undefined;
  }

  /** Looks at every key. Calls that arrive meanwhile share the result. */
  report(): Promise<SpaceReport> {
    this.#reporting ??= this.#report().finally(() => {
      this.#reporting = undefined;
    });
    return this.#reporting;
  }

  stop(): void {
    this.#timer.cancel();
  }

  #sample(): void {
    const sample = { atMs: this.#options.clock.monotonicMs(), bytes: this.used };
    if (this.#samples.push(sample) > samplesMax) this.#samples.shift();
  }

  async #report(): Promise<SpaceReport> {
    const { clock, earlyCompaction, quotaBytes, store } = this.#options;
    const { bytes, historyBytes } = store.size;
    const live = await this.#heaviest(bytes - historyBytes, ({ live, rowBytes }) => (live ? rowBytes : 0));
    const history = await this.#heaviest(historyBytes, ({ olderChanges, rowBytes }) => olderChanges * rowBytes);
    const [oldest, nowMs, lastMs] = [this.#samples[0]!, clock.monotonicMs(), earlyCompaction?.lastMs];
    return {
      quotaBytes,
      lastingBytes: this.used,
      bytesPerSecond: (1000 * (this.used - oldest.bytes)) / Math.max(1, nowMs - oldest.atMs),
      compactsEarly: earlyCompaction !== undefined,
      compactedEarlyMsAgo: lastMs === undefined ? undefined : nowMs - lastMs,
      live,
      history,
    };
  }

  /** Divides `bytes` among the prefixes, in proportion to the weights of their keys. */
  async #heaviest(bytes: number, weightOf: (record: KeyRecord) => number): Promise<readonly PrefixWeight[]> {
    let sum = 0;
    await this.#eachKey((record) => {
      sum += weightOf(record);
    });
    if (sum === 0) return [];
    const prefixes = new HeavyPrefixes(heavyShare * sum);
    await this.#eachKey((record) => prefixes.add(record.key, weightOf(record)));
    return prefixes.finish().map(({ prefix, weight }) => ({
      prefix: keyBytes(prefix.slice(0, prefixCharsMax)).toString(),
      weight: Math.round((bytes * weight) / sum),
    }));
  }

  async #eachKey(visit: (record: KeyRecord) => void): Promise<void> {
    const { clock, store } = this.#options;
    for (let start: string | undefined = ''; start !== undefined;) {
      const rest = { start, end: null, single: false };
      let looked = 0;
      start = undefined;
      store.keys.visit(rest, (record) => {
        if (looked++ === keysPerTurn) start = record.key;
        else visit(record);
        return start === undefined;
      });
      await new Promise<void>((resolve) => clock.atTurnEnd(resolve));
    }
  }
}
