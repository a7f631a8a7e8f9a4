// Creates, replaces and deletes prepared queries: who may, and what is refused.

import type { HostAcls } from '../../access/acl/host-acls.ts';
import { type Need, toWrite } from '../../access/acl/rights.ts';
import { JsonFields } from '../../common/consul/json-fields.ts';
import type { Holder } from '../../common/runtime/limits/fair-share.ts';
import type { Random } from '../../common/runtime/random.ts';
import { newUuid } from '../../common/runtime/uuid.ts';
import type { QueryTable, StoredQuery } from '../../registry/catalog/query-table.ts';
import { filledIn } from '../../registry/queries/template.ts';
import { quoted } from '../../registry/records/names/dns-label.ts';
import { digestOf } from '../../registry/records/names/token-digest.ts';
import {
  formatQuery,
  hiddenToken,
  isUnnamed,
  type PreparedQuery,
  queriesMax,
  readPreparedQuery,
} from '../../registry/records/routing/prepared-query.ts';
import type { SessionStore } from '../kv/session-store.ts';
import { Refusal } from '../refusal.ts';
import type { Caller } from '../requests/caller.ts';
import { askedKv } from '../requests/kv-answers.ts';
import { admitsQuery } from './query-limit.ts';
import type { QueryStore } from './query-store.ts';

export interface QueryChangesOptions {
  readonly store: QueryStore;
  readonly sessions: SessionStore;
  readonly random: Random;
  readonly node: string;
  readonly acls: HostAcls | undefined;
  /** Whether the caller may see and keep what only `acl = "write"` allows. */
  readonly isManager: (caller: Caller) => boolean;
}

/** Clients look for this text. */
export const queryNotFound = (): Refusal => new Refusal(404, 'Query not found');

/** Its methods reject with a Refusal. */
export class QueryChanges {
  readonly #options: QueryChangesOptions;

  constructor(options: QueryChangesOptions) {
    this.#options = options;
  }

  /** Without an id, it creates one. Resolves with the id. */
  async put(given: string | undefined, body: unknown, caller: Caller, client: Holder): Promise<string> {
    const { acls, isManager, random, store } = this.#options;
    const query = JsonFields.read(body, (fields) => {
      if (fields.text('ID') !== '' && given === undefined) throw fields.problem('ID', 'a new query cannot have one');
      return readPreparedQuery(fields);
    });
    caller.permit(...needsOf(query));
    if (acls?.logins.tokenWith(digestOf(query.Token)) !== undefined) {
      throw new Refusal(400, 'request body: Token: it is from a login, so other hosts would not know it');
    }
    filledIn(query, query.Name);
    const lease = await this.#leaseOf(query, caller);
    const id = given?.toLowerCase() ?? newUuid(random);
    await store.change(client, (table) => {
      const before = given === undefined ? undefined : changeable(table, id, caller);
      refuseAliases(table, id, query);
      if (before === undefined && !admitsQuery(table, query)) {
        throw new Refusal(429, `there are already ${queriesMax} prepared queries, the maximum`);
      }
      const Token = storedToken(query.Token, isManager(caller) ? before?.Token : undefined);
      return { id, lease, value: formatQuery({ ...query, Token }) };
    });
    return id;
  }

  remove(id: string, caller: Caller, client: Holder): Promise<void> {
    return this.#options.store.change(client, (table) => {
      const query = changeable(table, id, caller);
      const bridge = table.copyOf(query.id)?.copiedBy;
      if (bridge !== undefined)
        throw new Refusal(409, `${bridge} would bring this query back; delete it in Consul first`);
      return { id: query.id, value: undefined };
    });
  }

  async #leaseOf({ Session }: PreparedQuery, caller: Caller): Promise<bigint | undefined> {
    const { node, sessions } = this.#options;
    if (Session === '') return undefined;
    const [session] = (await askedKv(node, () => sessions.get(Session.toLowerCase()))).sessions;
    if (session === undefined) throw new Refusal(400, `invalid session ${quoted(Session)}`);
    // A host that may not write queries could no longer renew its session.
    if (session.node.toLowerCase() !== node.toLowerCase()) caller.permit(toWrite('session', session.node));
    return session.lease;
  }
}

function needsOf(query: PreparedQuery): readonly Need[] {
  return isUnnamed(query) ? [] : [toWrite('query', query.Name)];
}

function changeable(table: QueryTable, id: string, caller: Caller): StoredQuery {
  const query = table.withId(id);
  if (query === undefined) throw queryNotFound();
  caller.permit(...needsOf(query));
  if (query.copiedBy === undefined) return query;
  const advice = 'change it there, until "rollcall sync consul --copy-keys" has taken it over';
  throw new Refusal(409, `${query.copiedBy} copies this query from Consul; ${advice}`);
}

function refuseAliases(table: QueryTable, id: string, query: PreparedQuery): void {
  if (isUnnamed(query)) return;
  const name = quoted(query.Name);
  if ((table.named(query.Name)?.id ?? id) !== id) throw new Refusal(400, `name ${name} aliases an existing query name`);
  if (table.withId(query.Name) !== undefined) throw new Refusal(400, `name ${name} aliases an existing query ID`);
}

/** `kept`: what the hidden token of an earlier answer stands for, if the caller may go on using it. */
function storedToken(secret: string, kept: string | undefined): string {
  if (secret !== hiddenToken) return secret && digestOf(secret);
  if (kept) return kept;
  throw new Refusal(400, `request body: Token: ${hiddenToken} is no token; give the secret, or leave it out`);
}
