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

import * as v from 'valibot';
import * as field from '../../../common/records/fields.ts';
import type { RecordOf } from '../../../common/records/record-keys.ts';
import { syncPrefix, syncRecords } from './sync-records.ts';

export const defaultBridgeName = 'consul';

/** The `source` in the status of a bridge. */
export const bridgeSource = (datacenter: string): string => `Consul ${datacenter}`;
export const isBridgeSource = (source: string | undefined): boolean => source?.startsWith('Consul ') === true;

export const handOverPrefix = (syncNode: string): string => `${syncPrefix(syncNode)}hand-over/`;

/** What `--copy-services` has taken from one node of Consul. The name of that node follows the key. */
export const copiedServiceRecords = syncRecords.part('NODE/copied-services/', {
  schema: v.object({
    /** The hashes of the records that a copy has written. */
    marks: field.list(field.text),
    /** The instances that are Rollcall's now, by id: the service, address and port that each last had in Consul. */
    taken: v.fallback(
      field.mapped(field.dictionary(field.text), (byId) => new Map(Object.entries(byId))),
      () => new Map(),
    ),
  }),
  format: ({ marks, taken }) => JSON.stringify({ marks, taken: Object.fromEntries(taken) }),
  unreadable: 'empty',
});
export type CopiedNode = RecordOf<typeof copiedServiceRecords>;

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

/** Which exports in Consul are this cluster's. */
export const identityRecords = syncRecords.part('NODE/identity', {
  schema: v.object({
    /** The exports with these ids are the bridge's own. It writes the first. */
    ids: field.provided(v.pipe(v.array(v.unknown()), v.nonEmpty()), field.list(field.text, idsMax)),
    /** An operator has said that the bridge is gone, so no drain waits for it. */
    isRetired: field.optionalFlag,
  }),
  unreadable: 'absent',
});
export type BridgeIdentity = RecordOf<typeof identityRecords>;

/** What Consul has of a drained instance. The rest of the drain marker's key follows the key. */
export const drainReportRecords = syncRecords.part('NODE/drains/', {
  schema: v.object({
    /** The revision of the marker. The bridge has done what it can about it. */
    revision: field.count,
    /** The entry that Consul's clients still get. `by` says how it was registered there. */
    listing: field.optional(
      v.object({
        service: field.text,
        node: field.text,
        id: field.text,
        by: v.picklist(['agent', 'catalog', 'bridge']),
      }),
    ),
  }),
  unreadable: 'empty',
});
export type DrainReport = RecordOf<typeof drainReportRecords>;
export type ConsulListing = NonNullable<DrainReport['listing']>;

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
export function consulServiceKey(node: string, id: string): string {
  return foldedByConsul(`${node}\0${id}`);
}

const keysSchema = v.object({
  /** Wall-clock ms. */
  at: v.number(),
  /** How many keys Rollcall had then. */
  keys: v.number(),
  /** Consul's indexes of all keys and of all prepared queries then. Only in `keys-copied`, and not from 0.3.0. */
  index: field.optionalNumber,
  queriesIndex: field.optionalNumber,
});
export type KeysRecord = field.Value<typeof keysSchema>;

/** The progress of `sync consul --copy-keys`, which each batch writes. It has no lease. */
export const keysWrittenRecords = syncRecords.part('NODE/keys-written', { schema: keysSchema, unreadable: 'absent' });
/** The result of `sync consul --copy-keys`, once both sides were found equal. It has no lease. */
export const keysCopiedRecords = syncRecords.part('NODE/keys-copied', { schema: keysSchema, unreadable: 'absent' });
