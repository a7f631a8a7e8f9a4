// The room above the quota, which only service discovery may use. This file decides whether a write
// fits, and shares the room between hosts. quota.ts asks only when the quota itself is used up.
// DESIGN.md has the rules.

import { agentUser } from '../../access/etcd-roles/wanted-access.ts';
import type { Logger } from '../../common/log.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { FairShare } from '../../common/runtime/limits/fair-share.ts';
import type { Limit } from '../../common/runtime/limits/limit-list.ts';
import { ThrottledLog } from '../../common/throttled-log.ts';
import type { PutRequest } from '../../common/wire/api/generated/messages.ts';
import { discoveryAreas, type KeyOwner, ownerOfKey } from '../../registry/records/key-owner.ts';
import { keyString } from '../mvcc/key-range.ts';
import type { MvccStore } from '../mvcc/mvcc-store.ts';

/** A key that grows by no more than this is only changed. The output of a check has up to 4 KiB. */
const changeBytesMax = 8 * 1024;
/** The part of the reserve that each kind of write must leave for the more urgent kinds. */
const keptShares = { addition: 1 / 4, growingChange: 1 / 8, change: 0 } as const;
/** A writer that holds more than `held` of the reserve in all must leave `kept`, so that others can still register. */
const largeWriter = { held: 1 / 2, kept: 5 / 16 } as const;
const changesOf = 'changes of ';
const hostClient = `user ${agentUser('')}`;

/** What a write wants room for: its puts, or a lease of this client. */
export type Claim = { readonly puts: readonly PutRequest[] } | { readonly leaseOf: string };

export interface ReserveOptions {
  readonly quotaBytes: number;
  readonly reserveBytes: number;
  readonly store: Pick<MvccStore, 'compactRevision' | 'keys' | 'size'>;
  /** The logical size with this member's commands in progress. */
  readonly usedBytes: () => number;
  /** The part of it that the cluster will compact when it needs the room. */
  readonly freeableBytes: () => number;
  readonly clock: Clock;
  readonly log: Logger;
}

/** A writer, and its service. */
type Holder = readonly [string, string];

interface Charge {
  readonly holder: Holder | undefined;
  readonly kind: keyof typeof keptShares;
  readonly bytes: number;
}

/** The live keys of each host at the last compaction, and all that this member has admitted since. */
interface Holdings {
  readonly compactRevision: number;
  readonly share: FairShare;
}

export class Reserve implements Limit {
  readonly name = 'reserved bytes';
  readonly #options: ReserveOptions;
  readonly #refusals: ThrottledLog;
  #holdings: Holdings | undefined;

  constructor(options: ReserveOptions) {
    this.#options = options;
    this.#refusals = new ThrottledLog(options.log, options.clock, { burst: 2, perSecond: 0.1 });
  }

