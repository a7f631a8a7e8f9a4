// The instances and nodes of another datacenter as its clients here see them: with its name, and at
// their WAN addresses. Unlike Consul, this never joins the LAN address with the WAN port. Pure.

import type { Instance } from '../instances/instance.ts';
import { parseAddress } from '../instances/instance-value.ts';
import { namedPorts } from '../instances/named-ports.ts';
import type { Reading } from '../layouts/key-layout.ts';
import type { DatacenterRecord } from './datacenter-record.ts';

export function remoteReading(reading: Reading, datacenter: DatacenterRecord): Reading {
  if (reading.kind === 'instance') return { ...reading, instance: remoteInstance(reading.instance, datacenter) };
  if (reading.kind !== 'node' || datacenter.lanAddresses) return reading;
  const { node } = reading;
  const wan = validAddress(wanOf(node.external?.taggedAddresses) ?? node.wanAddress);
  return wan === undefined ? reading : { ...reading, node: { ...node, address: wan, lanAddress: node.address } };
}

/** Its own tagged address `wan` comes first. That of its host counts if it has no address itself. */
function remoteInstance(instance: Instance, { name, lanAddresses }: DatacenterRecord): Instance {
  const { address, port, taggedAddresses, wanAddress } = instance;
  const tagged = wanOf(taggedAddresses);
  if (lanAddresses || (tagged === undefined && wanAddress === undefined)) return { ...instance, datacenter: name };
  const wanPort = tagged?.port || port;
  // A tagged address has one port, so named ports with other numbers keep theirs.
  const ports = instance.ports?.map((each) => (each.port === port ? { ...each, port: wanPort } : each));
  return {
    ...instance,
    datacenter: name,
    address: validAddress(tagged?.address) ?? wanAddress ?? address,
    port: wanPort,
    ...namedPorts({ ports }),
    lanPlace: { address, port, ...namedPorts(instance) },
  };
}

/** Of tagged addresses, the one for other datacenters. */
export function wanOf<T>(tagged: Readonly<Record<string, T>> | undefined): T | undefined {
  return tagged?.wan ?? tagged?.wan_ipv4 ?? tagged?.wan_ipv6;
}

function validAddress(text: string | undefined): string | undefined {
  const parsed = parseAddress(text ?? '');
  return 'address' in parsed ? parsed.address : undefined;
}
