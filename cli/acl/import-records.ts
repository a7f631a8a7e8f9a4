// Decides which of Consul's records the cluster gets, and in which form. A rule can also take a right away,
// so a role or token is taken over with all of its links, or not at all. Pure.

import { hash } from 'node:crypto';
import { builtInPolicies } from '../../access/acl/acl-records.ts';
import type { AclTable } from '../../access/acl/acl-table.ts';
import { parseRules } from '../../access/acl/rule-text.ts';
import { mayBind } from '../../access/login/binding.ts';
import { bindingFields, methodFields } from '../../access/login/method-records.ts';
import { FieldProblem, JsonFields } from '../../common/consul/json-fields.ts';
import { FileProblem } from '../../common/files/file-problem.ts';
import {
  type AclList,
  type AclRecords,
  type AuthMethod,
  type BindingRule,
  type Links,
  type Policy,
  parseAclRecord,
  type Role,
  type Token,
} from '../../registry/records/access/acl-records.ts';
import { digestOf, queryMark } from '../../registry/records/names/token-digest.ts';
import type {
  ConsulAcls,
  ConsulAuthMethod,
  ConsulLinks,
  ConsulPolicy,
  ConsulRole,
  ConsulToken,
} from './consul-acls.ts';
import { hasLinks, linkedIds, tokenText } from './token-links.ts';

/** Of a record, and of a batch. A cluster takes 1.5 MiB in one request by default. */
export const importBytesMax = 1024 * 1024;

/** The imported records that the cluster should have, by id. */
export type Wanted = { readonly [L in AclList]: Map<string, AclRecords[L]> };

export interface Selection {
  readonly wanted: Wanted;
  /** What could not be taken over, and why. */
  readonly problems: readonly string[];
}

/** A record, or why there is none. */
type Outcome<T> = T | string;

export function selectRecords(source: ConsulAcls, table: AclTable): Selection {
  const wanted: Wanted = {
    policies: new Map(),
    roles: new Map(),
    tokens: new Map(),
    methods: new Map(),
    bindings: new Map(),
  };
  const problems: string[] = [];
  const pinned = pinnedIds(table);
  const take = <L extends AclList>(list: L, subject: string, outcome: Outcome<AclRecords[L]>): void => {
    const problem = typeof outcome === 'string' ? outcome : storeProblem(list, outcome);
    if (problem !== undefined) problems.push(`${subject}: ${problem}`);
    else if (typeof outcome !== 'string') wanted[list].set(outcome.id, outcome);
  };
  const unlessTaken = <T extends Policy | Role>(list: 'policies' | 'roles', record: Outcome<T>): Outcome<T> => {
    if (typeof record === 'string') return record;
    return (ownNames[list].get(record.name) ?? record.id) === record.id
      ? record
      : 'the cluster has another with this name';
  };
  const namesIn = (list: 'policies' | 'roles'): ReadonlyMap<string, string> =>
    new Map(table.all(list).flatMap((it) => (isOwn(it) || pinned.has(it.id) ? [[it.name, it.id]] : [])));
  const ownNames = { policies: namesIn('policies'), roles: namesIn('roles') };
  const names = new Map([...source.policies, ...source.roles].map(({ ID, Name }) => [ID, Name]));
  const unlessCut = <T extends Role | Token>(record: Outcome<T>): Outcome<T> => {
    if (typeof record === 'string') return record;
    const policy = record.policies.find((id) => !builtInPolicies.has(id) && !wanted.policies.has(id));
    const role = 'roles' in record ? record.roles.find((id) => !wanted.roles.has(id)) : undefined;
    const id = policy ?? role;
    if (id === undefined) return record;
    return `its ${policy ? 'policy' : 'role'} "${names.get(id) ?? id}" was not taken over, and may deny something`;
  };

  for (const policy of source.policies.filter((each) => !isBuiltIn(each))) {
    take('policies', `policy "${policy.Name}"`, unlessTaken('policies', policyOf(policy)));
  }
  for (const role of source.roles) take('roles', `role "${role.Name}"`, unlessCut(unlessTaken('roles', roleOf(role))));
  const missing = [
    ...source.roles.flatMap(({ ID, Name }) => (wanted.roles.has(ID) ? [] : { bindType: 'role', name: Name })),
    ...source.policies.flatMap(({ ID, Name }) =>
      wanted.policies.has(ID) || builtInPolicies.has(ID) ? [] : { bindType: 'policy', name: Name },
    ),
  ];
  const methodIds = new Map<string | undefined, string>();
  for (const given of source.authMethods) {
    const outcome = importedMethod(given, { missing, source, table });
    take('methods', `auth method "${given.Name}"`, typeof outcome === 'string' ? outcome : outcome.method);
    if (typeof outcome === 'string') continue;
    methodIds.set(given.Name.toLowerCase(), outcome.method.id);
    for (const rule of outcome.rules) take('bindings', `binding rule ${rule.id}`, rule);
  }
  const marks = new Map<string | undefined, readonly string[]>();
  for (const { ID, ModifyIndex, Token: secret } of source.queries) {
    marks.set(secret, [...(marks.get(secret) ?? []), queryMark(ID, ModifyIndex)]);
  }
  for (const token of source.tokens) {
    const subject = tokenText({ id: token.AccessorID, description: token.Description ?? '' });
    const method = methodIds.get(token.AuthMethod?.toLowerCase());
    take('tokens', subject, unlessCut(unlessOwn(table, tokenOf(token, marks.get(token.SecretID), method))));
  }
  const keep = <L extends 'policies' | 'roles'>(list: L, noun: string): void => {
    for (const record of table.all(list).filter(({ id }) => pinned.has(id) && !wanted[list].has(id))) {
      if (!record.isImported) continue;
      wanted[list].set(record.id, record);
      problems.push(
        `${noun} "${record.name}": stays as it was, because a token or role that was not imported links to it`,
      );
    }
  };
  keep('policies', 'policy');
  keep('roles', 'role');
  return { wanted, problems };
}

