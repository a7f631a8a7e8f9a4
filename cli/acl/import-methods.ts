// Decides which of Consul's auth methods the cluster gets. A rule can bind a role that takes a right away,
// so a method is taken over with all of its rules and their roles, or not at all. Pure.

import { hash } from 'node:crypto';
import type { AuthMethod, BindingRule } from '../../access/acl/acl-records.ts';
import type { AclTable } from '../../access/acl/acl-table.ts';
import { mayBind } from '../../access/login/binding.ts';
import { bindingFields, methodFields } from '../../access/login/method-records.ts';
import { FieldProblem, JsonFields } from '../../common/consul/json-fields.ts';
import type { ConsulAcls, ConsulAuthMethod } from './consul-acls.ts';

export interface ImportedMethod {
  readonly method: AuthMethod;
  readonly rules: readonly BindingRule[];
}

export interface MethodSurroundings {
  readonly source: ConsulAcls;
  readonly table: AclTable;
  /** The roles and policies of Consul that were not taken over. */
  readonly missing: readonly { readonly bindType: string; readonly name: string }[];
}

/** Text says why it is not taken over. */
export function importedMethod(
  given: ConsulAuthMethod,
  { missing, source, table }: MethodSurroundings,
): ImportedMethod | string {
  const { Name: name, ...rest } = given;
  const namesake = table.named('methods', name);
  if (namesake !== undefined && !namesake.isImported) return 'the cluster has another with this name';
  try {
    const id = idOf(given);
    // The plan raises it after the tokens.
    const importedIndex = table.get('methods', id)?.importedIndex;
    const method: AuthMethod = {
      id,
      name,
      isImported: true,
      importedIndex,
      ...JsonFields.read(rest, (it) => methodFields(it, true)),
    };
    const rules = source.bindingRules
      .filter(({ AuthMethod }) => AuthMethod.toLowerCase() === name.toLowerCase())
      .map(({ AuthMethod: _, ID, ...fields }): BindingRule => {
        const read = (it: JsonFields): Omit<BindingRule, 'id'> => bindingFields(it, method);
        return { id: ID, isImported: true, ...JsonFields.read(fields, read, `binding rule ${ID}: `) };
      });
    const lost = missing.find((it) => rules.some((rule) => rule.bindType === it.bindType && mayBind(rule, it.name)));
    if (lost === undefined) return { method, rules };
    return `its ${lost.bindType} "${lost.name}" was not taken over, and may deny something`;
  } catch (error) {
    if (error instanceof FieldProblem) return error.message;
    throw error;
  }
}

/** Consul's methods have no id. This one is the same in every import, until the method is created again. */
function idOf({ CreateIndex, Name }: ConsulAuthMethod): string {
  const hex = hash('sha256', `${Name.toLowerCase()} ${CreateIndex}`);
  return hex.replace(/^(.{8})(.{4})(.{4})(.{4})(.{12}).*$/, '$1-$2-$3-$4-$5');
}
