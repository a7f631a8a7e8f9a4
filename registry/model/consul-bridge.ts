// What the bridge to Consul keeps in the two registries, and how its copies are told from originals.
//
//     /rollcall/registry/syncs/consul.sync/nodes/host-b       a node of Consul; under the lease of the instances
//     /rollcall/registry/syncs/consul.sync/hand-over/host-a   empty; both registries list this host twice
//
// In Consul, the instances of our host `host-a` are on the node `host-a-rollcall`. Under its own name,
// Consul's agent or its leader would remove them.

import { syncPrefix } from './sync-records.ts';

export const defaultBridgeName = 'consul';

/** The `source` in the status of a bridge. */
export const bridgeSource = (datacenter: string): string => `Consul ${datacenter}`;
export const isBridgeSource = (source: string | undefined): boolean => source?.startsWith('Consul ') === true;

export const handOverPrefix = (syncNode: string): string => `${syncPrefix(syncNode)}hand-over/`;

export const exportedNodeName = (node: string): string => `${node}-rollcall`;

/** On each exported node and service. Consul's page shows the first pair, and other bridges respect it. */
export function exportMeta(syncNode: string): Readonly<Record<string, string>> {
  return { 'external-source': 'rollcall', 'rollcall-sync': syncNode };
}

export function isExported(meta: Readonly<Record<string, string>> | null | undefined): boolean {
  return meta?.['external-source'] === 'rollcall';
}

/** Whether the bridge of this node has written it. */
export function isExportOf(meta: Readonly<Record<string, string>> | null | undefined, syncNode: string): boolean {
  return isExported(meta) && meta?.['rollcall-sync'] === syncNode;
}
