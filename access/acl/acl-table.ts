// The ACLs in memory: records by their ids, tokens by their digests, and the rights of each token. Pure.

import * as v from 'valibot';
import type * as field from '../../common/records/fields.ts';
import {
  type AclList,
  type AclRecords,
  aclModeRecord,
  aclRecords,
  aclVersionRecord,
  type BindingRule,
  type Kind,
  type Level,
  type Links,
  type Policy,
  parseAclRecord,
  type Token,
} from '../../registry/records/access/acl-records.ts';
import { type AclMode, aclModes } from '../../registry/records/nodes/acl-report.ts';
import { anonymousToken, builtInPolicies } from './acl-records.ts';
import { type Grant, Rights } from './rights.ts';

export const aclRowSchema = v.object({
  key: v.string(),
  value: v.string(),
  createRevision: v.number(),
  modRevision: v.number(),
});
export type AclRow = field.Value<typeof aclRowSchema>;

/** The revisions are 0 for one that is built in. */
export type Stored<T> = T & Pick<AclRow, 'createRevision' | 'modRevision'>;

/** Undefined for a value that cannot be read. */
type Lists = { readonly [L in AclList]: Map<string, Stored<AclRecords[L]> | undefined> };

const builtIn = { createRevision: 0, modRevision: 0 } as const;
const cachedRightsMax = 20_000;

