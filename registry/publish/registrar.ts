// Keeps the desired records in the cluster, under one lease, while this process runs. Afterwards it
// removes them, unless another process will take over. Only one pass runs at a time:
// it checks the keys if necessary (audits.ts), plans (reconcile.ts), makes the calls and remembers
// the results (published-keys.ts). A pass starts when the desired records change, a new lease is
// granted, a delayed put is due, the audit timer fires, or a back-off ends. The owner (an agent,
// `run`, a sync) determines the desired records; own-lease.ts has the lease.

import { isDenied } from '../../common/client/is-denied.ts';
import { Pace } from '../../common/client/pace.ts';
import { atMost } from '../../common/runtime/at-most.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { Task } from '../../common/runtime/tasks/task.ts';
import type { ChangeNote } from '../records/journal/change-note.ts';
import { agentHolder } from '../records/leases/lease-record.ts';
import { Audits } from './audits.ts';
import { allAtOnce } from './call-order.ts';
import { deniedKeyText } from './denied-key.ts';
import type { DesiredRecords, RecordChanges } from './desired-record.ts';
import { LeaseRecordWriter } from './lease-record-writer.ts';
import { OwnLease } from './own-lease.ts';
import { PublishedKeys } from './published-keys.ts';
import { type Plan, reconcile } from './reconcile.ts';
import type { RegistrarCounters, RegistrarOptions } from './registrar-options.ts';
import { UnfittingRecords } from './unfitting-records.ts';
import { type Scope, WantedRecords, within } from './wanted-records.ts';
import { WrittenChanges } from './written-changes.ts';

/** If only the text of check output changes, a record is written at most this often. */
const wordingDelayMs = 60_000;
/**
 * How long to wait for the journal. A hanging disk costs the next process some knowledge, but must
 * not cost this one its registrations.
 */
const journalPatienceMs = 1000;
/** Fewer puts cost the cluster hardly more than the question whether it has room. */
const pacedPutsMin = 5;

export class Registrar {
  readonly counters: RegistrarCounters = {
    puts: 0,
    deletes: 0,
    failures: 0,
    leasesGranted: 0,
    leasesLost: 0,
    audits: 0,
    repairs: 0,
  };
  readonly #options: RegistrarOptions;
  readonly #task: Task;
  readonly #lease: OwnLease;
  readonly #published: PublishedKeys;
  readonly #leaseRecord: LeaseRecordWriter;
  readonly #pace: Pace;
  readonly #audits: Audits;
  readonly #unfitting: UnfittingRecords;
  readonly #wantedRecords = new WantedRecords();
  /** The records are about to be put for the first time, or again after their lease expired. */
  #awaitsRoom = false;
  /** The present problem, if it is that the cluster refuses this user. */
  #refusal: string | undefined;
  /** Starts the pass for records of which only the text has changed (reconcile.ts). */
  readonly #delayed: Task;
  readonly #written = new WrittenChanges();

