// The rows of `health/service` as JSON, for clients that wait for changes. A change replaces one instance or node in
// the catalog, so the next answer needs only one new row.

import type { InstanceEntry } from '../../registry/catalog/selection.ts';
import type { CatalogNode } from './catalog-shapes.ts';

/** After this many new rows, of about a kilobyte each, all are forgotten. */
export const rowsMax = 2_048;

export interface RowText {
  readonly text: string;
  readonly isPassing: boolean;
}

/** All that a row is made of. */
export interface RowSource {
  readonly member: InstanceEntry;
  readonly node: CatalogNode;
  readonly datacenter: string;
}

export class RowTexts {
  #rows = new WeakMap<InstanceEntry, RowText & Omit<RowSource, 'member'>>();
  #count = 0;

  get({ datacenter, member, node }: RowSource, build: () => RowText): RowText {
    const known = this.#rows.get(member);
    if (known?.node === node && known.datacenter === datacenter) return known;
    if (++this.#count > rowsMax) [this.#rows, this.#count] = [new WeakMap(), 1];
    const { isPassing, text } = build();
    this.#rows.set(member, { text, isPassing, node, datacenter });
    return { text, isPassing };
  }
}
