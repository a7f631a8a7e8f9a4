// The record that says which exports in Consul are this cluster's, for the commands that end a bridge.

import { put } from '../../common/wire/api/txn.ts';
import { readKeys } from '../../registry/kv/kv-reads.ts';
import { type BridgeIdentity, identityKey, parseIdentity } from '../../registry/records/sync/consul-bridge.ts';
import { changeWithNote } from '../change-author.ts';
import { orExit } from '../exit-error.ts';
import type { Session } from '../session.ts';

export async function readIdentity({ client }: Session, node: string): Promise<BridgeIdentity | undefined> {
  return parseIdentity((await orExit(readKeys(client, [identityKey(node)]))).rows[0]?.value);
}

/** No drain waits for the bridge any more. Its ids stay, because Consul may still have its exports. */
export async function retireIdentity(session: Session, node: string): Promise<void> {
  const identity = await readIdentity(session, node);
  if (identity === undefined) return;
  const value = JSON.stringify({ ...identity, isRetired: true });
  await changeWithNote(session, [put(identityKey(node), value)], '');
}
