// A node (machine, VM, pod) that agents register under `<prefix>nodes/<name>`: its name, address
// and free-form metadata. The value is a JSON object or a plain IP address; an invalid value is
// returned as a problem, not thrown.

import { isIP } from 'node:net';
import { unmappedAddress } from '../../../common/host/address-octets.ts';
import { messageOf } from '../../../common/runtime/error-text.ts';
import { isUuid } from '../../../common/runtime/uuid.ts';
import { type Instance, type InstanceCheck, instanceBytesMax } from '../instances/instance.ts';
import { parseInstanceValue } from '../instances/instance-value.ts';
import { type Locality, locality } from '../instances/locality.ts';
import { defaultDatacenter, quoted } from '../names/dns-label.ts';
import { type AclReport, aclReportField } from './acl-report.ts';

export interface Node extends Locality {
  readonly name: string;
  /** The UUID that its agent has for Consul's clients, unless that is the hash of its name. */
  readonly id?: string;
  /** IPv4 or IPv6 address without brackets, or a host name. */
  readonly address: string;
  /** See `ConsulDetails`. */
  readonly givenAddress?: string;
  readonly meta: Readonly<Record<string, string>>;
  /** Checks of the node itself. They are also in the record of each instance on it. */
  readonly checks?: readonly InstanceCheck[];
  /** What its agent asks operators to correct: definition files, the clock of the host. */
  readonly problems?: readonly string[];
  /**
   * Registered through Consul's catalog API and not by an agent, so nothing shows whether it is
   * alive, and it stays until somebody deregisters it.
   */
  readonly external?: ExternalNode;
  /** What its agent calls the datacenter; absent for the default. */
  readonly datacenter?: string;
  /** The URL of the Consul to which its agent passes keys, sessions and events. */
  readonly consulForward?: string;
  /** What its agent enforces. */
  readonly acls?: AclReport;
  /** Its own address, if `address` is that for clients in other datacenters. Never stored. */
  readonly lanAddress?: string;
}

/** What Consul's clients said about the node. */
export interface ExternalNode {
  /** A UUID, or empty. */
  readonly id: string;
  readonly taggedAddresses?: Readonly<Record<string, string>>;
  /** A sync has copied it, and any other record of this name hides it. */
  readonly isCopy?: true;
}

/** Instances without a node, from other systems, count as on one with the name of their address. */
export function nodeNameOf({ node, address }: Pick<Instance, 'node' | 'address'>): string {
  return node || address;
}

/** The node that Consul's clients see: for a copy, the one that it has in its source. */
export function shownNodeOf(instance: Pick<Instance, 'node' | 'address' | 'sourceNode'>): string {
  return instance.sourceNode ?? nodeNameOf(instance);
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

function datacenterField(value: unknown): Pick<Node, 'datacenter'> {
  return typeof value === 'string' && value !== defaultDatacenter ? { datacenter: value } : {};
}

const deniedText = 'its user may not register ';

/** One of `Node.problems`. */
export function deniedProblem(services: readonly string[]): string {
  return deniedText + services.join(',');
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

function problemsField(value: unknown): Pick<Node, 'problems'> {
  const texts = (Array.isArray(value) ? value : []).filter((each: unknown) => typeof each === 'string');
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
  let fields: unknown;
  try {
    fields = JSON.parse(text);
  } catch (error) {
    return { problem: `value is not valid JSON: ${messageOf(error)}` };
  }
  // The other fields follow the rules for instances; the port only satisfies the parser.
  const { acls, address, meta, checks, external, id, problems, region, zone, wanAddress, datacenter, consulForward } =
    fields as Readonly<Record<string, unknown>>;
  const like = JSON.stringify({ address, meta, checks, region, zone, wanAddress, port: 1 });
  const parsed = parseInstanceValue(like, { service: 'node', id: name });
  if ('problem' in parsed) return parsed;
  const { instance } = parsed;
  const { givenAddress } = fields as Readonly<Record<string, unknown>>;
  return {
    node: {
      name,
      address: instance.address,
      ...(typeof givenAddress === 'string' ? { givenAddress } : {}),
      meta: instance.meta,
      ...(instance.checks.length === 0 ? {} : { checks: instance.checks }),
      ...problemsField(problems),
      ...externalField(external),
      ...locality(instance),
      ...datacenterField(datacenter),
      ...(typeof consulForward === 'string' ? { consulForward } : {}),
      ...aclReportField(acls),
      ...(typeof id === 'string' && isUuid(id) ? { id } : {}),
    },
  };
}

/** Only Consul's clients see the details, so those that cannot be read count as absent. */
function externalField(value: unknown): Pick<Node, 'external'> {
  if (typeof value !== 'object' || value === null) return {};
  const { id, isCopy, taggedAddresses } = value as Readonly<Record<string, unknown>>;
  const hasAddresses = typeof taggedAddresses === 'object' && taggedAddresses !== null;
  const addresses = Object.entries(hasAddresses ? taggedAddresses : {}).filter(([, each]) => typeof each === 'string');
  return {
    external: {
      id: typeof id === 'string' ? id : '',
      ...(hasAddresses ? { taggedAddresses: Object.fromEntries(addresses) } : {}),
      ...(isCopy === true ? { isCopy } : {}),
    },
  };
}

export type NodeDetails = Pick<Node, 'consulForward' | 'datacenter' | 'id' | 'meta' | 'region' | 'wanAddress' | 'zone'>;
