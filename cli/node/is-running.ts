// Tells a host that runs from one that has just stopped or crashed. Both are registered, until the lease of the second ends.

import { sleep } from '../../common/runtime/wait.ts';
import { LeaseTimeToLiveRequest } from '../../common/wire/api/generated/messages.ts';
import { nodeRecords } from '../../registry/records/nodes/node.ts';
import { readerRecords } from '../../registry/records/reports/reader-record.ts';
import { storeOf } from '../cluster-call.ts';
import type { Session } from '../session.ts';

/** Longer than the default lease. */
const patienceMs = 20_000;
const lookEveryMs = 250;

/** Waits for a renewal of its lease, or for the end of its registration. Without either, an agent may be running. */
export async function mayBeRunning(session: Session, node: string): Promise<boolean> {
  const { client, clock } = session;
  const endMs = clock.monotonicMs() + patienceMs;
  const ofAgent = () => nodeRecords.getRaw(storeOf(session), node);
  // A separate responder or proxy registers no node.
  const ofReader = async () => (await readerRecords.list(storeOf(session), { below: `host-on-${node}~` })).at(-1);
  const hasAgent = (await ofAgent()) !== undefined;
  for (let last = Number.POSITIVE_INFINITY; clock.monotonicMs() < endMs; await sleep(clock, lookEveryMs)) {
    const id = (await (hasAgent ? ofAgent() : ofReader()))?.lease;
    if (id === undefined || id === 0n) return id === 0n;
    const { ttl } = await client.leaseTimeToLive(LeaseTimeToLiveRequest.create({ id }), session.call());
    if (ttl > last) return true;
    last = ttl;
  }
  return hasAgent;
}
