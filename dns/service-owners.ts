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

import { partOf, type Selection } from '../registry/catalog/selection.ts';
import { transportOf } from '../registry/catalog/service-entry.ts';
import type { AnswerRecords } from './answer.ts';
import { browseOwner } from './browse-owners.ts';
import type { Name } from './name.ts';
import { emptyOwner, type Owner, owner, type ServiceView, type Sources } from './owner.ts';
import { RecordType } from './protocol.ts';
import { bindingRecords } from './service-bindings.ts';
import {
  addressRecords,
  browseRecords,
  dependenciesOf,
  type Subject,
  srvRecords,
  textRecords,
} from './service-records.ts';

const transports = new Set(['_tcp', '_udp', '_sctp', '_dccp']);
const subtypeLabel = '_sub';

/** `labels` are the labels above `service`. */
export function serviceOwner(sources: Sources, name: Name, labels: readonly string[]): Owner | undefined {
  const last = labels.at(-1);
  if (last === undefined) return emptyOwner(sources.catalog);
  if (last.startsWith('_')) return underscoreOwner(sources, name, labels);
  const entry = serviceOf(sources, last);
  if (entry !== undefined) {
    if (labels.length === 1) return instancesOwner(sources, name, entry.whole());
    const tag = labels.slice(0, -1).join('.');
    const found = instancesOwner(sources, name, entry.byTag(tag));
    if (found !== undefined) return found;
    if (entry.hasTagBelow(tag)) return emptyOwner(entry);
    const spoken = transports.has(labels.at(-2)!) ? spokenOwner(sources, name, entry, labels.slice(0, -1)) : undefined;
    if (spoken !== undefined) return spoken;
  }
  return labels.length > 2 ? taggedSrvOwner(sources, name, labels) : undefined;
}

/** `labels` are the labels above `instance`. */
export function instanceOwner(sources: Sources, name: Name, labels: readonly string[]): Owner | undefined {
  const [id, service] = labels.length === 1 ? [undefined, labels[0]!] : labels;
  if (service === undefined) return emptyOwner(sources.catalog);
  const entry = sources.catalog.service(service);
  if (entry === undefined || labels.length > 2) return undefined;
  return id === undefined ? emptyOwner(entry) : instancesOwner(sources, name, entry.byId(id), true);
}

function serviceOf({ catalog, services = catalog }: Sources, label: string): ServiceView | undefined {
  return services.service(label);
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
  if (second === '_udp' && (service === undefined || service === '_dns-sd')) {
    return browseOwner(sources, name, labels.slice(0, -1));
  }
  // Any service may have it as its transport or as a tag.
  if (service === undefined) return emptyOwner(undefined);
  if (!transports.has(second)) return labels.length === 2 ? taggedSrvOwner(sources, name, labels) : undefined;
  const transport = second.slice(1);
  const entry = service.startsWith('_') ? serviceOf(sources, service.slice(1)) : undefined;
  const selection = entry?.byTransport(transport);
  if (entry === undefined || selection === undefined || selection.size === 0) return undefined;
  if (instance === undefined) {
    return owner(dependenciesOf(sources, selection), (type) => {
      const subject = { sources, name, selection };
      return type === RecordType.PTR ? browseRecords(subject) : placeRecords(subject, type);
    });
  }
  if (instance === subtypeLabel) return subtypeOwner(sources, name, entry, { transport, labels: labels.slice(0, -3) });
  return labels.length === 3 ? sdInstanceOwner(sources, name, entry, { transport, id: instance }) : undefined;
}

/**
 * `_http._tcp.web`: clients ask for such a name if they have a host name and know what they want to
 * speak with it (nginx, SIP, XMPP).
 */
function spokenOwner(sources: Sources, name: Name, entry: ServiceView, labels: readonly string[]): Owner | undefined {
  const [transport = '', protocol] = labels.toReversed();
  if (protocol === undefined) return entry.byTransport(transport.slice(1)).size === 0 ? undefined : emptyOwner(entry);
  const selection = entry.bySpoken(protocol.slice(1), transport.slice(1));
  if (labels.length > 2 || !protocol.startsWith('_') || selection.size === 0) return undefined;
  return owner(dependenciesOf(sources, selection), (type) => placeRecords({ sources, name, selection }, type));
}

/** `_web._v2`, `_web._v1.2` */
function taggedSrvOwner(sources: Sources, name: Name, labels: readonly string[]): Owner | undefined {
  const [service = '', ...tag] = labels;
  if (!service.startsWith('_') || !tag[0]?.startsWith('_')) return undefined;
  const selection = serviceOf(sources, service.slice(1))?.byTag(tag.join('.').slice(1));
  if (selection === undefined || selection.size === 0) return undefined;
  return owner(dependenciesOf(sources, selection), (type) => placeRecords({ sources, name, selection }, type));
}

/** The ports and addresses of instances. Consul also has the addresses at names for SRV records. */
function placeRecords(subject: Subject, type: number): AnswerRecords | 'unknown' {
  if (type === RecordType.SRV) return srvRecords(subject);
  return type === RecordType.A || type === RecordType.AAAA ? addressRecords(subject, type) : [];
}

interface Subtype {
  readonly transport: string;
  readonly labels: readonly string[];
}

function subtypeOwner(sources: Sources, name: Name, entry: ServiceView, subtype: Subtype): Owner | undefined {
  if (subtype.labels.length === 0) return hasTags(entry.byTransport(subtype.transport)) ? emptyOwner(entry) : undefined;
  const tag = subtype.labels.join('.');
  const selection = tag.startsWith('_')
    ? withTransport(entry, entry.byTag(tag.slice(1)), subtype.transport)
    : undefined;
  if (selection === undefined || selection.size === 0) return undefined;
  return owner(dependenciesOf(sources, selection), (type) =>
    type === RecordType.PTR ? browseRecords({ sources, name, selection }) : [],
  );
}

function sdInstanceOwner(
  sources: Sources,
  name: Name,
  entry: ServiceView,
  { transport, id }: { transport: string; id: string },
): Owner | undefined {
  const selection = withTransport(entry, entry.byId(id), transport);
  if (selection.size === 0) return undefined;
  return owner(dependenciesOf(sources, selection), (type) => {
    const subject = { sources, name, selection };
    if (type === RecordType.SRV) return srvRecords(subject);
    return type === RecordType.TXT ? textRecords(subject) : [];
  });
}

function withTransport(entry: ServiceView, selection: Selection, transport: string): Selection {
  return partOf(
    entry,
    [...selection.members()].filter(({ instance }) => transportOf(instance) === transport),
  );
}

function hasTags(selection: Selection): boolean {
  for (const { instance } of selection.members()) if (instance.tags.length > 0) return true;
  return false;
}
