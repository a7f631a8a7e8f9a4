// The contents of a catalog that come from elsewhere than the cluster: from a saved copy, or from another catalog.

import type { RoutingRow } from './routing-table.ts';
import type { CatalogEntry } from './stored-entries.ts';

/** The registry as an earlier process knew it. */
export interface RestoredRegistry {
  readonly entries: readonly CatalogEntry[];
  readonly routing: readonly RoutingRow[];
  readonly revision: number;
  /** The key layouts that it has. */
  readonly prefixes: readonly string[];
  readonly isWhole: boolean;
  /** Labels of services that are known to have no instances. */
  readonly empty: readonly string[];
  /** How long ago it was last in sync with the cluster. */
  readonly ageMs: number;
}
