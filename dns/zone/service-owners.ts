// The names below `service` and `instance`. The last label is the service, and all labels before it
// form a tag, including its dots: `v1.2.web.service` is the tag `v1.2` of `web`. Names in the form
// of RFC 2782 take precedence:
//
//   web.service                 A AAAA SRV SVCB HTTPS
//   v1.2.web.service            the same for one tag
//   _web._tcp.service           A AAAA SRV PTR (DNS-SD)
//   _web._v1.2.service          A AAAA SRV for one tag
//   _http._tcp.web.service      A AAAA SRV for the protocol or tag `http`
//   web-1._web._tcp.service     SRV TXT
//   _v2._sub._web._tcp.service  PTR (RFC 6763 section 7.1)
//   web-1.web.instance          A AAAA SRV SVCB HTTPS TXT

import { type InstanceEntry, partOf, type Selection } from '../../registry/catalog/selection.ts';
import { transportsOf } from '../../registry/catalog/service-entry.ts';
import { isInMaintenance } from '../../registry/records/instances/verdict.ts';
import { dnsLabel } from '../../registry/records/names/dns-label.ts';
import {
  asAnswered,
  byId,
  byTagName,
  everySplit,
  type Selector,
  wholeService,
} from '../../registry/resolve/selector.ts';
import type { Name } from '../wire/name.ts';
import { RecordType } from '../wire/protocol.ts';
import type { AnswerRecord } from '../wire/record.ts';
import type { AnswerRecords } from './answer.ts';
import { bare, emptyOwner, type Owner, owner, type Sources } from './owner.ts';
import { bindingRecords } from './service-bindings.ts';
import {
  addressRecords,
  browseRecords,
  dependenciesOf,
  pointerRecord,
  type Subject,
  srvRecords,
  textRecords,
  transportName,
} from './service-records.ts';

const transports = new Set(['_tcp', '_udp', '_sctp', '_dccp']);
const subtypeLabel = '_sub';

/** `labels` are the labels above `service`. */
export function serviceOwner(sources: Sources, name: Name, labels: readonly string[]): Owner | undefined {
  const last = labels.at(-1);
  if (last === undefined) return emptyOwner(sources.catalog);
  if (last.startsWith('_')) return underscoreOwner(sources, name, labels);
  if (labels.length === 1) return instancesOwner(sources, name, select(sources, last, wholeService));
  const tag = labels.slice(0, -1).join('.');
  const tagged = instancesOwner(sources, name, select(sources, last, byTagName(tag)));
  // Tags that end with this one make the name exist.
  const found = tagged ?? ownerAbove(select(sources, last, byTagName(`.${tag}`)));
  if (found !== undefined) return found;
  const spoken = transports.has(labels.at(-2)!) ? spokenOwner(sources, name, labels) : undefined;
  return spoken ?? (labels.length > 2 ? taggedSrvOwner(sources, name, labels) : undefined);
}

/** `labels` are the labels above `instance`. */
export function instanceOwner(sources: Sources, name: Name, labels: readonly string[]): Owner | undefined {
  const [id, service] = labels.length === 1 ? [undefined, labels[0]!] : labels;
  if (service === undefined) return emptyOwner(sources.catalog);
  if (labels.length > 2) return undefined;
  if (id === undefined) return ownerAbove(sources.registry.selectHere(service, wholeService, sources.port));
  const selection = select(sources, service, byId(id));
  const leaving = selection.serving.length === 0 ? leavingAmong(selection) : undefined;
  if (!leaving?.size) return instancesOwner(sources, name, selection, true);
  return owner(dependenciesOf(sources, leaving), (type) =>
    type === RecordType.A || type === RecordType.AAAA
      ? addressRecords({ sources, name, selection: leaving }, type)
      : [],
  );
}

/**
 * Those that an operator has taken out, as if they served. They still work, and a client that has cached an SRV
 * record of one must be able to resolve its target.
 */
