// How many bytes the clients of one agent have registered through the catalog, since its start. These
// records have no owner in the cluster, so the agent remembers which of them it has made or enlarged.
// ../DESIGN.md has the rules.

import * as v from 'valibot';
import * as field from '../../common/records/fields.ts';
import { jsonAs, parseJson } from '../../common/runtime/json-in.ts';
import type { RequestOp } from '../../common/wire/api/generated/messages.ts';
import type { Catalog } from '../../registry/catalog/catalog.ts';
import { tagOverrideRecords } from '../../registry/records/leases/tag-override.ts';
import { Refusal } from '../refusal.ts';
import { RegisteredBytes, type RoomOptions, type Share, shareOf } from '../state/registered-bytes.ts';
import type { StoredNode } from './stored-node.ts';

export interface CatalogChange {
  readonly operations: readonly RequestOp[];
  /** The nodes on which the operations are based. */
  readonly before: readonly StoredNode[];
  readonly catalog: Catalog;
}

interface Entry extends Share {
  /** Set if the record is that of a node. */
  readonly node: string | undefined;
  /** The catalog may not have it yet. */
  isPending: boolean;
}

interface Replacement {
  readonly before: Entry | undefined;
  readonly after: Entry | undefined;
}

/** The fields of an instance or a node that matter here. The others count for its size. */
const recordFields = field.extensible({
  service: field.optionalString,
  name: field.optionalString,
  checks: field.optionalList(v.object({ id: v.string() })),
});
type RecordFields = field.Value<typeof recordFields>;

export class CatalogRoom {
  readonly #bytes: RegisteredBytes;
  /** By key, in latin1. */
  readonly #entries = new Map<string, Entry>();
  #prunedAtVersion: number | undefined;

  constructor(options: RoomOptions) {
    this.#bytes = new RegisteredBytes('catalog bytes', options);
  }

  /**
   * Counts the change and calls `write`, which resolves when the catalog shows the outcome. Rejects
   * like `write`, or with a Refusal if there is no room.
   */
  async counted<T>(change: CatalogChange, write: () => Promise<T>, isWritten: (outcome: T) => boolean): Promise<T> {
    if (this.#bytes.isNear) this.#prune(change.catalog);
    const replaced = new Map<string, Replacement>();
    let hasSucceeded = false;
    try {
      this.#count(change, replaced);
      const outcome = await write();
      hasSucceeded = isWritten(outcome);
      return outcome;
    } finally {
      for (const [key, { after, before }] of replaced) {
        if (after !== undefined) after.isPending = false;
        // Another request may have changed the same key meanwhile.
        if (!hasSucceeded && this.#entries.get(key) === after) this.#set(key, before);
      }
    }
  }

  /** `replaced` gets each key whose entry changes. */
  #count({ before, operations }: CatalogChange, replaced: Map<string, Replacement>): void {
    const replace = (key: string, entry: Entry | undefined): void => {
      replaced.set(key, { before: this.#entries.get(key), after: entry });
      this.#set(key, entry);
    };
    for (const { requestDeleteRange } of operations) {
      if (requestDeleteRange !== undefined) replace(requestDeleteRange.key.toString('latin1'), undefined);
    }
    for (const { requestPut } of operations) {
      if (requestPut === undefined || requestPut.key.toString().startsWith(tagOverrideRecords.prefix)) continue;
      const [key, text] = [requestPut.key.toString('latin1'), requestPut.key.toString()];
      const fields = parseJson(recordFields, requestPut.value);
      const stored = before.find(({ keys }) => keys.has(text))?.keys.get(text);
      const known = this.#entries.get(key);
      const grows =
        stored === undefined || definedBytes(fields) > definedBytes(jsonAs(recordFields, stored.value) ?? {});
      // A monitor reports the health of what others have registered.
      if (!grows && known === undefined) continue;
      const node = fields.service === undefined ? fields.name : undefined;
      const bytes = key.length + requestPut.value.length;
      const share = node === undefined ? shareOf(fields.service!, bytes) : shareOf(node, bytes, 'node');
      const refusal = grows ? this.#bytes.refusalOf({ after: share, before: known }) : undefined;
      if (refusal !== undefined) throw new Refusal(429, refusal);
      replace(key, { ...share, node, isPending: true });
    }
  }

  /** Forgets what was removed through another agent. */
  #prune(catalog: Catalog): void {
    if (catalog.version === this.#prunedAtVersion) return;
    this.#prunedAtVersion = catalog.version;
    for (const [key, { isPending, node }] of this.#entries) {
      const exists = node === undefined ? catalog.hasInstance(key) : catalog.node(node) !== undefined;
      if (!exists && !isPending) this.#set(key, undefined);
    }
  }

  #set(key: string, entry: Entry | undefined): void {
    this.#bytes.replace({ after: entry, before: this.#entries.get(key) });
    if (entry === undefined) this.#entries.delete(key);
    else this.#entries.set(key, entry);
  }
}

/** The size of a record without what a change of health changes. */
function definedBytes(fields: RecordFields): number {
  const checks = fields.checks?.map(({ id }) => id);
  return JSON.stringify({ ...fields, checks, holdChecks: undefined, since: undefined, status: undefined }).length;
}
