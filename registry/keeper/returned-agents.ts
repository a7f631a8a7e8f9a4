// Knows which agents have registered everything under which lease, from the records of their
// leases. What such an agent had under an older lease and has not registered again is not wanted any
// more, so it is not held. Namesakes have another address, or another host name.

import { dropOldest } from '../../common/runtime/drop-oldest.ts';
import { type Event, EventEventType, type KeyValue } from '../../common/wire/api/generated/messages.ts';
import type { Instance } from '../records/instances/instance.ts';
import type { HeldRecord, SilentAgent } from '../records/leases/held-record.ts';
import { agentHolder, type LeaseRecord, leaseRecords } from '../records/leases/lease-record.ts';
import { eachBelow, type TermContext } from './keeper-calls.ts';

/** More are forgotten, the oldest first. */
const agentsMax = 50_000;

export class ReturnedAgents {
  readonly #options: TermContext;
  /** The newest complete lease, by node and address. It counts even when it has ended. */
  readonly #complete = new Map<string, Pick<SilentAgent, 'hostName' | 'leaseRevision'>>();

  constructor(options: TermContext) {
    this.#options = options;
  }

  /** Rejects if the cluster does not answer. */
  async load(): Promise<void> {
    const { prefix, service } = this.#options;
    await eachBelow(service, { below: leaseRecords.under(prefix).prefix }, (kv) => this.#add(kv));
  }

  /** Returns whether an agent has become complete. */
  see(events: readonly Event[]): boolean {
    const leases = leaseRecords.under(this.#options.prefix).prefix;
    let hasChanged = false;
    for (const { type, kv } of events) {
      if (type === EventEventType.PUT && kv?.key.toString().startsWith(leases) && this.#add(kv)) hasChanged = true;
    }
    return hasChanged;
  }

  /** Whether the agent has registered everything under a newer lease. */
  isBack(agent: SilentAgent | undefined): boolean {
    const complete = agent && this.#complete.get(`${agent.node} ${agent.address}`);
    if (agent === undefined || complete === undefined) return false;
    const isSame = agent.hostName === undefined || agent.hostName === complete.hostName;
    return isSame && complete.leaseRevision > agent.leaseRevision;
  }

  #add({ createRevision, value }: KeyValue): boolean {
    const record = leaseRecords.parse(value);
    if (record?.holder !== agentHolder || !record.isComplete || record.address === undefined) return false;
    const name = `${record.node} ${record.address}`;
    if (createRevision <= (this.#complete.get(name)?.leaseRevision ?? 0)) return false;
    this.#complete.delete(name);
    this.#complete.set(name, { hostName: record.hostName, leaseRevision: createRevision });
    dropOldest(this.#complete, agentsMax);
    return true;
  }
}

/** Undefined if the holder is no agent, or if nothing tells it from a namesake. */
export function silentAgent(
  lease: Pick<LeaseRecord, 'address' | 'holder' | 'hostName' | 'node'>,
  instance: Instance,
  leaseRevision: number,
): SilentAgent | undefined {
  // The lease records of version 0.2 have no address.
  const { address = instance.onHostAddress ? instance.address : undefined, holder, hostName, node } = lease;
  return holder === agentHolder && address !== undefined ? { node, address, hostName, leaseRevision } : undefined;
}

/** A keeper of version 0.2 names no agent. Then every lease after the held record counts as newer. */
export function agentOfHold(record: HeldRecord, instance: Instance, heldRevision: number): SilentAgent | undefined {
  return record.agent ?? silentAgent({ node: instance.node, holder: record.holder ?? '' }, instance, heldRevision);
}
