// Reads what the bridges to Consul keep in the cluster besides their instances.

import { agentCheck } from '../../registry/records/instances/consul-details.ts';
import { lockRecords } from '../../registry/records/kv/kv-records.ts';
import { parseNodeValue } from '../../registry/records/nodes/node.ts';
import {
  handOverPrefix,
  isBridgeSource,
  type KeysRecord,
  keysCopiedRecords,
} from '../../registry/records/sync/consul-bridge.ts';
import { copiedNodes, syncListPrefix, syncPrefix } from '../../registry/records/sync/sync-records.ts';
import type { Session } from '../session.ts';
import { readRowsIfAllowed } from './registry-read.ts';
import type { ListedSync } from './sync-read.ts';

export interface ListedBridge {
  readonly node: string;
  /** A copy runs and can read Consul. */
  readonly isCurrent: boolean;
  readonly exports: boolean;
  /** The names of Consul's nodes, without those that the bridge exports. */
  readonly consulNodes: readonly string[];
  /** Those among them that have no agent. */
  readonly externalNodes: readonly string[];
  /** Hosts that are listed twice for a moment. */
  readonly handedOver: readonly string[];
  /** The last `--copy-keys` that succeeded. */
  readonly keysCopied: KeysRecord | undefined;
}

export async function readBridges(session: Session, syncs: readonly ListedSync[]): Promise<readonly ListedBridge[]> {
  const bridges: ListedBridge[] = [];
  for (const { leader, node, status } of syncs) {
    if (status === undefined || !isBridgeSource(status.source)) continue;
    const prefix = syncPrefix(node);
    const rows = new Map((await readRowsIfAllowed(session, prefix)).map(({ key, value }) => [key.toString(), value]));
    const below = (start: string): string[] =>
      [...rows.keys()].filter((key) => key.startsWith(start)).map((key) => key.slice(start.length));
    const nodesPrefix = syncListPrefix(node, copiedNodes);
    const isExternal = (name: string): boolean => {
      const parsed = parseNodeValue(rows.get(nodesPrefix + name)!, name);
      const { checks = [], external } = 'node' in parsed ? parsed.node : {};
      return external !== undefined && !checks.some(({ id }) => id === agentCheck);
    };
    bridges.push({
      node,
      isCurrent: leader !== undefined && status.trouble === undefined,
      exports: status.exports === true,
      consulNodes: below(nodesPrefix),
      externalNodes: below(nodesPrefix).filter(isExternal),
      handedOver: below(handOverPrefix(node)),
      keysCopied: keysCopiedRecords.parse(rows.get(keysCopiedRecords.key(node))),
    });
  }
  return bridges;
}

/** The locks that are held in our own store; 0 if this user may not read it. */
export async function countLocks(session: Session): Promise<number> {
  return (await readRowsIfAllowed(session, lockRecords.prefix)).length;
}
