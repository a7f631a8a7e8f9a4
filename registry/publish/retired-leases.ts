// The leases that this agent was granted: the current one, and earlier ones that may still exist
// and have keys. Keys under any of them are ours. Once all wanted keys are under the current lease,
// the others are revoked, which removes exactly the remaining keys; there is no need to guess from
// names in values.

import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { LeaseRevokeRequest } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';

export interface LeaseEntry {
  /** Leases are valid only in the cluster that granted them; 0n if the cluster is not known yet. */
  readonly clusterId: bigint;
  readonly leaseIds: readonly bigint[];
  /** Those that have ended. A restored snapshot brings them back. */
  readonly formerIds?: readonly bigint[];
}

export interface LeaseJournal {
  /** The entry of the previous process. */
  readonly last: LeaseEntry | undefined;
  /** Resolves when the entry is on disk, or when that has failed. Never rejects. */
  save(entry: LeaseEntry): Promise<void>;
}

/** For an agent without a data directory: stores nothing. */
export const noLeaseJournal: LeaseJournal = { last: undefined, save: async () => {} };

/** Further ones are left to expire. */
const retiredMax = 8;
const formerMax = 32;
const revokeTimeoutMs = 3000;

export class RetiredLeases {
  readonly #journal: LeaseJournal;
  #clusterId: bigint;
  #current: bigint | undefined;
  #retired: bigint[];
  /** Leases that have ended. */
  #former: readonly bigint[];
  #recorded: Promise<void> = Promise.resolve();

  constructor(journal: LeaseJournal) {
    this.#journal = journal;
    this.#clusterId = journal.last?.clusterId ?? 0n;
    this.#retired = [...(journal.last?.leaseIds ?? [])].slice(-retiredMax);
    this.#former = journal.last?.formerIds ?? [];
  }

  has(leaseId: bigint): boolean {
    return leaseId === this.#current || this.#retired.includes(leaseId);
  }

  /** The lease that was granted last. */
  get current(): bigint | undefined {
    return this.#current;
  }

  /** The current lease and all earlier ones. */
  all(): ReadonlySet<bigint> {
    return new Set(this.#current === undefined ? this.#retired : [...this.#retired, this.#current]);
  }

  /** Settles when the journal has the current lease. No key should be put under it before that. */
  get recorded(): Promise<void> {
    return this.#recorded;
  }

  /** It may be one of the journal, which is continued. */
  granted(leaseId: bigint): void {
    this.#retired = this.#retired.filter((id) => id !== leaseId);
    if (this.#current !== undefined) this.#retired = [...this.#retired, this.#current].slice(-retiredMax);
    this.#current = leaseId;
    this.#save();
  }

  /**
   * Sets the cluster that now answers. Leases of another one (a new cluster at the old address) are
   * forgotten.
   */
  clusterIs(clusterId: bigint): void {
    if (clusterId === 0n || clusterId === this.#clusterId) return;
    if (this.#clusterId !== 0n) this.#retired = [];
    this.#clusterId = clusterId;
    this.#save();
  }

  /** Whether there are leases that a snapshot could bring back. */
  get hasFormer(): boolean {
    return this.#former.length > 0;
  }

  /**
   * These leases exist. Those that have ended are back, from a snapshot: they are retired again,
   * because their keys are old registrations of this agent.
   */
  exist(leaseIds: readonly bigint[]): void {
    const restored = leaseIds.filter((id) => this.#former.includes(id) && !this.has(id));
    if (restored.length > 0) this.#retired = [...this.#retired, ...restored].slice(-retiredMax);
  }

  /**
   * Tries to revoke each lease once, after `goodbye`; if that fails, the lease expires on its own.
   * Call this only when no wanted key is under them.
   */
  async revokeAll(service: Service, goodbye: (leaseId: bigint) => Promise<void>): Promise<void> {
    if (this.#retired.length === 0) return;
    const leaseIds = this.#retired;
    this.#retired = [];
    this.#former = [...this.#former.filter((id) => !leaseIds.includes(id)), ...leaseIds].slice(-formerMax);
    this.#save();
    await Promise.all(leaseIds.map((id) => goodbye(id).then(() => revoke(service, id))));
  }

  #save(): void {
    this.#recorded = this.#journal.save({
      clusterId: this.#clusterId,
      leaseIds: [...this.all()],
      formerIds: this.#former,
    });
  }
}

async function revoke(service: Service, id: bigint): Promise<void> {
  try {
    await service.leaseRevoke(LeaseRevokeRequest.create({ id }), outgoingCall({ timeoutMs: revokeTimeoutMs }));
  } catch {
    // If the lease is not found, it is already gone; otherwise, its TTL ends it.
  }
}
