// The instances and nodes of another datacenter as its clients here see them: with its name, and at
// their WAN addresses. These follow Consul's `translate_wan_addrs`. Pure.

import type { DatacenterRecord } from './datacenter-record.ts';
import type { Instance } from './instance.ts';
import { parseAddress } from './instance-value.ts';
import type { Reading } from './key-layout.ts';

export function remoteReading(reading: Reading, datacenter: DatacenterRecord): Reading {
  if (reading.kind === 'instance') return { ...reading, instance: remoteInstance(reading.instance, datacenter) };
  if (reading.kind !== 'node' || datacenter.lanAddresses) return reading;
  const { node } = reading;
  const wan = validAddress(node.external?.taggedAddresses?.wan ?? node.wanAddress);
  return wan === undefined ? reading : { ...reading, node: { ...node, address: wan, lanAddress: node.address } };
}

/** Its own tagged address `wan` comes first. That of its host counts if it has no address itself. */
export function remoteInstance(instance: Instance, { name, lanAddresses }: DatacenterRecord): Instance {
  const { address, port, taggedAddresses, wanAddress } = instance;
  const tagged = taggedAddresses?.wan;
  if (lanAddresses || (tagged === undefined && wanAddress === undefined)) return { ...instance, datacenter: name };
  return {
    ...instance,
    datacenter: name,
    address: validAddress(tagged?.address) ?? wanAddress ?? address,
    port: tagged?.port || port,
    lanPlace: { address, port },
  };
}

function validAddress(text: string | undefined): string | undefined {
  const parsed = parseAddress(text ?? '');
  return 'address' in parsed ? parsed.address : undefined;
}
