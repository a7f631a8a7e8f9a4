// Reads all ACLs of a Consul, or rejects: an import removes what this read lacks. All but the tokens
// are those of one moment, and each token is one that existed together with them.

import { managementPolicy } from '../../access/acl/acl-records.ts';
import {
  anonymousAccessor,
  type ConsulApi,
  ConsulError,
  hiddenSecret,
  verifyConsul,
} from '../../common/consul/consul-api.ts';
import type { ConsulQuery } from '../../registry/queries/consul-queries.ts';

const attemptsMax = 3;
const readsAtOnce = 16;
const needsWrite = 'the token may not read the secrets of tokens; it needs acl = "write"';

type List<T> = readonly T[] | null;

export interface ConsulPolicy {
  readonly ID: string;
  readonly Name: string;
  readonly Description?: string;
  /** Not in a list. */
  readonly Rules?: string;
  readonly Datacenters?: List<string>;
}

export interface ConsulLinks {
  readonly Policies?: List<{ readonly ID: string }>;
  readonly ServiceIdentities?: List<{ readonly ServiceName: string; readonly Datacenters?: List<string> }>;
  readonly NodeIdentities?: List<{ readonly NodeName: string; readonly Datacenter: string }>;
  /** From Consul 1.17 on. */
  readonly TemplatedPolicies?: List<unknown>;
}

export interface ConsulRole extends ConsulLinks {
  readonly ID: string;
  readonly Name: string;
  readonly Description?: string;
}

export interface ConsulToken extends ConsulLinks {
  /** Empty for a legacy token that Consul has not upgraded yet. */
  readonly AccessorID: string;
  /** Not in the lists of older Consuls. */
  readonly SecretID?: string;
  readonly Description?: string;
  readonly Roles?: List<{ readonly ID: string }>;
  readonly Local?: boolean;
  readonly CreateTime?: string;
  readonly ExpirationTime?: string | null;
  /** A token from before 1.4 has its own rules. A list has only `Legacy`. */
  readonly Rules?: string;
  readonly Legacy?: boolean;
  readonly AuthMethod?: string;
}

/** access/login/method-records.ts reads the other fields of these two. */
export interface ConsulAuthMethod {
  readonly Name: string;
  readonly CreateIndex: number;
}

export interface ConsulBindingRule {
  readonly ID: string;
  readonly AuthMethod: string;
}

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
      list<ConsulPolicy>(consul, 'policies'),
      list<ConsulRole>(consul, 'roles'),
      list<ConsulAuthMethod>(consul, 'auth-methods'),
      list<ConsulBindingRule>(consul, 'binding-rules'),
    ]);
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    const before = await readShared();
    const [listed, roles, methods, bindingRules] = before;
    const { index: tokensIndex, items } = await indexedList<ConsulToken>(consul, 'tokens');
    const tokens = await withSecrets(consul, items);
    const policies = await readEach(listed, ({ ID }) => one<ConsulPolicy>(consul, 'policy', ID));
    const authMethods = await readEach(methods, ({ Name }) => one<ConsulAuthMethod>(consul, 'auth-method', Name));
    // The lists have the index of each record. This read also fails if our own token has gone meanwhile,
    // which Consul reports like a record that has gone.
    if (JSON.stringify(await readShared()) !== JSON.stringify(before) || policies.length < listed.length) continue;
    if (!policies.some(({ ID }) => ID === managementPolicy.id)) throw new Error('it lists no management policy');
    if (!tokens.some(({ AccessorID }) => AccessorID === anonymousAccessor))
      throw new Error('it lists no anonymous token');
    const queries = (await consul.request({ path: 'query?consistent' })).value as ConsulAcls['queries'];
    return { policies, roles, tokens, tokensIndex, queries, authMethods, bindingRules };
  }
  throw new Error('its policies, roles or auth methods keep changing');
}

function withSecrets(consul: ConsulApi, tokens: readonly ConsulToken[]): Promise<readonly ConsulToken[]> {
  return readEach(tokens, async (listed) => {
    const isComplete = listed.SecretID !== undefined || listed.AccessorID === '';
    const token = isComplete ? listed : await one<ConsulToken>(consul, 'token', listed.AccessorID);
    if (token?.SecretID === hiddenSecret) throw new Error(needsWrite);
    return token;
  });
}

async function list<T>(consul: ConsulApi, name: string): Promise<readonly T[]> {
  return (await indexedList<T>(consul, name)).items;
}

async function indexedList<T>(consul: ConsulApi, name: string): Promise<{ index: number; items: readonly T[] }> {
  const { index, isFiltered, value } = await consul
    .request({ path: `acl/${name}?consistent` })
    .catch((error: unknown) => {
      if (error instanceof ConsulError && error.status === 403) throw new Error(`${needsWrite}: ${error.message}`);
      throw error;
    });
  if (isFiltered) throw new Error(needsWrite);
  if (!Array.isArray(value)) throw new Error(`the answer is not a list of ${name}`);
  return { index, items: value as readonly T[] };
}

/** Undefined if it was deleted, or has expired, since it was listed. */
async function one<T>(consul: ConsulApi, kind: string, id: string): Promise<T | undefined> {
  try {
    const { value } = await consul.request({ path: `acl/${kind}/${encodeURIComponent(id)}` });
    if (typeof value !== 'object' || value === null) throw new Error(`the answer is not a ${kind}`);
    return value as T;
  } catch (error) {
    if (error instanceof ConsulError && error.status < 500 && error.message.includes('ACL not found')) return undefined;
    throw error;
  }
}

async function readEach<T>(listed: readonly T[], read: (item: T) => Promise<T | undefined>): Promise<readonly T[]> {
  const all: T[] = [];
  for (let start = 0; start < listed.length; start += readsAtOnce) {
    const part = await Promise.all(listed.slice(start, start + readsAtOnce).map(read));
    all.push(...part.filter((item) => item !== undefined));
  }
  return all;
}
