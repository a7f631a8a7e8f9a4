// Refuses a change of Consul's keys in the cluster while hosts forward them, because no program would see it.
// `kv import` is exempt: it copies the keys before the hosts stop forwarding.

import { nodeRecords } from '../../registry/records/nodes/node.ts';
import { syncRecords } from '../../registry/records/sync/sync-records.ts';
import { storeOf } from '../cluster-call.ts';
import { failure, ifAllowed } from '../exit-error.ts';
import type { Session } from '../session.ts';

export async function refuseIfForwarded(session: Session): Promise<void> {
  if (session.agent !== undefined) return; // the agent decides where its keys are
  const store = storeOf(session);
  // A cluster without a sync has no bridge, so its nodes need not be read.
  const syncs = await ifAllowed(syncRecords.revisions(store, { limit: 1 }));
  const nodes = syncs?.size ? await ifAllowed(nodeRecords.values(store)) : undefined;
  const forwarder = nodes?.find((node) => node.consulForward);
  if (forwarder === undefined) return;
  throw failure(`nothing was changed: ${forwarder.name} reads its keys from Consul; change them with "consul kv"`);
}
