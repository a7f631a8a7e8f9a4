// The lease of one registrar, from its grant to its end, and what becomes of earlier leases meanwhile.
// The lease keeper renews it, retired-leases.ts remembers the earlier ones, and registrar.ts decides
// which keys go under it.

import { createLeaseKeeper, type LeaseKeeper } from '../../common/client/lease-keeper.ts';
import { renewLeases } from '../../common/client/renew-leases.ts';
import { atMost, withDeadline } from '../../common/runtime/at-most.ts';
import { sayGoodbye } from '../records/leases/lease-record.ts';
import { heldLeases } from './held-leases.ts';
import type { RegistrarOptions } from './registrar-options.ts';
import { noLeaseJournal, RetiredLeases } from './retired-leases.ts';

const unregisteredPatienceMs = 500;
const renewTimeoutMs = 2000;

export interface LeaseListener {
  /** This process has not had the lease before. `isUrgent`: records must leave the leases of the last process. */
  onNew(leaseId: bigint, news: { readonly ttlSeconds: number; readonly isUrgent: boolean }): void;
  /** Follows `onNew`, and also comes when a lease that seemed lost still exists. */
  onHeld(leaseId: bigint): void;
  /** The lease keeper has already logged the loss. */
  onLost(): void;
  onTrouble(error: unknown): void;
}

export class OwnLease {
  readonly retired: RetiredLeases;
  readonly #options: RegistrarOptions;
  #keeper: LeaseKeeper | undefined;
  #id: bigint | undefined;
  #looksForFormer = true;

  constructor(options: RegistrarOptions) {
    this.#options = options;
    this.retired = new RetiredLeases(options.journal ?? noLeaseJournal);
  }

  /** Undefined while there is no lease. */
  get id(): bigint | undefined {
    return this.#id;
  }

  /** The connection was lost, so a restored snapshot may have brought back leases that have ended. */
  get looksForFormer(): boolean {
    return this.#looksForFormer;
  }

  /** Gets a lease, and another one whenever it is lost. */
  start(listener: LeaseListener): void {
    const { attentionSeconds, clock, inherited, leaseTtlSeconds, log, random, service } = this.#options;
    this.#keeper = createLeaseKeeper(service, {
      clock,
      random,
      log,
      ttlSeconds: leaseTtlSeconds,
      resumes: true,
      leaseId: inherited?.leaseId,
      renewsAsForSeconds: attentionSeconds,
      onGranted: (leaseId, ttlSeconds) => this.#granted(leaseId, ttlSeconds, listener),
      onLost: () => {
        this.#id = undefined;
        listener.onLost();
      },
      onTrouble: (error) => {
        this.#looksForFormer = true;
        listener.onTrouble(error);
      },
    });
  }

  /** A snapshot brings back leases that have ended, with the registrations of that time. */
  async findFormer(): Promise<void> {
    const { holder, service } = this.#options;
    this.#looksForFormer = false;
    if (holder === undefined || !this.retired.hasFormer) return;
    try {
      const { clusterId, leases } = await heldLeases(service, { node: holder.node, holder: holder.name });
      this.retired.clusterIs(clusterId);
      this.retired.exist(leases.map(({ leaseId }) => leaseId));
    } catch {
      this.#looksForFormer = true;
    }
  }

  /** Ends the earlier leases. No wanted key may be under them. */
  revokeRetired(): Promise<void> {
    return this.retired.revokeAll(this.#options.service, (id) => this.#goodbye(id));
  }

  /** Ends this lease and the earlier ones. Rejects after `timeoutMs` if the cluster does not answer. */
  async revoke(timeoutMs: number): Promise<void> {
    const { clock } = this.#options;
    // Without a lease, there is almost nothing to remove: only a grant whose response has not
    // arrived yet.
    const patienceMs = this.#id === undefined ? Math.min(timeoutMs, unregisteredPatienceMs) : timeoutMs;
    const retired = atMost(clock, timeoutMs, this.revokeRetired());
    if (this.#id !== undefined) await this.#goodbye(this.#id);
    // The keeper first waits for a grant in progress, which may take longer than the caller can
    // wait.
    await withDeadline(clock, patienceMs, this.#keeper!.revoke(patienceMs)).finally(() => retired);
  }

  /** Renews all leases once. If this process had no time for one of its own, those of the last one go on. */
  renewAll(timeoutMs: number): Promise<unknown> {
    const { clock, service } = this.#options;
    return renewLeases(service, [...this.retired.all()], { clock, timeoutMs });
  }

  /** Stops renewing. */
  close(): void {
    this.#keeper?.close();
  }

  async #goodbye(leaseId: bigint): Promise<void> {
    const { holder, service } = this.#options;
    if (holder !== undefined) await sayGoodbye(service, holder.node, leaseId);
  }

  #granted(leaseId: bigint, ttlSeconds: number, listener: LeaseListener): void {
    const { clock, log, service } = this.#options;
    const isNew = leaseId !== this.retired.current;
    this.#id = leaseId;
    log.info(isNew ? 'lease granted' : 'the lease still exists', { lease: leaseId.toString(16) });
    if (isNew) {
      listener.onNew(leaseId, {
        ttlSeconds,
        isUrgent: this.retired.current === undefined && this.retired.all().size > 0,
      });
      this.retired.granted(leaseId);
    }
    // Keys under the leases of the last process must live until they have been moved to this one.
    const others = [...this.retired.all()].filter((id) => id !== leaseId);
    void renewLeases(service, others, { clock, timeoutMs: renewTimeoutMs });
    listener.onHeld(leaseId);
  }
}
