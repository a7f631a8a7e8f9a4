// The names below `virtual`. Each is the twin of another name, exists if that does, and has one A
// record whatever the health of its instances, unless they use only UDP or have no port. A datacenter may follow,
// and except for queries a port.
//
//   web.virtual, v2.web.virtual   for web.service, v2.web.service
//   web-1.web.instance.virtual    for web-1.web.instance
//   geo-db.query.virtual          for geo-db.query
//   _proxy.virtual                the address at which `doctor` tests the way to the proxy

import { testLabel } from '../../network/virtual/machine-setup.ts';
import { dnsLabel } from '../../registry/records/names/dns-label.ts';
import { isTemplate } from '../../registry/records/routing/prepared-query.ts';
import { byId, byTag } from '../../registry/resolve/selector.ts';
import type { Name } from '../wire/name.ts';
import { RecordType } from '../wire/protocol.ts';
import { bare, emptyOwner, type Owner, owner, type Sources } from './owner.ts';
import { queryOwner } from './query-owners.ts';
import { instanceOwner, serviceOwner } from './service-owners.ts';
import { addressRecord } from './service-records.ts';
import type { Meaning } from './virtual-lookup.ts';

/** `labels` are the labels above `virtual`. The answers depend on the client, so none is cached. */
export function virtualOwner(sources: Sources, name: Name, labels: readonly string[]): Owner | undefined {
  const { registry, virtual, zone } = sources;
  if (!virtual?.admits(registry.mayWait)) return undefined;
  const ownerOf = (find: () => string | undefined): Owner =>
    owner(undefined, (type) => {
      if (type !== RecordType.A) return [];
      const address = find();
      return address === undefined ? 'unknown' : bare([addressRecord(name, address, zone.ttlSeconds)], type);
    });
  if (labels.length === 0) return emptyOwner(undefined);
  if (labels.length === 1 && labels[0] === testLabel) return ownerOf(() => virtual.testAddress);
  const meaning = kindMeaning(sources, labels) ?? serviceMeaning(sources, labels);
  if (meaning !== undefined && !carriesTcp(meaning)) return emptyOwner(undefined);
  if (meaning !== undefined && !hasPort(meaning)) return plainOwner(twinOf(sources, name, labels));
  if (meaning !== undefined) return ownerOf(() => virtual.addressOf(meaning, registry.mayWait));
  // Names above others, and those in the form of RFC 2782, exist without an address.
  const twin = twinOf(sources, name, labels);
  // No client keeps the instances of a virtual name.
  registry.hasDeparted = false;
  return twin && emptyOwner(undefined);
}

/** A service may be called `query` or `instance` too. Its tags count if these find nothing. */
function kindMeaning({ port, registry }: Sources, labels: readonly string[]): Meaning | undefined {
  const [kind, below] = [labels.at(-1), labels.slice(0, -1)];
  const { datacenter } = registry;
  if (kind === 'instance' && below.length === 2) {
    const [id, service] = below as [string, string];
    const selection = registry.select(service, byId(dnsLabel(id)), port);
    return selection.size > 0 ? { name: { service, id, portName: port, datacenter }, selection } : undefined;
  }
  const found = kind === 'query' && below.length > 0 && port === undefined && registry.execute(below.join('.'));
  if (!found || found.selection.size === 0) return undefined;
  const isOfTemplate = isTemplate(found.execution.query);
  return { name: { service: below.join('.'), isQuery: true, datacenter }, selection: found.selection, isOfTemplate };
}

function serviceMeaning({ port, registry }: Sources, labels: readonly string[]): Meaning | undefined {
  const [service, tag] = [labels.at(-1)!, labels.slice(0, -1).join('.') || undefined];
  const selection = service.startsWith('_') ? undefined : registry.select(service, byTag(tag), port);
  if (selection === undefined || selection.size === 0) return undefined;
  return { name: { service, tag, portName: port, datacenter: registry.datacenter }, selection };
}

/** A name without a port also leads to each named port, by its number. */
function carriesTcp({ name, selection }: Meaning): boolean {
  for (const { instance } of selection.members()) {
    const others = name.portName === undefined ? (instance.ports ?? []) : [];
    if ([instance, ...others].some(({ protocol = instance.protocol }) => protocol.toLowerCase() !== 'udp')) return true;
  }
  return false;
}

function hasPort({ selection }: Meaning): boolean {
  for (const { instance } of selection.members()) if (instance.port !== 0) return true;
  return false;
}

/** The proxy could not dial instances without a port, so their clients connect directly. */
function plainOwner(twin: Owner | undefined): Owner | undefined {
  return twin && owner(undefined, (type) => (type === RecordType.A ? twin.records(type) : []));
}

function twinOf(sources: Sources, name: Name, labels: readonly string[]): Owner | undefined {
  const [kind, below] = [labels.at(-1), labels.slice(0, -1)];
  const ofKind = kind === 'query' ? queryOwner : kind === 'instance' ? instanceOwner : undefined;
  return ofKind?.(sources, name, below) ?? serviceOwner(sources, name, labels);
}
