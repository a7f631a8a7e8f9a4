// Callers, traffic and the nodes of the map in words.

import type {
  CallerRow,
  HostsNode,
  InstanceLoad,
  Listed,
  MapNode,
  ServiceTraffic,
  UsageLimits,
} from '../../usage/usage-messages.ts';
import { short } from './shown-text.ts';
import { clockText } from './time-text.ts';

const nameCharsMax = 64;
/** The services that the name of a group of hosts has. */
export const groupServicesMax = 3;
const ways: Readonly<Record<CallerRow['how'], string>> = {
  dns: 'DNS',
  api: 'API',
  proxy: 'proxy',
  xds: 'xDS',
  traefik: 'Traefik',
  watch: 'watch',
  sdk: 'SDK',
};

/** `1 host`, `1,200 hosts` */
export function counted(count: number, noun: string): string {
  return `${count.toLocaleString('en')} ${noun}${count === 1 ? '' : 's'}`;
}

/** `api, worker and 3 more` */
export function namesText({ first, total }: Listed<string>, namesMax: number = first.length): string {
  const shown = first.slice(0, namesMax).map((name) => short(name, nameCharsMax));
  return `${shown.join(', ')}${total > shown.length ? ` and ${(total - shown.length).toLocaleString('en')} more` : ''}`;
}

export function servicesText({ services }: Pick<HostsNode, 'services'>, namesMax?: number): string {
  return services.total === 0 ? 'no service' : namesText(services, namesMax);
}

/** `3 hosts`, or the name of a single one. */
export function hostsText({ hosts }: HostsNode): string {
  return hosts.total === 1 ? namesText(hosts) : counted(hosts.total, 'host');
}

/** `db`, `db in dc2`, `3 hosts: api, worker` */
export function nodeText(node: MapNode): string {
  if (node.kind === 'hosts') return `${hostsText(node)}: ${servicesText(node, groupServicesMax)}`;
  return short(node.datacenter === undefined ? node.name : `${node.name} in ${node.datacenter}`, 2 * nameCharsMax);
}

/** `DNS · as basket · tag v2 · dc1` */
export function demandText({ alias, datacenter, how, tags }: CallerRow): string {
  const named = { ...tags, first: tags.first.map((tag) => (tag === '' ? 'any' : tag)) };
  const isPlain = tags.first.every((tag) => tag === '');
  const tagsText = isPlain ? '' : `${tags.total === 1 ? 'tag' : 'tags'} ${namesText(named)}`;
  return [ways[how], alias ? `as ${short(alias, nameCharsMax)}` : '', tagsText, short(datacenter, nameCharsMax)]
    .filter((text) => text !== '')
    .join(' · ');
}

/** Sentences about what the reports of hosts cannot say. */
export function limitsText(
  { knownSince, notReporting, scanners }: UsageLimits,
  nowMs: number,
  isPartial = false,
): string[] {
  const readers = { ...scanners, first: scanners.first.map(({ host, program }) => `${program} on ${host}`) };
  return [
    knownSince === undefined
      ? `No host ${isPartial ? 'that you may see ' : ''}has reported what it uses.`
      : `Hosts have reported their calls since ${clockText(knownSince, nowMs)}.`,
    notReporting.total === 0 ? '' : `The reports of these hosts are missing or incomplete: ${namesText(notReporting)}.`,
    scanners.total === 0 ? '' : `Readers of all services, which do not count as callers: ${namesText(readers)}.`,
  ].filter((text) => text !== '');
}

/** What the figures cover, or why there are none. */
export function trafficNote({ instances, proxyingHosts, reportingHosts, spanMs }: ServiceTraffic): string {
  if (proxyingHosts === 0) return 'No host sends requests to it through its proxy, so no traffic is known.';
  if (reportingHosts === 0) return `Waiting for a request through the proxy of ${counted(proxyingHosts, 'host')}…`;
  const hosts = `${reportingHosts < proxyingHosts ? `${reportingHosts} of ` : ''}${counted(Math.max(reportingHosts, proxyingHosts), 'host')}`;
  const span = `the last ${Math.round(spanMs / 1000)} s, as seen by the proxy on ${hosts}`;
  if (instances.total === 0) return `No requests in ${span}.`;
  const more = instances.total - instances.first.length;
  return `In ${span}.${more === 0 ? '' : ` Not shown: ${counted(more, 'instance')} with no more errors than these.`}`;
}

/** `0`, `<1 %`, `52 %`: a single failure is never rounded to none. */
export function failedText({ failed, requests }: Pick<InstanceLoad, 'failed' | 'requests'>): string {
  if (failed === 0) return '0';
  const percent = (100 * failed) / requests;
  return percent < 1 ? '<1 %' : `${Math.round(percent)} %`;
}

/** `0.4 ms`, `120 ms`, `1.5 s`. The reports are exact to about a tenth. */
export function latencyText(ms: number | undefined): string {
  if (ms === undefined) return '–';
  const rounded = Number(ms.toPrecision(2));
  return rounded < 1000 ? `${rounded} ms` : `${rounded / 1000} s`;
}
