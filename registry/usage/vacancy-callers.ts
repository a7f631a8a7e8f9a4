// Tells the keeper who calls the services that have no instance. It follows the reports of hosts only while
// there is such a service, keeps only their names, and reads them whole only while one names such a service.

import type { FollowedKeys } from '../../common/client/watch/follow-keys.ts';
import type { TermContext } from '../keeper/keeper-calls.ts';
import { coveredUntilMs, usageRecords } from '../records/reports/usage-record.ts';
import { UsageCache } from './usage-cache.ts';
import { askedNames, callersOfVacant, type VacancyFacts } from './vacant-services.ts';

/** A host fails, and a use grows old, without a change of the reports. */
const recountMs = 60_000;
/** While the cache has reports from before the latest change. */
const staleMs = 1_000;
const silenceMs = 60_000;

interface Asking {
  readonly names: readonly string[];
  readonly untilMs: number;
}

export interface CountedCallers {
  /** By label. */
  readonly callers: ReadonlyMap<string, ReadonlySet<string>>;
  /** When to count again. */
  readonly againMs: number;
}

export class VacancyCallers {
  readonly #context: TermContext;
  readonly #onNews: () => void;
  readonly #cache: UsageCache;
  #reports: FollowedKeys<Asking> | undefined;
  /** The labels of the vacant services that are not retired. */
  #open: ReadonlySet<string> = new Set();
  /** The reports that named one of them at the last count. */
  #naming: ReadonlySet<string> = new Set();
  #newsMs = 0;

  constructor(context: TermContext, onNews: () => void) {
    this.#context = context;
    this.#onNews = onNews;
    this.#cache = new UsageCache(context);
  }

  /** Undefined until the reports have been read. `isThorough`: also finds services that have no vacancy. */
  async count(facts: Omit<VacancyFacts, 'usage'>, isThorough: boolean): Promise<CountedCallers | undefined> {
    this.#open = new Set([...facts.vacancies.keys()].filter((label) => !facts.isExempt(label)));
    if (this.#open.size === 0) this.close();
    else this.#reports ??= this.#follow();
    if (this.#reports?.revision === 0) return undefined;
    this.#naming = new Set([...(this.#reports?.values.keys() ?? [])].filter((name) => this.#namesOpen(name)));
    if (this.#naming.size === 0 && !isThorough) return { callers: new Map(), againMs: Number.POSITIVE_INFINITY };
    const usage = await this.#cache.read();
    return { callers: callersOfVacant({ ...facts, usage }), againMs: usage.nowMs < this.#newsMs ? staleMs : recountMs };
  }

  close(): void {
    this.#reports?.close();
    this.#reports = undefined;
    this.#cache.clear();
  }

  #namesOpen(reporter: string): boolean {
    const { names = [], untilMs = 0 } = this.#reports?.values.get(reporter) ?? {};
    return untilMs >= this.#context.clock.wallMs() && names.some((name) => this.#open.has(name));
  }

  #follow(): FollowedKeys<Asking> {
    const onChange = (reporters: readonly string[] | undefined): void => {
      if (reporters?.every((name) => !this.#naming.has(name) && !this.#namesOpen(name))) return;
      this.#newsMs = this.#context.clock.wallMs();
      this.#onNews();
    };
    return usageRecords.under(this.#context.prefix).follow({ ...this.#context, silenceMs, onChange }, ({ record }) => ({
      names: askedNames(record),
      untilMs: coveredUntilMs(record),
    }));
  }
}
