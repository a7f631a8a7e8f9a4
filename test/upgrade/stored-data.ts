// What a fixture holds, as seen through the API: the build that wrote it records this, and the
// present one must give the same answers.

import type { Installation } from './installation.ts';

export const leaseId = '4660';

export interface Revisions {
  /** After the compaction, and before the last change. */
  readonly past: string;
  readonly last: string;
}

/** The file `expected.json` of a fixture. */
export interface Expected {
  readonly rootPassword?: string;
  /** The cluster that the saved copy of the registry names. */
  readonly endpoint: string;
  readonly revisions: Revisions;
  readonly store: unknown;
  readonly agent: AgentData;
  /** Absent if the release has no journal. */
  readonly history?: readonly string[];
  /** Absent if the release has no policies and datacenters. */
  readonly routing?: unknown;
  /** Absent if the release has no ACLs, prepared queries, named ports and usage reports. */
  readonly access?: { readonly headers: Record<string, string>; readonly data: unknown };
  /** Absent if the release has no logins and events. `secret` is the token of a login. */
  readonly logins?: { readonly secret: string; readonly data: unknown };
}

export interface AgentData {
  readonly services: readonly unknown[];
  readonly checks: readonly string[];
  /** Null if the release has no key-value store of Consul. */
  readonly kv: unknown;
}

export async function storeData(at: Installation, { past, last }: Revisions): Promise<unknown> {
  const lease = await at.v3<{ grantedTTL: string; keys: string[] }>('lease/timetolive', { ID: leaseId, keys: true });
  return {
    now: await at.rows('/', last),
    past: await at.rows('/data/', past),
    compacted: await at.rows('/data/', '2').then(String, (error: Error) => /has been compacted/.test(error.message)),
    hash: (await at.v3<{ hash: number }>('maintenance/hashkv', { revision: last })).hash,
    lease: [lease.grantedTTL, lease.keys],
    roles: (await at.v3<{ roles: string[] }>('auth/user/get', { name: 'alice' })).roles,
    permissions: (await at.v3<{ perm: unknown }>('auth/role/get', { role: 'reader' })).perm,
  };
}

export async function agentData(at: Installation): Promise<AgentData> {
  const services = await at.agent<Record<string, Record<string, unknown>>>('GET /v1/agent/services');
  const kv = await at.request('agent', 'GET /v1/kv/config?recurse');
  return {
    services: Object.entries(services)
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([id, { Service, Port, Tags, Meta, Weights }]) => ({ id, Service, Port, Tags, Meta, Weights })),
    checks: Object.keys(await at.agent<object>('GET /v1/agent/checks')).sort(),
    kv: kv.status === 200 ? kv.json : null,
  };
}

export async function history(at: Installation): Promise<readonly string[]> {
  const { stdout } = await at.cli('service', 'history', '--since=2020-01-01T00:00:00Z', '-w', 'json');
  const entries = JSON.parse(stdout) as readonly { firstMs: number; event: string; name: string }[];
  return entries.map(({ firstMs, event, name }) => `${firstMs} ${event} ${name}`);
}

export async function routingData(at: Installation): Promise<unknown> {
  const json = async (...words: string[]) => JSON.parse((await at.cli(...words, '-w', 'json')).stdout);
  const datacenters = (await json('datacenter', 'list')) as readonly Record<string, unknown>[];
  return {
    policies: await json('service', 'policy', 'show'),
    datacenters: datacenters.map(({ name, urls }) => ({ name, urls })),
  };
}

/** `headers` has a management token. */
export async function accessData(at: Installation, headers: Record<string, string>): Promise<unknown> {
  const paths = ['acl/policy/name/shop', 'acl/roles', 'acl/tokens', 'query', 'agent/service/api-1'];
  const answers = await Promise.all(paths.map((path) => at.agent(`GET /v1/${path}`, undefined, headers)));
  // A host lists tokens in the order in which it has learned of them, which a restart changes.
  (answers[paths.indexOf('acl/tokens')] as { CreateIndex: number }[]).sort((a, b) => a.CreateIndex - b.CreateIndex);
  return answers;
}

/** `headers` has a management token. */
export async function loginData(at: Installation, headers: Record<string, string>, secret: string): Promise<unknown> {
  const paths = ['acl/auth-method/jobs', 'acl/binding-rules'];
  const self = at.agent('GET /v1/acl/token/self', undefined, { 'x-consul-token': secret });
  return Promise.all([...paths.map((path) => at.agent(`GET /v1/${path}`, undefined, headers)), self]);
}
