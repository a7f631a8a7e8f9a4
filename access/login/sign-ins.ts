// The links and sessions of the dashboard, as keys of the cluster, so that every core node knows them.
// Commands write links, and core nodes turn them into sessions. DESIGN.md has the rules.

import { hash } from 'node:crypto';
import { eachKey } from '../../common/client/pages.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { objectIn } from '../../common/runtime/json-in.ts';
import { FairShare, type Holder } from '../../common/runtime/limits/fair-share.ts';
import type { Limit } from '../../common/runtime/limits/limit-list.ts';
import { newSecret, type Random } from '../../common/runtime/random.ts';
import type { Call } from '../../common/wire/api/call.ts';
import { grantDiscoveryLease } from '../../common/wire/api/discovery-lease.ts';
import {
  type KeyValue,
  LeaseGrantRequest,
  RangeRequest,
  TxnRequest,
} from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { ApiError, Status } from '../../common/wire/api/status.ts';
import { isUnchanged, put, remove } from '../../common/wire/api/txn.ts';
import { signInsPrefix } from '../../registry/records/key-kinds.ts';

export const signInsMax = 1_000;
/** Another session of the same user ends the oldest one, so no user can take all the room. */
export const sessionsOfUserMax = 20;
const limitName = 'sign-ins';
const idChars = 12;
/** Stands before the stored kind of a record with roles. Otherwise, 0.4.0 would give its holder all keys. */
const limitedMark = 'limited ';

export interface SignInRecord {
  readonly kind: 'link' | 'session';
  /** The person, for the history. */
  readonly name: string;
  readonly mayWrite: boolean;
  /** Named roles, which limit a link and its session. */
  readonly roles?: readonly string[] | undefined;
  readonly createdMs: number;
  readonly expiresMs: number;
  /** The user who showed a password, and a digest of the stored password. Absent for links and their sessions. */
  readonly user?: { readonly name: string; readonly passwordMark: string } | undefined;
  /** The address of the browser. */
  readonly from?: string;
}

export interface SignIn extends SignInRecord {
  /** The start of the digest. It is no secret. */
  readonly id: string;
  readonly key: Buffer;
  readonly modRevision: number;
}

export type NewSignIn = Omit<SignInRecord, 'createdMs' | 'expiresMs'> & { readonly ttlMs: number };

export interface SignInsOptions {
  readonly service: Pick<Service, 'range' | 'txn' | 'leaseGrant'>;
  /** With the rights of root. */
  readonly call: () => Call;
  readonly clock: Clock;
  readonly random: Random;
}

/** All methods reject if the cluster does. */
export class SignIns {
  readonly #options: SignInsOptions;
  /** As of the last sign-in. */
  #largestHolder: string | undefined;

  constructor(options: SignInsOptions) {
    this.#options = options;
  }

  /** `count` returns how many the cluster has. */
  limit(count: () => number): Limit {
    return {
      name: limitName,
      max: signInsMax,
      get used() {
        return count();
      },
      largestHolder: () => this.#largestHolder,
    };
  }

  /** Those that have not expired, the oldest first. */
  async list(): Promise<SignIn[]> {
    const { call, service } = this.#options;
    const all: SignIn[] = [];
    await eachKey(
      async (request) => service.range(request, call()),
      prefixRange(signInsPrefix),
      (kv) => all.push(...this.#valid(kv)),
    );
    return all.sort((a, b) => a.modRevision - b.modRevision);
  }

  /** `serializable`: as the member that answers knows it, also without a majority. */
  async find(secret: string, { serializable = false } = {}): Promise<SignIn | undefined> {
    const { call, service } = this.#options;
    const { kvs } = await service.range(RangeRequest.create({ key: keyOf(secret), serializable }), call());
    return kvs.flatMap((kv) => this.#valid(kv))[0];
  }

  /** Returns the secret. `link` is used up in the same transaction; undefined if somebody else has used it. */
  async add({ ttlMs, ...fields }: NewSignIn, link?: SignIn): Promise<string | undefined> {
    const { call, clock, random, service } = this.#options;
    const all = await this.list();
    const own = all.filter(({ user }) => user !== undefined && user.name === fields.user?.name);
    const replaced = link === undefined ? own.slice(0, 1 - sessionsOfUserMax) : [link];
    const share = new FairShare({ name: limitName, max: signInsMax });
    for (const each of all) share.add(holderOf(each));
    this.#largestHolder = share.largestHolder();
    if (replaced.length === 0 && !share.admits(holderOf(fields))) {
      const message = `the dashboard has ${signInsMax} links and sessions; end some with "rollcall dashboard revoke"`;
      throw new ApiError(Status.RESOURCE_EXHAUSTED, message);
    }
    const lease = await grantDiscoveryLease(
      service,
      LeaseGrantRequest.create({ ttl: Math.ceil(ttlMs / 1000) }),
      call(),
    );
    const [secret, createdMs] = [newSecret(random), clock.wallMs()];
    const kind = fields.roles === undefined ? fields.kind : limitedMark + fields.kind;
    const record = { ...fields, kind, createdMs, expiresMs: createdMs + ttlMs };
    const request = TxnRequest.create({
      compare: link === undefined ? [] : [isUnchanged(link.key, link.modRevision)],
      success: [put(keyOf(secret), JSON.stringify(record), lease.id), ...replaced.map(({ key }) => remove(key))],
    });
    return (await service.txn(request, call())).succeeded ? secret : undefined;
  }

  async end(which: SignIn | 'all'): Promise<void> {
    const { call, service } = this.#options;
    const deletion = remove(which === 'all' ? prefixRange(signInsPrefix) : which.key);
    await service.txn(TxnRequest.create({ success: [deletion] }), call());
  }

  /** A lease lives longer after each election and each restore, so the record's own time decides. */
  #valid({ key, modRevision, value }: KeyValue): SignIn[] {
    const record = objectIn(value) as SignInRecord | undefined;
    if (typeof record?.name !== 'string' || !(record.expiresMs > this.#options.clock.wallMs())) return [];
    const id = key.toString('latin1', signInsPrefix.length, signInsPrefix.length + idChars);
    const kind = String(record.kind).replace(limitedMark, '') as SignIn['kind'];
    return [{ ...record, kind, id, key, modRevision }];
  }
}

function holderOf({ name, user }: Pick<SignInRecord, 'name' | 'user'>): Holder {
  return user === undefined ? ['links', `for ${name}`] : ['passwords', `user ${user.name}`];
}

function keyOf(secret: string): Buffer {
  return Buffer.from(signInsPrefix + hash('sha256', secret));
}
