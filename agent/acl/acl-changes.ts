// The changes that Consul's API makes to ACLs, and their limits. acl-bodies.ts judges what a client has sent.

import { anonymousToken, builtInPolicies, managementPolicy } from '../../access/acl/acl-records.ts';
import type { AclTable } from '../../access/acl/acl-table.ts';
import type { AclChange } from '../../access/acl/acl-writes.ts';
import type { HostAcls } from '../../access/acl/host-acls.ts';
import { toWrite } from '../../access/acl/rights.ts';
import { JsonFields } from '../../common/consul/json-fields.ts';
import type { Holder } from '../../common/runtime/limits/fair-share.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { newUuid } from '../../common/runtime/uuid.ts';
import type { AclList, Token } from '../../registry/records/access/acl-records.ts';
import { digestOf } from '../../registry/records/names/token-digest.ts';
import { Refusal } from '../refusal.ts';
import type { Caller } from '../requests/caller.ts';
import { bindingIn, type Draft, methodIn, policyIn, roleIn, singular, tokenIn } from './acl-bodies.ts';
import { bindingShape, methodShape, policyShape, roleShape, type Shape, tokenShape } from './acl-shapes.ts';
import type { AclStore } from './acl-store.ts';

/** Every host keeps all of them in memory. */
const recordsMax: Readonly<Record<AclList, number>> = {
  policies: 10_000,
  roles: 10_000,
  tokens: 100_000,
  methods: 1_000,
  bindings: 10_000,
};
/** Each new token or binding rule takes so many dead ones away, and so does a step of a method's deletion. */
const deadPerChange = 20;

/** Below `/v1/acl/`. */
export const pathNames: Readonly<Record<AclList, string>> = {
  policies: 'policies',
  roles: 'roles',
  tokens: 'tokens',
  methods: 'auth-methods',
  bindings: 'binding-rules',
};

export interface AclRequest {
  readonly body: unknown;
  readonly caller: Caller;
  readonly client: Holder;
  readonly secret: string | undefined;
}

/** `secret`: that of a new token, which its client sees this once. */
type Put = Extract<AclChange, { readonly put: unknown }> & { readonly secret?: string | undefined };

const tokenOf = (caller: Caller | undefined): string[] => (caller?.holder ? [caller.holder.token.id] : []);

/** Clients look for the last words. */
export function absent(list: AclList): Refusal {
  if (list === 'tokens') return new Refusal(403, 'token does not exist: ACL not found');
  return new Refusal(404, `Requested ${singular[list]} does not exist: ACL not found`);
}

/** Its methods reject with a Refusal or a FieldProblem. */
export class AclChanges {
  readonly #store: AclStore;
  readonly #acls: HostAcls;
  readonly #environment: RoleEnvironment;

  constructor(store: AclStore, acls: HostAcls, environment: RoleEnvironment) {
    this.#store = store;
    this.#acls = acls;
    this.#environment = environment;
  }

  /** Undefined if there is none, or if it is over. The logins of this host count as tokens. */
  shapeOf(table: AclTable, list: AclList, id: string): Shape | undefined {
    if (list === 'policies') return table.get(list, id) && policyShape(table.get(list, id)!);
    if (list === 'roles') return table.get(list, id) && roleShape(table.get(list, id)!, table);
    if (list === 'methods') return table.get(list, id) && methodShape(table.get(list, id)!);
    if (list === 'bindings') return table.get(list, id) && bindingShape(table.get(list, id)!, table);
    const token = table.get(list, id) ?? this.#acls.logins.get(id);
    return token && !this.#acls.isOver(token) ? tokenShape(token, table) : undefined;
  }

