// What a user may do. The member that takes a call asks before it reads; apply asks before it
// changes anything, with the state that all members have at that entry. Rules and errors are those
// of etcd 3.6 (server/auth/store.go, server/etcdserver/apply/auth.go).

import { apiError } from '../../common/wire/api/errors.ts';
import type {
  DeleteRangeRequest,
  PutRequest,
  RequestOp,
  TxnRequest,
} from '../../common/wire/api/generated/messages.ts';
import { AuthCommandKind, type Command, type Requester } from '../commands/generated/commands.ts';
import type { LeaseKeys } from '../lease/lease-keys.ts';
import type { Lease, Lessor } from '../lease/lessor.ts';
import type { CoveredKeys } from '../mvcc/covered-keys.ts';
import { type KeyRange, keyRange } from '../mvcc/key-range.ts';
import type { AuthStore } from './auth-store.ts';
import { nobody } from './requester.ts';
import type { UserRanges } from './user-ranges.ts';

type Access = 'read' | 'write';

const noEnd = Buffer.alloc(0);
const everyPossibleKey: KeyRange = { start: '\0', end: null, single: false };
/** Kubernetes' API server writes this key before each of its compactions. */
const compactionKey: KeyRange = { start: 'compact_rev_key', end: null, single: true };

/** Every method returns if the requester has the permission, and throws the refusal if not. */
export class Permissions {
  private readonly store: AuthStore;
  readonly #lessor: Pick<Lessor, 'lookup'>;
  readonly #leaseVerdicts = new LeaseVerdicts();

  constructor(store: AuthStore, lessor: Pick<Lessor, 'lookup'>) {
    this.store = store;
    this.#lessor = lessor;
  }

  /**
   * Whether the requester may change what the command changes. Commands that members
   * propose by themselves need no permission.
   */
  command({ requester, put, deleteRange, txn, leaseRevoke, auth }: Command): void {
    if (!this.store.enabled) return;
    if (put !== undefined) this.#put(requester, put);
    else if (txn !== undefined) this.txn(requester, txn);
    else if (deleteRange !== undefined) this.deleteRange(requester, deleteRange);
    else if (leaseRevoke?.expiryTerm === 0) this.changeLease(requester, leaseRevoke.id);
    else if (auth !== undefined && auth.kind !== AuthCommandKind.AUTHENTICATE) this.root(requester);
  }

  /** For calls that any user may make, but nobody without credentials. */
  someone({ user } = nobody): void {
    if (!this.store.enabled) return;
    if (user === '') throw apiError('userEmpty');
    if (this.store.find(user) === undefined) throw apiError('permissionDenied');
  }

  /** For calls about the cluster and its users. */
  root({ user } = nobody): void {
    if (!this.store.enabled) return;
    if (user === '') throw apiError('userEmpty');
    const ranges = this.store.rangesOf(user);
    if (ranges === undefined) throw apiError('userNotFound');
    if (!ranges.isRoot) throw apiError('permissionDenied');
  }

  /** etcd 3.7 lets only root compact. Here, the user of a Kubernetes API server may too. */
  compact(requester: Requester | undefined): void {
    if (this.store.enabled) this.#check(requester, 'write', compactionKey);
  }

  read(requester: Requester | undefined, key: Buffer, rangeEnd: Buffer): void {
    if (this.store.enabled) this.#check(requester, 'read', keyRange(key, rangeEnd));
  }

