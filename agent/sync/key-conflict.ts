// Log texts for when two processes want the same key. Instances always have keys of their own, but
// the key of a node record has only the node's name: if two hosts have the same name, `<name>.node`
// leads to the one that started last.

import { parseKey } from '../../registry/model/key-layout.ts';

export function isNodeKey(key: string): boolean {
  return parseKey(key).kind === 'node';
}

/** The end of a log line; empty if the operator need not do anything. */
export function adviceFor(key: string): string {
  const parsed = parseKey(key);
  if (parsed.kind !== 'node') return '';
  const name = JSON.stringify(parsed.name);
  return `: another agent has the same node name ${name}. Services are not affected, but set a different --node on each host`;
}