  constructor(options: RegistrarOptions) {
    const { clock, log, random } = options;
    this.#options = options;
    this.#pace = options.pace ?? new Pace(options);
    this.#delayed = new Task({ clock, log, random }, { name: 'put delayed records', run: async () => this.#wantAll() });
    this.#lease = new OwnLease(options);
    this.#unfitting = new UnfittingRecords(options);
    this.#published = new PublishedKeys({
      ...options,
      known: options.inherited?.publications,
      retired: this.#lease.retired,
      written: this.#written,
      counters: this.counters,
      onChanged: () => this.#audits.want(),
      onDoubt: () => this.#audits.hasten(),
      onYield: () => this.#audits.plan(true),
      onStray: () => {
        this.#audits.hasten();
        this.#audits.want();
      },
    });
    this.#audits = new Audits({
      ...options,
      lease: this.#lease,
      published: this.#published,
      wanted: this.#wantedRecords,
      counters: this.counters,
      isIdle: () => this.#task.isIdle,
      onPassNeeded: () => this.#wantAll(),
    });
    this.#leaseRecord = new LeaseRecordWriter({
      ...options,
      holder: options.holder,
      onRetry: () => this.#wantAll(),
      wanted: this.#wantedRecords,
      published: this.#published,
    });
    let isAccepted = options.accepted === undefined;
    void options.accepted?.then(() => {
      isAccepted = true;
      this.#task.want();
    });
    this.#task = new Task(options, {
      name: 'register the instances',
      isReady: () => isAccepted && this.#lease.id !== undefined && this.#wantedRecords.all !== undefined,
      run: () => this.#run(),
      isReported: (error) => this.#noteRefusal(error),
    });
    this.#lease.start({
      onNew: (leaseId, { isUrgent, ttlSeconds }) => {
        this.#leaseRecord.granted({ leaseId, ttlSeconds, since: clock.wallMs() });
        this.counters.leasesGranted++;
        this.#awaitsRoom = !isUrgent;
      },
      onHeld: (leaseId) => {
        this.#audits.leaseHeld();
        this.#task.resetPauses();
        this.#wantAll();
        options.onLease?.(leaseId);
      },
      onLost: () => {
        this.counters.leasesLost++;
        this.#written.stalled();
        options.onLease?.(undefined);
      },
      onTrouble: (error) => {
        this.#audits.hasten();
        this.#task.failed(error);
      },
    });
  }

  /** The current lease; undefined while there is none. */
  get leaseId(): bigint | undefined {
    return this.#lease.id;
  }

  /** The state of a desired key. */
  stateOf(key: string): 'registered' | 'pending' | 'yielded' {
    const known = this.#published.all.get(key);
    if (known?.kind === 'yielded') return 'yielded';
    const wanted = this.#wantedRecords.all?.get(key);
    return known !== undefined && known.leaseId === this.#lease.id && known.essence === wanted?.essence
      ? 'registered'
      : 'pending';
  }

  /** Why the cluster refuses this key, or all keys of this user; undefined if it does not. */
  refusalOf(key: string | undefined): string | undefined {
    if (key !== undefined && this.#published.isDenied(key)) return deniedKeyText(key);
    return this.#lease.id === undefined ? this.#refusal : undefined;
  }

  /** Replaces all desired records. Takes effect as soon as there is a lease. */
  setDesired(desired: DesiredRecords): void {
    this.#wantedRecords.replace(desired);
    this.#want();
  }

  /**
   * Changes some of the desired records; undefined removes one. Costs only what it changes. Has no
   * effect before `setDesired`.
   */
  change(changes: RecordChanges): void {
    this.#wantedRecords.change(changes);
    this.#want();
  }

  /**
   * The owner will recover no more records. Once the cluster has them all, the record of the lease
   * says so, and the keeper ends the remaining holds of older leases. Without `replacesPredecessor`,
   * the first lease of this process says nothing, which saves a write.
   */
  complete({ replacesPredecessor }: { readonly replacesPredecessor: boolean }): void {
    this.#leaseRecord.completeFrom(replacesPredecessor ? 1 : 2);
    this.#want();
  }

  /** Says who causes the next deletion of this key, and why, for the journal of the registry. */
  explainDeletion(key: string, note: ChangeNote): void {
    this.#published.explainDeletion(key, note);
  }

  /** What the cluster has of the changes so far. */
  get written(): WrittenChanges {
    return this.#written;
  }

  /** Resolves when the cluster has exactly the desired records under our lease. */
  idle(): Promise<void> {
    return new Promise((resolve) => void this.#task.idle().then(() => this.#task.isStopped || resolve()));
  }

  /**
   * Removes everything at once by revoking the lease, and those of the last process that still
   * exist. Gives up after `timeoutMs` if the cluster does not answer.
   */
  async stop(timeoutMs: number): Promise<void> {
    if (this.#task.isStopped) return;
    const { clock, holder } = this.#options;
    const leaseId = this.#lease.id;
    this.#halt();
    // The end of an agent's lease ends no drain anyway. After a failure, the revocation reports the cause.
    if (leaseId !== undefined && holder?.name !== agentHolder)
      await atMost(
        clock,
        timeoutMs / 2,
        this.#published.keepDrains(leaseId).catch(() => {}),
      );
    await this.#lease.revoke(timeoutMs);
  }

  /**
   * Stops without removing anything: the next process finds the leases in the journal. They are
   * renewed, so the next process has a whole TTL to start. Resolves after `timeoutMs` at the
   * latest.
   */
  async handOver(timeoutMs: number): Promise<void> {
    if (this.#task.isStopped) return;
    // Without this, a service that was just deregistered would stay for another TTL.
    if (this.#lease.id !== undefined) await atMost(this.#options.clock, timeoutMs / 2, this.idle());
    this.#halt();
    await this.#lease.renewAll(timeoutMs / 2);
    this.#lease.close();
  }

  /** Stops at once, without another call. The records stay until the lease expires. */
  abandon(): void {
    this.#halt();
    this.#lease.close();
  }

  #halt(): void {
    void this.#task.stop();
    this.#leaseRecord.close();
    if (this.#pace !== this.#options.pace) this.#pace.close();
    this.#published.close();
    this.#audits.close();
    void this.#delayed.stop();
  }

  #wantAll(): void {
    this.#wantedRecords.touchAll();
    this.#want();
  }

  #want(): void {
    this.#written.asked();
    this.#task.hurry();
  }

  /** Returns whether the owner reports this error itself. */
  #noteRefusal(error: unknown): boolean {
    const { onRefused } = this.#options;
    const isRefusal = isDenial(error);
    this.#refusal = isRefusal ? messageOf(error) : undefined;
    if (isRefusal) onRefused?.();
    return isRefusal && onRefused !== undefined;
  }

  /** Changes that come during a pass belong to the next one. */
  async #run(): Promise<void> {
    const finish = this.#written.begin();
    try {
      await this.#pass(this.#lease.id!, this.#wantedRecords.all!);
    } catch (error) {
      finish(false);
      this.counters.failures++;
      this.#wantedRecords.touchAll();
      throw error;
    }
    finish(true);
    this.#refusal = undefined;
  }

  /**
   * Runs one pass under one lease. It tries everything, then rejects with the first failure: a
   * failed audit must not prevent records from being put, and a record that the cluster refuses
   * must not prevent others.
   */
  async #pass(leaseId: bigint, desired: DesiredRecords): Promise<void> {
    const { clock, order = allAtOnce } = this.#options;
    if (this.#awaitsRoom && desired.size >= pacedPutsMin) {
      await this.#pace.room(Buffer.from(desired.keys().next().value!));
      if (this.#task.isStopped) return;
      // The lease or the records may have been replaced meanwhile, so begin again.
      this.#awaitsRoom = false;
      if (this.#lease.id !== undefined) await this.#pass(this.#lease.id, this.#wantedRecords.all!);
      return;
    }
    this.#awaitsRoom = false;
    const scope = this.#takeScope(leaseId, desired);
    if (scope === undefined) this.#leaseRecord.refresh();
    if (this.#lease.looksForFormer) await this.#lease.findFormer();
    const auditFailure = this.#audits.isDue ? await this.#audits.run() : undefined;
    const plan = this.#plan(leaseId, desired, scope);
    const puts = new Map(plan.puts.map((key) => [key, desired.get(key)!]));
    await atMost(clock, journalPatienceMs, this.#lease.retired.recorded);
    this.#published.forget(plan.forgotten);
    this.#unfitting.retain(desired);
    if (plan.nextDueMs !== undefined) this.#delayed.want(plan.nextDueMs);
    const leaseKey = this.#wantedRecords.leaseKey;
    let failure = auditFailure;
    if (leaseKey !== undefined && puts.delete(leaseKey)) {
      await this.#leaseRecord.put(leaseKey, leaseId).catch((error: unknown) => (failure ??= error));
    }
    const mayPut = this.#leaseRecord.allowsPuts(leaseId);
    let hasFailed = false;
    const note = (error: unknown): never => {
      hasFailed ||= !isDenial(error);
      throw error;
    };
    const calls = order({
      ...plan,
      puts: mayPut ? puts : new Map(),
      latest: (key) => this.#wantedRecords.all?.get(key),
      put: (key, record) =>
        this.#unfitting.send(key, record, () => this.#published.put({ key, record, leaseId })).catch(note),
      delete: (key) => this.#published.delete(key, this.#published.all.get(key)?.leaseId ?? leaseId).catch(note),
    }).finally(() => this.#options.onDenied?.(this.#published.denied(desired)));
    // A denied record must not keep the obsolete ones of an earlier lease.
    await calls.catch((error: unknown) => {
      if (hasFailed || !isDenial(error)) throw error;
      failure = error;
    });
    // If there is a new lease by now, one of these is the old one, which still has the records.
    if (mayPut && this.#lease.id === leaseId) await this.#lease.revokeRetired();
    if (failure !== undefined) throw failure;
    if (this.#leaseRecord.checkComplete((key) => this.stateOf(key) === 'registered')) this.#wantAll();
    this.#audits.plan();
  }

  /** An instance moves only after an audit if a restore may have brought back a former key, which may be drained. */
  #takeScope(leaseId: bigint, desired: DesiredRecords): Scope {
    const scope = this.#wantedRecords.takeScope();
    if (!this.#audits.isUnswept || this.#plan(leaseId, desired, scope).replaced.size === 0) return scope;
    this.#audits.want();
    return this.#wantedRecords.takeScope();
  }

  #plan(leaseId: bigint, desired: DesiredRecords, scope: Scope): Plan {
    return reconcile({
      desired: within(scope, desired),
      published: within(scope, this.#published.all),
      leaseId,
      nowMs: this.#options.clock.monotonicMs(),
      wordingDelayMs,
      deletesRetired: this.#options.deletesRetired,
    });
  }
}

function isDenial(error: unknown): boolean {
  return isDenied(error) || (error instanceof Error && isDenied(error.cause));
}
