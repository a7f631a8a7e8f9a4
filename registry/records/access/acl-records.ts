// The records of Consul's ACLs. They are outside the range of the catalog, and of what a keeper may write. Secrets
// are stored only as digests. A record with a field of the wrong type grants nothing.

import * as v from 'valibot';
import * as field from '../../../common/records/fields.ts';
import type { RecordOf } from '../../../common/records/record-keys.ts';
import { isMapping } from '../../../common/runtime/parsed-values.ts';
import { declareKey, declareRecord } from '../declaration.ts';
import { aged, orWithHost, overwritten, ownedBy, untilDeleted, usageAgeMaxMs, whileRunning } from '../lifetimes.ts';

export const labelledKinds = ['agent', 'event', 'key', 'node', 'query', 'service', 'session'] as const;
/** Their label is empty. */
export const singleKinds = ['acl', 'keyring', 'mesh', 'operator', 'peering'] as const;
export type Kind = (typeof labelledKinds)[number] | (typeof singleKinds)[number];

/** In the order in which one beats the other. */
export const levels = ['read', 'list', 'write', 'deny'] as const;
export type Level = (typeof levels)[number];

/** The keys of the ACLs. `aclListRecords` has the schema of each list. */
export const aclRecords = declareKey({
  key: 'acl/LIST/ID',
  description:
    'a policy, role, token, auth method or binding rule of the [ACLs](acls.md); change these keys only with `rollcall acl` or `consul acl`',
  writers: ['acl', 'operator'],
  lifetime: {
    ...untilDeleted,
    text: 'when you delete the key; an expired token is deleted when a new token is created',
  },
  restore: 'named',
  secrets: ['digest'],
  encoding: 'JSON',
});

/** The mode of the ACLs. An unknown mode counts as `enforce`. */
export const aclModeRecord = declareKey({
  key: 'acl/mode',
  description: '`off`, `log-only` or `enforce`',
  writers: ['acl', 'operator'],
  lifetime: untilDeleted,
  encoding: 'text',
});

/** The version of the ACLs. */
export const aclVersionRecord = declareKey({
  key: 'acl/version',
  description:
    'every change of the ACLs puts it, and compares it; it repeats the mode, so that a loss of that is noticed',
  writers: ['acl', 'operator'],
  lifetime: overwritten,
  encoding: 'text',
});

const strings = v.array(v.string());
const time = v.pipe(v.number(), v.finite());

const described = {
  /** A UUID; the accessor of a token. */
  id: v.string(),
  description: v.string(),
  /** `acl import` has written it, and removes it when Consul no longer has it. */
  isImported: field.optionalFlag,
};

const links = v.object({
  /** Ids. One that no longer exists grants nothing. */
  policies: strings,
  serviceIdentities: v.array(field.extensible({ name: v.string(), datacenters: strings })),
  nodeIdentities: v.array(field.extensible({ name: v.string(), datacenter: v.string() })),
});

const rule = field.extensible({
  /** A later release may know further kinds. Nothing here asks for them. */
  kind: v.string() as field.Field<Kind>,
  label: v.string(),
  isPrefix: v.boolean(),
  level: v.picklist(levels),
  /** In the text of its policy. */
  line: field.optionalNumber,
});

/** How a token was made. */
const login = field.extensible({
  methodName: v.string(),
  /** The token ends with the method that has this id. Absent if an import could not take that over. */
  method: v.optional(v.string()),
  /** Consul's `CreateIndex`, if a host has logged in there too. Only that host's own record has it. */
  consulIndex: field.optionalNumber,
  /** Tells the workloads of a method apart, by a short digest of the JWT's `sub`. Only hosts' own records have it. */
  subject: field.optionalString,
});

function list<Entries extends v.ObjectEntries>(name: string, entries: Entries) {
  return aclRecords.part(`${name}/ID`, {
    schema: field.extensible({ ...described, ...entries }),
    unreadable: 'absent',
  });
}

export const aclListRecords = {
  /** A policy has its text and its rules, so that readers need no parser. Without `datacenters`, it is valid in all. */
  policies: list('policies', { name: v.string(), text: v.string(), rules: v.array(rule), datacenters: strings }),
  roles: list('roles', { ...links.entries, name: v.string() }),
  tokens: list('tokens', {
    ...links.entries,
    /** `digestOf` its secret. */
    digest: v.string(),
    roles: strings,
    isLocal: v.boolean(),
    /** Wall-clock ms. */
    createdMs: time,
    expiresMs: v.optional(time),
    /** The `queryMark` of each prepared query in Consul that has this token. */
    queries: v.optional(strings),
    login: v.optional(login),
  }),
  /** An auth method of the type `jwt`. Its id is new for each creation, so old tokens do not return with its name. */
  methods: list('methods', {
    name: v.string(),
    displayName: v.string(),
    /** As its client wrote it. access/login/jwt-settings.ts reads it. */
    config: v.custom<Record<string, unknown>>(isMapping),
    /** Empty or `local`, which mean the same. */
    locality: v.string(),
    /** 0 for tokens that never expire. */
    tokenLifeMs: time,
    /** The cluster has all tokens that Consul had at this index, as far as an import could take them. */
    importedIndex: field.optionalNumber,
  }),
  /** A binding rule. `method` is an id; without that method, the rule counts as deleted. */
  bindings: list('bindings', { method: v.string(), selector: v.string(), bindType: v.string(), bindName: v.string() }),
};

export type AclList = keyof typeof aclListRecords;
export type AclRecords = { readonly [List in AclList]: RecordOf<(typeof aclListRecords)[List]> };
export type Policy = AclRecords['policies'];
export type Role = AclRecords['roles'];
export type Token = AclRecords['tokens'];
export type AuthMethod = AclRecords['methods'];
export type BindingRule = AclRecords['bindings'];
export type Links = field.Value<typeof links>;
export type Rule = field.Value<typeof rule>;

export const aclLists = Object.keys(aclListRecords) as readonly AclList[];
export const aclKey = (list: AclList, id: string): string => aclListRecords[list].key(id);

/** Undefined unless the value is the record with this id. */
export function parseAclRecord<List extends AclList>(
  list: List,
  id: string,
  value: string,
): AclRecords[List] | undefined {
  const record = aclListRecords[list].parse(value);
  return record?.id === id ? (record as AclRecords[List]) : undefined;
}

/** The denials of one process. They are only information: a host that cannot write them decides the same. */
export const denialRecords = declareRecord({
  key: 'acl-use/denied/NODE~ROLE',
  description: 'what the ACLs of one process have denied lately',
  writers: ['agent', 'dns'],
  lifetime: orWithHost(aged(usageAgeMaxMs, 'the key was last written, once its host no longer runs', whileRunning)),
  schema: field.list(
    v.object({
      /** The accessor; empty for a secret that is unknown. */
      token: field.string,
      /** `needText` of the permission that it lacks. */
      need: field.string,
      /** The route, or `DNS`. */
      via: field.string,
      /** False if it was only logged. */
      wasEnforced: field.flag,
      count: field.number,
      /** Wall-clock ms. */
      lastMs: field.number,
    }),
  ),
  unreadable: 'empty',
});

export type Denial = RecordOf<typeof denialRecords>[number];

/** The last use of a token. */
export const tokenUseRecords = declareKey({
  key: 'acl-use/tokens/ACCESSOR',
  description: 'the day on which a token was last used, in UTC',
  writers: ['agent', 'dns'],
  lifetime: ownedBy('the ACL token whose last use the key records', { owners: ['acl/tokens/ACCESSOR'] }),
  encoding: 'text',
});
