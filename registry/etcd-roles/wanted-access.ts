// The users and roles with which each part of Rollcall can do its work and nothing else. Keys of
// instances begin with the service, so a role for all services of one host is impossible: an agent
// needs a permission for each service that its host runs.
//
//     rollcall-agent-host-a   /rollcall/nodes/host-a                the record of its node
//                             /rollcall/registry/leases/host-a~*    the records of its leases
//                             /rollcall/registry/notes/host-a       why it changed them
//                             /rollcall/answering/host-on-host-a~*  which drains its host has seen
//                             /rollcall/services/web/host-a~*       its instances of web
//                             /rollcall/acl-use/denied/host-a~*     what its ACLs have denied
//                             /rollcall/acl-use/tokens/*            when each token was last used
//                             /rollcall/usage/callers/host-a~*      what its clients ask for
//                             /rollcall/usage/traffic/host-a~*      the traffic of its proxy
//                             /rollcall/usage/looks/*               asks all proxies for their traffic
//                             /rollcall/*                           read only, for clients of its API
//                             /rollcall-kv/*                        only with --kv
//                             /rollcall/acl/*                       only with --acl
//                             /rollcall/routing/queries/*           only with --queries
//     rollcall-dns            /rollcall/acl-use/*                   the reports of all DNS responders
//     rollcall-reader         /rollcall/*                           read only
//     rollcall-keeper         /rollcall/registry/*                  for DNS, proxy and a few hosts,
//                             /rollcall/journal/*                   one of which is the keeper
//                             /rollcall/answering/*                 which changes they have seen
//                             /rollcall/usage/*                     what their clients ask for
//
// A sync has the user of an agent, without a node, a dashboard, Consul's KV or ACLs, but with its
// election.
//
// Agents and readers may also read the prefixes of other systems' layouts, such as /skydns/local/*.
// A role that is set to read such a prefix cannot tell that a name is unknown without that right.

import { type KeyRange, prefixRange } from '../../common/client/prefix-range.ts';
import { PermissionType } from '../../common/wire/api/generated/messages.ts';
import { aclPrefix } from '../acl/acl-records.ts';
import { aclUsePrefix, denialsPrefix, lastUseKey } from '../acl/acl-use.ts';
import { journalPrefix } from '../journal/journal-batch.ts';
import { noteKey } from '../model/change-note.ts';
import { drainedKey } from '../model/drained-instances.ts';
import { instancePrefix } from '../model/instance-slot.ts';
import { authorityKey, type SharedRights } from '../model/join-records.ts';
import { agentMemoryKey, registryPrefix } from '../model/keeper-keys.ts';
import { defaultPrefix, nodeKey } from '../model/key-layout.ts';
import { kvPrefix } from '../model/kv-layout.ts';
import { leaseRecordsOf } from '../model/lease-record.ts';
import { queriesPrefix } from '../model/routing-keys.ts';
import { isSyncNode, syncPrefix } from '../model/sync-records.ts';
import { callersPrefix, looksPrefix, trafficPrefix, usagePrefix } from '../model/usage-keys.ts';
import { readerRecordsOf, readersPrefix } from '../presence/reader-presence.ts';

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

const keepRegistry = [registryPrefix(), journalPrefix(), readersPrefix(), usagePrefix()].map(below);

export function sharedAccess(foreignPrefixes: readonly string[]): WantedAccess {
  return {
    roles: new Map([
      [readerRole, readRegistry(foreignPrefixes)],
      [keeperRole, keepRegistry],
      [dnsName, [below(aclUsePrefix)]],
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
  const authority = { ...only(authorityKey), permType: PermissionType.READ, text: `read ${authorityKey}` };
  return { roles: new Map([...roles].map(([role, permissions]) => [role, [...permissions, authority]])), users };
}

/** Parts that have the same role must agree on its permissions. */
export function combinedAccess(parts: readonly WantedAccess[]): WantedAccess {
  return { roles: new Map(parts.flatMap(({ roles }) => [...roles])), users: parts.flatMap(({ users }) => users) };
}

export interface ClientRights extends SharedRights {
  /** The hosts without an agent whose services these agents register for clients. */
  readonly external: AgentServices;
  /** The prefixes of other systems' layouts, which are read together with the registry. */
  readonly foreignPrefixes: readonly string[];
}

/** `rights`: what the agents may do for the clients of their API, besides reading the registry. */
export function agentAccess(agents: AgentServices, rights: ClientRights): WantedAccess {
  const { acl, external, foreignPrefixes, kv } = rights;
  const others = [...external].flatMap(([node, services]) => [only(nodeKey(node)), ...instancesOf(node, services)]);
  const queries = rights.queries ? [below(queriesPrefix())] : [];
  const shared = [...(kv ? [below(kvPrefix)] : []), ...(acl ? [below(aclPrefix)] : []), ...queries];
  const roles = new Map(
    [...agents].map(([node, services]) => {
      if (isSyncNode(node)) return [agentUser(node), [...syncPermissions(node, services), ...queries]] as const;
      const own = [nodeKey(node), noteKey(node), agentMemoryKey(node)].map(only);
      // For its dashboard.
      const drains = [...services].sort().map((service) => below(drainedKey(service, `${node}~`)));
      return [
        agentUser(node),
        [
          ...readRegistry(foreignPrefixes),
          ...own,
          below(leaseRecordsOf(node)),
          below(readerRecordsOf(`host on ${node}`)),
          ...shared,
          ...instancesOf(node, services),
          ...drains,
          ...others,
          below(`${denialsPrefix}${node}~`),
          below(lastUseKey('')),
          ...[`${callersPrefix()}${node}~`, `${trafficPrefix()}${node}~`, looksPrefix()].map(below),
        ],
      ] as const;
    }),
  );
  return { roles, users: [...roles.keys()].map((name) => ({ name, role: name })) };
}

function syncPermissions(node: string, services: ReadonlySet<string>): readonly WantedPermission[] {
  const own = [only(noteKey(node)), below(leaseRecordsOf(node)), below(syncPrefix(node))];
  return [...readRegistry([]), ...own, ...instancesOf(node, services)];
}

function readRegistry(foreignPrefixes: readonly string[]): WantedPermission[] {
  return [defaultPrefix, ...foreignPrefixes].map((prefix) => ({
    permType: PermissionType.READ,
    text: `read ${prefix}*`,
    ...prefixRange(prefix),
  }));
}

function instancesOf(node: string, services: ReadonlySet<string>): WantedPermission[] {
  return [...services].sort().map((service) => below(instancePrefix(service, node)));
}

function only(key: string): WantedPermission {
  return {
    permType: PermissionType.READWRITE,
    text: `write ${key}`,
    key: Buffer.from(key),
    rangeEnd: Buffer.alloc(0),
  };
}

/** An agent reads its keys as well, to find out whether they were changed. */
function below(prefix: string): WantedPermission {
  return { permType: PermissionType.READWRITE, text: `write ${prefix}*`, ...prefixRange(prefix) };
}

export function agentUser(node: string): string {
  return `rollcall-agent-${node}`;
}
