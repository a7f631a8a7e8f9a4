// Reads which instances of a service are registered and may be returned, with their leases.

import { RangeRequest } from '../../common/api/generated/messages.ts';
import type { Service } from '../../common/api/generated/service.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import { isServing } from '../model/instance.ts';
import { parseInstance, servicePrefix } from '../model/key-layout.ts';

const pageKeys = 1_000;
const timeoutMs = 5_000;

/** The leases of all serving instances, one for each; 0n for instances without one. */
export async function leasesOfServing(service: Service, name: string, prefix: string): Promise<readonly bigint[]> {
  const leases: bigint[] = [];
  let { key, rangeEnd } = prefixRange(servicePrefix(name, prefix));
  for (;;) {
    const { kvs, more } = await service.range(
      RangeRequest.create({ key, rangeEnd, limit: pageKeys }),
      outgoingCall({ timeoutMs }),
    );
    for (const kv of kvs) {
      const parsed = parseInstance(kv.key, kv.value, prefix);
      if ('instance' in parsed && isServing(parsed.instance)) leases.push(kv.lease);
    }
    const last = kvs.at(-1);
    if (!more || last === undefined) return leases;
    key = Buffer.concat([last.key, Buffer.of(0)]);
  }
}
