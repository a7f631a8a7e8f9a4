// Log texts for when two processes want the same key. Instances always have keys of their own, but
// the key of a node record has only the node's name: if two hosts have the same name, `<name>.node`
// leads to the one that started first.

import { parseKey } from '../model/key-layout.ts';
import { parseNodeValue } from '../model/node.ts';

/** Whether both values are records of a node at the same address, as after a new installation. */
export function isSameNode(key: string, values: readonly [string, string]): boolean {
  const parsed = parseKey(key);
  if (parsed.kind !== 'node') return false;
  const [one, other] = values.map((value) => parseNodeValue(value, parsed.name));
  return 'node' in one! && 'node' in other! && one.node.address === other.node.address;
}

/** The end of a log line; empty if the operator need not do anything. */
export function adviceFor(key: string): string {
  const parsed = parseKey(key);
  if (parsed.kind !== 'node') return '';
  const name = JSON.stringify(parsed.name);
  return `: another agent has the same node name ${name}. Services are not affected, but set a different --node on each host; "rollcall doctor" says how`;
}
