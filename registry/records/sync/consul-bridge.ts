// What the bridge to Consul keeps in the two registries, and how its copies are told from originals.
//
//     /rollcall/registry/syncs/consul.sync/nodes/host-b       a node of Consul; under the lease of the instances
//     /rollcall/registry/syncs/consul.sync/hand-over/host-a   empty; both registries list this host twice
//     /rollcall/registry/syncs/consul.sync/identity           which exports are this cluster's; without a lease
//     /rollcall/registry/syncs/consul.sync/drains/web/SLOT    what Consul has of a drained instance
//     /rollcall/registry/syncs/consul.sync/copied-services/rds   what `--copy-services` took from this node
//
// In Consul, the instances of our host `host-a` are on the node `host-a-rollcall`. Under its own name,
// Consul's agent or its leader would remove them.

import { countOf, fieldsOf, listOf, parseFields, textOf } from '../stored-json.ts';
import { syncListPrefix, syncPrefix } from './sync-records.ts';

export const defaultBridgeName = 'consul';

/** The `source` in the status of a bridge. */
export const bridgeSource = (datacenter: string): string => `Consul ${datacenter}`;
export const isBridgeSource = (source: string | undefined): boolean => source?.startsWith('Consul ') === true;

export const handOverPrefix = (syncNode: string): string => `${syncPrefix(syncNode)}hand-over/`;

export const copiedServicesPrefix = (syncNode: string): string => `${syncPrefix(syncNode)}copied-services/`;

export interface CopiedNode {
  /** Those of the records that a copy has written. */
  readonly marks: readonly string[];
  /** The instances that are Rollcall's now, by id: the service, address and port that each last had in Consul. */
  readonly taken: ReadonlyMap<string, string>;
}

export function formatCopiedNode({ marks, taken }: CopiedNode): string {
  return JSON.stringify({ marks, taken: Object.fromEntries(taken) });
}

export function parseCopiedNode(value: Buffer | undefined): CopiedNode {
  const { marks, taken } = parseFields(value);
  return {
    marks: listOf(marks, Number.POSITIVE_INFINITY).map(textOf),
    taken: new Map(Object.entries(fieldsOf(taken)).map(([id, place]) => [id, textOf(place)])),
  };
}

/** As Consul compares names. Go changes the case of each letter by itself, and never makes two of one. */
export function foldedByConsul(name: string): string {
  return name.replaceAll('İ', 'i').replaceAll('Σ', 'σ').toLowerCase();
}

/** Consul lists its servers as this service. */
export const serversService = 'consul';

/** With the id of a bridge's identity: the name for when another cluster has the usual one. */
export const exportedNodeName = (node: string, id?: string): string => `${node}-rollcall${id ? `-${id}` : ''}`;

/** In the place of an id, for the exports of 0.3.0. */
export const unmarked = 'unmarked';
const idMetaKey = 'rollcall-cluster';
export const idsMax = 16;

export interface BridgeIdentity {
  /** The exports with these ids are its own. It writes the first. */
  readonly ids: readonly string[];
  /** An operator has said that the bridge is gone, so no drain waits for it. */
  readonly isRetired?: true;
}

export const identityKey = (syncNode: string): string => `${syncPrefix(syncNode)}identity`;

export function parseIdentity(value: Buffer | undefined): BridgeIdentity | undefined {
  const { ids, isRetired } = parseFields(value);
  const known = listOf(ids, idsMax).map(textOf);
  return known.length === 0 ? undefined : { ids: known, ...(isRetired === true && { isRetired }) };
}

/** An entry in Consul that its clients get. `agent` and `catalog` say how it was registered there. */
export interface Listing {
  readonly service: string;
  readonly node: string;
  readonly id: string;
  readonly by: 'agent' | 'catalog' | 'bridge';
}

export interface DrainReport {
  /** That of the mark. The bridge has done what it can about it. */
  readonly revision: number;
  /** Absent if Consul no longer returns the instance. */
  readonly listing?: Listing | undefined;
}

/** The rest of such a key is that of the mark. */
export const drainReportsPrefix = (syncNode: string): string => syncListPrefix(syncNode, 'drains');

export function parseDrainReport(value: Buffer | undefined): DrainReport {
  const { listing, revision } = parseFields(value);
  const { by, id, node, service } = fieldsOf(listing);
  const isListed = by === 'agent' || by === 'catalog' || by === 'bridge';
  return {
    revision: countOf(revision),
    listing: isListed ? { service: textOf(service), node: textOf(node), id: textOf(id), by } : undefined,
  };
}

type Meta = Readonly<Record<string, string>> | null | undefined;

/** On each exported node and service. Consul's page shows the first pair, and other bridges respect it. */
export function exportMeta(syncNode: string, id?: string): Readonly<Record<string, string>> {
  return { 'external-source': 'rollcall', 'rollcall-sync': syncNode, ...(id !== undefined && { [idMetaKey]: id }) };
}

export function isExported(meta: Meta): boolean {
  return meta?.['external-source'] === 'rollcall';
}

/** The id with which a bridge of this name has written it, in any cluster. */
export function exporterOf(meta: Meta, syncNode: string): string | undefined {
  return isExported(meta) && meta?.['rollcall-sync'] === syncNode ? (meta[idMetaKey] ?? unmarked) : undefined;
}

export function isExportOf(meta: Meta, syncNode: string, ids: readonly string[]): boolean {
  return ids.some((id) => id === exporterOf(meta, syncNode));
}

/** Identifies a service on a node, as Consul compares them. */
export function placeOf(node: string, id: string): string {
  return foldedByConsul(`${node}\0${id}`);
}

export const keysWrittenKey = (syncNode: string): string => `${syncPrefix(syncNode)}keys-written`;
export const keysCopiedKey = (syncNode: string): string => `${syncPrefix(syncNode)}keys-copied`;

export interface KeysRecord {
  /** Wall-clock ms. */
  readonly at: number;
  /** How many keys Rollcall had then. */
  readonly keys: number;
  /** Consul's indexes of all keys and of all prepared queries then. Only in `keys-copied`, and not from 0.3.0. */
  readonly index?: number | undefined;
  readonly queriesIndex?: number | undefined;
}

export function formatKeysRecord({ at, index, keys, queriesIndex }: KeysRecord): Buffer {
  return Buffer.from(JSON.stringify({ at, keys, index, queriesIndex }));
}

/**
 * What `sync consul --copy-keys` remembers about Consul's keys. Neither record has a lease.
 *
 *     /rollcall/registry/syncs/consul.sync/keys-written   put with each batch of the copy
 *     /rollcall/registry/syncs/consul.sync/keys-copied    put when both sides were found equal
 *
 * Undefined if the value is not such a record.
 */
export function parseKeysRecord(value: Buffer | undefined): KeysRecord | undefined {
  const { at, index, keys, queriesIndex } = parseFields(value);
  if (typeof at !== 'number' || typeof keys !== 'number') return undefined;
  const hasIndexes = typeof index === 'number' && typeof queriesIndex === 'number';
  return hasIndexes ? { at, keys, index, queriesIndex } : { at, keys };
}
