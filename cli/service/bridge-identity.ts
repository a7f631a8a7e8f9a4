// The record that says which exports in Consul are this cluster's, for the commands that end a bridge.

import { type BridgeIdentity, identityRecords } from '../../registry/records/sync/consul-bridge.ts';
import { storeOf } from '../cluster-call.ts';
import type { Session } from '../session.ts';

export async function readIdentity(session: Session, node: string): Promise<BridgeIdentity | undefined> {
  return (await identityRecords.get(storeOf(session), node))?.record;
}

/** No drain waits for the bridge any more. Its ids stay, because Consul may still have its exports. */
export async function retireIdentity(session: Session, node: string): Promise<void> {
  await identityRecords.update(storeOf(session), node, (stored) => stored && { isRetired: true });
}
