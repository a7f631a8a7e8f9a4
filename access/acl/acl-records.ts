// The policies and tokens that every cluster has, and the limits of Consul's ACLs. registry/records/access has the
// stored records.

import { anonymousAccessor } from '../../common/consul/consul-api.ts';
import {
  type Level,
  type Links,
  labelledKinds,
  type Policy,
  type Rule,
  singleKinds,
  type Token,
} from '../../registry/records/access/acl-records.ts';
import { digestOf } from '../../registry/records/names/token-digest.ts';
import type { AclMode } from '../../registry/records/nodes/acl-report.ts';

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

export const modeTexts: Readonly<Record<AclMode, string>> = {
  off: 'ACLs are off',
  'log-only': 'ACLs are logged, and not enforced',
  enforce: 'ACLs are enforced',
};
