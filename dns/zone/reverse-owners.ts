// Reverse lookups of registered addresses: `5.0.0.10.in-addr.arpa` leads to the node at 10.0.0.5,
// or to an instance there if no node is registered. That name leads back to the address, which
// programs check. All other reverse names are not ours: the recursor may know them.
//
// A host that follows only some services asks the cluster about a private address. Programs look up
// public addresses all the time, so for those it uses what it has.

import { hasAddress, parseNetwork } from '../../common/host/network.ts';
import type { Occupant } from '../../registry/catalog/address-index.ts';
import type { Catalog } from '../../registry/catalog/catalog.ts';
import { dnsNamesOf } from '../../registry/catalog/node-index.ts';
import { isServing } from '../../registry/records/instances/instance.ts';
import { instanceLabel, labelOfService } from '../../registry/records/names/dns-label.ts';
import { byId } from '../../registry/resolve/selector.ts';
import { privateNetworks } from '../recursion/client-networks.ts';
import { labelsAbove, type Name, nameFromText, nameOctetsMax, nameOf } from '../wire/name.ts';
import { RecordType } from '../wire/protocol.ts';
import { bare, type Owner, owner, type Sources } from './owner.ts';
import { pointerRecord } from './service-records.ts';
import { soaRecord } from './zone.ts';

const ownNetworks = privateNetworks.split(',').map((text) => parseNetwork(text)!);
const reverse4 = nameFromText('in-addr.arpa');
const reverse6 = nameFromText('ip6.arpa');

/** The owner of a name below `in-addr.arpa` or `ip6.arpa`, if something is registered there. */
export function reverseOwner(sources: Sources, name: Name): Owner | undefined {
  const address = reversedAddress(name);
  if (address === undefined || isEverywhere(address)) return undefined;
  const { zone, registry } = sources;
  const catalog = registry.list(ownNetworks.some((network) => hasAddress(network, address)) ? { address } : 'routing');
  if (catalog === undefined || occupantsOf(sources, catalog, address).length === 0) return undefined;
  // The result of a lookup never changes, so answers from it must not be cached.
  return owner(catalog === sources.catalog ? catalog : undefined, (type) => {
    if (type === RecordType.SOA) return bare([soaRecord(zone, name, catalog.revision, zone.ttlSeconds)], type);
    const target = type === RecordType.PTR ? nameAt(sources, catalog, address) : undefined;
    return target === undefined ? [] : bare([pointerRecord(name, zone.ttlSeconds, target)], type);
  });
}

/** `5.0.0.10.in-addr.arpa` -> 10.0.0.5; undefined for names of networks and all others. */
export function reversedAddress(name: Name): Buffer | undefined {
  const octets = labelsAbove(name, reverse4);
  if (octets !== undefined) {
    const isWhole =
      octets.length === 4 && octets.every((label) => /^(0|[1-9]\d{0,2})$/.test(label) && Number(label) < 256);
    return isWhole ? Buffer.from(octets.reverse().map(Number)) : undefined;
  }
  const digits = labelsAbove(name, reverse6);
  if (digits?.length !== 32 || !digits.every((label) => /^[0-9a-f]$/.test(label))) return undefined;
  return Buffer.from(digits.reverse().join(''), 'hex');
}

/** These addresses mean another machine for each client. */
function isEverywhere(address: Buffer): boolean {
  return isLoopback(address) || address.every((octet) => octet === 0);
}

export function isLoopback(address: Buffer): boolean {
  if (address.length === 4) return address[0] === 127;
  return address.subarray(0, 15).every((octet) => octet === 0) && address[15] === 1;
}

/** Always the same name while the registry is unchanged, because logs and access rules use it. */
function nameAt(sources: Sources, catalog: Catalog, address: Buffer): Name | undefined {
  const { catalog: followed, registry, zone } = sources;
  const nodes: Name[] = [];
  const instances: Name[] = [];
  for (const occupant of occupantsOf(sources, catalog, address)) {
    if (occupant.kind === 'node') {
      // A name may lead to another node, or be too long for this domain.
      const own = dnsNamesOf(occupant.node)
        .filter((text) => catalog.nodeNamed(text) === occupant.node)
        .map((text) => nameFromText(`${text}.node`) + zone.apex)
        .find((name) => name.length <= nameOctetsMax);
      if (own !== undefined) nodes.push(own);
    } else {
      const { instance } = occupant.member;
      const [label, service] = [instanceLabel(instance), labelOfService(instance.service)];
      const isReturned =
        catalog === followed ? registry.select(service, byId(label)).serving.length > 0 : isServing(instance);
      if (isReturned) instances.push(nameOf(label, service) + zone.instances);
    }
  }
  return least(nodes) ?? least(instances);
}

function occupantsOf({ registry }: Sources, catalog: Catalog, address: Buffer): readonly Occupant[] {
  return [...catalog.at(address)].filter((occupant) =>
    occupant.kind === 'node' ? registry.seenNode(occupant.node) : registry.sees(occupant.member.instance),
  );
}

function least(names: readonly Name[]): Name | undefined {
  return names.reduce<Name | undefined>(
    (first, name) => (first === undefined || name < first ? name : first),
    undefined,
  );
}