  #put(requester: Requester | undefined, { key, lease, prevKv }: PutRequest, checked?: Set<bigint>): void {
    const range = keyRange(key, noEnd);
    this.#check(requester, 'write', range);
    // The lease decides about the life of its keys, and the user could not revoke it.
    if (lease !== 0n && !checked?.has(lease)) this.#leaseKeys(requester, 'write', this.#lessor.lookup(lease));
    checked?.add(lease);
    if (prevKv) this.#check(requester, 'read', range);
  }

  deleteRange(requester: Requester | undefined, request: DeleteRangeRequest): void {
    if (!this.store.enabled) return;
    const range = keyRange(request.key, request.rangeEnd);
    this.#check(requester, 'write', range);
    if (request.prevKv) this.#check(requester, 'read', range);
  }

  /** Both branches count, no matter which of them will be executed. */
  txn(requester: Requester | undefined, request: TxnRequest): void {
    if (!this.store.enabled) return;
    // A transaction without operations on keys tells the revision, which is not for everyone.
    this.someone(requester);
    this.#txn(requester, request, new Set());
  }

  /** A lease may have many keys, so those of each `checked` lease are looked at once. */
  #txn(requester: Requester | undefined, { compare, success, failure }: TxnRequest, checked: Set<bigint>): void {
    const check = (op: RequestOp): void => {
      if (op.requestRange !== undefined) this.read(requester, op.requestRange.key, op.requestRange.rangeEnd);
      if (op.requestPut !== undefined) this.#put(requester, op.requestPut, checked);
      if (op.requestDeleteRange !== undefined) this.deleteRange(requester, op.requestDeleteRange);
      if (op.requestTxn !== undefined) this.#txn(requester, op.requestTxn, checked);
    };
    for (const { key, rangeEnd } of compare) this.read(requester, key, rangeEnd);
    success.forEach(check);
    failure.forEach(check);
  }

  /** For a watch that goes on while permissions change. */
  watch(user: string | undefined, range: KeyRange): void {
    if (this.store.enabled) this.#check({ user: user ?? '', revision: this.store.revision }, 'read', range);
  }

  /** For revoking and renewing a lease: decides about the life of its keys. */
  changeLease(requester: Requester | undefined, id: bigint): void {
    this.#lease(requester, 'write', id);
  }

  /** For listing the keys of a lease. */
  readLease(requester: Requester | undefined, id: bigint): void {
    this.#lease(requester, 'read', id);
  }

  #lease(requester: Requester | undefined, access: Access, id: bigint): void {
    if (!this.store.enabled) return;
    this.someone(requester);
    this.#leaseKeys(requester, access, this.#lessor.lookup(id));
  }

  #leaseKeys(requester: Requester | undefined, access: Access, lease: Lease | undefined): void {
    const ranges = this.store.rangesOf(requester?.user ?? '');
    if (lease === undefined || ranges?.isRoot || ranges?.[access].covers(everyPossibleKey)) return;
    if (lease.keys.size === 0) return;
    const { [access]: covered } = this.#rangesOf(requester);
    if (!this.#leaseVerdicts.covers(covered, lease.keys)) throw apiError('permissionDenied');
  }

  #check(requester: Requester | undefined, access: Access, range: KeyRange): void {
    const ranges = this.#rangesOf(requester);
    if (!ranges.isRoot && !ranges[access].covers(range)) throw apiError('permissionDenied');
  }

  #rangesOf({ user, revision } = nobody): UserRanges {
    if (user === '') throw apiError('userEmpty');
    // The permissions have changed since the user was looked up.
    if (revision < this.store.revision) throw apiError('authOldRevision');
    const ranges = this.store.rangesOf(user);
    if (ranges === undefined) throw apiError('permissionDenied');
    return ranges;
  }
}

/** Limit for the answers kept, of some 100 bytes each; then all are forgotten. */
const verdictsMax = 100_000;
/** Fewer keys are looked at again each time. */
const keysMin = 4;

interface Verdict {
  /** `LeaseKeys.attached` at that time. */
  readonly attached: number;
  /** A key that was not covered. */
  readonly refused: string | undefined;
}

/**
 * Whether a user's permissions cover every key of a lease. A put with a lease asks this each time, so for a lease with
 * many keys, the answer is kept, and only keys attached since are looked at. The answer never depends on what is kept:
 * all members must decide alike.
 */
export class LeaseVerdicts {
  /** Every change of a user or of its roles makes new `CoveredKeys`, so no answer is older than those. */
  #verdicts = new WeakMap<CoveredKeys, WeakMap<LeaseKeys, Verdict>>();
  #count = 0;

  covers(covered: CoveredKeys, keys: LeaseKeys): boolean {
    if (keys.size < keysMin) return firstRefused(covered, keys, keys) === undefined;
    const last = this.#verdicts.get(covered)?.get(keys);
    if (last?.refused !== undefined && keys.has(last.refused)) return false;
    const isKnown = last !== undefined && last.refused === undefined;
    const unseen = isKnown ? keys.attachedSince(last.attached) : undefined;
    const refused = firstRefused(covered, keys, unseen ?? keys);
    if (unseen?.length !== 0) this.#keep(covered, keys, { attached: keys.attached, refused });
    return refused === undefined;
  }

  #keep(covered: CoveredKeys, keys: LeaseKeys, verdict: Verdict): void {
    let byLease = this.#verdicts.get(covered);
    if (byLease?.has(keys) !== true && ++this.#count > verdictsMax) {
      this.#verdicts = new WeakMap();
      this.#count = 1;
      byLease = undefined;
    }
    if (byLease === undefined) {
      byLease = new WeakMap();
      this.#verdicts.set(covered, byLease);
    }
    byLease.set(keys, verdict);
  }
}

/** The first candidate that is still a key of the lease and is not covered. */
function firstRefused(covered: CoveredKeys, keys: LeaseKeys, candidates: Iterable<string>): string | undefined {
  for (const key of candidates) if (!covered.has(key) && keys.has(key)) return key;
  return undefined;
}
