// Reads the instances that the last agent of this node registered, from its leases. If these have
// expired, there are only those that the keeper of the registry holds, because they accept
// connections. They show what the API had registered if the data directory does not.

import { RangeRequest, RequestOp, TxnRequest } from '../../common/api/generated/messages.ts';
import type { Service } from '../../common/api/generated/service.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import { heldPrefix, keyOfHeld, parseHeldRecord } from '../../registry/model/held-record.ts';
import type { Instance } from '../../registry/model/instance.ts';
import { parseInstance, servicesPrefix } from '../../registry/model/key-layout.ts';
import { leaseRecordsOf, parseLeaseRecord } from '../../registry/model/lease-record.ts';
import { keysOfLease } from './record-calls.ts';

const timeoutMs = 5_000;
/** As for audits. */
const keysPerCall = 100;
const heldPerCall = 1_000;

export interface LastAgent {
  readonly node: string;
  /** From the lease journal; undefined if that is missing as well. */
  readonly leaseIds: readonly bigint[] | undefined;
}

/** Rejects if the cluster does not answer, or refuses. */
export async function previousInstances(service: Service, { leaseIds, node }: LastAgent): Promise<readonly Instance[]> {
  const instances: Instance[] = [];
  for (const id of leaseIds ?? (await agentLeases(service, node)).leaseIds) {
    const own = (await keysOfLease(service, id)).filter((key) => key.startsWith(servicesPrefix()));
    for (let start = 0; start < own.length; start += keysPerCall) {
      instances.push(...(await readInstances(service, own.slice(start, start + keysPerCall))));
    }
  }
  return instances;
}

/** Those that the keeper holds. */
export async function heldInstances(service: Service, node: string): Promise<readonly Instance[]> {
  const found: Instance[] = [];
  let { key, rangeEnd } = prefixRange(heldPrefix());
  for (;;) {
    const request = RangeRequest.create({ key, rangeEnd, limit: heldPerCall });
    const { kvs, more } = await service.range(request, outgoingCall({ timeoutMs }));
    for (const kv of kvs) {
      const instanceKey = keyOfHeld(kv.key.toString());
      const held = parseHeldRecord(kv.value);
      if (instanceKey === undefined || held?.holder !== 'agent') continue;
      const parsed = parseInstance(instanceKey, held.value);
      if ('instance' in parsed && parsed.instance.node === node) found.push(parsed.instance);
    }
    const last = kvs.at(-1);
    if (!more || last === undefined) return found;
    key = Buffer.concat([last.key, Buffer.of(0)]);
  }
}

/** The leases of agents with this node name, which may be several. */
export async function agentLeases(
  service: Service,
  node: string,
): Promise<{ readonly clusterId: bigint; readonly leaseIds: readonly bigint[] }> {
  const request = RangeRequest.create(prefixRange(leaseRecordsOf(node)));
  const { header, kvs } = await service.range(request, outgoingCall({ timeoutMs }));
  const own = kvs.filter(({ value }) => parseLeaseRecord(value)?.holder === 'agent');
  return { clusterId: header?.clusterId ?? 0n, leaseIds: own.map(({ lease }) => lease) };
}

async function readInstances(service: Service, keys: readonly string[]): Promise<readonly Instance[]> {
  const success = keys.map((key) => RequestOp.create({ requestRange: RangeRequest.create({ key: Buffer.from(key) }) }));
  const { responses } = await service.txn(TxnRequest.create({ success }), outgoingCall({ timeoutMs }));
  return responses.flatMap(({ responseRange }) =>
    (responseRange?.kvs ?? []).flatMap(({ key, value }) => {
      const parsed = parseInstance(key, value);
      return 'problem' in parsed ? [] : parsed.instance;
    }),
  );
}
