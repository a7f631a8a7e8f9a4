// Entries in Consul's format.

import type { KvEntry } from '../../registry/records/kv/kv-entry.ts';
import { keyText } from '../../registry/records/kv/kv-records.ts';

export function consulEntry(entry: KvEntry, hasValue = true): Record<string, unknown> {
  const { createIndex, flags, holder, key, lockIndex, modifyIndex, value } = entry;
  return {
    LockIndex: lockIndex,
    Key: keyText(key),
    // Consul's clients use all 64 bits.
    Flags: flags > Number.MAX_SAFE_INTEGER ? JSON.rawJSON(String(flags)) : Number(flags),
    Value: hasValue && value.length > 0 ? value.toString('base64') : null,
    Session: holder?.session,
    CreateIndex: createIndex,
    ModifyIndex: modifyIndex,
  };
}
