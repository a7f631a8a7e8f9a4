// The rows of `health/service` as JSON, for large services and for clients that wait. A change replaces one instance or
// node in the catalog, so the next answer needs only one new row.

import type { InstanceEntry } from '../../registry/catalog/selection.ts';
import type { CatalogNode } from './catalog-shapes.ts';

/** After this many new rows, of about a kilobyte each, all are forgotten. */
export const rowsMax = 2_048;
/** The rows of a smaller service are kept only for clients that wait. */
export const keptRowsMin = 100;

export interface RowText {
  readonly text: string;
  readonly isPassing: boolean;
}

/** All that a row is made of, besides the name of the datacenter. */
export interface RowSource {
  readonly member: InstanceEntry;
  readonly node: CatalogNode;
}

export class RowTexts {
  #rows = new WeakMap<InstanceEntry, RowText & { readonly node: CatalogNode; readonly datacenter: string }>();
  #count = 0;

  get(source: RowSource, datacenter: string, build: (source: RowSource) => RowText): RowText {
    const { member, node } = source;
    const known = this.#rows.get(member);
    if (known?.node === node && known.datacenter === datacenter) return known;
    if (++this.#count > rowsMax) [this.#rows, this.#count] = [new WeakMap(), 1];
    const { isPassing, text } = build(source);
    this.#rows.set(member, { text, isPassing, node, datacenter });
    return { text, isPassing };
  }
}
