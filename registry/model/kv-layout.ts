// Where the key-value pairs, locks and sessions of Consul's clients are in the store. Not below
// `/rollcall/`: DNS responders and proxies watch that prefix and may read it, and neither the load
// nor the passwords that people keep in Consul's KV are for them.
//
//     /rollcall-kv/data/config/web              the value of the key config/web
//     /rollcall-kv/sessions/ID                  a session, under its own lease
//     /rollcall-kv/nodes/host-a/ID              the same record, for the agent of its node
//     /rollcall-kv/locks/ID/config/web          the session holds this key; under the same lease
//     /rollcall-kv/delays/config/web            nobody may lock this key yet
//
// Keys are any bytes. Here they are texts in latin1, which keeps every byte and their order.

export const kvPrefix = '/rollcall-kv/';

export const dataPrefix = `${kvPrefix}data/`;
export const sessionsPrefix = `${kvPrefix}sessions/`;
export const locksPrefix = `${kvPrefix}locks/`;

export function dataKey(key: string): string {
  return dataPrefix + key;
}

export function sessionKey(id: string): string {
  return sessionsPrefix + id;
}

export function nodeSessionsPrefix(node: string): string {
  return `${kvPrefix}nodes/${Buffer.from(node).toString('latin1')}/`;
}

export function sessionLocksPrefix(id: string): string {
  return `${locksPrefix}${id}/`;
}

export function lockKey(id: string, key: string): string {
  return sessionLocksPrefix(id) + key;
}

export function delayKey(key: string): string {
  return `${kvPrefix}delays/${key}`;
}
