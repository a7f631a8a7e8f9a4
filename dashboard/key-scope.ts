// Decides what a key is to the dashboard: an entry of Consul's KV, one of Rollcall's own, or a plain
// key of the store. What a person sees as its value follows from that.

import type { Call } from '../common/wire/api/call.ts';
import type { KeyValue } from '../common/wire/api/generated/messages.ts';
import type { Service } from '../common/wire/api/generated/service.ts';
import { dataPrefix, ownPrefixes } from '../registry/model/key-kinds.ts';
import { type KvContent, readStoredValue } from '../registry/model/kv-entry.ts';
import type { KeyScope } from './key-messages.ts';

/** The cluster as one client may use it. */
export interface KeyAccess {
  readonly service: Pick<Service, 'range' | 'txn' | 'leaseTimeToLive'>;
  /** A new call with the client's credentials. */
  call(): Call;
}

export function scopeOf(key: Buffer): KeyScope {
  if (entryName(key)) return 'entry';
  const name = key.toString('latin1');
  return ownPrefixes.some((prefix) => name.startsWith(prefix)) ? 'own' : 'plain';
}

/** The name of a key or folder in Consul's KV, in latin1. Empty for its root, and undefined outside. */
export function entryName(key: Buffer): string | undefined {
  const name = key.toString('latin1');
  return name.startsWith(dataPrefix) ? name.slice(dataPrefix.length) : undefined;
}

/** Only entries have flags and locks. */
export function contentOf({ key, value }: Pick<KeyValue, 'key' | 'value'>): KvContent {
  return scopeOf(key) === 'entry' ? readStoredValue(value) : { value, flags: 0n, lockIndex: 0, holder: undefined };
}
