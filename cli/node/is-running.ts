// Tells a host that runs from one that has just stopped or crashed. Both are registered, until the lease of the second ends.

import { sleep } from '../../common/runtime/wait.ts';
import { LeaseTimeToLiveRequest } from '../../common/wire/api/generated/messages.ts';
import { nodeRecords } from '../../registry/records/nodes/node.ts';
import { storeOf } from '../cluster-call.ts';
import type { Session } from '../session.ts';

/** Longer than the default lease. */
const patienceMs = 20_000;
const lookEveryMs = 250;

/** Waits for a renewal of its lease, or for the end of its registration. Without either, it may be running. */
export async function mayBeRunning(session: Session, node: string): Promise<boolean> {
  const { client, clock } = session;
  const endMs = clock.monotonicMs() + patienceMs;
  for (let last = Number.POSITIVE_INFINITY; clock.monotonicMs() < endMs; await sleep(clock, lookEveryMs)) {
    const id = (await nodeRecords.getRaw(storeOf(session), node))?.lease;
    if (id === undefined || id === 0n) return id === 0n;
    const { ttl } = await client.leaseTimeToLive(LeaseTimeToLiveRequest.create({ id }), session.call());
    if (ttl > last) return true;
    last = ttl;
  }
  return true;
}
