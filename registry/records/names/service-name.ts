// Reads the name under which a client asks for a service. Every interface takes its names apart here. Pure.
//
//   short            in DNS, before the domain    instances
//   web              web.service                  all; the split applies
//   v1.2.web         v1.2.web.service             those with the tag v1.2
//   web.admin.port   web.service.admin.port       those with a port named admin, at that port
//                    web-1.web.instance           the one with this id
//                    geo-db.query                 those that the prepared query finds
//                    web.virtual                  as for web.service; also after `instance` and `query`
//                    web.service.dc2              those of the datacenter dc2; also `dc2.dc`
//
// The domain may be left out where the name does not end with `query` or a datacenter. `:9090` may follow any name.

import { defaultDomain, dnsLabel, labelOfService, quoted } from './dns-label.ts';

/** As in DNS. */
export const serviceNameCharsMax = 253;

/** For those who do not know the domains of a host. */
export const usualDomains: readonly string[] = [defaultDomain, 'consul'];

export interface ServiceName {
  /** A service or an alias, in any spelling that leads to its DNS label. */
  readonly service: string;
  /** `service` is the name or the id of a prepared query. */
  readonly isQuery?: boolean | undefined;
  readonly tag?: string | undefined;
  readonly id?: string | undefined;
  readonly portName?: string | undefined;
  /** The number that the client has dialed. `portName` then applies only to the instances that lack it. */
  readonly portNumber?: number | undefined;
  /** In lower case. */
  readonly datacenter?: string | undefined;
}

const kinds: ReadonlySet<string> = new Set(['service', 'instance', 'query', 'virtual']);

/** The result is a text if the name cannot be meant: a sentence that says why. */
export function parseServiceName(text: string, domains: readonly string[]): ServiceName | string {
  if (text === '' || text.length > serviceNameCharsMax) return `a name has 1 to ${serviceNameCharsMax} characters`;
  const [, host = text, digits] = /^([^:]+):([^:]*)$/.exec(text) ?? [];
  const labels = host.replace(/\.$/, '').split('.');
  const below = labelsBefore(host, domains);
  const name = below ? nameInDomain(below) : shortName(labels);
  const refusal = (cause: string): string => `${quoted(text)} is not the name of a service: ${cause}`;
  if (text.includes('://')) return refusal('it is a URL');
  if (labels.includes('')) return refusal('one of its parts is empty');
  if (digits !== undefined && !(/^[1-9]\d*$/.test(digits) && Number(digits) <= 65_535))
    return refusal('a port is a number from 1 to 65535');
  if (labels[0]!.startsWith('_') && labels[1]?.startsWith('_')) return refusal('only DNS knows the form _NAME._tcp');
  if (name !== undefined) return digits === undefined ? name : { ...name, portNumber: Number(digits) };
  return refusal(`write [TAG.]NAME, or [TAG.]NAME.service.${domains.join(' or .')}`);
}

/** A text that `parseServiceName` reads as this name without a domain. It lacks the datacenter. */
export function formatServiceName({ id, portName, portNumber, service, tag }: ServiceName): string {
  const kind = id ? 'instance' : [...kinds, ...usualDomains].includes(service.toLowerCase()) && 'service';
  const labels = [id ?? (tag && dnsLabel(tag)), service, kind, portName && `${dnsLabel(portName)}.port`];
  return labels.filter(Boolean).join('.') + (portNumber ? `:${portNumber}` : '');
}

/** For a text that was read as `name`, although a service has this very text as its name. */
export function misreadText(text: string, name: ServiceName): string {
  return `${text} means a tag of ${name.service}; write the service ${text} as ${labelOfService(text)}`;
}

/** In lower case. Undefined unless the host name is below one of the domains. */
export function labelsBefore(host: string, domains: readonly string[]): string[] | undefined {
  const [name = '', ...ends] = [host, ...domains].map((each) => `.${each.toLowerCase().replace(/\.$/, '')}`);
  const end = ends.filter((each) => name.endsWith(each) && name !== each).sort((a, b) => b.length - a.length)[0];
  return end === undefined ? undefined : name.slice(1, -end.length).split('.');
}

/** `labels` are those before the domain, in lower case. */
export function nameInDomain(labels: readonly string[]): ServiceName | undefined {
  const at = portLabelAt(labels);
  if (at === undefined) return withoutPort([...labels]);
  const name = withoutPort(labels.toSpliced(at - 1, 2));
  return name === undefined || name.isQuery ? undefined : { ...name, portName: labels[at - 1]! };
}

/** Undefined for a name below a foreign domain, which would be read as a tag of `com` or `consul`. */
function shortName(all: readonly string[]): ServiceName | undefined {
  const portName = all.length > 2 && all.at(-1)!.toLowerCase() === 'port' ? all.at(-2) : undefined;
  const labels = portName === undefined ? all : all.slice(0, -2);
  const [service = '', ...above] = labels.toReversed();
  const lacksOnlyDomain = above.length > 0 && /^(service|instance|virtual)$/i.test(service);
  const inDomain = lacksOnlyDomain ? nameInDomain(all.map((label) => label.toLowerCase())) : undefined;
  if (inDomain !== undefined || labels.slice(1, -1).some((label) => kinds.has(label.toLowerCase()))) return inDomain;
  return { service, ...(above.length > 0 && { tag: labels.slice(0, -1).join('.') }), ...(portName && { portName }) };
}

/** The position of `port` in `web.service.grpc.port`, which only a datacenter may follow. */
function portLabelAt(labels: readonly string[]): number | undefined {
  const positions = (labels.at(-1) === 'dc' ? [1, 2, 3] : [1, 2]).map((fromEnd) => labels.length - fromEnd);
  // In `a.service.b.port.service`, it is the name of the service. A datacenter may be called `virtual`.
  const isKind = (label = ''): boolean => kinds.has(label) && label !== 'virtual';
  return positions.find((at) => labels[at] === 'port' && kinds.has(labels[at - 2] ?? '') && !isKind(labels[at + 1]));
}

function withoutPort(labels: string[]): ServiceName | undefined {
  if (labels.at(-1) === 'dc' && kinds.has(labels.at(-3) ?? '')) labels.pop();
  // A service may itself be called `service`.
  // `web.service.virtual` has always been in a datacenter of that name.
  const isLast = kinds.has(labels.at(-1)!) && !(labels.length > 2 && labels.slice(-2).join('.') === 'service.virtual');
  const at = labels.length - (isLast ? 1 : 2);
  const kind = labels[at];
  if (at < 1 || kind === undefined || !kinds.has(kind)) return undefined;
  if (kind === 'virtual') {
    const [twin, place] = [labels.slice(0, at), labels.slice(at + 1)];
    const hasKind = at > 1 && (twin.at(-1) === 'query' || (twin.at(-1) === 'instance' && at === 3));
    return nameOfKind([...twin, ...(hasKind ? [] : ['service']), ...place], hasKind ? at - 1 : at);
  }
  return nameOfKind(labels, at);
}

/** `at`: the position of the kind. */
function nameOfKind(labels: readonly string[], at: number): ServiceName | undefined {
  const [kind, datacenter] = labels.slice(at);
  const service = { service: labels[at - 1]!, ...(datacenter && { datacenter }) };
  if (kind === 'query') return { ...service, service: labels.slice(0, at).join('.'), isQuery: true };
  if (kind === 'instance') return at === 2 ? { ...service, id: labels[0]! } : undefined;
  return at === 1 ? service : { ...service, tag: labels.slice(0, at - 1).join('.') };
}
