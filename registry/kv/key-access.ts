// How the dashboard reaches the keys for one client, and what a person sees as the value of a key.

import type { Call } from '../../common/wire/api/call.ts';
import type { KeyValue } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { scopeOf } from '../records/key-owner.ts';
import { type KvContent, readStoredValue } from '../records/kv/kv-entry.ts';

/** The cluster as one client may use it. */
export interface KeyAccess {
  readonly service: Pick<Service, 'range' | 'txn' | 'leaseTimeToLive'>;
  /** A new call with the client's credentials. */
  call(): Call;
}

/** Only entries have flags and locks. */
export function contentOf({ key, value }: Pick<KeyValue, 'key' | 'value'>): KvContent {
  return scopeOf(key) === 'entry' ? readStoredValue(value) : { value, flags: 0n, lockIndex: 0, holder: undefined };
}

/** Keys are whole, as they are stored. */
export interface KeyRights {
  /** Whether the client may learn the name and the values of the key. */
  sees(key: Buffer): boolean;
  /** False only if it sees no key with this prefix, so a scan can skip them all. */
  maySeeBelow(prefix: Buffer): boolean;
  mayChange(key: Buffer): boolean;
}
