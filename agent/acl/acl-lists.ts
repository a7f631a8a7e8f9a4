// The lists of Consul's ACL API, narrowed by their query parameters. Pure.

import type { AclList } from '../../access/acl/acl-records.ts';
import type { AclTable } from '../../access/acl/acl-table.ts';
import type { HostAcls } from '../../access/acl/host-acls.ts';
import { first, type QueryFields } from '../requests/read-query.ts';
import { bindingShape, methodShape, policyShape, roleShape, type Shape, tokenShape } from './acl-shapes.ts';

export interface ListRequest {
  readonly table: AclTable;
  readonly acls: Pick<HostAcls, 'isOver' | 'logins'>;
  readonly query: QueryFields;
  /** By accessor: the day of a token's last use. */
  readonly uses: ReadonlyMap<string, string> | undefined;
}

export function listShapes(list: AclList, { acls, query, table, uses }: ListRequest): readonly Shape[] {
  const has = (parameter: string, values: readonly (string | undefined)[]): boolean => {
    const wanted = first(query[parameter])?.toLowerCase();
    return !wanted || values.some((value) => value?.toLowerCase() === wanted);
  };
  switch (list) {
    case 'policies':
      return table.all(list).map((policy) => ({ ...policyShape(policy), Rules: undefined }));
    case 'roles':
      return table.all(list).flatMap((role) => (has('policy', role.policies) ? [roleShape(role, table)] : []));
    case 'methods':
      return table
        .all(list)
        .toSorted((a, b) => (a.name.toLowerCase() < b.name.toLowerCase() ? -1 : 1))
        .map((method) => ({ ...methodShape(method), Config: undefined }));
    case 'bindings':
      return table
        .all(list)
        .filter((rule) => has('authmethod', [table.get('methods', rule.method)?.name]))
        .map((rule) => bindingShape(rule, table))
        .filter((shape) => shape !== undefined);
    case 'tokens':
      return [...table.all(list), ...acls.logins.all().filter(({ id }) => table.get(list, id) === undefined)]
        .filter(
          (it) => has('policy', it.policies) && has('role', it.roles) && has('authmethod', [it.login?.methodName]),
        )
        .filter(
          (it) =>
            !acls.isOver(it) &&
            has(
              'servicename',
              it.serviceIdentities.map(({ name }) => name),
            ),
        )
        .map((token) => ({ ...tokenShape(token, table), LastUsed: uses?.get(token.id) }));
  }
}
