// The links and sessions of the dashboard, as keys of the cluster, so that every core node knows them.
// Commands write links, and core nodes turn them into sessions. DESIGN.md has the rules.

import { hash } from 'node:crypto';
import type { StoredRecord } from '../../common/records/record-keys.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { FairShare, type Holder } from '../../common/runtime/limits/fair-share.ts';
import type { Limit } from '../../common/runtime/limits/limit-list.ts';
import { newSecret, type Random } from '../../common/runtime/random.ts';
import type { Call } from '../../common/wire/api/call.ts';
import { grantDiscoveryLease } from '../../common/wire/api/discovery-lease.ts';
import { type Compare, LeaseGrantRequest, TxnRequest } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { ApiError, Status } from '../../common/wire/api/status.ts';
import { isUnchanged, put, remove } from '../../common/wire/api/txn.ts';
import { type SignInRecord, signInRecords } from '../../registry/records/access/sign-in-records.ts';
import { digestOf } from '../../registry/records/names/token-digest.ts';

export const signInsMax = 1_000;
/** Another session of the same person ends the oldest one, so nobody can take all the room. */
export const sessionsOfUserMax = 20;
const limitName = 'sign-ins';
const idChars = 12;

export interface SignIn extends SignInRecord {
  /** The start of the digest. It is no secret. */
  readonly id: string;
  readonly key: Buffer;
  readonly modRevision: number;
}

export type NewSignIn = Omit<SignInRecord, 'createdMs' | 'expiresMs'> & { readonly ttlMs: number };

/** What a new record depends on. */
export interface Basis {
  /** It is used up in the same transaction. */
  readonly link?: SignIn | undefined;
  readonly compare?: readonly Compare[];
}

interface Users {
  find(name: string): { readonly password: Buffer | string } | undefined;
}

/** The stored hash has a salt, so the mark differs for a new user with the same name and password. */
export function passwordMarkOf(name: string, users: Users): string {
  return hash('sha256', users.find(name)?.password ?? '');
}

/** Whether its user was deleted, or has another password now. */
export function hasEnded({ user }: SignIn, users: Users): boolean {
  return user !== undefined && user.passwordMark !== passwordMarkOf(user.name, users);
}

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
    const all = (await signInRecords.list(this.#options)).flatMap((stored) => this.#valid(stored));
    return all.sort((a, b) => a.modRevision - b.modRevision);
  }

  /** `serializable`: as the member that answers knows it, also without a majority. */
  async find(secret: string, { serializable = false } = {}): Promise<SignIn | undefined> {
    const stored = await signInRecords.get(this.#options, digestOf(secret), { serializable });
    return stored && this.#valid(stored)[0];
  }

  /** Returns the secret; undefined if its basis is gone, or if its sign-on has given a session before. */
  async add({ ttlMs, ...fields }: NewSignIn, { compare = [], link }: Basis = {}): Promise<string | undefined> {
    const { call, clock, random, service } = this.#options;
    const all = await this.list();
    if (all.some(({ signOn }) => signOn !== undefined && signOn.attempt === fields.signOn?.attempt)) return undefined;
    const own = all.filter((each) => ownerOf(each) !== undefined && ownerOf(each) === ownerOf(fields));
    // A session has one code at a time.
    const replaced = link ? [link] : fields.kind === 'code' ? own : own.slice(0, 1 - sessionsOfUserMax);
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
    const record = signInRecords.format({ ...fields, createdMs, expiresMs: createdMs + ttlMs });
    const request = TxnRequest.create({
      compare: [...compare, ...(link === undefined ? [] : [isUnchanged(link.key, link.modRevision)])],
      success: [put(signInRecords.key(digestOf(secret)), record, lease.id), ...replaced.map(({ key }) => remove(key))],
    });
    return (await service.txn(request, call())).succeeded ? secret : undefined;
  }

  /** False if somebody else has used it. */
  async useUp({ key, modRevision }: SignIn): Promise<boolean> {
    const request = TxnRequest.create({ compare: [isUnchanged(key, modRevision)], success: [remove(key)] });
    return (await this.#options.service.txn(request, this.#options.call())).succeeded;
  }

  async end(which: SignIn | 'all'): Promise<void> {
    const { call, service } = this.#options;
    const deletion = remove(which === 'all' ? signInRecords.range : which.key);
    await service.txn(TxnRequest.create({ success: [deletion] }), call());
  }

  /** A lease lives longer after each election and each restore, so the record's own time decides. */
  #valid({ key, modRevision, name, record }: StoredRecord<SignInRecord>): SignIn[] {
    const isValid = record.expiresMs > this.#options.clock.wallMs();
    return isValid ? [{ ...record, id: name.slice(0, idChars), key, modRevision }] : [];
  }
}

type Origin = Pick<SignInRecord, 'name' | 'session' | 'signOn' | 'user'>;

/** Who can make any number of such records. Undefined for links and their sessions. */
function ownerOf({ session, signOn, user }: Origin): string | undefined {
  return user ? `user ${user.name}` : signOn ? `subject ${signOn.subject}` : session && `session ${session}`;
}

function holderOf({ name, session, signOn, user }: Origin): Holder {
  if (session !== undefined || signOn !== undefined) return [signOn ? 'sign-on' : 'codes', `for ${name}`];
  return user === undefined ? ['links', `for ${name}`] : ['passwords', `user ${user.name}`];
}
