// The records of ACLs as Consul's API shows them. Links to what no longer exists are left out.

import { hash } from 'node:crypto';
import type { AclTable, Stored } from '../../access/acl/acl-table.ts';
import { hiddenSecret } from '../../common/consul/consul-api.ts';
import type { AuthMethod, BindingRule, Links, Policy, Role, Token } from '../../registry/records/access/acl-records.ts';
import { goDuration } from '../definitions/check-timing.ts';

export type Shape = Readonly<Record<string, unknown>>;

export function policyShape(policy: Stored<Policy>): Shape {
  const { datacenters, description, id, name, text } = policy;
  const limit = orNothing(datacenters);
  return { ID: id, Name: name, Description: description, Rules: text, Datacenters: limit, ...versionOf(policy) };
}

export function roleShape(role: Stored<Role>, table: AclTable): Shape {
  return { ID: role.id, Name: role.name, Description: role.description, ...linksOf(role, table), ...versionOf(role) };
}

export function tokenShape(token: Stored<Token>, table: AclTable): Shape {
  return {
    AccessorID: token.id,
    SecretID: hiddenSecret,
    Description: token.description,
    ...linksOf(token, table),
    Roles: namesOf(token.roles.flatMap((id) => table.get('roles', id) ?? [])),
    Local: token.isLocal,
    AuthMethod: token.login?.methodName,
    ExpirationTime: token.expiresMs === undefined ? undefined : new Date(token.expiresMs).toISOString(),
    CreateTime: new Date(token.createdMs).toISOString(),
    ...versionOf(token),
  };
}

export function methodShape(method: Stored<AuthMethod>): Shape {
  return {
    Name: method.name,
    Type: 'jwt',
    DisplayName: method.displayName || undefined,
    Description: method.description || undefined,
    MaxTokenTTL: method.tokenLifeMs === 0 ? undefined : goDuration(method.tokenLifeMs),
    TokenLocality: method.locality || undefined,
    Config: method.config,
    ...indexesOf(method),
  };
}

/** Undefined if its method is gone. */
export function bindingShape(rule: Stored<BindingRule>, table: AclTable): Shape | undefined {
  const { bindName: BindName, bindType: BindType, description: Description, id: ID, selector: Selector } = rule;
  const method = table.get('methods', rule.method);
  return method && { ID, Description, AuthMethod: method.name, Selector, BindType, BindName, ...indexesOf(rule) };
}

/** What `?expanded` adds to a token. */
export function expansionOf(token: Token, table: AclTable): Shape {
  const roles = token.roles.flatMap((id) => table.get('roles', id) ?? []);
  const policies = new Set([token, ...roles].flatMap((holder) => holder.policies));
  return {
    ExpandedPolicies: [...policies].flatMap((id) => table.get('policies', id) ?? []).map(policyShape),
    ExpandedRoles: roles.map((role) => roleShape(role, table)),
    AgentACLDefaultPolicy: 'deny',
    AgentACLDownPolicy: 'extend-cache',
  };
}

function linksOf({ nodeIdentities, policies, serviceIdentities }: Links, table: AclTable): Shape {
  return {
    Policies: namesOf(policies.flatMap((id) => table.get('policies', id) ?? [])),
    ServiceIdentities: orNothing(
      serviceIdentities.map(({ datacenters, name }) => ({ ServiceName: name, Datacenters: orNothing(datacenters) })),
    ),
    NodeIdentities: orNothing(
      nodeIdentities.map(({ datacenter, name }) => ({ NodeName: name, Datacenter: datacenter })),
    ),
  };
}

function namesOf(records: readonly (Policy | Role)[]): readonly Shape[] | undefined {
  return orNothing(records.map(({ id, name }) => ({ ID: id, Name: name })));
}

function orNothing<T>(list: readonly T[]): readonly T[] | undefined {
  return list.length === 0 ? undefined : list;
}

function versionOf(record: Stored<{ readonly id: string }>): Shape {
  return { Hash: hash('sha256', `${record.id} ${record.modRevision}`, 'base64'), ...indexesOf(record) };
}

function indexesOf({ createRevision, modRevision }: Stored<object>): Shape {
  return { CreateIndex: createRevision, ModifyIndex: modRevision };
}
