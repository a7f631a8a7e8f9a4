// The host names that the HTTP port serves, in the forms that DNS knows below `service.<domain>`
// and `instance.<domain>`. Pure.
//
//   web.service.rollcall.internal         every instance of web
//   v1.2.web.service.rollcall.internal    those with the tag v1.2
//   web-1.web.instance.rollcall.internal  the instance web-1 of web
//   web.service.dc2.rollcall.internal     web in the datacenter dc2; also `dc2.dc`
//   geo-db.query.rollcall.internal        what the prepared query geo-db finds
//
//   web.virtual.rollcall.internal         the same as web.service; also after `instance` and `query`
//
// Each but a query may name a port before its datacenter: `web.service.grpc.port.dc2.rollcall.internal`.

import type { Destination } from '../balance/balancer.ts';

/** Clients repeat a few names. The cache starts again when it is full. */
const cachedMax = 1_000;

const kinds: ReadonlySet<string> = new Set(['service', 'instance', 'query', 'virtual']);

export class ServiceNames {
  readonly #suffixes: readonly string[];
  readonly #cache = new Map<string, Destination | undefined>();

  constructor(domains: readonly string[]) {
    this.#suffixes = domains.map((domain) => `.${domain.toLowerCase().replace(/\.$/, '')}`);
  }

  /** `host` has no port. Undefined: not the name of a service. */
  destination(host: string): Destination | undefined {
    const known = this.#cache.get(host);
    if (known !== undefined || this.#cache.has(host)) return known;
    if (this.#cache.size >= cachedMax) this.#cache.clear();
    const destination = this.#parse(host.toLowerCase().replace(/\.$/, ''));
    this.#cache.set(host, destination);
    return destination;
  }

  #parse(name: string): Destination | undefined {
    const suffix = this.#suffixes.find((end) => name.endsWith(end));
    if (suffix === undefined) return undefined;
    const labels = name.slice(0, -suffix.length).split('.');
    if (labels.includes('')) return undefined;
    const at = portLabelAt(labels);
    if (at === undefined) return destinationOf(labels);
    const destination = destinationOf(labels.toSpliced(at - 1, 2));
    return destination === undefined || destination.isQuery ? undefined : { ...destination, portName: labels[at - 1]! };
  }
}

/** The position of `port` in `web.service.grpc.port`, which only a datacenter may follow. */
function portLabelAt(labels: readonly string[]): number | undefined {
  const positions = (labels.at(-1) === 'dc' ? [1, 2, 3] : [1, 2]).map((fromEnd) => labels.length - fromEnd);
  // In `a.service.b.port.service`, it is the name of the service. A datacenter may be called `virtual`.
  const isKind = (label = ''): boolean => kinds.has(label) && label !== 'virtual';
  return positions.find((at) => labels[at] === 'port' && kinds.has(labels[at - 2] ?? '') && !isKind(labels[at + 1]));
}

function destinationOf(labels: string[]): Destination | undefined {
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
    return destinationAt([...twin, ...(hasKind ? [] : ['service']), ...place], hasKind ? at - 1 : at);
  }
  return destinationAt(labels, at);
}

/** `at`: the position of the kind. */
function destinationAt(labels: readonly string[], at: number): Destination | undefined {
  const [kind, datacenter] = labels.slice(at);
  const service = { service: labels[at - 1]!, ...(datacenter && { datacenter }) };
  if (kind === 'query') return { ...service, service: labels.slice(0, at).join('.'), isQuery: true };
  if (kind === 'instance') return at === 2 ? { ...service, id: labels[0]! } : undefined;
  return at === 1 ? service : { ...service, tag: labels.slice(0, at - 1).join('.') };
}
