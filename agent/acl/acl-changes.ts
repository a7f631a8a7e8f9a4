// The changes that Consul's API makes to ACLs, and their limits. acl-bodies.ts judges what a client has sent.

import { JsonFields } from '../../common/consul/json-fields.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { newUuid } from '../../common/runtime/uuid.ts';
import {
  type AclList,
  anonymousToken,
  digestOf,
  managementPolicy,
  type Token,
} from '../../registry/acl/acl-records.ts';
import { type AclTable, isExpired } from '../../registry/acl/acl-table.ts';
import type { AclChange } from '../../registry/acl/acl-writes.ts';
import { toWrite } from '../../registry/acl/rights.ts';
import type { Caller } from '../api/caller.ts';
import { Refusal } from '../refusal.ts';
import { type Draft, policyIn, roleIn, singular, tokenIn } from './acl-bodies.ts';
import { policyShape, roleShape, type Shape, tokenShape } from './acl-shapes.ts';
import type { AclStore } from './acl-store.ts';

/** Every host keeps all of them in memory. */
const recordsMax: Readonly<Record<AclList, number>> = { policies: 10_000, roles: 10_000, tokens: 100_000 };
/** Each new token takes so many expired ones away. */
const expiredPerChange = 20;

export interface AclRequest {
  readonly body: unknown;
  readonly caller: Caller;
}

/** `secret`: that of a new token, which its client sees this once. */
type Put = Extract<AclChange, { readonly put: unknown }> & { readonly secret?: string | undefined };

/** Clients look for the last words. */
export function absent(list: AclList): Refusal {
  if (list === 'tokens') return new Refusal(403, 'token does not exist: ACL not found');
  return new Refusal(404, `Requested ${singular[list]} does not exist: ACL not found`);
}

/** Its methods reject with a Refusal or a FieldProblem. */
export class AclChanges {
  readonly #store: AclStore;
  readonly #environment: RoleEnvironment;

  constructor(store: AclStore, environment: RoleEnvironment) {
    this.#store = store;
    this.#environment = environment;
  }

  /** Undefined if there is none, or if it has expired. */
  shapeOf(table: AclTable, list: AclList, id: string): Shape | undefined {
    if (list === 'policies') return table.get(list, id) && policyShape(table.get(list, id)!);
    if (list === 'roles') return table.get(list, id) && roleShape(table.get(list, id)!, table);
    const token = table.get(list, id);
    return token && !isExpired(token, this.#environment.clock.wallMs()) ? tokenShape(token, table) : undefined;
  }

  /** An empty id creates one. */
  put(list: AclList, id: string, { body, caller }: AclRequest): Promise<Shape> {
    return this.#put(caller, (table) => {
      if (id !== '' && this.shapeOf(table, list, id) === undefined) throw absent(list);
      if (list === 'policies') return { list, put: policyIn(body, this.#draft(table, table.get(list, id))) };
      if (list === 'roles') return { list, put: roleIn(body, this.#draft(table, table.get(list, id))) };
      const { secret, token } = tokenIn(body, this.#draft(table, table.get(list, id)));
      return { list, put: token, secret };
    });
  }

  clone(id: string, { body, caller }: AclRequest): Promise<Shape> {
    const description = JsonFields.read(body, (fields) => {
      fields.ignore('CreateTime');
      return fields.text('Description');
    });
    return this.#put(caller, (table) => {
      if (this.shapeOf(table, 'tokens', id) === undefined) throw absent('tokens');
      const { isImported: _imported, queries: _queries, ...original } = table.get('tokens', id)!;
      const { newId, wallMs } = this.#draft(table, undefined);
      const secret = newId();
      const own = { id: newId(), digest: digestOf(secret), createdMs: wallMs };
      return { list: 'tokens', put: { ...original, ...own, description: description || original.description }, secret };
    });
  }

  /** As in Consul, the first token needs none. */
  async bootstrap(body: unknown): Promise<Shape> {
    const SecretID = JsonFields.read(body, (fields) => fields.text('BootstrapSecret'));
    const wanted = {
      SecretID,
      Description: 'Bootstrap Token (Global Management)',
      Policies: [{ ID: managementPolicy.id }],
    };
    const shape = await this.#put(undefined, (table) => {
      if (table.all('tokens').some(({ id }) => id !== anonymousToken.id) || table.unreadable('tokens').length > 0) {
        throw new Refusal(403, 'Permission denied: ACL bootstrap no longer allowed; use "rollcall acl bootstrap"');
      }
      const { secret, token } = tokenIn(wanted, this.#draft<Token>(table, undefined));
      return { list: 'tokens', put: token, secret };
    });
    return { ID: shape.SecretID, ...shape };
  }

  async remove(list: AclList, id: string, { caller }: AclRequest): Promise<true> {
    let exists = false;
    await this.#store.change((table) => {
      caller.permit(toWrite('acl'));
      if (id === managementPolicy.id || id === anonymousToken.id) {
        throw new Refusal(400, `Delete operation not permitted on the built-in ${singular[list]}`);
      }
      if (list === 'tokens' && id === caller.holder?.token.id) {
        throw new Refusal(400, "Deletion of the request's authorization token is not permitted");
      }
      exists = table.get(list, id) !== undefined || table.unreadable(list).includes(id);
      return exists ? [{ list, remove: id }] : [];
    });
    if (exists) this.#log('deleted', list, id, caller);
    return true;
  }

  async #put(caller: Caller | undefined, decide: (table: AclTable) => Put): Promise<Shape> {
    let decided: Put | undefined;
    const changed = await this.#store.change((table) => {
      // The token may have lost its right while the request waited.
      caller?.permit(toWrite('acl'));
      decided = decide(table);
      return [decided, ...this.#makeRoom(table, decided)];
    });
    const { list, put, secret } = decided!;
    this.#log('stored', list, put.id, caller);
    const shape = this.shapeOf(changed, list, put.id);
    if (shape === undefined) throw absent(list);
    return secret === undefined ? shape : { ...shape, SecretID: secret };
  }

  #makeRoom(table: AclTable, { list, put }: Put): readonly AclChange[] {
    if (table.get(list, put.id) !== undefined) return [];
    const wallMs = this.#environment.clock.wallMs();
    const expired = list === 'tokens' ? table.all(list).filter((token) => isExpired(token, wallMs)) : [];
    if (table.all(list).length - expired.length >= recordsMax[list]) {
      throw new Refusal(400, `a cluster has at most ${recordsMax[list]} ${list}`);
    }
    return expired.slice(0, expiredPerChange).map(({ id }) => ({ list, remove: id }));
  }

  #draft<T>(table: AclTable, before: T | undefined): Draft<T> {
    const { clock, random } = this.#environment;
    return { table, before, wallMs: clock.wallMs(), newId: () => newUuid(random) };
  }

  #log(verb: string, list: AclList, id: string, caller: Caller | undefined): void {
    this.#environment.log.info(`a client has ${verb} a ${singular[list]}`, { id, by: caller?.holder?.token.id });
  }
}
