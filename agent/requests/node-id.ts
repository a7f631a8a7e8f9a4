// Consul's nodes have a UUID. Clients join lists by it, so every agent must give the same one.

import { createHash } from 'node:crypto';

const knownMax = 10_000;
/** By name. The entries of an answer repeat the id of their node. */
const known = new Map<string, string>();

export function nodeId(name: string): string {
  let id = known.get(name);
  if (id === undefined) {
    id = hashOf(name);
    if (known.size >= knownMax) known.clear();
    known.set(name, id);
  }
  return id;
}

function hashOf(name: string): string {
  const hex = createHash('sha256').update(`rollcall node ${name.toLowerCase()}`).digest('hex');
  // RFC 9562: version 8, for ids with a meaning of their own.
  const variant = '89ab'[Number.parseInt(hex.slice(16, 17), 16) % 4];
  const parts = [hex.slice(0, 8), hex.slice(8, 12), `8${hex.slice(13, 16)}`, `${variant}${hex.slice(17, 20)}`];
  return [...parts, hex.slice(20, 32)].join('-');
}
