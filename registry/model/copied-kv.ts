// What `sync consul --copy-keys` remembers about Consul's keys. Neither record has a lease.
//
//     /rollcall/registry/syncs/consul.sync/keys-written   put with each batch of the copy
//     /rollcall/registry/syncs/consul.sync/keys-copied    put when both sides were found equal

import { syncPrefix } from './sync-records.ts';

export const keysWrittenKey = (syncNode: string): string => `${syncPrefix(syncNode)}keys-written`;
export const keysCopiedKey = (syncNode: string): string => `${syncPrefix(syncNode)}keys-copied`;

export interface KeysRecord {
  /** Wall-clock ms. */
  readonly at: number;
  /** How many keys Rollcall had then. */
  readonly keys: number;
}

export function formatKeysRecord({ at, keys }: KeysRecord): Buffer {
  return Buffer.from(JSON.stringify({ at, keys }));
}

/** Undefined if the value is not such a record. */
export function parseKeysRecord(value: Buffer | undefined): KeysRecord | undefined {
  try {
    const { at, keys } = JSON.parse(String(value)) as Record<string, unknown>;
    return typeof at === 'number' && typeof keys === 'number' ? { at, keys } : undefined;
  } catch {
    return undefined;
  }
}
