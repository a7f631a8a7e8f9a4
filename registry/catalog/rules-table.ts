// The traffic rules of all services, and which of them apply to one. Pure.

import { quoted } from '../records/names/dns-label.ts';
import { everyService, policyName } from '../records/routing/routing-keys.ts';
import { noRules, rulesRecords, type ServiceRules } from '../records/routing/service-rules.ts';
import { noSplit, type Split, zeroSharesText } from '../records/routing/split.ts';

export class RulesTable {
  /** Increases with every change. */
  version = 0;
  /** The `policyName` of rules that now give other instances a share of zero. The catalog empties it. */
  readonly changedZeros = new Set<string>();
  readonly #own = new Map<string, ServiceRules>();
  /** For services in `#own`. */
  readonly #merged = new Map<string, ServiceRules>();

  /** The last readable value of each record, by `policyName`. */
  get own(): ReadonlyMap<string, ServiceRules> {
    return this.#own;
  }

  /** The service's own rules, and those of `*` for all else. The same object until either changes. */
  of(label: string): ServiceRules {
    if (this.#own.size === 0) return noRules;
    const [own, common] = [this.#own.get(label), this.#own.get(everyService)];
    if (own === undefined || common === undefined) return own ?? common ?? noRules;
    if (!this.#merged.has(label)) this.#merged.set(label, { ...common, ...own });
    return this.#merged.get(label)!;
  }

  splitOf(label: string): Split {
    return this.of(label).split ?? noSplit;
  }

  /** Returns the problem of a value that is unreadable. The last readable one then stays. */
  put(name: string, value: Buffer | string): string | undefined {
    if (name !== policyName(name)) return `the key of these rules must end with ${quoted(policyName(name))}`;
    const parsed = rulesRecords.read(value);
    if ('problem' in parsed) return `${parsed.problem}; hosts keep the last rules that they could read`;
    this.#set(name, parsed.value);
    return undefined;
  }

  delete(name: string): void {
    if (this.#own.has(name)) this.#set(name, undefined);
  }

  #set(name: string, rules: ServiceRules | undefined): void {
    const zeros = zeroSharesText(this.splitOf(name));
    if (rules === undefined) this.#own.delete(name);
    else this.#own.set(name, rules);
    if (name === everyService) this.#merged.clear();
    else this.#merged.delete(name);
    if (zeroSharesText(this.splitOf(name)) !== zeros) this.changedZeros.add(name);
    this.version++;
  }
}