/** Neither imported nor built in. */
function isOwn({
  isImported,
  modRevision,
}: {
  readonly isImported?: boolean | undefined;
  readonly modRevision: number;
}): boolean {
  return !isImported && modRevision > 0;
}

/** What our own tokens and roles link to. They could gain a right if it were removed. */
function pinnedIds(table: AclTable): ReadonlySet<string> {
  const holders = [...table.all('tokens'), ...table.all('roles')].filter(isOwn);
  const ids = holders.flatMap((holder) => linkedIds(holder, (id) => table.get('roles', id)));
  return new Set(ids.filter((id) => !builtInPolicies.has(id)));
}

function isBuiltIn({ Description, ID, Name }: ConsulPolicy): boolean {
  const builtIn = builtInPolicies.get(ID);
  return Name === builtIn?.name && Description === builtIn.description;
}

function storeProblem(list: AclList, record: AclRecords[AclList]): string | undefined {
  const value = JSON.stringify(record);
  if (Buffer.byteLength(value) > importBytesMax) return `needs more than ${importBytesMax / 1024} KiB`;
  const isValid = /^[0-9a-f-]{36}$/i.test(record.id) && parseAclRecord(list, record.id, value) !== undefined;
  return isValid ? undefined : 'has a field that cannot be read';
}

function policyOf({ Datacenters, Description = '', ID, Name, Rules = '' }: ConsulPolicy): Outcome<Policy> {
  const described = { id: ID, name: Name, description: Description, isImported: true } as const;
  const builtIn = builtInPolicies.get(ID);
  if (builtIn !== undefined) return { ...builtIn, ...described };
  try {
    return { ...described, text: Rules, rules: parseRules(Rules), datacenters: Datacenters ?? [] };
  } catch (error) {
    if (error instanceof FileProblem) return error.message;
    throw error;
  }
}

function linksOf({ NodeIdentities, Policies, ServiceIdentities, TemplatedPolicies }: ConsulLinks): Outcome<Links> {
  if (TemplatedPolicies?.length) return 'has templated policies; replace them with policies or identities';
  return {
    policies: (Policies ?? []).map(({ ID }) => ID),
    serviceIdentities: (ServiceIdentities ?? []).map((it) => ({
      name: it.ServiceName,
      datacenters: it.Datacenters ?? [],
    })),
    nodeIdentities: (NodeIdentities ?? []).map((it) => ({ name: it.NodeName, datacenter: it.Datacenter })),
  };
}

function roleOf(role: ConsulRole): Outcome<Role> {
  const links = linksOf(role);
  if (typeof links === 'string') return links;
  return { id: role.ID, name: role.Name, description: role.Description ?? '', isImported: true, ...links };
}

/** `method`: the id of the method of its login, if that is taken over. */
function tokenOf(token: ConsulToken, queries: Token['queries'], method: string | undefined): Outcome<Token> {
  if (token.Legacy || token.Rules || !token.AccessorID) return 'is a legacy token; upgrade it in Consul first';
  if (!token.SecretID) return 'Consul does not show its secret';
  const links = linksOf(token);
  if (typeof links === 'string') return links;
  return {
    id: token.AccessorID,
    description: token.Description ?? '',
    isImported: true,
    digest: digestOf(token.SecretID),
    ...links,
    roles: (token.Roles ?? []).map(({ ID }) => ID),
    isLocal: token.Local === true,
    createdMs: Math.max(0, Date.parse(token.CreateTime ?? '') || 0),
    ...(queries && { queries }),
    ...(token.AuthMethod ? { login: { methodName: token.AuthMethod, ...(method && { method }) } } : {}),
    ...(token.ExpirationTime ? { expiresMs: Date.parse(token.ExpirationTime) } : {}),
  };
}

function unlessOwn(table: AclTable, token: Outcome<Token>): Outcome<Token> {
  if (typeof token === 'string') return token;
  const twin = table.tokenWith(token.digest);
  if (twin !== undefined && twin.id !== token.id && !twin.isImported) return `${tokenText(twin)} has the same secret`;
  const stored = table.get('tokens', token.id);
  if (stored === undefined || !isOwn(stored)) return token;
  if (stored.digest !== token.digest) return 'the cluster has another with this accessor';
  // Above all the anonymous token, which both sides have.
  const linksText = (it: Token): string =>
    JSON.stringify([it.policies, it.roles, it.serviceIdentities, it.nodeIdentities]);
  return hasLinks(stored) && linksText(stored) !== linksText(token) ? 'the cluster has given it other links' : token;
}

interface ImportedMethod {
  readonly method: AuthMethod;
  readonly rules: readonly BindingRule[];
}

interface MethodSurroundings {
  readonly source: ConsulAcls;
  readonly table: AclTable;
  /** The roles and policies of Consul that were not taken over. */
  readonly missing: readonly { readonly bindType: string; readonly name: string }[];
}

/**
 * Decides which of Consul's auth methods the cluster gets. A rule can bind a role that takes a right away, so a method
 * is taken over with all of its rules and their roles, or not at all. Text says why it is not taken over.
 */
function importedMethod(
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
