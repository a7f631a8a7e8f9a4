// Reads the instances that the last agent of this node registered, from its leases. If these have
// expired, there are only those that the keeper of the registry holds, because they accept
// connections. They show what the API had registered if the data directory does not.

import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { eachKey, type ReadPage } from '../../common/client/pages.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { heldLeases } from '../../registry/publish/held-leases.ts';
import { keysOfLease, readKeys } from '../../registry/publish/record-calls.ts';
import type { Instance } from '../../registry/records/instances/instance.ts';
import { instanceRecords } from '../../registry/records/instances/instance-value.ts';
import { nodeKey, parseInstance } from '../../registry/records/layouts/key-layout.ts';
import { heldPrefix, holdRecords, keyOfHeld } from '../../registry/records/leases/held-record.ts';
import { agentHolder } from '../../registry/records/leases/lease-record.ts';
import { parseNodeValue } from '../../registry/records/nodes/node.ts';

const timeoutMs = 5_000;

export interface LastAgent {
  readonly node: string;
  /** From the lease journal; undefined if that is missing as well. */
  readonly leaseIds: readonly bigint[] | undefined;
}

/** Rejects if the cluster does not answer, or refuses. */
export async function previousInstances(service: Service, { leaseIds, node }: LastAgent): Promise<readonly Instance[]> {
  const instances: Instance[] = [];
  const ids = leaseIds ?? (await heldLeases(service, { node, holder: agentHolder })).leases.map((it) => it.leaseId);
  for (const id of ids) {
    const own = (await keysOfLease(service, id)).filter((key) => key.startsWith(instanceRecords.prefix));
    for (const [key, { value }] of await readKeys(service, own)) {
      const parsed = parseInstance(key, value);
      if ('instance' in parsed) instances.push(parsed.instance);
    }
  }
  return instances;
}

/**
 * The instances of a node that the keeper holds. They are filed by service, so it takes the keys of
 * all holds to find them. Each later search gets only the keys that are newer.
 */
export class HeldInstances {
  readonly #service: Service;
  readonly #node: string;
  #searchedRevision = 0;
  readonly #keys = new Set<string>();

  constructor(service: Service, node: string) {
    this.#service = service;
    this.#node = node;
  }

  async read(): Promise<readonly Instance[]> {
    const minModRevision = this.#searchedRevision;
    const read: ReadPage = (request) =>
      this.#service.range({ ...request, minModRevision }, outgoingCall({ timeoutMs }));
    this.#searchedRevision = await eachKey(read, { ...prefixRange(heldPrefix()), keysOnly: true }, ({ key }) => {
      if (key.includes(`/${this.#node}~`)) this.#keys.add(key.toString());
    });
    const stored = await readKeys(this.#service, [...this.#keys]);
    return [...stored].flatMap(([key, { value }]) => {
      const instanceKey = keyOfHeld(key);
      const held = holdRecords.parse(value);
      if (instanceKey === undefined || held?.holder !== agentHolder) return [];
      const parsed = parseInstance(instanceKey, held.value);
      return 'instance' in parsed && parsed.instance.node === this.#node ? { ...parsed.instance, hold: held } : [];
    });
  }
}

export interface Successor {
  readonly node: string;
  /** Throws while the address of the host is not known. */
  readonly address: () => string;
  /** Whether the `process` of a lease record runs on this machine. */
  readonly isRunning: (process: string) => boolean;
}

/**
 * For an agent that knows nothing of a last one: the instances of agents with its name and its
 * address. A clone has another address, and an agent that still runs beside it keeps what it has.
 */
export async function inheritedInstances(service: Service, successor: Successor): Promise<readonly Instance[]> {
  const { node } = successor;
  const instances: Instance[] = [];
  for (const { leaseId, record } of (await heldLeases(service, { node, holder: agentHolder })).leases) {
    if (record.process !== undefined && successor.isRunning(record.process)) continue;
    const found = await previousInstances(service, { node, leaseIds: [leaseId] });
    if (found.length === 0) continue;
    // The lease records of version 0.2 have no address.
    const address =
      found.find(({ onHostAddress }) => onHostAddress)?.address ??
      (await nodeAddress(service, node, leaseId)) ??
      record.address;
    if (address === successor.address()) instances.push(...found);
  }
  return instances;
}

/** Undefined if the record of the node does not belong to this lease. */
async function nodeAddress(service: Service, node: string, leaseId: bigint): Promise<string | undefined> {
  const stored = (await readKeys(service, [nodeKey(node)])).get(nodeKey(node));
  const parsed = stored?.leaseId === leaseId ? parseNodeValue(stored.value, node) : undefined;
  return parsed !== undefined && 'node' in parsed ? parsed.node.address : undefined;
}