  /** An empty id creates one. Here and in `remove`, the id of a method is its name. */
  put(list: AclList, id: string, { body, caller, client }: AclRequest): Promise<Shape> {
    return this.#put(caller, client, (table) => {
      if (list === 'methods') return { list, put: methodIn(body, id, this.#draft(table, undefined)) };
      if (id !== '' && this.shapeOf(table, list, id) === undefined) throw absent(list);
      if (list === 'bindings') return { list, put: bindingIn(body, this.#draft(table, table.get(list, id))) };
      if (list === 'policies') return { list, put: policyIn(body, this.#draft(table, table.get(list, id))) };
      if (list === 'roles') return { list, put: roleIn(body, this.#draft(table, table.get(list, id))) };
      if (this.#acls.logins.get(id) !== undefined) throw new Refusal(400, 'the token of a login cannot be changed');
      const { secret, token } = tokenIn(body, this.#draft(table, table.get(list, id)));
      return { list, put: token, secret };
    });
  }

  clone(id: string, { body, caller, client }: AclRequest): Promise<Shape> {
    const description = JsonFields.read(body, (fields) => {
      fields.ignore('CreateTime');
      return fields.text('Description');
    });
    const copy = (table: AclTable): Put => {
      if (this.shapeOf(table, 'tokens', id) === undefined) throw absent('tokens');
      const stored = table.get('tokens', id);
      if (stored === undefined || stored.login)
        throw new Refusal(400, 'Cannot clone a token created from an auth method');
      const { isImported: _imported, queries: _queries, ...original } = stored;
      const { newId, wallMs } = this.#draft(table, undefined);
      const secret = newId();
      const own = { id: newId(), digest: digestOf(secret), createdMs: wallMs };
      return { list: 'tokens', put: { ...original, ...own, description: description || original.description }, secret };
    };
    return this.#put(caller, client, copy, [id]);
  }

  /** As in Consul, the first token needs none. */
  async bootstrap({ body, client }: AclRequest): Promise<Shape> {
    const SecretID = JsonFields.read(body, (fields) => fields.text('BootstrapSecret'));
    const wanted = {
      SecretID,
      Description: 'Bootstrap Token (Global Management)',
      Policies: [{ ID: managementPolicy.id }],
    };
    const shape = await this.#put(undefined, client, (table) => {
      if (table.all('tokens').some(({ id }) => id !== anonymousToken.id) || table.unreadable('tokens').length > 0) {
        throw new Refusal(403, 'Permission denied: ACL bootstrap no longer allowed; use "rollcall acl bootstrap"');
      }
      const { secret, token } = tokenIn(wanted, this.#draft<Token>(table, undefined));
      return { list: 'tokens', put: token, secret };
    });
    return { ID: shape.SecretID, ...shape };
  }

  async remove(list: AclList, name: string, { caller, client }: AclRequest): Promise<true> {
    let removed: string | undefined;
    const decide = (table: AclTable): readonly AclChange[] => {
      caller.permit(toWrite('acl'));
      const id = list === 'methods' ? (table.named(list, name)?.id ?? name) : name;
      if (list === 'policies' ? builtInPolicies.has(id) : id === anonymousToken.id) {
        throw new Refusal(400, `Delete operation not permitted on the built-in ${singular[list]}`);
      }
      if (list === 'tokens' && id === caller.holder?.token.id) {
        throw new Refusal(400, "Deletion of the request's authorization token is not permitted");
      }
      removed = table.get(list, id) !== undefined || table.unreadable(list).includes(id) ? id : undefined;
      if (removed !== undefined) return [{ list, remove: id }];
      if (list === 'methods' || list === 'bindings') throw new Refusal(404, `Cannot find ${singular[list]} to delete`);
      return [];
    };
    await this.#store.change(client, decide, tokenOf(caller));
    if (removed !== undefined) this.#log('deleted', list, removed, caller);
    if (list === 'methods') await this.#removeDead(client);
    return true;
  }

  /** The rules and tokens of a deleted method count for nothing, but would fill the table. */
  async #removeDead(client: Holder): Promise<void> {
    const deadIn = (table: AclTable): readonly AclChange[] => [
      ...this.#dead(table, 'bindings'),
      ...this.#dead(table, 'tokens'),
    ];
    for (let table = this.#acls.rules.table; deadIn(table).length > 0;) {
      table = await this.#store.change(client, (current) => deadIn(current).slice(0, deadPerChange));
    }
  }

  #dead(table: AclTable, list: AclList): readonly AclChange[] {
    if (list !== 'tokens' && list !== 'bindings') return [];
    const wallMs = this.#environment.clock.wallMs();
    return table.all(list).flatMap((record) => (table.isDead(record, wallMs) ? { list, remove: record.id } : []));
  }

  async #put(
    caller: Caller | undefined,
    client: Holder,
    decide: (table: AclTable) => Put,
    copied: readonly string[] = [],
  ): Promise<Shape> {
    let decided: Put | undefined;
    const changesIn = (table: AclTable): readonly AclChange[] => {
      // The token may have lost its right while the request waited.
      caller?.permit(toWrite('acl'));
      decided = decide(table);
      return [decided, ...this.#makeRoom(table, decided)];
    };
    const changed = await this.#store.change(client, changesIn, [...tokenOf(caller), ...copied]);
    const { list, put, secret } = decided!;
    this.#log('stored', list, put.id, caller);
    const shape = this.shapeOf(changed, list, put.id);
    if (shape === undefined) throw absent(list);
    return secret === undefined ? shape : { ...shape, SecretID: secret };
  }

  #makeRoom(table: AclTable, { list, put }: Put): readonly AclChange[] {
    if (table.get(list, put.id) !== undefined) return [];
    const dead = this.#dead(table, list);
    if (table.all(list).length - dead.length >= recordsMax[list]) {
      throw new Refusal(400, `a cluster has at most ${recordsMax[list]} ${pathNames[list]}`);
    }
    return dead.slice(0, deadPerChange);
  }

  #draft<T>(table: AclTable, before: T | undefined): Draft<T> {
    const { clock, random } = this.#environment;
    return { table, before, wallMs: clock.wallMs(), newId: () => newUuid(random) };
  }

  #log(verb: string, list: AclList, id: string, caller: Caller | undefined): void {
    this.#environment.log.info(`a client has ${verb} ${list === 'methods' ? 'an' : 'a'} ${singular[list]}`, {
      id,
      by: caller?.holder?.token.id,
    });
  }
}
