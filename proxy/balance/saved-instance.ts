// The instance of an open connection, as the next process gets it: enough to recognize it in the
// catalog and to name it in a drain. Later releases read this form, so fields may only be added.

import type { Instance } from '../../registry/records/instances/instance.ts';

export type SavedInstance = Pick<Instance, 'address' | 'datacenter' | 'id' | 'node' | 'port' | 'service' | 'slot'>;

export function savedInstance({ address, datacenter, id, node, port, service, slot }: Instance): SavedInstance {
  return { service, id, slot, node, address, port, ...(datacenter === undefined ? {} : { datacenter }) };
}

/** It stands for the registered instance until the balancer has met that. */
export function restoredInstance(saved: SavedInstance): Instance {
  return { ...saved, protocol: 'tcp', tags: [], meta: {}, weight: 1, priority: 1, status: 'passing', checks: [] };
}
