// What `sync consul --copy-keys` remembers about Consul's keys. Neither record has a lease.
//
//     /rollcall/registry/syncs/consul.sync/keys-written   put with each batch of the copy
//     /rollcall/registry/syncs/consul.sync/keys-copied    put when both sides were found equal

import { parseFields } from './stored-json.ts';
import { syncPrefix } from './sync-records.ts';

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

/** Undefined if the value is not such a record. */
export function parseKeysRecord(value: Buffer | undefined): KeysRecord | undefined {
  const { at, index, keys, queriesIndex } = parseFields(value);
  if (typeof at !== 'number' || typeof keys !== 'number') return undefined;
  const hasIndexes = typeof index === 'number' && typeof queriesIndex === 'number';
  return hasIndexes ? { at, keys, index, queriesIndex } : { at, keys };
}
