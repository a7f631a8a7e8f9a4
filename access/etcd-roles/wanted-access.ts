// The users and roles with which each part of Rollcall can do its work and nothing else. Keys of
// instances begin with the service, so a role for all services of one host is impossible: an agent
// needs a permission for each service that its host runs.
// The declarations in registry/records say who writes each kind of key.
//
// Agents and readers may also read the prefixes of other systems' layouts, such as /skydns/local/*.
// A role that is set to read such a prefix cannot tell that a name is unknown without that right.

import { type KeyRange, prefixRange } from '../../common/client/prefix-range.ts';
import { PermissionType } from '../../common/wire/api/generated/messages.ts';
import { authorityRecord, type SharedPermissions } from '../../registry/records/access/join-records.ts';
import { defaultPrefix, type RecordKind, type Writer } from '../../registry/records/declaration.ts';
import { instancePrefix } from '../../registry/records/layouts/instance-slot.ts';
import { nodeKey } from '../../registry/records/layouts/key-layout.ts';
import { tagOverridePrefix } from '../../registry/records/leases/tag-override.ts';
import { isSyncNode } from '../../registry/records/names/node-name.ts';
import { ownKeys, recordKinds } from '../../registry/records/record-kinds.ts';

export interface WantedPermission extends KeyRange {
  readonly permType: number;
  /** `read /rollcall/*`. */
  readonly text: string;
}

export interface WantedUser {
  readonly name: string;
  readonly role: string;
}

export interface WantedAccess {
  /** The permissions of each role. */
  readonly roles: ReadonlyMap<string, readonly WantedPermission[]>;
  /** A user with several roles occurs several times. */
  readonly users: readonly WantedUser[];
}

/** The services of each host that runs an agent. */
export type AgentServices = ReadonlyMap<string, ReadonlySet<string>>;

/** etcd's role with all permissions. It exists in every cluster and lists none. */
export const rootName = 'root';
const readerRole = 'rollcall-reader';
/**
 * An agent or a host gets it only on request: what the keeper writes is returned for services of
 * all hosts, and a stolen credential of an ordinary host must harm that host only.
 */
export const keeperRole = 'rollcall-keeper';
/** A user, and the role that only it has: the keeper's role is also that of proxies and core nodes. */
const dnsName = 'rollcall-dns';
/** They have users of their own, so that each password can be replaced by itself. */
const keepers = [dnsName, 'rollcall-proxy'];
const readers = [...keepers, 'rollcall-reader'];

const keepRegistry = areasOf('keeper');

export function sharedAccess(foreignPrefixes: readonly string[]): WantedAccess {
  return {
    roles: new Map([
      [readerRole, readRegistry(foreignPrefixes)],
      [keeperRole, keepRegistry],
      [dnsName, areasOf('dns')],
    ]),
    users: [
      { name: rootName, role: rootName },
      ...readers.map((name) => ({ name, role: readerRole })),
      ...keepers.map((name) => ({ name, role: keeperRole })),
      { name: dnsName, role: dnsName },
    ],
  };
}

/** Lets these hosts become the keeper, with the users of their agents. */
export function keeperAccess(nodes: readonly string[]): WantedAccess {
  return {
    roles: new Map(nodes.length === 0 ? [] : [[keeperRole, keepRegistry]]),
    users: [...new Set(nodes)].map((node) => ({ name: agentUser(node), role: keeperRole })),
  };
}

/** The user in the certificates of core nodes that have joined. One of them is the keeper. */
export const coreUser = 'rollcall-core';

export const rootAccess: WantedAccess = { roles: new Map(), users: [{ name: rootName, role: rootName }] };

export function coreAccess(foreignPrefixes: readonly string[]): WantedAccess {
  const roles = new Map([...sharedAccess(foreignPrefixes).roles].filter(([role]) => role !== dnsName));
  return { roles, users: [...roles.keys()].map((role) => ({ name: coreUser, role })) };
}

