// Reads all ACLs of a Consul, or rejects: an import removes what this read lacks. All but the tokens
// are those of one moment, and each token is one that existed together with them.

import * as v from 'valibot';
import { managementPolicy } from '../../access/acl/acl-records.ts';
import {
  anonymousAccessor,
  type ConsulApi,
  ConsulError,
  hiddenSecret,
  verifyConsul,
} from '../../common/consul/consul-api.ts';
import * as field from '../../common/records/fields.ts';
import { expected } from '../../common/runtime/json-in.ts';
import { type ConsulQuery, listedQueries } from '../../registry/queries/consul-queries.ts';

const attemptsMax = 3;
const readsAtOnce = 16;
const needsWrite = 'the token may not read the secrets of tokens; it needs acl = "write"';

export const consulPolicySchema = v.object({
  ID: v.string(),
  Name: field.string,
  Description: field.optionalString,
  /** Not in a list. */
  Rules: field.optionalString,
  Datacenters: field.omittable(v.array(v.string())),
});
export type ConsulPolicy = field.Value<typeof consulPolicySchema>;

/** The list has no rules, so only the index shows that they have changed. */
const listedPolicySchema = v.object({ ID: v.string(), ModifyIndex: field.number });

export const consulLinksSchema = v.object({
  Policies: field.omittable(v.array(v.object({ ID: v.string() }))),
  ServiceIdentities: field.omittable(
    v.array(v.object({ ServiceName: field.string, Datacenters: field.omittable(v.array(v.string())) })),
  ),
  NodeIdentities: field.omittable(v.array(v.object({ NodeName: field.string, Datacenter: field.string }))),
  /** From Consul 1.17 on. */
  TemplatedPolicies: field.omittable(v.array(v.unknown())),
});
export type ConsulLinks = field.Value<typeof consulLinksSchema>;

export const consulRoleSchema = v.object({
  ...consulLinksSchema.entries,
  ID: v.string(),
  Name: field.string,
  Description: field.optionalString,
});
export type ConsulRole = field.Value<typeof consulRoleSchema>;

export const consulTokenSchema = v.object({
  ...consulLinksSchema.entries,
  /** Empty for a legacy token that Consul has not upgraded yet. */
  AccessorID: field.string,
  /** Not in the lists of older Consuls. */
  SecretID: field.optionalString,
  Description: field.optionalString,
  Roles: field.omittable(v.array(v.object({ ID: v.string() }))),
  Local: field.omittable(v.boolean()),
  CreateTime: field.optionalString,
  ExpirationTime: field.omittable(v.string()),
  /** A token from before 1.4 has its own rules. A list has only `Legacy`. */
  Rules: field.optionalString,
  Legacy: field.omittable(v.boolean()),
  AuthMethod: field.optionalString,
});
export type ConsulToken = field.Value<typeof consulTokenSchema>;

/** access/login/method-records.ts reads the other fields of these two. */
export const consulAuthMethodSchema = field.extensible({
  Name: field.string,
  CreateIndex: field.number,
});
export type ConsulAuthMethod = field.Value<typeof consulAuthMethodSchema>;

export const consulBindingRuleSchema = field.extensible({
  ID: v.string(),
  AuthMethod: field.string,
});
export type ConsulBindingRule = field.Value<typeof consulBindingRuleSchema>;

export interface ConsulAcls {
  readonly policies: readonly ConsulPolicy[];
  readonly roles: readonly ConsulRole[];
  readonly tokens: readonly ConsulToken[];
  /** That of their list. */
  readonly tokensIndex: number;
  readonly queries: readonly ConsulQuery[];
  readonly authMethods: readonly ConsulAuthMethod[];
  readonly bindingRules: readonly ConsulBindingRule[];
}

export async function readConsulAcls(consul: ConsulApi): Promise<ConsulAcls> {
  if (!(await verifyConsul(consul)).hasAcls) throw new Error('its ACLs are off');
  const readShared = () =>
    Promise.all([
      list(consul, listedPolicySchema, 'policies'),
      list(consul, consulRoleSchema, 'roles'),
      list(consul, consulAuthMethodSchema, 'auth-methods'),
      list(consul, consulBindingRuleSchema, 'binding-rules'),
    ]);
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    const before = await readShared();
    const [listed, roles, methods, bindingRules] = before;
    const { index: tokensIndex, items } = await indexedList(consul, consulTokenSchema, 'tokens');
    const tokens = await withSecrets(consul, items);
    const policies = await readEach(listed, ({ ID }) => one(consul, consulPolicySchema, 'policy', ID));
    const authMethods = await readEach(methods, ({ Name }) => one(consul, consulAuthMethodSchema, 'auth-method', Name));
    // The lists have the index of each record. This read also fails if our own token has gone meanwhile,
    // which Consul reports like a record that has gone.
    if (JSON.stringify(await readShared()) !== JSON.stringify(before) || policies.length < listed.length) continue;
    if (!policies.some(({ ID }) => ID === managementPolicy.id)) throw new Error('it lists no management policy');
    if (!tokens.some(({ AccessorID }) => AccessorID === anonymousAccessor))
      throw new Error('it lists no anonymous token');
    const queries = listedQueries((await consul.request({ path: 'query?consistent' })).value);
    return { policies, roles, tokens, tokensIndex, queries, authMethods, bindingRules };
  }
  throw new Error('its policies, roles or auth methods keep changing');
}

function withSecrets(consul: ConsulApi, tokens: readonly ConsulToken[]): Promise<readonly ConsulToken[]> {
  return readEach(tokens, async (listed) => {
    const isComplete = listed.SecretID !== undefined || listed.AccessorID === '';
    const token = isComplete ? listed : await one(consul, consulTokenSchema, 'token', listed.AccessorID);
    if (token?.SecretID === hiddenSecret) throw new Error(needsWrite);
    return token;
  });
}

async function list<T>(consul: ConsulApi, schema: field.Field<T>, name: string): Promise<readonly T[]> {
  return (await indexedList(consul, schema, name)).items;
}

async function indexedList<T>(
  consul: ConsulApi,
  schema: field.Field<T>,
  name: string,
): Promise<{ index: number; items: readonly T[] }> {
  const { index, isFiltered, value } = await consul
    .request({ path: `acl/${name}?consistent` })
    .catch((error: unknown) => {
      if (error instanceof ConsulError && error.status === 403) throw new Error(`${needsWrite}: ${error.message}`);
      throw error;
    });
  if (isFiltered) throw new Error(needsWrite);
  return { index, items: expected(v.array(schema), value, `a list of ${name}`) };
}

/** Undefined if it was deleted, or has expired, since it was listed. */
async function one<T>(consul: ConsulApi, schema: field.Field<T>, kind: string, id: string): Promise<T | undefined> {
  try {
    const { value } = await consul.request({ path: `acl/${kind}/${encodeURIComponent(id)}` });
    return expected(schema, value, `a ${kind}`);
  } catch (error) {
    if (error instanceof ConsulError && error.status < 500 && error.message.includes('ACL not found')) return undefined;
    throw error;
  }
}

async function readEach<Item, T>(
  listed: readonly Item[],
  read: (item: Item) => Promise<T | undefined>,
): Promise<readonly T[]> {
  const all: T[] = [];
  for (let start = 0; start < listed.length; start += readsAtOnce) {
    const part = await Promise.all(listed.slice(start, start + readsAtOnce).map(read));
    all.push(...part.filter((item) => item !== undefined));
  }
  return all;
}
