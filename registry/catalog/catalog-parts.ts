// The parts of the catalog that clients can wait for as a whole, each with the greatest store
// revision that changed it. A status that flaps changes `instances` but not `definitions`, so it
// does not wake clients that wait for new services.

import { consulDetails } from '../model/consul-details.ts';
import type { Instance } from '../model/instance.ts';

/** `instances`: everything about them. `definitions`: the same without their health. */
export type CatalogPart = 'definitions' | 'nodes' | 'instances';

/** In the place of a DNS label, where no service can be: labels have no colon. */
export function partLabel(part: CatalogPart): string {
  return `:${part}`;
}

export class PartRevisions {
  readonly #revisions: Record<CatalogPart, number> = { definitions: 0, nodes: 0, instances: 0 };

  of(part: CatalogPart): number {
    return this.#revisions[part];
  }

  touch(part: CatalogPart, revision: number): void {
    this.#revisions[part] = Math.max(this.#revisions[part], revision);
  }

  /**
   * The store has been read at `revision`; what was deleted before is unknown. After `hasRestarted`
   * the store counts from a lower revision.
   */
  loaded(revision: number, hasRestarted: boolean): void {
    for (const part of ['definitions', 'nodes', 'instances'] as const) {
      this.#revisions[part] = hasRestarted ? revision : Math.max(this.#revisions[part], revision);
    }
  }
}

/** Whether two versions of an instance differ at most in their health. */
export function hasSameDefinition(a: Instance, b: Instance): boolean {
  return (
    a.address === b.address &&
    a.port === b.port &&
    a.node === b.node &&
    a.zone === b.zone &&
    a.weight === b.weight &&
    JSON.stringify(consulDetails(a)) === JSON.stringify(consulDetails(b)) &&
    isSameList(a.tags, b.tags) &&
    isSameList(Object.entries(a.meta).flat(), Object.entries(b.meta).flat())
  );
}

function isSameList(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((each, index) => each === b[index]);
}

/** Where a node's subscribers are: no service has this label. */
export function nodeTopic(label: string): string {
  return `:node:${label}`;
}