/** The access of an agent. It may also watch which CAs the cluster has. */
export function joinedHostAccess(
  node: string,
  services: readonly string[],
  rights: Omit<ClientRights, 'external'>,
): WantedAccess {
  const { roles, users } = agentAccess(new Map([[node, new Set(services)]]), { ...rights, external: new Map() });
  const authority = {
    ...only(authorityRecord.key()),
    permType: PermissionType.READ,
    text: `read ${authorityRecord.key()}`,
  };
  return { roles: new Map([...roles].map(([role, permissions]) => [role, [...permissions, authority]])), users };
}

/** What a joined host needs in addition for intentions. `names` are the labels of its callers and guarded services. */
export function guardAccess(node: string, names: readonly string[]): WantedAccess {
  return { roles: new Map([[agentUser(node), ownOf('guard', node, new Set(names))]]), users: [] };
}

/** The access of another datacenter. */
export function linkAccess(node: string): WantedAccess {
  const name = agentUser(node);
  return { roles: new Map([[name, readRegistry([])]]), users: [{ name, role: name }] };
}

/** Parts that have the same role must agree on its permissions. */
export function combinedAccess(parts: readonly WantedAccess[]): WantedAccess {
  return { roles: new Map(parts.flatMap(({ roles }) => [...roles])), users: parts.flatMap(({ users }) => users) };
}

export interface ClientRights extends SharedPermissions {
  /** The hosts without an agent whose services these agents register for clients. */
  readonly external: AgentServices;
  /** The prefixes of other systems' layouts, which are read together with the registry. */
  readonly foreignPrefixes: readonly string[];
}

/** `rights`: what the agents may do for the clients of their API, besides reading the registry. */
export function agentAccess(agents: AgentServices, rights: ClientRights): WantedAccess {
  const { acl, external, foreignPrefixes, kv } = rights;
  const others = [...external].flatMap(([node, services]) => [
    only(nodeKey(node)),
    ...[...services].sort().map((service) => below(instancePrefix(service, node))),
    ...[...services].sort().map((service) => below(tagOverridePrefix(service, node))),
  ]);
  // The area of queries has other kinds too.
  const queries = rights.queries ? ownOf('queries', '', new Set()) : [];
  const shared = [...(kv ? areasOf('kv') : []), ...(acl ? areasOf('acl') : []), ...queries];
  const roles = new Map(
    [...agents].map(([node, services]) => [
      agentUser(node),
      isSyncNode(node)
        ? [...readRegistry([]), ...ownOf('sync', node, services), ...queries]
        : [...readRegistry(foreignPrefixes), ...ownOf('agent', node, services), ...shared, ...others],
    ]),
  );
  return { roles, users: [...roles.keys()].map((name) => ({ name, role: name })) };
}

function kindsOf(writer: Writer): readonly RecordKind[] {
  return recordKinds.filter(({ writers }) => writers.includes(writer));
}

/** Whole areas, so that these users need no new right for a new kind of key. */
function areasOf(writer: Writer): WantedPermission[] {
  return [...new Set(kindsOf(writer).map(({ area }) => area))].map(below);
}

function ownOf(writer: Writer, node: string, services: ReadonlySet<string>): WantedPermission[] {
  return kindsOf(writer).flatMap((kind) =>
    (kind.rest.includes('SERVICE') ? [...services].sort() : ['']).map((service) => {
      const { key, rangeEnd } = ownKeys(kind, node, service);
      return (rangeEnd.length === 0 ? only : below)(key.toString());
    }),
  );
}

function readRegistry(foreignPrefixes: readonly string[]): WantedPermission[] {
  return [defaultPrefix, ...foreignPrefixes].map(readBelow);
}

export function readBelow(prefix: string): WantedPermission {
  return { permType: PermissionType.READ, text: `read ${prefix}*`, ...prefixRange(prefix) };
}

export function only(key: string): WantedPermission {
  return {
    permType: PermissionType.READWRITE,
    text: `write ${key}`,
    key: Buffer.from(key),
    rangeEnd: Buffer.alloc(0),
  };
}

/** An agent reads its keys as well, to find out whether they were changed. */
export function below(prefix: string): WantedPermission {
  return { permType: PermissionType.READWRITE, text: `write ${prefix}*`, ...prefixRange(prefix) };
}

export function agentUser(node: string): string {
  return `rollcall-agent-${node}`;
}
