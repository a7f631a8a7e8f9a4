// The keys of the entries, locks and sessions of Consul's clients (key-kinds.ts).
// Keys are any bytes. Here they are texts in latin1, which keeps every byte and their order.

import { dataPrefix, delaysPrefix, locksPrefix, nodesOfSessionsPrefix, sessionsPrefix } from '../key-kinds.ts';

export function dataKey(key: string): string {
  return dataPrefix + key;
}

export function sessionKey(id: string): string {
  return sessionsPrefix + id;
}

export function nodeSessionsPrefix(node: string): string {
  return `${nodesOfSessionsPrefix}${Buffer.from(node).toString('latin1')}/`;
}

export function sessionLocksPrefix(id: string): string {
  return `${locksPrefix}${id}/`;
}

export function lockKey(id: string, key: string): string {
  return sessionLocksPrefix(id) + key;
}

export function delayKey(key: string): string {
  return delaysPrefix + key;
}

/** A key of this file as a transaction takes it. */
export function keyBytes(key: string): Buffer {
  return Buffer.from(key, 'latin1');
}

/** `/rollcall-kv/locks/ID/config/web` -> `/rollcall-kv/data/config/web`. */
export function lockedKey(lock: string): string {
  return dataKey(lock.slice(lock.indexOf('/', locksPrefix.length) + 1));
}