export class AclTable {
  /** Undefined if none is stored. One that cannot be read counts as `enforce`. */
  mode: AclMode | undefined;
  modeRevision = 0;
  /** The revision of the last change, which the next one must compare. */
  revision = 0;
  /** The mode at the last change. Releases up to 0.3.0 note none. */
  #notedMode: AclMode | undefined;
  readonly #lists: Lists = {
    policies: new Map(),
    roles: new Map(),
    tokens: new Map(),
    methods: new Map(),
    bindings: new Map(),
  };
  readonly #byDigest = new Map<string, Stored<Token>>();
  /** Tokens with the same links share their rights. */
  readonly #rights = new Map<string, Rights>();

  constructor(rows: Iterable<AclRow> = []) {
    for (const id of builtInPolicies.keys()) this.#set('policies', id, undefined);
    this.#set('tokens', anonymousToken.id, undefined);
    for (const row of rows) this.apply(row.key, row);
  }

  /** `row` is undefined for a deletion. */
  apply(key: string, row: AclRow | undefined): void {
    const [list = '', id = ''] = aclRecords.nameOf(key).split('/');
    const [mode, revision] = [aclModes.find((each) => each === row?.value), row?.modRevision ?? 0];
    if (key === aclModeRecord.key()) [this.mode, this.modeRevision] = [row && (mode ?? 'enforce'), revision];
    else if (key === aclVersionRecord.key()) [this.#notedMode, this.revision] = [mode, revision];
    else if (Object.hasOwn(this.#lists, list)) this.#set(list as AclList, id, row);
  }

  /**
   * The mode, or else the one that the other keys show to be lost. Every change puts the version, so records
   * without one are the rest of a loss. Undefined for ACLs that were prepared, and never enabled.
   */
  get lastMode(): AclMode | undefined {
    const { methods, policies, roles, tokens } = this.#lists;
    const hasRecords = policies.size > builtInPolicies.size || roles.size + methods.size > 0 || tokens.size > 1;
    return this.mode ?? this.#notedMode ?? (hasRecords && this.revision === 0 ? 'enforce' : undefined);
  }

  /** No later than this revision, the records that give the token its rights have last changed. */
  revisionOf(token: Stored<Token>): number {
    const roles = token.roles.map((id) => this.get('roles', id));
    const policies = [token, ...roles].flatMap((it) => it?.policies ?? []).map((id) => this.get('policies', id));
    // A deleted record has left no revision of its own.
    return [token, ...roles, ...policies].reduce((last, it) => Math.max(last, it?.modRevision ?? this.revision), 0);
  }

  get<L extends AclList>(list: L, id: string): Stored<AclRecords[L]> | undefined {
    return this.#lists[list].get(id);
  }

  all<L extends AclList>(list: L): readonly Stored<AclRecords[L]>[] {
    return [...this.#lists[list].values()].filter((record) => record !== undefined);
  }

  /** As in Consul, names ignore case. */
  named<L extends 'policies' | 'roles' | 'methods'>(list: L, name: string): Stored<AclRecords[L]> | undefined {
    const wanted = name.toLowerCase();
    return this.all(list).find((record) => record.name.toLowerCase() === wanted);
  }

  /** Whether it is dead, or its auth method cannot be read. */
  isOver(token: Token, wallMs: number): boolean {
    const method = token.login?.method;
    return this.isDead(token, wallMs) || (method !== undefined && this.get('methods', method) === undefined);
  }

  /** Whether it has expired, its auth method is deleted, or Consul has deleted it. The record may then be deleted. */
  isDead(record: Token | BindingRule, wallMs: number): boolean {
    if ('method' in record) return !this.#lists.methods.has(record.method);
    if (isExpired(record, wallMs)) return true;
    if (record.login?.method === undefined) return false;
    const { consulIndex = Number.POSITIVE_INFINITY, method } = record.login;
    const isMissed =
      consulIndex <= (this.get('methods', method)?.importedIndex ?? 0) && !this.#lists.tokens.has(record.id);
    return isMissed || !this.#lists.methods.has(method);
  }

  /** The ids of the values that cannot be read. */
  unreadable(list: AclList): readonly string[] {
    return [...this.#lists[list]].flatMap(([id, record]) => (record === undefined ? id : []));
  }

  /** Also one that has expired. A `queryMark` does as well as a digest. */
  tokenWith(digest: string): Stored<Token> | undefined {
    return this.#byDigest.get(digest);
  }

  /** `datacenter` is the own one. As in Consul, a local token counts as the anonymous token in all others. */
  rightsOf(token: Token, datacenter: string): Rights {
    const { isLocal, nodeIdentities, policies, roles, serviceIdentities } = token;
    const key = JSON.stringify([datacenter, isLocal, policies, roles, serviceIdentities, nodeIdentities]);
    let rights = this.#rights.get(key);
    if (rights === undefined) {
      if (this.#rights.size >= cachedRightsMax) this.#rights.clear();
      const abroad = isLocal ? this.#grantsOf(this.get('tokens', anonymousToken.id) ?? anonymousToken) : undefined;
      rights = new Rights(this.#grantsOf(token), datacenter, abroad);
      this.#rights.set(key, rights);
    }
    return rights;
  }

  /** The rows that give this table, for its saved copy. */
  rows(): readonly AclRow[] {
    const rows: AclRow[] = [{ ...builtIn, key: aclVersionRecord.key(), value: '', modRevision: this.revision }];
    if (this.mode)
      rows.push({ ...builtIn, key: aclModeRecord.key(), value: this.mode, modRevision: this.modeRevision });
    for (const [list, records] of Object.entries(this.#lists)) {
      for (const [id, stored] of records) {
        const { createRevision, modRevision, ...record } = stored ?? builtIn;
        rows.push({
          key: `${aclRecords.prefix}${list}/${id}`,
          value: JSON.stringify(record),
          createRevision,
          modRevision,
        });
      }
    }
    return rows;
  }

  #set(list: AclList, id: string, row: AclRow | undefined): void {
    const records: Map<string, Stored<AclRecords[AclList]> | undefined> = this.#lists[list];
    const original = list === 'policies' ? builtInPolicies.get(id) : undefined;
    const fallback = id === anonymousToken.id && list === 'tokens' ? anonymousToken : original;
    const record = row === undefined ? fallback : parseAclRecord(list, id, row.value);
    const { createRevision, modRevision } = row ?? builtIn;
    const fixed = original && { text: original.text, rules: original.rules, datacenters: [] };
    const stored = record && { ...record, ...fixed, createRevision, modRevision };
    const before = records.get(id);
    for (const digest of digestsOf(before)) if (this.#byDigest.get(digest) === before) this.#byDigest.delete(digest);
    if (row === undefined && stored === undefined) records.delete(id);
    else records.set(id, stored);
    if (list !== 'tokens' || id === anonymousToken.id) this.#rights.clear();
    for (const digest of digestsOf(stored)) this.#byDigest.set(digest, stored as Stored<Token>);
  }

  /** None if a link leads to a value that cannot be read, because that may have a `deny`. */
  #grantsOf(token: Token): readonly Grant[] {
    const roles = token.roles.flatMap((id) => this.get('roles', id) ?? []);
    const isLost = (list: AclList, id: string): boolean => this.#lists[list].has(id) && !this.get(list, id);
    const policies = [token, ...roles].flatMap((holder) => holder.policies);
    if (token.roles.some((id) => isLost('roles', id)) || policies.some((id) => isLost('policies', id))) return [];
    const ofRole = (name: string) => (grant: Grant) => ({
      ...grant,
      from: `${grant.from} of role ${JSON.stringify(name)}`,
    });
    return [...this.#linkedGrants(token), ...roles.flatMap((role) => this.#linkedGrants(role).map(ofRole(role.name)))];
  }

  #linkedGrants({ nodeIdentities, policies, serviceIdentities }: Links): readonly Grant[] {
    const ofPolicy = ({ datacenters, name, rules }: Policy): Grant[] =>
      rules.map((rule) => ({ ...rule, datacenters, from: `policy ${JSON.stringify(name)}` }));
    return [
      ...policies.flatMap((id) => this.get('policies', id) ?? []).flatMap(ofPolicy),
      ...serviceIdentities.flatMap(({ datacenters, name }) => identityGrants('service', name, datacenters)),
      ...nodeIdentities.flatMap(({ datacenter, name }) => identityGrants('node', name, [datacenter])),
    ];
  }
}

function digestsOf(record: AclRecords[AclList] | undefined): readonly string[] {
  return record !== undefined && 'digest' in record ? [record.digest, ...(record.queries ?? [])] : [];
}

function identityGrants(of: 'service' | 'node', name: string, datacenters: readonly string[]): readonly Grant[] {
  const origin = { datacenters, from: `${of} identity ${JSON.stringify(name)}` };
  const grant = (kind: Kind, label: string, level: Level): Grant => ({
    ...origin,
    kind,
    label,
    level,
    isPrefix: !label,
  });
  const common = [grant(of, name, 'write'), grant('service', '', 'read')];
  if (of === 'node') return common;
  return [...common, grant('service', `${name}-sidecar-proxy`, 'write'), grant('node', '', 'read')];
}

export function isExpired({ expiresMs }: Token, wallMs: number): boolean {
  return expiresMs !== undefined && expiresMs <= wallMs;
}

export function aclRowOf(kv: { readonly key: Buffer; readonly value: Buffer } & Omit<AclRow, 'key' | 'value'>): AclRow {
  const { createRevision, key, modRevision, value } = kv;
  return { key: key.toString(), value: value.toString(), createRevision, modRevision };
}
