// Decides what the record of the agent's lease says, and knows whether the cluster has it. The record
// is one of the wanted ones, so a pass of registrar.ts plans its puts like all others.

import { nodesPrefix } from '../model/key-layout.ts';
import { type LeaseHolder, type OwnLease, ownLeaseRecord } from './own-lease-record.ts';
import type { PublishedKeys } from './published-keys.ts';
import type { WantedRecords } from './wanted-records.ts';

export interface LeaseRecordWriterOptions {
  /** Without one, there is no record. */
  readonly holder: LeaseHolder | undefined;
  readonly wanted: WantedRecords;
  readonly published: PublishedKeys;
}

export class LeaseRecordWriter {
  readonly #options: LeaseRecordWriterOptions;
  /** The lease that was granted last; undefined if this process may not write its record. */
  #lease: OwnLease | undefined;
  /** The last lease whose record has reached the cluster. */
  #announcedLeaseId: bigint | undefined;
  #leasesGranted = 0;
  /** From which of its leases on this process says that they are complete, counted from 1. */
  #firstCompleteLease = Number.POSITIVE_INFINITY;

  constructor(options: LeaseRecordWriterOptions) {
    this.#options = options;
  }

  granted(lease: OwnLease): void {
    this.#lease = lease;
    this.#leasesGranted++;
    this.refresh();
  }

  /** The address of the host is found after the lease is granted, and may change. */
  refresh(): void {
    const { holder, wanted } = this.#options;
    wanted.setLeaseRecord(holder && this.#lease && ownLeaseRecord(holder, this.#lease));
  }

  async put(key: string, leaseId: bigint): Promise<void> {
    const { published, wanted } = this.#options;
    const record = wanted.all?.get(key);
    if (record === undefined) return;
    if (await published.putLeaseRecord({ key, record, leaseId })) {
      this.#announcedLeaseId = leaseId;
      return;
    }
    this.#lease = undefined;
    this.refresh();
  }

  /**
   * Whether other records may be put under this lease. An instance whose lease has no holder would be
   * dropped as soon as that expires, and the journal could not say who registered it.
   */
  allowsPuts(leaseId: bigint): boolean {
    return this.#options.wanted.leaseKey === undefined || this.#announcedLeaseId === leaseId;
  }

  completeFrom(firstLease: number): void {
    this.#firstCompleteLease = firstLease;
  }

  /** Returns true if the lease has just become complete, so that its record must be written again. */
  checkComplete(isRegistered: (key: string) => boolean): boolean {
    const { all, leaseKey } = this.#options.wanted;
    if (this.#lease === undefined || leaseKey === undefined || this.#lease.isComplete) return false;
    if (this.#leasesGranted < this.#firstCompleteLease) return false;
    // A namesake may keep the record of the node for ever.
    if (![...(all?.keys() ?? [])].every((key) => key.startsWith(nodesPrefix()) || isRegistered(key))) return false;
    this.#lease = { ...this.#lease, isComplete: true };
    return true;
  }
}
