// Decides whether a host belongs to the datacenter of this cluster. A core node asks before it admits
// a host, and each agent before it registers anything. The first host names the datacenter; in a
// cluster that has hosts but no name yet, they do once they agree.

import type { RecordStore } from '../../common/records/record-keys.ts';
import { unless } from '../../common/wire/api/errors.ts';
import { TxnRequest } from '../../common/wire/api/generated/messages.ts';
import { isAbsent, put } from '../../common/wire/api/txn.ts';
import { defaultDatacenter } from '../records/names/dns-label.ts';
import { nodeRecords } from '../records/nodes/node.ts';
import { ownDatacenterRecord } from '../records/routing/datacenter-record.ts';

/** No host reads a list that grows with the fleet. */
const askedNodesMax = 200;

/** Resolves with the reason why a host of `datacenter` is refused, or with undefined. */
export async function datacenterRefusal(
  store: RecordStore<'range' | 'txn'>,
  datacenter: string,
): Promise<string | undefined> {
  // A user that was set up by hand may see only its own services.
  const names = await unless(['permissionDenied'], () => acceptedNames(store, datacenter));
  if (names === undefined || names.includes(datacenter)) return undefined;
  return (
    `this cluster is the datacenter ${names.join(' or ')}, not ${datacenter}: correct --datacenter or join another ` +
    `cluster; to give this cluster that name, run "rollcall datacenter rename ${datacenter}"`
  );
}

async function acceptedNames(store: RecordStore<'range' | 'txn'>, proposed: string): Promise<readonly string[]> {
  const stored = await ownDatacenterRecord.get(store);
  if (stored !== undefined) return [stored.record];
  const nodes = await nodeRecords.values(store, { limit: askedNodesMax });
  const hosts = nodes.filter(({ external }) => external === undefined);
  const names = [...new Set(hosts.map((node) => node.datacenter ?? defaultDatacenter))];
  if (names.length > 1) return names;
  const [key, name = proposed] = [ownDatacenterRecord.key(), names[0]];
  const request = TxnRequest.create({ compare: [isAbsent(key)], success: [put(key, name)] });
  const written = await unless(['permissionDenied', 'noSpace'], async () => store.service.txn(request, store.call()));
  return written?.succeeded === false ? acceptedNames(store, proposed) : [name];
}
