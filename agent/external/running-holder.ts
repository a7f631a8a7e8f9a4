// Finds the process that would undo a removal through the catalog: an agent, `rollcall run` or
// `service register` whose lease is still renewed. A dead host keeps its lease for a while and must
// be removable, so this waits until the next renewal has come or is overdue.

import { outgoingCall } from '../../common/client/outgoing-call.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { sleep } from '../../common/runtime/wait.ts';
import { LeaseTimeToLiveRequest } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { readKeys } from '../../registry/publish/record-calls.ts';
import { nodeKey } from '../../registry/records/layouts/key-layout.ts';
import {
  holderText,
  type LeaseRecord,
  leaseRecordKey,
  leaseRecords,
} from '../../registry/records/leases/lease-record.ts';
import { type ExternalRemoval, removedKeys } from './external-node.ts';
import type { StoredNode } from './stored-node.ts';

const callTimeoutMs = 5_000;
const pollMs = 250;
/** Holders renew after a third of the TTL. A busy one may be this late. */
const lateSeconds = 3;
/** Enough for the default TTL. With a longer one, the client may have to ask again. */
const waitSecondsMax = 10;
/** Of one node; that of its agent comes first. */
const leasesMax = 64;

export interface HolderSources {
  /** The name of this agent's own node. */
  readonly node: string;
  readonly service: Service;
  readonly clock: Clock;
}

type Holder = Pick<LeaseRecord, 'holder' | 'node'>;

/** Why the removal would not last, or undefined if it would. Rejects with the error of the cluster. */
export async function removalProblem(
  sources: HolderSources,
  stored: StoredNode,
  removal: ExternalRemoval,
): Promise<string | undefined> {
  const holders = await holdersOf(sources.service, stored, removal);
  const problems = await Promise.all(
    [...holders].map(async ([leaseId, holder]) => {
      const isOwn = holder.holder === 'agent' && holder.node === sources.node;
      const state = isOwn ? 'runs' : await stateOf(sources, leaseId);
      if (state === 'ended') return undefined;
      const instead =
        holder.holder === 'agent' ? 'remove it through that agent, or stop the agent' : 'stop that process';
      const ifEnded = state === 'runs' ? '' : `; if it has ended, ask again in ${state.overdueInSeconds}s`;
      const verb = state === 'runs' ? 'runs' : 'has a lease';
      return `${holderText(holder)} ${verb} and would register it again: ${instead}${ifEnded}`;
    }),
  );
  return problems.find((problem) => problem !== undefined);
}

/** By lease. Nobody writes a key again that other programs have put under a lease of their own. */
async function holdersOf(
  service: Service,
  stored: StoredNode,
  removal: ExternalRemoval,
): Promise<ReadonlyMap<bigint, Holder>> {
  const node = stored.node?.name ?? [...stored.instances.values()][0]?.node ?? '';
  const all = removedKeys(stored, removal).flatMap((key) => stored.keys.get(key)?.leaseId || []);
  const leaseIds = [...new Set(all)].slice(0, leasesMax);
  const records = await readKeys(
    service,
    leaseIds.map((id) => leaseRecordKey(node, id)),
  );
  const holders = new Map<bigint, Holder>();
  for (const id of leaseIds) {
    const value = records.get(leaseRecordKey(node, id))?.value;
    // An agent may lack the permission for that record.
    const ofNode = id === stored.keys.get(nodeKey(node))?.leaseId ? { node, holder: 'agent' } : undefined;
    const holder = (value && leaseRecords.parse(value)) ?? ofNode;
    if (holder !== undefined) holders.set(id, holder);
  }
  return holders;
}

async function stateOf(
  { clock, service }: HolderSources,
  id: bigint,
): Promise<'runs' | 'ended' | { readonly overdueInSeconds: number }> {
  const deadlineMs = clock.monotonicMs() + (waitSecondsMax + 1) * 1000;
  for (let last = Number.POSITIVE_INFINITY; ;) {
    const request = LeaseTimeToLiveRequest.create({ id });
    const { grantedTtl, ttl } = await service.leaseTimeToLive(request, outgoingCall({ timeoutMs: callTimeoutMs }));
    if (ttl > last) return 'runs';
    const overdueInSeconds = Math.ceil(ttl - (grantedTtl * 2) / 3 + lateSeconds);
    if (ttl < 0 || overdueInSeconds <= 0) return 'ended';
    if (overdueInSeconds > waitSecondsMax || clock.monotonicMs() >= deadlineMs) return { overdueInSeconds };
    last = ttl;
    await sleep(clock, pollMs);
  }
}
