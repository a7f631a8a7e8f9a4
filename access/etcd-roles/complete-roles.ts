// A new release may need more permissions for what a role was granted to do. This finds them for the roles that
// Rollcall has made, from their names and from what they have. No role gets another purpose, and no user another role.

import type { Call } from '../../common/wire/api/call.ts';
import { unless } from '../../common/wire/api/errors.ts';
import * as m from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { hostRecords } from '../../registry/records/access/join-records.ts';
import { nodeKey, parseKey } from '../../registry/records/layouts/key-layout.ts';
import { type AccessStep, planAccess } from './access-plan.ts';
import { namedRole, peopleAccess } from './people-roles.ts';
import { agentAccess, agentUser, sharedAccess, type WantedPermission } from './wanted-access.ts';

const agentPrefix = agentUser('');
const noRights = { kv: false, acl: false, queries: false, external: new Map(), foreignPrefixes: [] };

export function isOwnRole(role: string): boolean {
  return role.startsWith(agentPrefix) || namedRole(role) !== undefined || sharedAccess([]).roles.has(role);
}

/** The grants that the roles lack. The caller must be root. A host that has joined asks for its own. */
export async function lackingGrants(service: Service, call: () => Call): Promise<AccessStep[]> {
  const { roles } = await service.roleList(m.AuthRoleListRequest.create({}), call());
  const joined = await hostRecords.revisions({ service, call });
  const steps: AccessStep[] = [];
  for (const role of roles.filter(isOwnRole)) {
    if (role.startsWith(agentPrefix) && joined.has(role.slice(agentPrefix.length))) continue;
    const granted = await unless(['roleNotFound'], () =>
      service.roleGet(m.AuthRoleGetRequest.create({ role }), call()),
    );
    if (granted === undefined) continue;
    const wanted = { roles: new Map([[role, duePermissions(role, granted.perm)]]), users: [] };
    steps.push(...planAccess(wanted, { roles: new Map([[role, granted.perm]]), users: new Map() }));
  }
  return steps;
}

function duePermissions(role: string, granted: readonly m.Permission[]): readonly WantedPermission[] {
  // Somebody has emptied it, or a command is about to fill it.
  if (granted.length === 0) return [];
  if (role.startsWith(agentPrefix)) return dueToAgent(role.slice(agentPrefix.length), granted);
  const named = namedRole(role);
  return (named === undefined ? sharedAccess([]) : peopleAccess([named], [])).roles.get(role)!;
}

function dueToAgent(node: string, granted: readonly m.Permission[]): readonly WantedPermission[] {
  const written = granted.filter(({ permType }) => permType !== m.PermissionType.READ).map(({ key }) => String(key));
  // The role of another datacenter only reads.
  if (!written.includes(nodeKey(node))) return [];
  const services = new Map([[node, new Set<string>()]]);
  for (const parsed of written.map((key) => parseKey(key))) {
    const owner = parsed.kind === 'instance' && parsed.id.endsWith('~') ? parsed.id.slice(0, -1) : undefined;
    if (parsed.kind === 'instance' && owner !== undefined && written.includes(nodeKey(owner))) {
      services.getOrInsert(owner, new Set()).add(parsed.service);
    }
  }
  const own = new Map([[node, services.get(node)!]]);
  const external = new Map([...services].filter(([owner]) => owner !== node));
  const dueWith = (rights: object) => agentAccess(own, { ...noRights, ...rights }).roles.get(agentUser(node))!;
  const basic = new Set(dueWith({}).map(({ text }) => text));
  // A right has always had its first permission.
  const has = (right: string): boolean =>
    written.includes(String(dueWith({ [right]: true }).find(({ text }) => !basic.has(text))?.key));
  return dueWith({ external, kv: has('kv'), acl: has('acl'), queries: has('queries') });
}
