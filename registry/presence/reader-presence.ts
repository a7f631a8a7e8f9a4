// Tells operators that a DNS responder or proxy follows the registry, and up to which revision. So
// `service drain` knows who must drop an instance, and when they have. The key belongs to a lease
// and is outside the range that readers watch. It is written at the start, and when a mark of a
// drained instance changes, at a random moment within the time that the mark names. A proxy also
// lists what it still has open at such instances, and writes again when that changes, until nothing
// is left. It also lists the instances that fail for it (../usage/DESIGN.md).

import { createLeaseKeeper, type LeaseKeeper } from '../../common/client/lease-keeper.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { silentLogger } from '../../common/log.ts';
import type { Timer } from '../../common/runtime/clock.ts';
import { Task, type TaskEnvironment } from '../../common/runtime/tasks/task.ts';
import { inBackground } from '../../common/wire/api/background-call.ts';
import { grantDiscoveryLease } from '../../common/wire/api/discovery-lease.ts';
import { isApiError } from '../../common/wire/api/errors.ts';
import { DeleteRangeRequest, LeaseGrantRequest, PutRequest } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { type ReaderRecord, type ReaderState, readerRecordsOf } from '../records/reports/reader-record.ts';

/** A reader that was killed counts as one that does not confirm for this long. */
const leaseTtlSeconds = 30;
const callTimeoutMs = 3_000;
/** A fleet whose users lack the right must not keep the cluster busy. */
const retry = { minMs: 200, maxMs: 20_000 } as const;
/** A program that starts asks for several services. A drain may take this much longer. */
const addingMs = 2_000;
const recountMs = 500;
/** A report that a busy member has refused waits for this long, or up to twice as long. */
export const refusedReportMs = 4_000;
/** Half of the time for which `service drain` waits by default. */
const spreadMaxMs = 15_000;

export interface ReaderPresenceOptions extends TaskEnvironment, Pick<ReaderRecord, 'name'> {
  readonly service: Service;
  readonly prefix?: string;
  readonly state: () => ReaderState;
}

/** Empty if nothing is open. */
function openText({ open, remotes = [] }: ReaderState): string {
  return [open, ...remotes.map((remote) => remote.open)].map((each) => (each ? JSON.stringify(each) : '')).join('');
}

export class ReaderPresence {
  readonly #options: ReaderPresenceOptions;
  readonly #task: Task;
  #lease: LeaseKeeper | undefined;
  /** Set if the record is under the lease of the agent in this process. */
  #borrowed: { leaseId: bigint | undefined } | undefined;
  #isStarted = false;
  /** The key of the last put. */
  #key: Buffer | undefined;
  /** The record of the last process stays until this one knows what it has taken over. */
  #isHeld = false;
  #inheritedKey: Buffer | undefined;
  /** Runs until this reader's turn to confirm a mark. */
  #turn: Timer | undefined;
  #spreadMs = 0;
  /** Runs while the record says that it may lack services. */
  #adding: Timer | undefined;
  /** Only complaints have changed since the last write. */
  #isReport = false;
  /** Runs until the open traffic is counted again. */
  #recount: Timer | undefined;

