// What a sync keeps besides instances, such as the nodes and prepared queries of Consul. Pure. As with
// origins, it begins with what the registry has, and a list shrinks only when the source knows all of it.

import type { DesiredRecord } from '../registry/publish/desired-record.ts';

export class ListedRecords {
  /** By key. */
  readonly #values: Map<string, string>;

  constructor(registered: ReadonlyMap<string, string>) {
    this.#values = new Map(registered);
  }

  *records(): Generator<readonly [string, DesiredRecord]> {
    for (const [key, value] of this.#values) yield [key, { value, essence: value }];
  }

  /** `values`: by the rest of the key after `prefix`. Returns the changes by key; undefined deletes. */
  replace(
    prefix: string,
    values: ReadonlyMap<string, string>,
    isPartial = false,
  ): ReadonlyMap<string, DesiredRecord | undefined> {
    const changes = new Map<string, DesiredRecord | undefined>();
    for (const key of this.#values.keys()) {
      if (isPartial || !key.startsWith(prefix) || values.has(key.slice(prefix.length))) continue;
      this.#values.delete(key);
      changes.set(key, undefined);
    }
    for (const [name, value] of values) {
      if (this.#values.get(prefix + name) === value) continue;
      this.#values.set(prefix + name, value);
      changes.set(prefix + name, { value, essence: value });
    }
    return changes;
  }
}
