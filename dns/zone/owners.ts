// The names of the zone: which exist, and which records each one owns. A name exists if it owns
// records, would own them if its instances were passing, or has names below it (RFC 8020). All
// other names are NXDOMAIN.
//
//   …service, …instance         see service-owners.ts
//   …grpc.port                  the same for a named port
//   geo-db.query                A AAAA SRV, see query-owners.ts
//   …virtual                    A, see virtual-owners.ts
//   host-a.node                 A AAAA TXT; a name with dots has them here, too
//   0a000005.addr               A AAAA
//   _services._dns-sd._udp      PTR, see service-owners.ts
//   _etcd-server._tcp, n1.peer  the members of the cluster
//   _web._tcp                   the same as _web._tcp.service
//   ns, _ns.service             A AAAA of the name server
//   (every name)                SOA; the domain also has NS, and so have `service`, `instance` and
//                               `node` if they can be delegated

import { secondNodeAddress } from '../../registry/records/nodes/second-address.ts';
import { type Name, nameFromText, nameOf } from '../wire/name.ts';
import { RecordType } from '../wire/protocol.ts';
import type { AnswerRecord, ResourceRecord } from '../wire/record.ts';
import { txtRecord } from '../wire/text-record.ts';
import { octetsOf } from './addresses.ts';
import type { AnswerRecords } from './answer.ts';
import { type BootstrapRow, type BootstrapSide, memberServices } from './bootstrap.ts';
import { isDatacenter, withoutDatacenter } from './consul-names.ts';
import { bare, emptyOwner, type Owner, owner, type Sources, Versions } from './owner.ts';
import { queryOwner } from './query-owners.ts';
import { instanceOwner, serviceOwner } from './service-owners.ts';
import { addressRecord, metaStrings, octetsRecord } from './service-records.ts';
import { virtualOwner } from './virtual-owners.ts';
import { soaRecord, type Zone } from './zone.ts';

/**
 * Zones that operators delegate. Their name server must have a name within them; otherwise its
 * address could not be included. No service or node can be called `_ns`.
 */
const cuts = new Set(['service', 'instance', 'node']);
const nameServerLabel = '_ns';

/** The owner of `name`. `labels` are its labels above the domain, leftmost first. */
export function findOwner(sources: Sources, name: Name, allLabels: readonly string[]): Owner | undefined {
  const { zone, catalog } = sources;
  const datacenter = sources.remote ?? zone.datacenter;
  const labels = withoutDatacenter(allLabels, datacenter);
  // We do not know the members of other clusters.
  if (sources.remote !== undefined && isBootstrapName(labels)) return undefined;
  const found = isDatacenter(labels, datacenter) ? emptyOwner(catalog) : findPlainOwner(sources, name, labels);
  if (found === undefined) return undefined;
  return owner(found.dependsOn, (type) => {
    if (type === RecordType.SOA) return bare([soaRecord(zone, name, catalog.revision, zone.ttlSeconds)], type);
    if (type === RecordType.NS) return nameServerRecords(zone, name, labels);
    return found.records(type);
  });
}

/** Without the SOA and NS records, which do not depend on the kind of name. */
function findPlainOwner(sources: Sources, name: Name, labels: readonly string[]): Owner | undefined {
  const last = labels.at(-1);
  const below = labels.slice(0, -1);
  if (last === undefined) return emptyOwner(sources.catalog);
  if (cuts.has(last) && labels.length === 2 && labels[0] === nameServerLabel) return nameServerOwner(sources, name);
  switch (last) {
    case 'service':
      return serviceOwner(sources, name, below);
    case 'instance':
      return instanceOwner(sources, name, below);
    case 'port':
      return portOwner(sources, name, below);
    case 'query':
      return queryOwner(sources, name, below);
    case 'virtual':
      return virtualOwner(sources, name, below);
    case 'node':
      return nodeOwner(sources, name, below);
    case 'addr':
      return addressOwner(sources, name, below);
    case 'peer':
    case 'client':
      return memberOwner(sources, name, below, last);
    case 'ns':
      return below.length === 0 ? nameServerOwner(sources, name) : undefined;
    default:
      if (isBootstrapName(labels)) return bootstrapOwner(sources, name, below);
      // `_web._tcp` also exists without `service`, as in Consul.
      return last.startsWith('_') ? serviceOwner(sources, name, labels) : undefined;
  }
}

/** Whether the data of this name comes from the member list or flags instead of the registry. */
export function isBootstrapName(labels: readonly string[]): boolean {
  const last = labels.at(-1);
  return last === 'peer' || last === 'client' || (last === '_tcp' && memberServices.has(labels.at(-2) ?? ''));
}

/**
 * Below the domain, there are NS records only if a resolver that sees them can use the name server:
 * unbound prefers such a record to its configured address and port.
 */
function nameServerRecords(zone: Zone, name: Name, labels: readonly string[]): AnswerRecords {
  const isApex = labels.length === 0;
  const isUsable = zone.isOnDnsPort && zone.nameServerAddresses.length > 0;
  if (!isApex && !(isUsable && labels.length === 1 && cuts.has(labels[0]!))) return [];
  const target = isApex ? zone.nameServer : nameOf(nameServerLabel) + name;
  const record = { name, type: RecordType.NS, ttl: zone.ttlSeconds, data: { kind: 'name', target } } as const;
  return [{ record, glue: nameServerAddresses(zone, target) }];
}

function nameServerAddresses(zone: Zone, name: Name): ResourceRecord[] {
  return zone.nameServerAddresses.flatMap((address) => addressRecord(name, address, zone.ttlSeconds) ?? []);
}

