// The guard of a removed host may keep its last plan, which admits machines because they filter its ports.
// So its places lose only their node, and callers go on filtering them for as long as the port is in use or guarded.
// network/intentions/DESIGN.md has the rule.

import type { Logger } from '../../common/log.ts';
import { TxnRequest } from '../../common/wire/api/generated/messages.ts';
import { put } from '../../common/wire/api/txn.ts';
import type { Reach } from '../../registry/keeper/tcp-reach.ts';
import {
  type Endpoint,
  endpointKey,
  guardEndpointRecords,
  noNode,
  parseEndpointName,
} from '../../registry/records/intentions/guard-records.ts';
import { nodeRecords } from '../../registry/records/nodes/node.ts';
import type { JoinStore } from './join-store.ts';

export const leftEndpointsEveryMs = 10_000;
/** The instance or its machine may only be restarting. */
const silentMsMax = 600_000;
/** For the puts of a transaction, and for the probes that run at once. */
const batchMax = 32;

/** The value of a place that was left is the name of its former node. */
type StoredEndpoint = Endpoint & Readonly<Record<'key' | 'node' | 'service' | 'value', string>>;

/** Call this before the places of the node are deleted. */
export async function leaveEndpoints(store: JoinStore, node: string, services: readonly string[]): Promise<void> {
  const places: StoredEndpoint[] = [];
  for (const name of new Set(services)) places.push(...(await readEndpoints(store, `${name}/${node}~`)));
  const puts = places.map((place) => put(endpointKey(place.service, noNode, place), node));
  for (let at = 0; at < puts.length; at += batchMax)
    await store.service.txn(TxnRequest.create({ success: puts.slice(at, at + batchMax) }), store.call());
}

export interface LeftEndpointsOptions {
  readonly log: Logger;
  readonly nowMs: number;
  readonly reach: (address: string, port: number) => Promise<Reach>;
  /** The keys of such a host may not be deleted yet. */
  readonly isRemoved: (node: string) => boolean;
}

/** By key: since when its port has not answered, on the monotonic clock. */
export type Silences = ReadonlyMap<string, number>;

/** Deletes those whose port has long been silent or closed, or whose address belongs to a registered host again. */
export async function dropLeftEndpoints(
  store: JoinStore,
  before: Silences,
  options: LeftEndpointsOptions,
): Promise<Silences> {
  const { isRemoved, log, nowMs, reach } = options;
  const silences = new Map<string, number>();
  const places = await readEndpoints(store, '');
  const left = places.filter(({ node }) => node === noNode);
  if (left.length === 0) return silences;
  const taken = new Set(places.flatMap(({ address, node }) => (node === noNode || isRemoved(node) ? [] : address)));
  for (const { address, name } of await nodeRecords.values(store)) if (!isRemoved(name)) taken.add(address);
  // The core nodes may reach only one of the addresses at which a machine has a port.
  const portOf = ({ key, port, value }: StoredEndpoint): string => (value === '' ? key : `${value} ${port}`);
  const inUse = new Set<string>();
  const probe = async (place: StoredEndpoint): Promise<void> => {
    if (!taken.has(place.address) && (await reach(place.address, place.port)) !== 'dead') inUse.add(portOf(place));
  };
  for (let at = 0; at < left.length; at += batchMax) await Promise.all(left.slice(at, at + batchMax).map(probe));
  const review = async (place: StoredEndpoint): Promise<void> => {
    const { address, key, port, service } = place;
    if (!taken.has(address)) {
      if (!inUse.has(portOf(place))) silences.set(key, before.get(key) ?? nowMs);
      if (nowMs - (silences.get(key) ?? nowMs) < silentMsMax) return;
    }
    await store.deleteAll([{ key: Buffer.from(key), rangeEnd: Buffer.alloc(0) }]);
    log.info('callers no longer filter the port of a removed host', { service, address, port });
  };
  for (let at = 0; at < left.length; at += batchMax) await Promise.all(left.slice(at, at + batchMax).map(review));
  return silences;
}

async function readEndpoints(store: JoinStore, start: string): Promise<StoredEndpoint[]> {
  return (await guardEndpointRecords.list(store, { below: start })).flatMap(({ key, name, record }) => {
    const [service = '', rest = ''] = name.split('/');
    const place = parseEndpointName(rest);
    return place === undefined ? [] : { ...place, key: String(key), service, value: record };
  });
}
