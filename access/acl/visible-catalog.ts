// What a token may see of the catalog that a host has in memory. A view of the dashboard begins with that while
// the cluster is away, as a host begins with its saved copy. Pure.

import type { Catalog } from '../../registry/catalog/catalog.ts';
import type { RestoredRegistry } from '../../registry/catalog/restored-registry.ts';
import type { CatalogEntry } from '../../registry/catalog/stored-entries.ts';
import { toRead } from './rights.ts';
import { toSee } from './sight.ts';
import { type Sees, visibleValue } from './visible-records.ts';

export function visibleCatalog(catalog: Catalog, sees: Sees, ageMs: number): RestoredRegistry {
  const shown = (entry: CatalogEntry): CatalogEntry[] => {
    const { reading } = entry;
    if (reading.kind === 'instance') return toSee(reading.instance).every(sees) ? [entry] : [];
    // The problems of a node may name any service.
    const node = { ...reading.node, problems: [] };
    return sees(toRead('node', node.name)) ? [{ ...entry, reading: { kind: 'node', node } }] : [];
  };
  return {
    entries: [...catalog.entries()].flatMap(shown),
    routing: catalog.routing.rows().flatMap(([key, text]) => {
      const value = visibleValue(sees, { key: Buffer.from(key), value: Buffer.from(text) });
      return value === undefined ? [] : [[key, value.toString()] as const];
    }),
    prefixes: catalog.layouts.map(({ prefix }) => prefix),
    revision: catalog.revision,
    isWhole: true,
    empty: [],
    ageMs,
  };
}
