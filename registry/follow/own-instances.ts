// The records that the agent of this process wants in the cluster. While the catalog is stale, their
// health overrides what it has (catalog/own-checks.ts): the agent still checks its instances, and
// the clients of this host must not get one that it knows to be dead.

import { fixedTags } from '../records/instances/checked-tags.ts';
import type { Instance } from '../records/instances/instance.ts';
import { instanceKey, parseInstance, parseKey } from '../records/layouts/key-layout.ts';
import type { Datacenter } from './datacenter.ts';

/** Values by key; undefined for a key that is no longer wanted. */
export type OwnRecords = ReadonlyMap<string, { readonly value: string } | undefined>;

export class OwnInstances {
  readonly #home: Pick<Datacenter, 'catalog' | 'freshness'>;
  /** By key, in latin1. */
  readonly #values = new Map<string, string>();
  /** Keys that the agent has removed, and the catalog still has. */
  readonly #removed = new Set<string>();
  #isStale = false;
  /** That of the agent; undefined if this process has none. */
  #node: string | undefined;

  constructor(home: Pick<Datacenter, 'catalog' | 'freshness'>) {
    this.#home = home;
  }

  /** Returns whether an answer has changed. */
  set(records: OwnRecords, node: string): boolean {
    const { catalog } = this.#home;
    this.#node = node;
    const keys: string[] = [];
    for (const [name, record] of records) {
      if (parseKey(name).kind !== 'instance') continue;
      const key = Buffer.from(name).toString('latin1');
      if (record === undefined) this.#values.delete(key);
      else this.#values.set(key, record.value);
      if (record === undefined && catalog.hasInstance(key)) this.#removed.add(key);
      else this.#removed.delete(key);
      if (this.#isStale || catalog.isOverruled(key)) keys.push(key);
    }
    return this.#overrule(keys);
  }

  /** Call this after each change of the catalog or its freshness. */
  update(): void {
    const { catalog, freshness } = this.#home;
    for (const key of this.#removed) if (!catalog.hasInstance(key)) this.#removed.delete(key);
    const wasStale = this.#isStale;
    this.#isStale = freshness === 'stale';
    if (!this.#isStale || wasStale) return;
    this.#overrule([...this.#values.keys(), ...this.#removed]);
    this.#dropUnconfirmedTags();
  }

  /** A saved copy has the tags of the last run. An agent that does not know its address yet has no records to correct them. */
  #dropUnconfirmedTags(): void {
    const { catalog } = this.#home;
    for (const instance of this.#node === undefined ? [] : catalog.instancesOn(this.#node)) {
      const key = Buffer.from(instanceKey(instance.service, instance.slot)).toString('latin1');
      if (instance.tagChecks === undefined || this.#values.has(key) || this.#removed.has(key)) continue;
      catalog.overrule([[key, { ...instance, tags: fixedTags(instance) }]]);
    }
  }

  #overrule(keys: readonly string[]): boolean {
    const { catalog } = this.#home;
    const { version } = catalog;
    catalog.overrule(keys.map((key) => [key, this.#instanceOf(key)]));
    return catalog.version !== version;
  }

  #instanceOf(key: string): Instance | undefined {
    const value = this.#values.get(key);
    const parsed = value === undefined ? undefined : parseInstance(Buffer.from(key, 'latin1'), value);
    return parsed !== undefined && 'instance' in parsed ? parsed.instance : undefined;
  }
}
