// The nodes that a sync has copied from another system. They are below the sync's own prefix, so it needs
// no right to the keys of hosts, and a host of the same name can start at any time. Readers prefer the host.

import type { Reading } from '../layouts/key-layout.ts';
import { parseNodeValue } from '../nodes/node.ts';
import { copiedNodes, syncRecords } from './sync-records.ts';

/** Undefined unless the key is that of a copied node. */
export function readCopiedNode(key: string, value: Buffer): Reading | undefined {
  if (!key.startsWith(syncRecords.prefix)) return undefined;
  const [, list, name, ...rest] = syncRecords.nameOf(key).split('/');
  if (list !== copiedNodes || !name || rest.length > 0) return undefined;
  const parsed = parseNodeValue(value, name);
  if ('problem' in parsed) return { kind: 'problem', problem: parsed.problem };
  return { kind: 'node', node: { ...parsed.node, external: { id: '', ...parsed.node.external, isCopy: true } } };
}
