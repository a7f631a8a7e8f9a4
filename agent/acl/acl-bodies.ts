// Turns the body of a request into the record to store. Pure.
// All functions throw a FieldProblem.

import {
  builtInPolicies,
  isIdentityName,
  isPolicyName,
  isRoleName,
  tokenLifeMs,
} from '../../access/acl/acl-records.ts';
import type { AclTable } from '../../access/acl/acl-table.ts';
import { parseRules, rulesCharsMax } from '../../access/acl/rule-text.ts';
import { bindingFields, isMethodName, methodFields } from '../../access/login/method-records.ts';
import { hiddenSecret, hiddenSecretText } from '../../common/consul/consul-api.ts';
import { JsonFields } from '../../common/consul/json-fields.ts';
import { FileProblem } from '../../common/files/file-problem.ts';
import { parseDuration } from '../../common/runtime/units.ts';
import { isUuid } from '../../common/runtime/uuid.ts';
import type {
  AclList,
  AclRecords,
  AuthMethod,
  BindingRule,
  Links,
  Policy,
  Role,
  Token,
} from '../../registry/records/access/acl-records.ts';
import { quoted } from '../../registry/records/names/dns-label.ts';
import { digestOf } from '../../registry/records/names/token-digest.ts';

const nameAdvice = 'expected letters, digits, "-" and "_"';
const reservedIds = '00000000-0000-0000-0000-0000000000';
/** Go's clients send it for a time that is not set. */
const zeroTime = '0001-01-01T00:00:00Z';

export const singular: Readonly<Record<AclList, string>> = {
  policies: 'policy',
  roles: 'role',
  tokens: 'token',
  methods: 'auth method',
  bindings: 'binding rule',
};

export interface Draft<T> {
  readonly table: AclTable;
  /** Undefined for a new one. */
  readonly before: T | undefined;
  readonly wallMs: number;
  newId(): string;
}

export function policyIn(body: unknown, draft: Draft<Policy>): Policy {
  return JsonFields.read(body, (fields) => {
    const head = headIn(fields, 'policies', draft);
    const [text, datacenters] = [fields.text('Rules', rulesCharsMax), fields.texts('Datacenters')];
    const builtIn = builtInPolicies.get(head.id);
    if (builtIn !== undefined && (text !== builtIn.text || datacenters.length > 0)) {
      throw fields.problem('Rules', 'only the name and the description of a built-in policy can be changed');
    }
    try {
      return { ...head, text, datacenters, rules: parseRules(text) };
    } catch (error) {
      throw error instanceof FileProblem ? fields.problem('Failed to parse ACL rules', error.message) : error;
    }
  });
}

export function roleIn(body: unknown, draft: Draft<Role>): Role {
  return JsonFields.read(body, (fields) => ({ ...headIn(fields, 'roles', draft), ...linksIn(fields, draft.table) }));
}

/** `secret` is undefined unless the token is new. */
export function tokenIn(body: unknown, draft: Draft<Token>): { readonly token: Token; readonly secret?: string } {
  const { before, table, wallMs } = draft;
  return JsonFields.read(body, (fields) => {
    fields.ignore('CreateTime', 'LastUsed', 'Hash', 'CreateIndex', 'ModifyIndex');
    const [id, secret] = [fields.text('AccessorID'), fields.text('SecretID')];
    const [isLocal, expiresMs] = [fields.flag('Local'), expiryIn(fields, wallMs)];
    if (![before?.login?.methodName, ''].includes(fields.text('AuthMethod'))) {
      throw fields.problem('AuthMethod', 'only a login sets it');
    }
    const roles = linkedIn(fields, table, 'roles');
    const changeable = { description: fields.text('Description', 2048), roles, ...linksIn(fields, table) };
    if (before !== undefined) {
      const fixed = {
        AccessorID: id === '' || id === before.id,
        SecretID: secret === '' || secret === hiddenSecret || digestOf(secret) === before.digest,
        Local: isLocal === before.isLocal,
        ExpirationTime: expiresMs === undefined || expiresMs === before.expiresMs,
      };
      const changed = Object.entries(fixed).find(([, isSame]) => !isSame);
      if (changed !== undefined) throw fields.problem(changed[0], 'cannot be changed');
      return { token: { ...before, ...changeable } };
    }
    if (expiresMs !== undefined && (expiresMs < wallMs + tokenLifeMs.min || expiresMs > wallMs + tokenLifeMs.max)) {
      throw fields.problem('ExpirationTime', 'must be from 1 minute to 24 hours in the future');
    }
    if (secret === hiddenSecret) throw fields.problem('SecretID', hiddenSecretText);
    const ids = { AccessorID: id || draft.newId(), SecretID: secret || draft.newId() };
    for (const [name, each] of Object.entries(ids)) {
      if (!isUuid(each) || each.startsWith(reservedIds)) throw fields.problem(name, 'expected a random UUID');
      // Accessors are public, so none may be a secret.
      const isUsed = table.get('tokens', each) ?? table.tokenWith(digestOf(each));
      if (isUsed || ids.AccessorID === ids.SecretID) throw fields.problem(name, 'is already in use');
    }
    const token = { id: ids.AccessorID, digest: digestOf(ids.SecretID), isLocal, createdMs: wallMs, ...changeable };
    return { token: expiresMs === undefined ? token : { ...token, expiresMs }, secret: ids.SecretID };
  });
}