  /** How far the reserve can fill before the largest holder may register no more. */
  get max(): number {
    const forAdditions = (1 - keptShares.addition) * this.#options.reserveBytes;
    return Math.max(1, forAdditions - (this.#holdings?.share.largestHeld ?? 0));
  }

  get used(): number {
    const { freeableBytes, quotaBytes, usedBytes } = this.#options;
    const excess = usedBytes() - freeableBytes() - (this.#holdings?.share.max ?? quotaBytes);
    return Math.max(0, Math.min(this.max, excess));
  }

  /** Without the service, which not every reader of the metrics may know. */
  largestHolder(): string | undefined {
    return this.#holdings?.share.largestHolder(1);
  }

  /** Counts a write of `cost` bytes if all of it belongs to discovery, and fits. */
  take(claim: Claim, cost: number): boolean {
    const charges: (Charge | undefined)[] =
      'puts' in claim
        ? claim.puts.map((put) => this.#chargeOf(put))
        : [{ holder: leaseHolder(claim.leaseOf), kind: 'growingChange', bytes: cost }];
    if (!charges.every((charge) => charge !== undefined)) return false;
    const share = this.#share();
    const refused = charges.find((charge) => !this.#fits(share, charge, cost));
    if (refused !== undefined) {
      this.#refusals.warn('the store is full, and a writer has used its share of the reserve for discovery', {
        writer: refused.holder?.filter(Boolean).join(', ') ?? 'the cluster',
      });
      return false;
    }
    for (const { bytes, holder } of charges) if (holder !== undefined) share.add(holder, bytes);
    return true;
  }

  #fits(share: FairShare, { holder, kind }: Charge, cost: number): boolean {
    const { freeableBytes, reserveBytes, usedBytes } = this.#options;
    const used = usedBytes();
    if (used + cost > share.max + reserveBytes) return false;
    if (holder === undefined) return true;
    const lasting = used - freeableBytes();
    const writer = holder[0].replace(changesOf, '');
    const isLarge = share.heldBy(writer) + share.heldBy(changesOf + writer) > largeWriter.held * reserveBytes;
    if (isLarge && kind !== 'change' && lasting + cost > share.max + (1 - largeWriter.kept) * reserveBytes)
      return false;
    // History counts against changes, which cause it. It does not keep a host from registering.
    const counted = kind === 'addition' ? lasting : used;
    return share.admitsBesideLargest(holder, cost, counted + keptShares[kind] * reserveBytes);
  }

  /** Undefined for the keys of applications. */
  #chargeOf(put: PutRequest): Charge | undefined {
    const key = keyString(put.key);
    const owner = ownerOfKey(key);
    if (owner === undefined) return undefined;
    const bytes = put.key.length + put.value.length;
    if (owner === 'cluster') return { holder: undefined, kind: 'change', bytes };
    const record = this.#options.store.keys.get(key);
    const growth = record?.live ? bytes - record.rowBytes : bytes;
    if (record?.live ? growth > changeBytesMax : isAddition(owner, bytes))
      return { holder: holderOf(owner, true), kind: 'addition', bytes };
    return { holder: holderOf(owner, false), kind: growth > 0 ? 'growingChange' : 'change', bytes };
  }

  #share(): FairShare {
    const { compactRevision } = this.#options.store;
    if (this.#holdings?.compactRevision !== compactRevision) this.#holdings = { compactRevision, share: this.#count() };
    return this.#holdings.share;
  }

  #count(): FairShare {
    const { quotaBytes, reserveBytes, store } = this.#options;
    const held: [Holder, number][] = [];
    let applicationBytes = store.size.bytes - store.size.historyBytes;
    for (const area of discoveryAreas) {
      store.keys.visit({ start: area, end: `${area}\xff`, single: false }, ({ key, live, rowBytes }) => {
        const owner = live ? ownerOfKey(key) : undefined;
        if (owner !== undefined) applicationBytes -= rowBytes;
        if (typeof owner === 'object') held.push([holderOf(owner, isAddition(owner, rowBytes)), rowBytes]);
        return true;
      });
    }
    // Applications have more than the quota if it was lowered, or if they filled it through several members at once.
    const max = Math.max(quotaBytes, applicationBytes);
    const share = new FairShare({ name: this.name, max, reserve: reserveBytes });
    for (const [holder, bytes] of held) share.add(holder, bytes);
    return share;
  }
}

/** A small new key that registers nothing is as urgent as a change: a drain, a note, a sign-in. */
function isAddition({ isRegistration }: KeyOwner, bytes: number): boolean {
  return isRegistration || bytes > changeBytesMax;
}

/** Changes have a holder of their own, so that they go on at a host that may register no more. */
function holderOf({ service, writer }: KeyOwner, isAdded: boolean): Holder {
  return [isAdded ? writer : changesOf + writer, service ? `service ${service}` : ''];
}

function leaseHolder(client: string): Holder {
  const isHost = client.startsWith(hostClient);
  return [isHost ? `${changesOf}host ${client.slice(hostClient.length)}` : `leases of ${client}`, ''];
}