function nameServerOwner({ zone, catalog }: Sources, name: Name): Owner {
  return owner(catalog, (type) => bare(nameServerAddresses(zone, name), type));
}

/**
 * As in Consul: one record for each item of metadata. Names that begin with `rfc1035-` are left
 * out, for values that say everything by themselves.
 */
function nodeTexts(name: Name, ttl: number, meta: Readonly<Record<string, string>>): ResourceRecord[] {
  return metaStrings(meta).map((text) => txtRecord(name, ttl, [text.replace(/^rfc1035-[^=]*=/i, '')]));
}

function nodeOwner(sources: Sources, name: Name, labels: readonly string[]): Owner | undefined {
  const { zone, catalog, bootstrap, hosts } = sources;
  if (labels.length === 0) return emptyOwner(catalog);
  const nodeName = labels.join('.');
  const nodes = sources.registry.list({ node: nodeName, isTyped: true });
  const node = sources.registry.seenNode(nodes?.nodeNamed(nodeName));
  if (node === undefined) return nodes?.hasNodeBelow(nodeName) ? emptyOwner(catalog) : undefined;
  const ttl = zone.ttlSeconds;
  return owner(new Versions(catalog, bootstrap, hosts), (type) => {
    if (type === RecordType.TXT) return bare(nodeTexts(name, ttl, node.meta), type);
    if (type !== RecordType.A && type !== RecordType.AAAA) return [];
    const addresses = octetsOf(sources, node.address);
    if (addresses === undefined) return 'unknown';
    return bare(
      [
        ...addresses.map((octets) => octetsRecord(name, octets, ttl)),
        addressRecord(name, secondNodeAddress(node) ?? '', ttl),
      ],
      type,
    );
  });
}

/** `labels` are the labels above `_tcp`. */
function bootstrapOwner(sources: Sources, name: Name, labels: readonly string[]): Owner | undefined {
  const { bootstrap } = sources;
  const rows = labels.length === 1 ? bootstrap.rows(labels[0]!) : undefined;
  if (rows === undefined) return undefined;
  return owner(new Versions(bootstrap, sources.catalog, sources.hosts), (type) =>
    type === RecordType.SRV ? rows.map((row) => bootstrapRecord(sources, name, row)) : [],
  );
}

function bootstrapRecord(sources: Sources, name: Name, { port, target }: BootstrapRow): AnswerRecord {
  const { zone } = sources;
  const ttl = zone.ttlSeconds;
  const isHost = target.kind === 'host';
  const targetName = isHost ? nameFromText(target.host) : nameOf(target.label, target.side) + zone.apex;
  const addresses = octetsOf(sources, isHost ? target.host : target.address) ?? [];
  const data = { kind: 'srv', priority: 0, weight: 0, port, target: targetName } as const;
  return {
    record: { name, type: RecordType.SRV, ttl, data },
    glue: addresses.map((octets) => octetsRecord(targetName, octets, ttl)),
  };
}

/**
 * The names of the cluster's members: `_etcd-server._tcp` and its siblings, `n1.peer`, `n1.client`. bootstrap.ts
 * supplies the data. `labels` are the labels above `peer` or `client`.
 */
function memberOwner(
  { zone, bootstrap }: Sources,
  name: Name,
  labels: readonly string[],
  side: BootstrapSide,
): Owner | undefined {
  if (labels.length === 0) return bootstrap.hasSide(side) ? emptyOwner(bootstrap) : undefined;
  const address = labels.length === 1 ? bootstrap.address(side, labels[0]!) : undefined;
  if (address === undefined) return undefined;
  return owner(bootstrap, (type) => bare([addressRecord(name, address, zone.ttlSeconds)], type));
}

/**
 * The names below `port`, in Consul's form. They are those of service-owners.ts without DNS-SD, for the instances that
 * have a port of that name, and with its number and protocol:
 *
 *   web.service.grpc.port          v2.web.service.grpc.port
 *   _web._tcp.service.grpc.port    _web._tcp.grpc.port
 *   web-1.web.instance.grpc.port   web.virtual.grpc.port
 *
 * `labels` are the labels above `port`.
 */
function portOwner(all: Sources, name: Name, labels: readonly string[]): Owner | undefined {
  const [port, kind] = [labels.at(-1), labels.at(-2)];
  // Any service may have a port of that name.
  if (kind === undefined) return emptyOwner(undefined);
  const sources = { ...all, port };
  if (kind.startsWith('_')) return serviceOwner(sources, name, labels.slice(0, -1));
  if (kind === 'virtual') return virtualOwner(sources, name, labels.slice(0, -2));
  if (kind !== 'service' && kind !== 'instance') return undefined;
  if (labels.length === 2) return emptyOwner(undefined);
  return (kind === 'service' ? serviceOwner : instanceOwner)(sources, name, labels.slice(0, -2));
}

/** `0a000005.addr` is the name of 10.0.0.5, registered or not. `labels` are those above `addr`. */
function addressOwner({ zone, catalog }: Sources, name: Name, labels: readonly string[]): Owner | undefined {
  if (labels.length === 0) return emptyOwner(catalog);
  const [digits = ''] = labels;
  if (labels.length > 1 || !/^([0-9a-f]{8}|[0-9a-f]{32})$/.test(digits)) return undefined;
  const record = octetsRecord(name, Buffer.from(digits, 'hex'), zone.ttlSeconds);
  return owner(undefined, (type) => bare([record], type));
}
