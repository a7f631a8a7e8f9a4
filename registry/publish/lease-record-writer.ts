// Decides what the record of the agent's lease says, and knows whether the cluster has it. The record
// is one of the wanted ones, so a pass of registrar.ts plans its puts like all others.
//
// The record calls its lease complete once everything that the agent wants is registered under it. If the cluster denies
// the put, the record stops being wanted, so that the instances are registered without it. A task then wants it again
// from time to time, starts a pass, and waits for the outcome of that put.

import { Task, type TaskEnvironment } from '../../common/runtime/tasks/task.ts';
import { apiError } from '../../common/wire/api/errors.ts';
import { nodeRecords } from '../records/nodes/node.ts';
import { type LeaseHolder, type OwnLeaseFacts, ownLeaseRecord } from './own-lease-record.ts';
import type { PublishedKeys } from './published-keys.ts';
import type { WantedRecords } from './wanted-records.ts';

const retry = { minMs: 10_000, maxMs: 50_000 } as const;

export interface LeaseRecordWriterOptions extends TaskEnvironment {
  /** Without one, there is no record. */
  readonly holder: LeaseHolder | undefined;
  readonly wanted: WantedRecords;
  readonly published: PublishedKeys;
  /** The record is wanted again after a denial, so a pass must follow. */
  readonly onRetry: () => void;
}

export class LeaseRecordWriter {
  readonly #options: LeaseRecordWriterOptions;
  /** The lease that was granted last. */
  #lease: OwnLeaseFacts | undefined;
  /** A user who may not write the record still registers, so the record is not wanted until `#task` runs. */
  #isDenied = false;
  readonly #task: Task;
  /** Tells `#task` the outcome of the next put. */
  #onPut: ((isWritten: boolean) => void) | undefined;
  /** The last lease whose record has reached the cluster. */
  #announcedLeaseId: bigint | undefined;
  #leasesGranted = 0;
  /** From which of its leases on this process says that they are complete, counted from 1. */
  #firstCompleteLease = Number.POSITIVE_INFINITY;

  constructor(options: LeaseRecordWriterOptions) {
    this.#options = options;
    const fields = { consequence: 'instances are dropped, and not held, if their lease expires' };
    this.#task = new Task(options, { name: 'record who holds the lease', retry, fields, run: () => this.#tryAgain() });
  }

  close(): void {
    void this.#task.stop();
  }

  granted(lease: OwnLeaseFacts): void {
    this.#lease = lease;
    this.#isDenied = false;
    this.#leasesGranted++;
    this.refresh();
  }

  /** The address of the host is found after the lease is granted, and may change. */
  refresh(): void {
    const { holder, wanted } = this.#options;
    wanted.setLeaseRecord(holder && this.#lease && !this.#isDenied ? ownLeaseRecord(holder, this.#lease) : undefined);
  }

  async put(key: string, leaseId: bigint): Promise<void> {
    const { published, wanted } = this.#options;
    const record = wanted.all?.get(key);
    if (record === undefined) return;
    const isWritten = await published.putLeaseRecord({ key, record, leaseId });
    this.#onPut?.(isWritten);
    if (isWritten) {
      this.#announcedLeaseId = leaseId;
      return;
    }
    this.#isDenied = true;
    this.refresh();
    if (!this.#task.isRunning) this.#task.failed(apiError('permissionDenied'));
    this.#task.want(retry.minMs);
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
    // Another agent with the same node name may keep the record of the node for ever.
    if (![...(all?.keys() ?? [])].every((key) => key.startsWith(nodeRecords.prefix) || isRegistered(key))) return false;
    this.#lease = { ...this.#lease, isComplete: true };
    return true;
  }

  async #tryAgain(): Promise<void> {
    if (!this.#isDenied) return;
    this.#isDenied = false;
    const isWritten = await new Promise<boolean>((resolve) => {
      this.#onPut = resolve;
      this.#options.onRetry();
    });
    if (!isWritten) throw apiError('permissionDenied');
  }
}
