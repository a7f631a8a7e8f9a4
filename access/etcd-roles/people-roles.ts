// The named roles of people and pipelines, as permissions on keys. A user has them as roles of etcd, and a link to
// the dashboard by their names, so they mean the same on the page and on the command line. Pure.
//
//     viewer   operator   operator:web   deployer   deployer:web   editor:app/   editor:/config/   editor:*

import type { Parsed } from '../../common/runtime/json-in.ts';
import { treeOf } from '../../registry/kv/kept-records.ts';
import { defaultPrefix } from '../../registry/records/declaration.ts';
import { drainedPrefix, nodeDrainRecords } from '../../registry/records/drains/drained-instances.ts';
import { serviceNames } from '../../registry/records/instances/instance.ts';
import { guardPrefix } from '../../registry/records/intentions/guard-records.ts';
import { intentionRecords } from '../../registry/records/intentions/intention.ts';
import { noteRecords } from '../../registry/records/journal/change-note.ts';
import { kvRecords } from '../../registry/records/kv/kv-records.ts';
import { ownPrefixes } from '../../registry/records/record-kinds.ts';
import { subscriptionRecords } from '../../registry/records/reports/proxy-reports.ts';
import { policyName } from '../../registry/records/routing/routing-keys.ts';
import { aliasRecords } from '../../registry/records/routing/service-alias.ts';
import { policyRecords } from '../../registry/records/routing/service-policy.ts';
import { rulesRecords } from '../../registry/records/routing/service-rules.ts';
import { below, only, readBelow, type WantedAccess, type WantedPermission } from './wanted-access.ts';

const rolePrefix = 'rollcall-';
const roleCharsMax = 300;

/**
 * Whole areas, so that a new kind of key needs no new grant. Of `routing/`, only single kinds: some
 * have secrets, and etcd cannot hide a field.
 */
export const viewedPrefixes: readonly string[] = [
  ...['services/', 'nodes/', 'registry/', 'journal/', 'answering/', 'usage/'].map((area) => defaultPrefix + area),
  policyRecords.prefix,
  rulesRecords.prefix,
  aliasRecords.prefix,
  intentionRecords.prefix,
  guardPrefix,
];

/** `foreignPrefixes` are those of other systems' layouts. */
export function permissionsOfRole(role: string, foreignPrefixes: readonly string[] = []): Parsed<WantedPermission[]> {
  const viewer = [...[...viewedPrefixes, ...foreignPrefixes].map(readBelow), below(subscriptionRecords.prefix)];
  const operator = [...viewer, below(`${noteRecords.prefix}cli-`)];
  if (role === 'viewer') return { value: viewer };
  const [, name, scope] =
    (role.length <= roleCharsMax && /^(operator|deployer|editor)(?::(\P{C}+))?$/u.exec(role)) || [];
  if (name === 'editor' && scope !== undefined) return editorOf(scope);
  if (name === undefined || name === 'editor')
    return { problem: 'expected viewer, operator, operator:SERVICE, deployer, deployer:SERVICE or editor:PREFIX' };
  const settings = [
    rulesRecords.prefix,
    ...(name === 'deployer' ? [policyRecords.prefix, aliasRecords.prefix, intentionRecords.prefix] : []),
  ];
  if (scope === undefined) {
    const written = [drainedPrefix(), nodeDrainRecords.prefix, ...settings].map(below);
    // A role has one permission for each range.
    return { value: [...operator.filter(({ key }) => !settings.includes(key.toString())), ...written] };
  }
  if (/[*,]/.test(scope)) return { problem: `name one service in each role, or write "${name}" for all` };
  const { service } = serviceNames(scope);
  const own = settings.map((prefix) => only(prefix + policyName(service)));
  return { value: [...operator, below(drainedPrefix(service)), ...own] };
}

/** No key of Consul's KV begins with a slash. */
function editorOf(prefix: string): Parsed<WantedPermission[]> {
  // With the earlier values, so that the editor's commands can purge them.
  const editing = (keys: string): Parsed<WantedPermission[]> => ({
    value: [keys, treeOf(Buffer.from(keys))].map(below),
  });
  if (prefix === '*') return editing(kvRecords.prefix);
  if (prefix.endsWith('*')) return { problem: 'a prefix needs no "*" at its end' };
  if (!prefix.startsWith('/')) return editing(kvRecords.key(prefix));
  const isOurs = ownPrefixes.some((own) => own.startsWith(prefix) || prefix.startsWith(own));
  return isOurs ? { problem: "this prefix has Rollcall's own keys" } : editing(prefix);
}

/** The name that a role has in etcd. */
export const storedRole = (role: string): string => rolePrefix + role;

/** The reverse of `storedRole`. Undefined for other roles of etcd. */
export function namedRole(stored: string): string | undefined {
  const role = stored.slice(rolePrefix.length);
  return stored.startsWith(rolePrefix) && 'value' in permissionsOfRole(role) ? role : undefined;
}

/** A role that this release does not know gives nothing. Without a `user`, the roles are only created. */
export function peopleAccess(
  roles: readonly string[],
  foreignPrefixes: readonly string[],
  user?: string,
): WantedAccess {
  const known = roles.flatMap((role) => {
    const parsed = permissionsOfRole(role, foreignPrefixes);
    return 'value' in parsed ? [[storedRole(role), parsed.value] as const] : [];
  });
  return { roles: new Map(known), users: user === undefined ? [] : known.map(([role]) => ({ name: user, role })) };
}
