// The other datacenters, the policies, rules, aliases and intentions of services and the prepared queries, as the
// catalog has read them. Pure.

import type { KeyValue } from '../../common/wire/api/generated/messages.ts';
import { intentionRecords } from '../records/intentions/intention.ts';
import { IntentionTable } from '../records/intentions/intention-table.ts';
import { hasPrefix, type Reading } from '../records/layouts/key-layout.ts';
import { labelOfService, quoted } from '../records/names/dns-label.ts';
import { type DatacenterRecord, datacenterRecords } from '../records/routing/datacenter-record.ts';
import { queryRecords } from '../records/routing/prepared-query.ts';
import { everyService, policyName, routingPrefix } from '../records/routing/routing-keys.ts';
import { type Aliases, aliasRecords } from '../records/routing/service-alias.ts';
import { policyRecords, type ServicePolicy } from '../records/routing/service-policy.ts';
import { rulesRecords } from '../records/routing/service-rules.ts';
import { QueryTable } from './query-table.ts';
import { RulesTable } from './rules-table.ts';
import type { Revisions } from './selection.ts';

/** A key and its value, for the saved copy. */
export type RoutingRow = readonly [key: string, value: string];

interface Row {
  readonly value: string;
  readonly modRevision: number;
  readonly reading: Reading;
}

const readable: Reading = { kind: 'other' };

export class RoutingTable {
  /** Increases with every change. */
  version = 0;
  readonly queries: QueryTable;
  readonly rules = new RulesTable();
  readonly intentions = new IntentionTable();
  /** The labels of the aliases that have come, gone or changed. The catalog empties it. */
  readonly changedAliases = new Set<string>();
  /** The revision of the latest change of an alias or of a share of zero, or 0. The catalog sets it. */
  answersRevision = 0;
  readonly #prefix: string;
  readonly #octets: Buffer;
  readonly #rows = new Map<string, Row>();
  readonly #aliases = new Map<string, string>();
  readonly #datacenters = new Map<string, DatacenterRecord>();
  /** Undefined for one that is unreadable. */
  readonly #policies = new Map<string, ServicePolicy | undefined>();

  /** `prefix`: that of the registry. */
  constructor(prefix: string) {
    this.#prefix = prefix;
    this.queries = new QueryTable(queryRecords.under(prefix).prefix);
    this.#octets = Buffer.from(routingPrefix(prefix));
  }

  get datacenters(): ReadonlyMap<string, DatacenterRecord> {
    return this.#datacenters;
  }

  get aliases(): Aliases {
    return this.#aliases;
  }

  /** By `policyName`; undefined for one that is unreadable. */
  get policies(): ReadonlyMap<string, ServicePolicy | undefined> {
    return this.#policies;
  }

  /** A service whose own policy is unreadable has none: it may be meant to exclude the default. */
  policyOf(label: string): ServicePolicy | undefined {
    return this.#policies.get(this.#policies.has(label) ? label : everyService);
  }