function leavingAmong(selection: Selection): Selection {
  const leaving = Iterator.from(selection.members())
    .filter(({ instance }) => instance.status === 'draining' || isInMaintenance(instance))
    .map((member): InstanceEntry => ({ ...member, instance: { ...member.instance, isAdmitted: true } }));
  return partOf(selection, leaving);
}

function select({ port, registry }: Sources, service: string, selector: Selector): Selection {
  return registry.select(service, selector, port);
}

function byTransport(transport: string): Selector {
  return { key: `_${transport}`, follows: everySplit, select: (entry) => entry.byTransport(transport) };
}

/** Clients such as nginx use this as the plain name, so only a tag of the split itself is exempt. */
function bySpoken(protocol: string, transport: string): Selector {
  return {
    key: `_${protocol}._${transport}`,
    follows: (split) => split.every(({ tag }) => dnsLabel(tag) !== protocol),
    select: (entry) => entry.bySpoken(protocol, transport),
  };
}

/** A name that exists if these instances do, because they have names below it. */
function ownerAbove(selection: Selection): Owner | undefined {
  return selection.size === 0 ? undefined : emptyOwner(selection);
}

/** Instances by their plain name. If there are none, the name does not exist. */
function instancesOwner(sources: Sources, name: Name, selection: Selection, hasText = false): Owner | undefined {
  if (selection.size === 0) return undefined;
  return owner(dependenciesOf(sources, selection), (type) => {
    const subject = { sources, name, selection };
    if (type === RecordType.SVCB || type === RecordType.HTTPS) return bindingRecords(subject, type);
    return type === RecordType.TXT && hasText ? textRecords(subject) : placeRecords(subject, type);
  });
}

/**
 * `_tcp`, `_web._tcp`, `web-1._web._tcp`, `_v2._sub._web._tcp`, `_web._v2`, and the names of DNS-SD
 * itself.
 */
function underscoreOwner(sources: Sources, name: Name, labels: readonly string[]): Owner | undefined {
  const [instance, service, second] = [labels.at(-3), labels.at(-2), labels.at(-1)!];
  // The pointers of DNS-SD lead to names that have the default port.
  const canBrowse = sources.port === undefined;
  if (canBrowse && second === '_udp' && (service === undefined || service === '_dns-sd')) {
    return browseOwner(sources, name, labels.slice(0, -1));
  }
  // Any service may have it as its transport or as a tag.
  if (service === undefined) return emptyOwner(undefined);
  if (!transports.has(second)) return labels.length === 2 ? taggedSrvOwner(sources, name, labels) : undefined;
  const transport = second.slice(1);
  if (!service.startsWith('_')) return undefined;
  const label = service.slice(1);
  const selection = select(sources, label, byTransport(transport));
  if (selection.size === 0) return undefined;
  if (instance === undefined) {
    return owner(dependenciesOf(sources, selection), (type) => {
      const subject = { sources, name, selection };
      return canBrowse && type === RecordType.PTR ? browseRecords(subject, transport) : placeRecords(subject, type);
    });
  }
  if (!canBrowse) return undefined;
  if (instance !== subtypeLabel) {
    return labels.length === 3 ? sdInstanceOwner(sources, name, { label, transport, id: instance }) : undefined;
  }
  if (labels.length === 3) return hasTags(selection) ? emptyOwner(selection) : undefined;
  return subtypeOwner(sources, name, { label, transport, tag: labels.slice(0, -3).join('.') });
}

/**
 * `_http._tcp.web`: clients ask for such a name if they have a host name and know what they want to
 * speak with it (nginx, SIP, XMPP).
 */
function spokenOwner(sources: Sources, name: Name, labels: readonly string[]): Owner | undefined {
  const [service = '', transport = '', protocol] = labels.toReversed();
  if (protocol === undefined) return ownerAbove(select(sources, service, byTransport(transport.slice(1))));
  if (labels.length > 3 || !protocol.startsWith('_')) return undefined;
  const selection = select(sources, service, bySpoken(protocol.slice(1), transport.slice(1)));
  if (selection.size === 0) return undefined;
  return owner(dependenciesOf(sources, selection), (type) => placeRecords({ sources, name, selection }, type));
}

