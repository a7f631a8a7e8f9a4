// The bridge registers copies of our instances in Consul (exports), and tags them with an id of this cluster. Its
// identity record lists those ids. The commands that end a bridge read and retire that record here.

import { type BridgeIdentity, identityRecords } from '../../registry/records/sync/consul-bridge.ts';
import { storeOf } from '../cluster-call.ts';
import type { Session } from '../session.ts';

export async function readIdentity(session: Session, node: string): Promise<BridgeIdentity | undefined> {
  return (await identityRecords.get(storeOf(session), node))?.record;
}

/** Drains then stop waiting for the bridge to confirm them. The ids stay, because Consul may still have exports. */
export async function retireIdentity(session: Session, node: string): Promise<void> {
  await identityRecords.update(storeOf(session), node, (stored) => stored && { isRetired: true });
}