/** As in Consul, it replaces a method of the same name. `nameInPath` may be empty. */
export function methodIn(body: unknown, nameInPath: string, { newId, table }: Draft<unknown>): AuthMethod {
  return JsonFields.read(body, (fields) => {
    const name = fields.text('Name') || nameInPath;
    if (nameInPath !== '' && name !== nameInPath) throw fields.problem('Name', 'differs from the URL');
    if (!isMethodName(name)) throw fields.problem('Name', nameAdvice);
    const before = table.named('methods', name);
    return {
      ...originOf({ before, newId }),
      name,
      importedIndex: before?.importedIndex,
      ...methodFields(fields, before === undefined),
    };
  });
}

export function bindingIn(body: unknown, draft: Draft<BindingRule>): BindingRule {
  const { before, table } = draft;
  return JsonFields.read(body, (fields) => {
    const [id, name] = [fields.text('ID'), fields.text('AuthMethod')];
    if (id !== '' && id !== before?.id)
      throw fields.problem('ID', before ? 'differs from the URL' : 'cannot be chosen');
    const method = name === '' ? table.get('methods', before?.method ?? '') : table.named('methods', name);
    if (method === undefined) throw fields.problem('AuthMethod', `cannot find auth method with name ${quoted(name)}`);
    if (before !== undefined && method.id !== before.method) throw fields.problem('AuthMethod', 'cannot be changed');
    return { ...originOf(draft), ...bindingFields(fields, method) };
  });
}

function headIn(
  fields: JsonFields,
  list: 'policies' | 'roles',
  { before, newId, table }: Draft<Policy | Role>,
): Pick<Role, 'id' | 'name' | 'description' | 'isImported'> {
  fields.ignore('Hash', 'CreateIndex', 'ModifyIndex');
  const [id, name] = [fields.text('ID'), fields.text('Name', 256)];
  if (id !== '' && id !== before?.id) throw fields.problem('ID', before ? 'differs from the URL' : 'cannot be chosen');
  if (!(list === 'roles' ? isRoleName : isPolicyName)(name)) throw fields.problem('Name', nameAdvice);
  if (name.startsWith('builtin/') && name !== before?.name) throw fields.problem('Name', '"builtin/" is reserved');
  if ((table.named(list, name) ?? before)?.id !== before?.id) {
    throw fields.problem('Name', `a ${singular[list]} with name ${quoted(name)} already exists`);
  }
  return { ...originOf({ before, newId }), name, description: fields.text('Description') };
}

function originOf({
  before,
  newId,
}: Pick<Draft<AclRecords[AclList]>, 'before' | 'newId'>): Pick<Role, 'id' | 'isImported'> {
  return { id: before?.id ?? newId(), ...(before?.isImported && { isImported: true }) };
}

function linksIn(fields: JsonFields, table: AclTable): Links {
  const nameIn = (identity: JsonFields, field: string): string => {
    const name = identity.text(field, 256);
    if (isIdentityName(name)) return name;
    throw identity.problem(field, 'expected small letters and digits, with "-" and "_" between them');
  };
  return {
    policies: linkedIn(fields, table, 'policies'),
    serviceIdentities: fields.objects('ServiceIdentities', (identity) => ({
      name: nameIn(identity, 'ServiceName'),
      datacenters: identity.texts('Datacenters'),
    })),
    nodeIdentities: fields.objects('NodeIdentities', (identity) => {
      const datacenter = identity.text('Datacenter');
      if (datacenter === '') throw identity.problem('Datacenter', 'is missing');
      return { name: nameIn(identity, 'NodeName'), datacenter };
    }),
  };
}

function linkedIn(fields: JsonFields, table: AclTable, list: 'policies' | 'roles'): readonly string[] {
  const ids = fields.objects(list === 'roles' ? 'Roles' : 'Policies', (link) => {
    const [id, name] = [link.text('ID'), link.text('Name')];
    const found = id === '' ? table.named(list, name) : table.get(list, id);
    if (found !== undefined) return found.id;
    throw link.problem(id === '' ? 'Name' : 'ID', `No such ACL ${singular[list]} ${quoted(id || name)}`);
  });
  return [...new Set(ids)];
}

/** The TTL is text with a unit, or nanoseconds. */
function expiryIn(fields: JsonFields, wallMs: number): number | undefined {
  const [ttl = 0, time] = [fields.any('ExpirationTTL'), fields.text('ExpirationTime')];
  const ttlMs = typeof ttl === 'number' ? ttl / 1e6 : parseDuration(String(ttl));
  if (ttlMs === undefined) throw fields.problem('ExpirationTTL', 'expected a duration such as 1h');
  if (time === '' || time === zeroTime) return ttlMs === 0 ? undefined : wallMs + Math.round(ttlMs);
  if (ttlMs === 0 && /^\d{4}-\d\d-\d\dT/.test(time) && Number.isFinite(Date.parse(time))) return Date.parse(time);
  throw fields.problem('ExpirationTime', 'expected a time such as 2030-01-31T12:00:00Z, and no ExpirationTTL');
}
