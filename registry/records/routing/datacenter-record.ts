// Another datacenter, as a cluster has it stored: where its cluster is, and which cluster that must
// be. Hosts get in with its link, or with files of their own (sites/remote-access.ts). Pure.

import { parseEndpoints } from '../../../common/client/endpoints/endpoint-address.ts';
import { messageOf } from '../../../common/runtime/error-text.ts';
import { labelProblem, quoted } from '../names/dns-label.ts';
import { isTextList, type Parsed, parseFields } from '../routing-value.ts';

export const datacenterLimits = { count: 64, urls: 16, nameOctets: 32 } as const;
/** A link has every CA that the other cluster trusts, and each rotation that cannot finish adds one. */
const recordBytesMax = 128 * 1024;

/** The labels directly below the domain, where the name of a datacenter is as well. */
export const topLabels: ReadonlySet<string> = new Set([
  'service',
  'instance',
  'node',
  'addr',
  'dc',
  'peer',
  'client',
  'ns',
  '_tcp',
  '_udp',
]);

export interface DatacenterRecord {
  /** In lower case; the end of the key. */
  readonly name: string;
  /** Of members, or of proxies in front of them. Normalized. */
  readonly urls: readonly string[];
  /** In hex; empty if the cluster did not answer when it was added. */
  readonly clusterId: string;
  /** Its instances are reached at their own addresses, although they have WAN addresses. */
  readonly lanAddresses: boolean;
  readonly link?: LinkAccess | undefined;
}

/** What lets the hosts of this cluster read a linked datacenter. The leader keeps it valid. */
export interface LinkAccess {
  /** Their key follows from it. */
  readonly secret: string;
  /** PEM. */
  readonly certificate: string;
  readonly trusted: string;
  /** As in `HostAnswer`. */
  readonly signer: string;
}

/** Why another datacenter cannot have this name, or undefined. */
export function datacenterProblem(name: string): string | undefined {
  const problem = labelProblem('datacenter', name, datacenterLimits.nameOctets);
  if (problem !== undefined) return problem;
  if (name !== name.toLowerCase()) return `datacenter ${quoted(name)} must be in lower case`;
  return topLabels.has(name) ? `datacenter ${quoted(name)}: DNS names of this form have another meaning` : undefined;
}

export function formatDatacenter({ urls, clusterId, lanAddresses, link }: DatacenterRecord): string {
  return JSON.stringify({ urls, clusterId, lanAddresses, link });
}

export function parseDatacenter(value: Buffer | string, name: string): Parsed<DatacenterRecord> {
  const problem = datacenterProblem(name);
  if (problem !== undefined) return { problem };
  const parsed = parseFields(value, recordBytesMax);
  if ('problem' in parsed) return parsed;
  const { urls, clusterId = '', lanAddresses = false, link } = parsed.value;
  if (!isTextList(urls, datacenterLimits.urls)) {
    return { problem: `field urls must be a list of at most ${datacenterLimits.urls} URLs` };
  }
  if (typeof clusterId !== 'string' || !/^[0-9a-f]{0,16}$/.test(clusterId)) {
    return { problem: 'field clusterId must be up to 16 hex digits' };
  }
  if (typeof lanAddresses !== 'boolean') return { problem: 'field lanAddresses must be true or false' };
  if (link !== undefined && !isLinkAccess(link)) return { problem: 'field link is damaged; add the datacenter again' };
  const remote = parseRemoteUrls(urls);
  return 'problem' in remote
    ? remote
    : { value: { name, urls: remote.value, clusterId, lanAddresses, ...(link && { link }) } };
}

function isLinkAccess(value: unknown): value is LinkAccess {
  const { secret, certificate, trusted, signer } = (value ?? {}) as Record<string, unknown>;
  return [secret, certificate, trusted, signer].every((field) => typeof field === 'string');
}

/** The registry must not make hosts connect to their own sockets. */
export function parseRemoteUrls(texts: readonly string[]): Parsed<readonly string[]> {
  try {
    const endpoints = parseEndpoints(texts);
    const socket = endpoints.find(({ path }) => path !== undefined);
    if (socket !== undefined) return { problem: `${quoted(socket.url)} is not in another datacenter` };
    if (endpoints.length > datacenterLimits.urls) return { problem: `more than ${datacenterLimits.urls} URLs` };
    return { value: endpoints.map(({ url }) => url) };
  } catch (error) {
    return { problem: messageOf(error) };
  }
}
