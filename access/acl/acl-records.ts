// The keys and values of Consul's ACLs in the cluster. They are outside the range of the catalog, and of
// what a keeper may write. Secrets are stored only as digests.
// A policy has its text and its rules, so that readers need no parser.

import { anonymousAccessor } from '../../common/consul/consul-api.ts';
import { aclPrefix } from '../../registry/records/key-kinds.ts';
import { digestOf } from '../../registry/records/names/token-digest.ts';
import type { AclMode } from '../../registry/records/nodes/acl-report.ts';
import { type Level, labelledKinds, levels, type Rule, singleKinds } from './rights.ts';

export type { AclMode };

interface Described {
  /** A UUID; the accessor of a token. */
  readonly id: string;
  readonly description: string;
  /** `acl import` has written it, and removes it when Consul no longer has it. */
  readonly isImported?: true;
}

export interface Policy extends Described {
  readonly name: string;
  readonly text: string;
  readonly rules: readonly Rule[];
  /** Empty for all. */
  readonly datacenters: readonly string[];
}

export interface Links {
  /** Ids. One that no longer exists grants nothing. */
  readonly policies: readonly string[];
  readonly serviceIdentities: readonly { readonly name: string; readonly datacenters: readonly string[] }[];
  readonly nodeIdentities: readonly { readonly name: string; readonly datacenter: string }[];
}

export interface Role extends Described, Links {
  readonly name: string;
}

export interface Token extends Described, Links {
  /** `digestOf` its secret. */
  readonly digest: string;
  readonly roles: readonly string[];
  readonly isLocal: boolean;
  /** Wall-clock ms. */
  readonly createdMs: number;
  readonly expiresMs?: number;
  /** The `queryMark` of each prepared query in Consul that has this token. */
  readonly queries?: readonly string[];
  readonly login?: Login;
}

/** How a token was made. */
export interface Login {
  readonly methodName: string;
  /** The token ends with the method that has this id. Absent if an import could not take that over. */
  readonly method?: string;
  /** Consul's `CreateIndex`, if a host has logged in there too. Only that host's own record has it. */
  readonly consulIndex?: number;
  /** Tells the workloads of a method apart, by a short digest of the JWT's `sub`. Only hosts' own records have it. */
  readonly subject?: string;
}

/** An auth method of the type `jwt`. Its id is new for each creation, so old tokens do not return with its name. */
export interface AuthMethod extends Described {
  readonly name: string;
  readonly displayName: string;
  /** As its client wrote it. ../login/jwt-settings.ts reads it. */
  readonly config: Readonly<Record<string, unknown>>;
  /** Empty or `local`, which mean the same. */
  readonly locality: string;
  /** 0 for tokens that never expire. */
  readonly tokenLifeMs: number;
  /** The cluster has all tokens that Consul had at this index, as far as an import could take them. */
  readonly importedIndex?: number | undefined;
}

export interface BindingRule extends Described {
  /** An id. Without that method, the rule counts as deleted. */
  readonly method: string;
  readonly selector: string;
  readonly bindType: string;
  readonly bindName: string;
}

export interface AclRecords {
  readonly policies: Policy;
  readonly roles: Role;
  readonly tokens: Token;
  readonly methods: AuthMethod;
  readonly bindings: BindingRule;
}
export type AclList = keyof AclRecords;
export const aclLists: readonly AclList[] = ['policies', 'roles', 'tokens', 'methods', 'bindings'];

export const aclKey = (list: AclList, id: string): string => `${aclPrefix}${list}/${id}`;

/** Consul's limits for a token that expires. */
export const tokenLifeMs = { min: 60_000, max: 86_400_000 } as const;

/** The names of service and node identities, as in Consul. */
export const isIdentityName = (name: string): boolean => /^[a-z\d_-]{1,256}$/.test(name) && !/^[_-]|[_-]$/.test(name);
export const isRoleName = (name: string): boolean => /^[\w-]{1,256}$/.test(name);
export const isPolicyName = (name: string): boolean => name.length <= 256 && /^[\w-]+(?:\/[\w-]*)?$/.test(name);

export const noLinks: Links = { policies: [], serviceIdentities: [], nodeIdentities: [] };

