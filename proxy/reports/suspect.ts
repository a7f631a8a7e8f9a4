// Decides whether an instance that has failed is worth a complaint to the operator. It looks at the
// latest requests: those of 20 s, or more if there were few. It never affects the balancer. Pure.

import type { FaultKind, OutlierReport } from '../../registry/records/reports/proxy-reports.ts';
import type { InstanceLoad } from '../balance/instance-load.ts';

const window = { minMs: 20_000, requestsMin: 40, maxMs: 300_000 } as const;
/** A complaint begins at 3 of 10, or 12 of 100. It ends at a lower share, so that it does not flap. */
const begin = { share: 0.1, extra: 2 } as const;
const endShare = 0.05;

interface Sample {
  readonly atMs: number;
  readonly requests: number;
  readonly faults: Readonly<Partial<Record<FaultKind, number>>>;
}

export class Suspect {
  readonly #load: InstanceLoad;
  /** The totals of the instance, oldest first. The window begins after the first. */
  readonly #samples: Sample[];
  readonly #faults: Partial<Record<FaultKind, number>> = {};
  /** Wall-clock ms. */
  #sinceMs: number | undefined;
  #isCleared = false;

  /** `requests`: those of the instance before the one that has failed. */
  constructor(load: InstanceLoad, requests: number, nowMs: number) {
    this.#load = load;
    this.#samples = [{ atMs: nowMs, requests, faults: {} }];
  }

  /** The last review has found nothing against it. */
  get isCleared(): boolean {
    return this.#isCleared;
  }

  failed(kind: FaultKind): void {
    this.#faults[kind] = (this.#faults[kind] ?? 0) + 1;
  }

  review(nowMs: number, wallMs: number): OutlierReport | undefined {
    const load = this.#load;
    const first = this.#slide(nowMs);
    const faults = Object.entries(this.#faults) as [FaultKind, number][];
    const counts = faults.map(([kind, count]) => ({ kind, count: count - (first.faults[kind] ?? 0) }));
    const failed = counts.reduce((sum, { count }) => sum + count, 0);
    const requests = Math.max(failed, load.outcomes - first.requests);
    const isFrozen = load.frozenForMs(nowMs) > 0;
    const isAvoided = isFrozen || (failed > 0 && load.hasFailedTrial);
    const isMany = failed >= (this.#sinceMs === undefined ? begin.extra + begin.share * requests : endShare * requests);
    this.#isCleared = failed === 0 && !isFrozen;
    this.#sinceMs = isAvoided || (failed > 0 && isMany) ? (this.#sinceMs ?? wallMs) : undefined;
    if (this.#sinceMs === undefined) return undefined;
    const { datacenter, id, node, port, ports, service, slot } = load.instance;
    const named = ports?.find((each) => each.port === port);
    const portName = named?.isDefault ? undefined : named?.name;
    const kind = isFrozen ? 'frozen' : counts.sort((a, b) => b.count - a.count)[0]!.kind;
    return { service, slot, id, node, datacenter, requests, failed, kind, portName, isAvoided, sinceMs: this.#sinceMs };
  }

  /** Returns the sample before the window. */
  #slide(nowMs: number): Sample {
    const samples = this.#samples;
    const latest = { atMs: nowMs, requests: this.#load.outcomes, faults: { ...this.#faults } };
    const last = samples.at(-1)!;
    const isSame = JSON.stringify(last.faults) === JSON.stringify(latest.faults) && last.requests === latest.requests;
    if (!isSame) samples.push(latest);
    const isOld = ({ atMs, requests }: Sample): boolean =>
      nowMs - atMs >= (latest.requests - requests >= window.requestsMin ? window.minMs : window.maxMs);
    while (samples.length > 1 && isOld(samples[1]!)) samples.shift();
    return samples[0]!;
  }
}
