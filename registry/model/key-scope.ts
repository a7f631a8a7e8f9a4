// Decides what a key is to a person: an entry of Consul's KV, one of Rollcall's own, or a plain key of
// the store. Pure.

import { dataPrefix, ownPrefixes } from './key-kinds.ts';

export function scopeOf(key: Buffer): 'entry' | 'own' | 'plain' {
  if (entryName(key)) return 'entry';
  const name = key.toString('latin1');
  return ownPrefixes.some((prefix) => name.startsWith(prefix)) ? 'own' : 'plain';
}

/** The name of a key or folder in Consul's KV, in latin1. Empty for its root, and undefined outside. */
export function entryName(key: Buffer): string | undefined {
  const name = key.toString('latin1');
  return name.startsWith(dataPrefix) ? name.slice(dataPrefix.length) : undefined;
}