function builtInPolicy(level: Level, head: Pick<Policy, 'id' | 'name' | 'description'>): Policy {
  const rules: readonly Rule[] = [
    ...singleKinds.map((kind) => ({ kind, label: '', isPrefix: false, level })),
    ...labelledKinds.map((kind) => ({ kind, label: '', isPrefix: true, level })),
  ];
  return { ...head, text: rules.map(ruleText).join('\n'), rules, datacenters: [] };
}

export const managementPolicy: Policy = builtInPolicy('write', {
  id: '00000000-0000-0000-0000-000000000001',
  name: 'global-management',
  description: 'Builtin Policy that grants unlimited access',
});
const readOnlyPolicy: Policy = builtInPolicy('read', {
  id: '00000000-0000-0000-0000-000000000002',
  name: 'builtin/global-read-only',
  description: 'Builtin Policy that grants read access to everything',
});

/** By id. Every cluster has them. Only their names and descriptions can be stored. */
export const builtInPolicies: ReadonlyMap<string, Policy> = new Map(
  [managementPolicy, readOnlyPolicy].map((policy) => [policy.id, policy]),
);

/** For requests without a token, until one with its id is stored. */
export const anonymousToken: Token = {
  ...noLinks,
  id: anonymousAccessor,
  description: 'Anonymous Token',
  digest: digestOf('anonymous'),
  roles: [],
  isLocal: false,
  createdMs: 0,
};

/** In the syntax of a policy. */
export function ruleText({ isPrefix, kind, label, level }: Rule): string {
  if (singleKinds.some((each) => each === kind)) return `${kind} = "${level}"`;
  return `${kind}${isPrefix ? '_prefix' : ''} ${JSON.stringify(label)} { policy = "${level}" }`;
}

type Test = (value: unknown) => boolean;
const isText: Test = (value) => typeof value === 'string';
const isBoolean: Test = (value) => typeof value === 'boolean';
const listOf =
  (test: Test): Test =>
  (value) =>
    Array.isArray(value) && value.every(test);
const having =
  (fields: Readonly<Record<string, Test>>): Test =>
  (value) =>
    typeof value === 'object' &&
    value !== null &&
    Object.entries(fields).every(([name, test]) => test((value as Record<string, unknown>)[name]));

const described = { id: isText, description: isText };
const links = {
  policies: listOf(isText),
  serviceIdentities: listOf(having({ name: isText, datacenters: listOf(isText) })),
  nodeIdentities: listOf(having({ name: isText, datacenter: isText })),
};
const isRule = having({
  kind: isText,
  label: isText,
  isPrefix: isBoolean,
  level: (it) => levels.includes(it as never),
});
const shapes: Readonly<Record<AclList, Test>> = {
  policies: having({ ...described, name: isText, text: isText, rules: listOf(isRule), datacenters: listOf(isText) }),
  roles: having({ ...described, ...links, name: isText }),
  tokens: having({
    ...described,
    ...links,
    digest: isText,
    roles: listOf(isText),
    isLocal: isBoolean,
    createdMs: Number.isFinite,
    expiresMs: (it) => it === undefined || Number.isFinite(it),
    queries: (it) => it === undefined || listOf(isText)(it),
    login: (it) => it === undefined || having({ methodName: isText, method: (id) => isText(id ?? '') })(it),
  }),
  methods: having({
    ...described,
    name: isText,
    displayName: isText,
    config: having({}),
    locality: isText,
    tokenLifeMs: Number.isFinite,
  }),
  bindings: having({ ...described, method: isText, selector: isText, bindType: isText, bindName: isText }),
};

/** Undefined unless the value is the record with this id. Unknown fields are kept. */
export function parseAclRecord<L extends AclList>(list: L, id: string, value: string): AclRecords[L] | undefined {
  try {
    const record = JSON.parse(value) as AclRecords[L];
    return shapes[list](record) && record.id === id ? record : undefined;
  } catch {
    return undefined;
  }
}

export const modeTexts: Readonly<Record<AclMode, string>> = {
  off: 'ACLs are off',
  'log-only': 'ACLs are logged, and not enforced',
  enforce: 'ACLs are enforced',
};