  constructor(options: ReaderPresenceOptions) {
    this.#options = options;
    this.#task = new Task(options, {
      name: 'confirm drains',
      retry,
      fields: { consequence: 'a drain may end without waiting for this process' },
      isReady: () => this.#leaseId !== undefined && !this.#isHeld,
      run: () => this.#run(),
    });
  }

  /**
   * The agent of this process keeps a lease alive anyway. Returns what it must call with each of its
   * leases, or undefined if they last so long that a killed process would delay drains.
   */
  offerLease(ttlMs: number): ((leaseId: bigint | undefined) => void) | undefined {
    if (this.#isStarted || ttlMs > leaseTtlSeconds * 1000) return undefined;
    this.#borrowed = { leaseId: undefined };
    return (leaseId) => {
      this.#borrowed = { leaseId };
      if (leaseId !== undefined) this.changed();
    };
  }

  start(): void {
    const { clock, random, service } = this.#options;
    this.#isStarted = true;
    if (this.#borrowed !== undefined) {
      this.changed();
      return;
    }
    this.#lease = createLeaseKeeper(service, {
      clock,
      random,
      log: silentLogger,
      ttlSeconds: leaseTtlSeconds,
      resumes: true,
      onGranted: () => this.changed(),
      onLost: () => {},
    });
  }

  /**
   * The last process has left its record at `key`, because this one has its connections. That record
   * is replaced after the result is called.
   */
  inherit(key: string): () => void {
    this.#isHeld = true;
    this.#inheritedKey = Buffer.from(key);
    return () => {
      this.#isHeld = false;
      this.changed();
    };
  }

  /** The key of the record that is in the cluster, as far as this process knows. */
  get key(): string | undefined {
    return (this.#key ?? this.#inheritedKey)?.toString();
  }

  /** A mark has changed, and its readers confirm that within `spreadMs`. */
  marked(spreadMs: number): void {
    const { clock, random } = this.#options;
    this.#spreadMs = Math.min(spreadMaxMs, spreadMs);
    if (spreadMs === 0) this.changed();
    else if (this.#isStarted && !this.#task.isStopped)
      this.#turn ??= clock.after(random.next() * this.#spreadMs, () => this.changed());
  }

  /** This reader begins to follow another service. One write serves all that it adds in a moment. */
  adds(): void {
    if (this.#adding !== undefined || this.#task.isStopped) return;
    this.#adding = this.#options.clock.after(addingMs, () => {
      this.#adding = undefined;
      this.changed();
    });
    this.changed();
  }

  /** Nobody waits for this change. */
  report(): void {
    // While traffic is counted, a drain waits for each write.
    this.#isReport ||= this.#task.isIdle && this.#recount === undefined;
    this.#task.want();
  }

  /** Somebody waits for a change that the answers now contain. */
  changed(): void {
    this.#turn?.cancel();
    this.#turn = undefined;
    this.#isReport = false;
    this.#task.hurry();
  }

  /** Operators no longer wait for this process. With `keepsRecord`, they wait for the next one. */
  async close({ keepsRecord } = { keepsRecord: false }): Promise<void> {
    if (this.#task.isStopped) return;
    const written = this.#task.stop();
    for (const timer of [this.#turn, this.#recount, this.#adding]) timer?.cancel();
    if (keepsRecord) this.#lease?.close();
    const ended = keepsRecord ? this.#keep(written) : (this.#lease?.revoke(callTimeoutMs) ?? this.#delete(written));
    await ended.catch(() => {}); // otherwise, it expires
  }

  /**
   * The next agent may revoke the lease of this one at once, or keep it for ever without being a reader.
   * So the record gets a lease that nobody renews.
   */
  async #keep(written: Promise<void>): Promise<void> {
    await written;
    this.#isReport = false;
    const before = this.#key;
    if (this.#borrowed === undefined || before === undefined) return;
    const request = LeaseGrantRequest.create({ ttl: leaseTtlSeconds });
    const { id } = await grantDiscoveryLease(
      this.#options.service,
      request,
      outgoingCall({ timeoutMs: callTimeoutMs }),
    );
    await this.#write(id);
    await this.#deleteKey(before);
  }

  /** An agent leaves its lease to its successor. */
  async #delete(written: Promise<void>): Promise<void> {
    if (this.#key === undefined) return;
    await written;
    await this.#deleteKey(this.#key);
  }

  async #deleteKey(key: Buffer): Promise<void> {
    const request = DeleteRangeRequest.create({ key });
    await this.#options.service.deleteRange(request, outgoingCall({ timeoutMs: callTimeoutMs }));
  }

  get #leaseId(): bigint | undefined {
    return this.#isStarted ? (this.#borrowed ?? this.#lease)?.leaseId : undefined;
  }

  async #run(): Promise<void> {
    const wasReport = this.#isReport;
    try {
      await this.#write();
    } catch (error) {
      if (!wasReport || !isApiError(error, 'tooManyRequests')) throw error;
      if (this.#isReport) this.#task.rest(refusedReportMs * (1 + this.#options.random.next()));
      this.#task.want();
    }
  }

  async #write(lease = this.#leaseId!): Promise<void> {
    const { clock, name, prefix, service, state } = this.#options;
    this.#recount?.cancel();
    this.#recount = undefined;
    const record: ReaderRecord = { name, ...state(), ...(this.#adding && { isAdding: true }) };
    const open = openText(record);
    this.#key = Buffer.from(readerRecordsOf(name, prefix) + lease.toString(16));
    const put = PutRequest.create({ key: this.#key, value: Buffer.from(JSON.stringify(record)), lease });
    await service.put(
      put,
      outgoingCall({ metadata: this.#isReport ? inBackground : undefined, timeoutMs: callTimeoutMs }),
    );
    if (this.#inheritedKey?.equals(this.#key) === false) await this.#deleteKey(this.#inheritedKey);
    this.#inheritedKey = undefined;
    if (open === '' || this.#task.isStopped) return;
    this.#recount = clock.every(Math.max(recountMs, this.#spreadMs), () => {
      if (this.#turn === undefined && openText(state()) !== open) this.changed();
    });
  }
}
