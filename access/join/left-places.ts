// The guard of a removed host may keep its last plan, which admits machines because they filter its ports.
// So its places lose only their node, and callers go on filtering them for as long as the port is in use or guarded.
// network/intentions/DESIGN.md has the rule.

import { eachKey, type ReadPage } from '../../common/client/pages.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import type { Logger } from '../../common/log.ts';
import { TxnRequest } from '../../common/wire/api/generated/messages.ts';
import { put } from '../../common/wire/api/txn.ts';
import type { Reach } from '../../registry/keeper/tcp-reach.ts';
import { noNode, type Place, parsePlaceName, placeKey } from '../../registry/model/guard-records.ts';
import { guardPlacesPrefix, nodesPrefix } from '../../registry/model/key-kinds.ts';
import { parseNodeValue } from '../../registry/model/node.ts';
import type { JoinStore } from './join-store.ts';

export const leftPlacesEveryMs = 10_000;
/** The instance or its machine may only be restarting. */
const silentMsMax = 600_000;
/** For the puts of a transaction, and for the probes that run at once. */
const batchMax = 32;

type StoredPlace = Place & { readonly key: string; readonly node: string; readonly service: string };

/** Call this before the places of the node are deleted. */
export async function leavePlaces(store: JoinStore, node: string, services: readonly string[]): Promise<void> {
  const places: StoredPlace[] = [];
  for (const name of new Set(services)) places.push(...(await readPlaces(store, `${name}/${node}~`)));
  const puts = places.map((place) => put(placeKey(place.service, noNode, place), ''));
  for (let at = 0; at < puts.length; at += batchMax)
    await store.service.txn(TxnRequest.create({ success: puts.slice(at, at + batchMax) }), store.call());
}

export interface LeftPlacesOptions {
  readonly log: Logger;
  readonly nowMs: number;
  readonly reach: (address: string, port: number) => Promise<Reach>;
  /** The keys of such a host may not be deleted yet. */
  readonly isRemoved: (node: string) => boolean;
}

/** By key: since when its port has not answered, on the monotonic clock. */
export type Silences = ReadonlyMap<string, number>;

/** Deletes those whose port has long been silent or closed, or whose address belongs to a registered host again. */
export async function dropLeftPlaces(
  store: JoinStore,
  before: Silences,
  options: LeftPlacesOptions,
): Promise<Silences> {
  const { isRemoved, log, nowMs, reach } = options;
  const silences = new Map<string, number>();
  const places = await readPlaces(store, '');
  const left = places.filter(({ node }) => node === noNode);
  if (left.length === 0) return silences;
  const taken = new Set(places.flatMap(({ address, node }) => (node === noNode || isRemoved(node) ? [] : address)));
  await eachKey(pagesOf(store), prefixRange(nodesPrefix()), ({ key, value }) => {
    const parsed = parseNodeValue(value, String(key).slice(nodesPrefix().length));
    if ('node' in parsed && !isRemoved(parsed.node.name)) taken.add(parsed.node.address);
  });
  const review = async ({ address, key, port, service }: StoredPlace): Promise<void> => {
    if (!taken.has(address)) {
      if ((await reach(address, port)) === 'dead') silences.set(key, before.get(key) ?? nowMs);
      if (nowMs - (silences.get(key) ?? nowMs) < silentMsMax) return;
    }
    await store.deleteAll([{ key: Buffer.from(key), rangeEnd: Buffer.alloc(0) }]);
    log.info('callers no longer filter the port of a removed host', { service, address, port });
  };
  for (let at = 0; at < left.length; at += batchMax) await Promise.all(left.slice(at, at + batchMax).map(review));
  return silences;
}

async function readPlaces(store: JoinStore, start: string): Promise<StoredPlace[]> {
  const places: StoredPlace[] = [];
  await eachKey(pagesOf(store), prefixRange(guardPlacesPrefix + start), (kv) => {
    const key = String(kv.key);
    const [service = '', name = ''] = key.slice(guardPlacesPrefix.length).split('/');
    const place = parsePlaceName(name);
    if (place !== undefined) places.push({ ...place, key, service });
  });
  return places;
}

function pagesOf({ call, service }: JoinStore): ReadPage {
  return (request) => service.range(request, call());
}
