// How the dashboard reaches the keys for one client, and what a person sees as the value of a key.

import type { Call } from '../common/wire/api/call.ts';
import type { KeyValue } from '../common/wire/api/generated/messages.ts';
import type { Service } from '../common/wire/api/generated/service.ts';
import { scopeOf } from '../registry/model/key-scope.ts';
import { type KvContent, readStoredValue } from '../registry/model/kv-entry.ts';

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
