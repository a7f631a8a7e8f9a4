// The parts of the catalog that clients can wait for as a whole. A status that flaps changes
// `instances` but not `definitions`, so it does not wake clients that wait for new services.

import { consulDetails } from '../records/instances/consul-details.ts';
import type { Instance } from '../records/instances/instance.ts';

/** `instances`: everything about them. `definitions`: the same without their health. */
export type CatalogPart = 'definitions' | 'nodes' | 'instances';

/** Whether two versions of an instance differ at most in their health. */
export function hasSameDefinition(a: Instance, b: Instance): boolean {
  return (
    a.address === b.address &&
    a.port === b.port &&
    (a.ports === b.ports || JSON.stringify(a.ports) === JSON.stringify(b.ports)) &&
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
