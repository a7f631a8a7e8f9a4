// The keys and values of Consul's ACLs in the cluster. They are outside the range of the catalog, and of
// what a keeper may write. Secrets are stored only as digests.
// A policy has its text and its rules, so that readers need no parser.

import { hash } from 'node:crypto';
import { anonymousAccessor } from '../../common/consul/consul-api.ts';
import type { AclMode } from '../model/acl-report.ts';
import { aclPrefix } from '../model/key-kinds.ts';
import { labelledKinds, levels, type Rule, singleKinds } from './rights.ts';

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
}

export interface AclRecords {
  readonly policies: Policy;
  readonly roles: Role;
  readonly tokens: Token;
}
export type AclList = keyof AclRecords;
export const aclLists: readonly AclList[] = ['policies', 'roles', 'tokens'];

export const aclKey = (list: AclList, id: string): string => `${aclPrefix}${list}/${id}`;

/** Secrets are random and long, so a digest needs no salt. */
export const digestOf = (secret: string): string => hash('sha256', secret);

/**
 * Consul hides the token of a prepared query from a bridge, which stores this in the place of a digest. It is
 * good for one version of the query, so whoever changes that in Consul does not inherit the token.
 */
export const queryMark = (id: string, modifyIndex: number): string => `${id}@${modifyIndex}`;
export const isQueryMark = (text: string): boolean => text.includes('@');

export const noLinks: Links = { policies: [], serviceIdentities: [], nodeIdentities: [] };

const managementRules: readonly Rule[] = [
  ...singleKinds.map((kind) => ({ kind, label: '', isPrefix: false, level: 'write' }) as const),
  ...labelledKinds.map((kind) => ({ kind, label: '', isPrefix: true, level: 'write' }) as const),
];

/** Every cluster has it. Only its name and description can be stored. */
export const managementPolicy: Policy = {
  id: '00000000-0000-0000-0000-000000000001',
  name: 'global-management',
  description: 'Builtin Policy that grants unlimited access',
  text: managementRules.map(ruleText).join('\n'),
  rules: managementRules,
  datacenters: [],
};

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
  }),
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
