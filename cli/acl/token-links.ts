// What a token or a role links to: whether to anything, and in words. Pure.

import type { AclTable } from '../../access/acl/acl-table.ts';
import type { BoundLinks } from '../../access/login/binding.ts';
import type { Role, Token } from '../../registry/records/access/acl-records.ts';

export function hasLinks({ nodeIdentities, policies, roles, serviceIdentities }: Token): boolean {
  return [policies, roles, serviceIdentities, nodeIdentities].some(({ length }) => length > 0);
}

export function withoutLinks(token: Token): Token {
  return { ...token, policies: [], roles: [], serviceIdentities: [], nodeIdentities: [] };
}

/** The ids of its roles and policies, and of the policies of these roles. */
export function linkedIds(holder: Token | Role, roleWith: (id: string) => Role | undefined): readonly string[] {
  const roles = 'roles' in holder ? holder.roles : [];
  return [...holder.policies, ...roles, ...roles.flatMap((id) => roleWith(id)?.policies ?? [])];
}

export type LinkNames = Readonly<Record<keyof BoundLinks, readonly string[]>>;

export function linkNames(table: AclTable, token: BoundLinks): LinkNames {
  return {
    policies: token.policies.flatMap((id) => table.get('policies', id)?.name ?? []),
    roles: token.roles.flatMap((id) => table.get('roles', id)?.name ?? []),
    serviceIdentities: token.serviceIdentities.map(({ name }) => name),
    nodeIdentities: token.nodeIdentities.map(({ name }) => name),
  };
}

/** `policy:shop,service:web`; empty for none. */
export function linksText({ nodeIdentities, policies, roles, serviceIdentities }: LinkNames): string {
  return [
    ...policies.map((name) => `policy:${name}`),
    ...roles.map((name) => `role:${name}`),
    ...serviceIdentities.map((name) => `service:${name}`),
    ...nodeIdentities.map((name) => `node:${name}`),
  ].join(',');
}

/** `token 5f42… ("shop")` */
export function tokenText({ description, id }: Pick<Token, 'id' | 'description'>): string {
  return `token ${id || 'without an accessor'}${description === '' ? '' : ` (${JSON.stringify(description)})`}`;
}
