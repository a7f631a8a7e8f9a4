// Another datacenter, as a cluster has it stored: where its cluster is, and which cluster that must
// be. Hosts get in with its link, or with files of their own (sites/remote-access.ts). Pure.

import * as v from 'valibot';
import { parseEndpoints } from '../../../common/client/endpoints/endpoint-address.ts';
import * as field from '../../../common/records/fields.ts';
import { messageOf } from '../../../common/runtime/error-text.ts';
import { checkedJson, type Parsed } from '../../../common/runtime/json-in.ts';
import { declareKey, declareRecord } from '../declaration.ts';
import { overwritten, untilDeleted } from '../lifetimes.ts';
import { labelProblem, quoted } from '../names/dns-label.ts';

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

const urlsProblem = `field urls must be a list of at most ${datacenterLimits.urls} URLs`;
const idProblem = 'field clusterId must be up to 16 hex digits';
const linkProblem = 'field link is damaged; add the datacenter again';

/** What lets the hosts of this cluster read a linked datacenter. The leader keeps it valid. */
const linkAccess = v.object({
  /** Their key follows from it. */
  secret: v.string(),
  /** PEM. */
  certificate: v.string(),
  trusted: v.string(),
  /** As in `HostAnswer`. */
  signer: v.string(),
});
export type LinkAccess = field.Value<typeof linkAccess>;

const datacenterSchema = v.object(
  {
    /** The URLs of members, or of proxies in front of them. */
    urls: field.textList(datacenterLimits.urls, urlsProblem),
    /** In hex; empty if the cluster did not answer when it was added. */
    clusterId: v.optional(v.pipe(v.string(idProblem), v.regex(/^[0-9a-f]{0,16}$/, idProblem)), ''),
    /** Its instances are reached at their own addresses, although they have WAN addresses. */
    lanAddresses: v.optional(v.boolean('field lanAddresses must be true or false'), false),
    link: v.optional(v.message(linkAccess, linkProblem)),
  },
  urlsProblem,
);

/** Its name is the end of the key, in lower case. Its URLs are normalized. */
export type DatacenterRecord = field.Value<typeof datacenterSchema> & { readonly name: string };

/** Another datacenter. */
export const datacenterRecords = declareRecord({
  key: 'routing/datacenters/NAME',
  description: 'how to reach another [datacenter](datacenters.md)',
  writers: ['operator'],
  lifetime: untilDeleted,
  restore: 'always',
  secrets: ['link'],
  read(value, name): Parsed<DatacenterRecord> {
    const problem = datacenterProblem(name);
    const parsed = problem === undefined ? checkedJson(datacenterSchema, value, recordBytesMax) : { problem };
    if ('problem' in parsed) return parsed;
    const urls = parseRemoteUrls(parsed.value.urls);
    return 'problem' in urls ? urls : { value: { name, ...parsed.value, urls: urls.value } };
  },
  format: ({ urls, clusterId, lanAddresses, link }) => JSON.stringify({ urls, clusterId, lanAddresses, link }),
  unreadable: 'absent',
});

/** The names of the other datacenters, separated by commas. */
export const datacenterNamesRecord = declareKey({
  key: 'registry/datacenters',
  description: 'the names of the other datacenters, for users who may not read how to reach them',
  writers: ['operator'],
  lifetime: untilDeleted,
  restore: 'always',
  encoding: 'text',
});

export const ownDatacenterRecord = declareKey({
  key: 'registry/own-datacenter',
  description: "the name of this cluster's datacenter; hosts with another `--datacenter` are refused",
  writers: ['keeper', 'core', 'operator'],
  lifetime: untilDeleted,
  encoding: 'text',
});

/** Such a machine has a valid token, which its operators may want to revoke. */
export const foreignHostRecord = declareRecord({
  key: 'registry/foreign-host',
  description: 'the last host that had a valid join token, but was refused for its `--datacenter`',
  writers: ['core'],
  lifetime: overwritten,
  schema: v.object({ node: v.string(), datacenter: v.string(), atMs: v.number() }),
  unreadable: 'absent',
});

/** Why another datacenter cannot have this name, or undefined. */
export function datacenterProblem(name: string): string | undefined {
  const problem = labelProblem('datacenter', name, datacenterLimits.nameOctets);
  if (problem !== undefined) return problem;
  if (name !== name.toLowerCase()) return `datacenter ${quoted(name)} must be in lower case`;
  return topLabels.has(name) ? `datacenter ${quoted(name)}: DNS names of this form have another meaning` : undefined;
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
