// Follows the instances and the traffic of a service under a new split. It notices a tag that has lost
// its instances, and leaves errors to canary-judge.ts. Pure.

import { type Instance, isServing } from '../../registry/records/instances/instance.ts';
import { type ReportedInstance, reportedKey } from '../../registry/records/reports/proxy-reports.ts';
import type { Split } from '../../registry/records/routing/split.ts';
import { partName, tagOf, wantedShares } from '../../registry/resolve/split-parts.ts';
import type { TrafficRow } from '../../registry/usage/traffic-sum.ts';
import { added, CanaryJudge, type Counts, type Judgement, type JudgeOptions, noCounts } from './canary-judge.ts';

export interface TrialOptions extends JudgeOptions {
  readonly split: Split;
  /** At the start. */
  readonly instances: readonly Instance[];
}

export interface Observation {
  readonly instances: readonly Instance[];
  /** Since the watch began. */
  readonly traffic: readonly (ReportedInstance & Pick<TrafficRow, 'inspected'>)[];
  /** By `reportedKey`. Proxies send them nothing, so they have no errors to count. */
  readonly frozen: ReadonlySet<string>;
}

export class SplitTrial {
  readonly #options: TrialOptions;
  readonly #judge: CanaryJudge;
  /** By `reportedKey`, at the last look. Reports may name an instance that has just gone. */
  #instances: ReadonlyMap<string, Instance>;
  #counted: ReadonlyMap<string, Observation['traffic'][number]> = new Map();

  constructor(options: TrialOptions) {
    this.#options = options;
    this.#judge = new CanaryJudge(options);
    this.#instances = byKey(options.instances);
  }

  /** Returns a failure, if there is one. */
  look(observation: Observation): Judgement | undefined {
    const { instances, traffic } = observation;
    const [sole, other] = [...wantedShares(this.#options.split, instances)].filter(([, share]) => share > 0);
    const soleTag = other === undefined ? sole?.[0] : undefined;
    const failure = this.#loss(observation) ?? this.#judge.look(this.#newCounts(observation), soleTag);
    this.#instances = byKey(instances);
    this.#counted = byKey(traffic);
    return failure;
  }

  conclude(): Judgement[] {
    return this.#judge.conclude();
  }

  #loss({ frozen, instances }: Observation): Judgement | undefined {
    const { split, tags } = this.#options;
    for (const tag of tags) {
      const serves = (instance: Instance): boolean => isServing(instance) && tagOf(instance, split) === tag;
      const left = instances.filter(serves);
      if (![...this.#instances.values()].some(serves) || left.some((it) => !frozen.has(reportedKey(it)))) continue;
      const cause = left.length === 0 ? 'no instance is available any more' : 'all its instances are frozen';
      return { outcome: 'failed', tag, text: `${partName(tag)}: ${cause}` };
    }
    return undefined;
  }

  #newCounts({ instances, traffic }: Observation): Map<string, Counts> {
    const [present, counts] = [byKey(instances), new Map<string, Counts>()];
    for (const [key, { failed, inspected, requests }] of byKey(traffic)) {
      const instance = present.get(key) ?? this.#instances.get(key);
      if (instance === undefined) continue;
      const [tag, known] = [
        tagOf(instance, this.#options.split),
        this.#counted.get(key) ?? { ...noCounts, inspected: 0 },
      ];
      const unseen = requests - inspected - (known.requests - known.inspected);
      const more = { requests: requests - known.requests, failed: failed - known.failed, unseen };
      counts.set(tag, added(counts.get(tag) ?? noCounts, more));
    }
    return counts;
  }
}

function byKey<T extends Instance | ReportedInstance>(items: readonly T[]): Map<string, T> {
  return new Map(items.map((item) => [reportedKey(item), item]));
}
