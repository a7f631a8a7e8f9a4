// The prepared queries of a catalog, and which of them a name means. Pure.
//
//     /rollcall/routing/queries/ID               one of our own
//     /rollcall/routing/queries/consul.sync~ID   a bridge's copy; ours with the same id or name hides it

import {
  isTemplate,
  isUnnamed,
  type PreparedQuery,
  queryNameCharsMax,
  queryRecords,
} from '../records/routing/prepared-query.ts';
import type { Revisions } from './selection.ts';

export interface StoredQuery extends PreparedQuery, Revisions {
  readonly id: string;
  /** As it is stored. */
  readonly value: string;
  /** The node of the bridge that has copied it. */
  readonly copiedBy: string | undefined;
}

interface Indexes {
  readonly byId: ReadonlyMap<string, StoredQuery>;
  /** In lower case. The empty name is that of the template for all names. */
  readonly byName: ReadonlyMap<string, StoredQuery>;
  readonly parents: ReadonlySet<string>;
}

export class QueryTable {
  /** Increases with every change. */
  version = 0;
  /** Followed by an id, it is a key. */
  readonly prefix: string;
  /** By the end of the key. */
  readonly #rows = new Map<string, { readonly modRevision: number; readonly query: StoredQuery | undefined }>();
  #indexes: Indexes | undefined;

  constructor(prefix: string) {
    this.prefix = prefix;
  }

  /** Also counts hidden and unreadable ones. */
  get size(): number {
    return this.#rows.size;
  }

  /** That of the latest write among them. */
  get newestRevision(): number {
    return [...this.#rows.values()].reduce((newest, { modRevision }) => Math.max(newest, modRevision), 0);
  }

  /** Returns the problem, if there is one. */
  put(key: string, value: string, { createRevision, modRevision }: Revisions): string | undefined {
    const name = key.slice(this.prefix.length);
    const at = name.lastIndexOf('~');
    const parsed = queryRecords.read(value);
    const place = { id: name.slice(at + 1), copiedBy: at < 0 ? undefined : name.slice(0, at) };
    const query = 'problem' in parsed ? undefined : { ...parsed.value, ...place, value, createRevision, modRevision };
    this.#rows.set(name, { modRevision, query });
    this.#changed();
    return 'problem' in parsed ? parsed.problem : undefined;
  }

  delete(key: string): void {
    if (this.#rows.delete(key.slice(this.prefix.length))) this.#changed();
  }

  /** By id. */
  all(): readonly StoredQuery[] {
    return [...this.#current().byId.values()].sort((a, b) => (a.id < b.id ? -1 : 1));
  }

  withId(id: string): StoredQuery | undefined {
    return this.#current().byId.get(id.toLowerCase());
  }

  named(name: string): StoredQuery | undefined {
    return this.#current().byName.get(name.toLowerCase());
  }

  /** The copy of this query, which answers once ours is deleted. */
  copyOf(id: string): StoredQuery | undefined {
    return [...this.#rows.values()].find(({ query }) => query?.id === id && query.copiedBy !== undefined)?.query;
  }

  /** Those whose name finds another query. */
  outnamed(): readonly StoredQuery[] {
    return this.all().filter((query) => !isUnnamed(query) && this.named(query.Name) !== query);
  }

  /** An id, else a name, else the template with the longest prefix. A template has no answer for its id. */
  find(asked: string): StoredQuery | undefined {
    if (asked === '' || asked.length > queryNameCharsMax) return undefined;
    const byId = this.withId(asked);
    if (byId !== undefined) return isTemplate(byId) ? undefined : byId;
    const [name, { byName }] = [asked.toLowerCase(), this.#current()];
    for (let length = name.length; length >= 0 && byName.size > 0; length--) {
      const query = byName.get(name.slice(0, length));
      if (query !== undefined && (length === name.length || isTemplate(query))) return query;
    }
    return undefined;
  }

  /** Whether the name of a query ends with a dot and this one, so that DNS must not deny this one (RFC 8020). */
  hasNameBelow(name: string): boolean {
    return this.#current().parents.has(name);
  }

  #changed(): void {
    this.version++;
    this.#indexes = undefined;
  }

  #current(): Indexes {
    this.#indexes ??= indexesOf(
      [...this.#rows].sort(([a], [b]) => (a < b ? -1 : 1)).flatMap(([, it]) => it.query ?? []),
    );
    return this.#indexes;
  }
}

function indexesOf(queries: readonly StoredQuery[]): Indexes {
  const [byId, byName] = [new Map<string, StoredQuery>(), new Map<string, StoredQuery>()];
  const isCopy = ({ copiedBy }: StoredQuery): number => Number(copiedBy !== undefined);
  for (const query of queries.toSorted((a, b) => isCopy(a) - isCopy(b))) {
    const [id, name] = [query.id.toLowerCase(), query.Name.toLowerCase()];
    if (byId.has(id)) continue;
    byId.set(id, query);
    if (!isUnnamed(query) && !byName.has(name)) byName.set(name, query);
  }
  const parents = [...byName.keys()].flatMap((name) =>
    [...name.matchAll(/\./g)].map(({ index }) => name.slice(index + 1)),
  );
  return { byId, byName, parents: new Set(parents) };
}
