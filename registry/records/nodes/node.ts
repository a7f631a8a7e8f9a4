// A node (machine, VM, pod) that agents register under `<prefix>nodes/<name>`: its name, address
// and free-form metadata. The value is a JSON object or a plain IP address; an invalid value is
// returned as a problem, not thrown.

import { isIP } from 'node:net';
import * as v from 'valibot';
import { unmappedAddress } from '../../../common/host/address-octets.ts';
import * as field from '../../../common/records/fields.ts';
import type { RecordCodec } from '../../../common/records/record-keys.ts';
import { checkedJson } from '../../../common/runtime/json-in.ts';
import { isUuid } from '../../../common/runtime/uuid.ts';
import { declareKey, declareRecord } from '../declaration.ts';
import { type Instance, type InstanceCheck, instanceBytesMax } from '../instances/instance.ts';
import { parseInstanceValue } from '../instances/instance-value.ts';
import { type Locality, locality } from '../instances/locality.ts';
import { withLease } from '../lifetimes.ts';
import { defaultDatacenter, quoted } from '../names/dns-label.ts';
import { type AclReport, aclReport } from './acl-report.ts';

export interface Node extends Locality {
  readonly name: string;
  /** The UUID that its agent has for Consul's clients, unless that is the hash of its name. */
  readonly id?: string | undefined;
  /** IPv4 or IPv6 address without brackets, or a host name. */
  readonly address: string;
  /** See `ConsulDetails`. */
  readonly givenAddress?: string | undefined;
  readonly meta: Readonly<Record<string, string>>;
  /** Checks of the node itself. They are also in the record of each instance on it. */
  readonly checks?: readonly InstanceCheck[];
  /** What its agent asks operators to correct: definition files, the clock of the host. */
  readonly problems?: readonly string[];
  /**
   * Registered through Consul's catalog API and not by an agent, so nothing shows whether it is
   * alive, and it stays until somebody deregisters it.
   */
  readonly external?: ExternalNode | undefined;
  /** What its agent calls the datacenter; absent for the default. */
  readonly datacenter?: string;
  /** The URL of the Consul to which its agent passes keys, sessions and events. */
  readonly consulForward?: string | undefined;
  /** What its agent enforces. */
  readonly acls?: AclReport | undefined;
  /** Its own address, if `address` is that for clients in other datacenters. Never stored. */
  readonly lanAddress?: string;
}

/** What Consul's clients said about a node. Only they see it, so a field that cannot be read counts as absent. */
const externalNode = v.object({
  /** A UUID, or empty. */
  id: field.string,
  taggedAddresses: field.optional(field.dictionary(v.string())),
  /** A sync has copied it, and any other record of this name hides it. */
  isCopy: field.optionalFlag,
});
export type ExternalNode = field.Value<typeof externalNode>;

/** The fields that an instance does not have. */
const nodeFields = v.object({
  givenAddress: field.optionalString,
  problems: field.list(v.string()),
  external: field.optional(externalNode),
  datacenter: field.optionalString,
  consulForward: field.optionalString,
  acls: aclReport,
  id: field.optional(v.pipe(v.string(), v.check(isUuid))),
});

/** Instances without a node, from other systems, count as on one with the name of their address. */
export function nodeNameOf({ node, address }: Pick<Instance, 'node' | 'address'>): string {
  return node || address;
}

/** The node that Consul's clients see: for a copy, the one that it has in its source. */
export function shownNodeOf(instance: Pick<Instance, 'node' | 'address' | 'sourceNode'>): string {
  return instance.sourceNode ?? nodeNameOf(instance);
}

/** `rack=r1` for each label, in order. */
export function labelTexts(meta: Node['meta'] = {}): string[] {
  return Object.entries(meta)
    .map(([name, value]) => `${name}=${value}`)
    .sort();
}

export type ParsedNode = { readonly node: Node } | { readonly problem: string };

const problemsMax = 10;
const problemCharsMax = 200;

export function formatNode(node: Node): string {
  const { name, address, meta, checks = [], problems = [], external, datacenter } = node;
  const lists = { ...(checks.length === 0 ? {} : { checks }), ...problemsField(problems) };
  const place = { ...locality(node), ...datacenterField(datacenter) };
  const { acls, consulForward, givenAddress, id } = node;
  return JSON.stringify({ name, address, meta, ...lists, external, ...place, consulForward, acls, id, givenAddress });
}