/** `_web._v2`, `_web._v1.2` */
function taggedSrvOwner(sources: Sources, name: Name, labels: readonly string[]): Owner | undefined {
  const [service = '', ...tag] = labels;
  if (!service.startsWith('_') || !tag[0]?.startsWith('_')) return undefined;
  const selection = select(sources, service.slice(1), byTagName(tag.join('.').slice(1)));
  if (selection.size === 0) return undefined;
  return owner(dependenciesOf(sources, selection), (type) => placeRecords({ sources, name, selection }, type));
}

/** The ports and addresses of instances. Consul also has the addresses at names for SRV records. */
export function placeRecords(subject: Subject, type: number): AnswerRecords | 'unknown' {
  if (type === RecordType.SRV) return srvRecords(subject);
  return type === RecordType.A || type === RecordType.AAAA ? addressRecords(subject, type) : [];
}

/** A service with one transport: `_web._tcp`. */
interface ServiceType {
  readonly label: string;
  readonly transport: string;
}

function subtypeOwner(sources: Sources, name: Name, of: ServiceType & { readonly tag: string }): Owner | undefined {
  const { label, tag, transport } = of;
  if (!tag.startsWith('_')) return undefined;
  const selection = withTransport(select(sources, label, byTagName(tag.slice(1))), transport);
  if (selection.size === 0) return undefined;
  return owner(dependenciesOf(sources, selection), (type) =>
    type === RecordType.PTR ? browseRecords({ sources, name, selection }, transport) : [],
  );
}

function sdInstanceOwner(sources: Sources, name: Name, of: ServiceType & { readonly id: string }): Owner | undefined {
  const selection = withTransport(select(sources, of.label, byId(of.id)), of.transport);
  if (selection.size === 0) return undefined;
  return owner(dependenciesOf(sources, selection), (type) => {
    const subject = { sources, name, selection };
    if (type === RecordType.SRV) return srvRecords(subject);
    return type === RecordType.TXT ? textRecords(subject) : [];
  });
}

function withTransport(selection: Selection, transport: string): Selection {
  return partOf(
    selection,
    [...selection.members()].filter(({ instance }) => transportsOf(instance).includes(transport)),
  );
}

function hasTags(selection: Selection): boolean {
  for (const { instance } of selection.members()) if (instance.tags.length > 0) return true;
  return false;
}

const browseLabels = new Set(['b', 'db', 'lb']);

/**
 * The entry points for browsing services (RFC 6763 sections 9 and 11): `_services._dns-sd._udp` lists every
 * `_web._tcp.service`; `b`, `db` and `lb` lead to `service`. These names exist at the domain and below `service`.
 * `labels` are the labels above `_udp`.
 */
function browseOwner(sources: Sources, name: Name, labels: readonly string[]): Owner | undefined {
  const { zone, catalog } = sources;
  if (labels.length === 0 || (labels.length === 1 && labels[0] === '_dns-sd')) return emptyOwner(catalog);
  if (labels.length > 2 || labels[1] !== '_dns-sd') return undefined;
  if (browseLabels.has(labels[0]!)) {
    return owner(catalog, (type) => bare([pointerRecord(name, zone.ttlSeconds, zone.services)], type));
  }
  if (labels[0] !== '_services') return undefined;
  return owner(catalog, (type) => (type === RecordType.PTR ? serviceTypeRecords(sources, name) : []));
}

function serviceTypeRecords({ zone, registry, remote }: Sources, name: Name): AnswerRecord[] {
  const records: AnswerRecord[] = [];
  const catalog = registry.list('everything');
  for (const entry of catalog?.services() ?? []) {
    const { serving } = asAnswered(entry, catalog!);
    const transports = new Set(
      serving.filter(({ instance }) => registry.sees(instance)).flatMap(({ instance }) => transportsOf(instance)),
    );
    for (const transport of transports) {
      const target = transportName(zone, entry.label, transport, remote);
      records.push({ record: pointerRecord(name, zone.ttlSeconds, target), glue: [] });
    }
  }
  return records;
}
