// The keys with which the parts of Rollcall coordinate the registry: who the keeper is, how far it
// has come, which leases have instances, which instances are held, and what agents must remember.

import { agentsPrefix, defaultPrefix, indexedPrefix } from './key-kinds.ts';

/** `/rollcall/registry/`, the prefix of all keys that are neither nodes nor instances. */
export function registryPrefix(prefix: string = defaultPrefix): string {
  return `${prefix}registry/`;
}

/**
 * Whether the keeper with this value in its key has yet to deal with changes from before its
 * election. Keepers before version 0.3 do not say so.
 */
export function isCatchingUp(value: Buffer): boolean {
  return value.includes('"isCatchingUp":true');
}

/** Whether the keeper with this value in its key writes labels and address hints. Those of 0.2 do not. */
export function keepsIndexes(value: Buffer): boolean {
  return value.includes('"keepsIndexes":true');
}

/** Exists once a keeper has written this index completely. Only the keeper's key follows these. */
export function indexedKey(index: 'addresses' | 'labels', prefix: string = defaultPrefix): string {
  return indexedPrefix(prefix) + index;
}

/** What the agent of this node cannot keep on its disk. Outlives its lease. */
export function agentMemoryKey(node: string, prefix: string = defaultPrefix): string {
  return agentsPrefix(prefix) + node;
}