function datacenterField(datacenter = defaultDatacenter): Pick<Node, 'datacenter'> {
  return datacenter === defaultDatacenter ? {} : { datacenter };
}

const deniedText = 'its user may not register ';

/** Some of `Node.problems`: as many as it takes for no name to be cut. */
export function deniedTexts(services: readonly string[]): readonly string[] {
  const texts: string[] = [];
  for (const service of services) {
    const last = texts.at(-1);
    if (last === undefined || last.length + service.length >= problemCharsMax) texts.push(deniedText + service);
    else texts[texts.length - 1] = `${last},${service}`;
  }
  return texts;
}

/** The services in such a problem; none for other problems. */
export function deniedServices(problem: string): readonly string[] {
  return problem.startsWith(deniedText) ? problem.slice(deniedText.length).split(',') : [];
}

/** The problems of definition files, of containers and of permissions, for which a service may be missing or outdated. */
export function rejectedDefinitions({ problems = [] }: Pick<Node, 'problems'>): readonly string[] {
  const isDefinition = (text: string): boolean =>
    text.startsWith(deniedText) || /\.(?:ya?ml|json|hcl)$|^container (?!engine$)\S+$/i.test(text.split(':', 1)[0]!);
  return problems.filter(
    (text) => isDefinition(text) && !/: (?:has no effect|services kept from its last valid version): /.test(text),
  );
}

function problemsField(texts: readonly string[]): Pick<Node, 'problems'> {
  if (texts.length === 0) return {};
  return { problems: texts.slice(0, problemsMax).map((text) => text.slice(0, problemCharsMax)) };
}

/** Parses a node's value; `name` comes from the key. Unknown fields are ignored. */
export function parseNodeValue(value: string | Buffer, name: string): ParsedNode {
  if (value.length > instanceBytesMax)
    return { problem: `value has ${value.length} bytes, more than ${instanceBytesMax}` };
  const text = value.toString().trim();
  if (isIP(text) !== 0) return { node: { name, address: unmappedAddress(text), meta: {} } };
  if (text === '' || !text.startsWith('{'))
    return { problem: `${quoted(text)} is neither a JSON object nor an IP address` };
  const json = checkedJson(v.looseObject({}), text);
  if ('problem' in json) return json;
  // These fields follow the rules for instances; the port only satisfies the parser.
  const { address, meta, checks, region, zone, wanAddress } = json.value;
  const like = JSON.stringify({ address, meta, checks, region, zone, wanAddress, port: 1 });
  const parsed = parseInstanceValue(like, { service: 'node', id: name });
  if ('problem' in parsed) return parsed;
  const { instance } = parsed;
  const { datacenter, problems, ...own } = v.parse(nodeFields, json.value);
  const lists = { ...(instance.checks.length === 0 ? {} : { checks: instance.checks }), ...problemsField(problems) };
  const where = { ...locality(instance), ...datacenterField(datacenter) };
  return { node: { name, address: instance.address, meta: instance.meta, ...lists, ...where, ...own } };
}

export type NodeDetails = Pick<Node, 'consulForward' | 'datacenter' | 'id' | 'meta' | 'region' | 'wanAddress' | 'zone'>;

const nodeCodec: RecordCodec<Node, 'absent'> = {
  read(value, name) {
    const parsed = parseNodeValue(value, name);
    return 'problem' in parsed ? parsed : { value: parsed.node };
  },
  format: formatNode,
  unreadable: 'absent',
};

/** A host that runs, or an external node. */
export const nodeRecords = declareRecord({
  key: 'nodes/NODE',
  description:
    'the record of a host: its `address`, `meta`, checks and `problems`, and the ACL mode that the host enforces (`acls`)',
  writers: ['agent'],
  lifetime: withLease,
  restore: 'registration',
  ...nodeCodec,
});

/** A host whose agent went silent (../leases/failed-records.ts). */
export const failedNodeRecords = declareRecord({
  key: 'registry/failed-nodes/NODE',
  description: 'the last value of a failed host, under the same lease as its instances',
  writers: ['keeper'],
  lifetime: withLease,
  ...nodeCodec,
});

/** A host that an operator has removed. */
export const forgottenNodeRecords = declareKey({
  key: 'registry/forgotten-nodes/NODE',
  description: 'for a day after `node forget`, so that commands leave out what the history has about this node',
  writers: ['operator'],
  lifetime: withLease,
  encoding: 'empty',
});