  owns(key: Buffer): boolean {
    return hasPrefix(key, this.#octets);
  }

  /** Returns whether the value is readable. */
  put(row: Pick<KeyValue, 'key' | 'value'> & Partial<Revisions>): Reading {
    const { createRevision = 0, modRevision = 0 } = row;
    const [name, text] = [row.key.toString(), row.value.toString()];
    const [known, isQuery] = [this.#rows.get(name), name.startsWith(this.queries.prefix)];
    const hasRevision = isQuery || this.#intentionName(name) !== undefined;
    if (known?.value === text && (!hasRevision || known.modRevision === modRevision)) return known.reading;
    this.#forget(name);
    const problem = isQuery
      ? this.queries.put(name, text, { createRevision, modRevision })
      : this.#read(name, text, modRevision);
    const reading: Reading = problem === undefined ? readable : { kind: 'problem', problem };
    this.#rows.set(name, { value: text, modRevision, reading });
    this.version++;
    return reading;
  }

  delete(key: string): void {
    if (!this.#rows.delete(key)) return;
    this.#forget(key);
    this.rules.delete(this.#rulesName(key) ?? '');
    const guarded = this.#intentionName(key);
    if (guarded !== undefined) this.intentions.delete(guarded);
    this.version++;
  }

  /** Deletes the keys that a snapshot lacks. `present` has them in latin1. */
  retain(present: Pick<ReadonlySet<string>, 'has'>): void {
    for (const key of this.#rows.keys()) {
      if (!present.has(Buffer.from(key).toString('latin1'))) this.delete(key);
    }
  }

  /** Rules and intentions that are unreadable are saved as they still apply. */
  rows(): RoutingRow[] {
    return Array.from(this.#rows, ([key, { reading, value }]) => {
      if (reading === readable) return [key, value];
      const kept =
        this.rules.own.get(this.#rulesName(key) ?? '') ?? this.intentions.byLabel.get(this.#intentionName(key) ?? '');
      return [key, kept === undefined ? value : JSON.stringify(kept)];
    });
  }

  restore(rows: readonly RoutingRow[]): void {
    for (const [key, value] of rows) this.put({ key: Buffer.from(key), value: Buffer.from(value) });
  }

  /**
   * Takes the rules of the last process, so that they stand in for records that are unreadable. Unless the
   * table `isLoaded`, it takes all, and the first snapshot replaces them. Returns whether an answer may change.
   */
  recallRules(rows: readonly RoutingRow[], isLoaded: boolean): boolean {
    const { version } = this;
    for (const [key, value] of rows) {
      const name = this.#rulesName(key);
      if (name === undefined || this.rules.own.has(name)) continue;
      if (!isLoaded) this.restore([[key, value]]);
      else if (this.#rows.has(key) && this.rules.put(name, value) === undefined) this.version++;
    }
    return isLoaded && this.version !== version;
  }

  /** Returns the problem, if there is one. Other keys are those of a newer version. */
  #read(key: string, value: string, revision: number): string | undefined {
    const guarded = this.#intentionName(key);
    if (guarded !== undefined) return this.intentions.put(guarded, value, revision);
    const ruled = this.#rulesName(key);
    if (ruled !== undefined) return this.rules.put(ruled, value);
    const alias = this.#aliasName(key);
    if (alias !== undefined) return this.#readAlias(alias, value);
    const datacenter = below(datacenterRecords.under(this.#prefix).prefix, key);
    if (datacenter !== undefined) {
      const parsed = datacenterRecords.read(value, datacenter);
      if ('problem' in parsed) return parsed.problem;
      this.#datacenters.set(datacenter, parsed.value);
    }
    const service = below(policyRecords.under(this.#prefix).prefix, key);
    if (service === undefined) return undefined;
    if (service !== policyName(service)) return `the key of this policy must end with ${quoted(policyName(service))}`;
    const parsed = policyRecords.read(value);
    this.#policies.set(service, 'problem' in parsed ? undefined : parsed.value);
    return 'problem' in parsed ? `${parsed.problem}; the policy is not applied` : undefined;
  }

  #readAlias(name: string, value: string): string | undefined {
    if (name !== labelOfService(name)) return `the key of this alias must end with ${quoted(labelOfService(name))}`;
    const parsed = aliasRecords.read(value);
    if ('problem' in parsed) return `${parsed.problem}; the alias is not applied`;
    this.#aliases.set(name, parsed.value.service);
    this.changedAliases.add(name);
    return undefined;
  }

  #aliasName(key: string): string | undefined {
    return below(aliasRecords.under(this.#prefix).prefix, key);
  }

  #rulesName(key: string): string | undefined {
    return below(rulesRecords.under(this.#prefix).prefix, key);
  }

  #intentionName(key: string): string | undefined {
    return below(intentionRecords.under(this.#prefix).prefix, key);
  }

  #forget(key: string): void {
    if (key.startsWith(this.queries.prefix)) this.queries.delete(key);
    const alias = this.#aliasName(key) ?? '';
    if (this.#aliases.delete(alias)) this.changedAliases.add(alias);
    this.#datacenters.delete(below(datacenterRecords.under(this.#prefix).prefix, key) ?? '');
    this.#policies.delete(below(policyRecords.under(this.#prefix).prefix, key) ?? '');
  }
}

function below(prefix: string, key: string): string | undefined {
  return key.startsWith(prefix) ? key.slice(prefix.length) : undefined;
}
