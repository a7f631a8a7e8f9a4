// The keys that this process has put, and the calls that put, delete and audit them. Remembers and
// logs each result; registrar.ts decides what to call.

import type { Logger } from '../../common/log.ts';
import { dropOldest } from '../../common/runtime/drop-oldest.ts';
import { codeOf } from '../../common/runtime/error-text.ts';
import { isOutage } from '../../common/runtime/tasks/task-list.ts';
import { isApiError } from '../../common/wire/api/errors.ts';
import type { RequestOp } from '../../common/wire/api/generated/messages.ts';
import { TransportError } from '../../common/wire/grpc/transport-error.ts';
import { type ChangeNote, noteOperation } from '../records/journal/change-note.ts';
import { identityOfKey } from '../records/layouts/instance-slot.ts';
import { parseKey } from '../records/layouts/key-layout.ts';
import { holderText } from '../records/leases/lease-record.ts';
import { parseNodeValue } from '../records/nodes/node.ts';
import { isReaderRecord } from '../records/reports/reader-record.ts';
import { auditKeys, seemsIntact } from './audit.ts';
import { withAdvice } from './denied-key.ts';
import type { DesiredRecord, DesiredRecords } from './desired-record.ts';
import { InstanceDrains, type InstanceDrainsOptions } from './instance-drains.ts';
import type { NameClaim } from './name-claim.ts';
import type { LeaseHolder } from './own-lease-record.ts';
import type { Publication, Publications } from './reconcile.ts';
import {
  deleteOwned,
  keysOfLease,
  type PutOutcome,
  type RecordPut,
  type RecordPutter,
  readKeys,
  recordPutter,
} from './record-calls.ts';
import type { RetiredLeases } from './retired-leases.ts';
import { SharedRecords, type SharedRecordsOptions } from './shared-records.ts';
import { putSuccessor } from './successor-put.ts';
import type { WrittenChanges } from './written-changes.ts';

const keysLoggedMax = 5;
/** Keys may have a reason but never be deleted, because they were not registered yet. */
const reasonsMax = 1_000;
/** Each costs a watch once it is deleted. Beyond this, only the next audits find a late put. */
const doubtfulMax = 100;
/** Differs from every record, so a key that is wanted is put again. */
const unknownValue = { value: '', essence: '', modRevision: 0 } as const;

export interface PublishedKeysOptions
  extends SharedRecordsOptions,
    Pick<InstanceDrainsOptions, 'isCopy' | 'isShuttingDown'> {
  readonly log: Logger;
  readonly holder?: LeaseHolder;
  readonly claim?: NameClaim;
  /** What an earlier owner has put. The map is changed from now on. */
  readonly known?: Map<string, Publication> | undefined;
  readonly retired: RetiredLeases;
  readonly written: WrittenChanges;
  /** A write has failed, but may still take effect, also after later ones. */
  readonly onDoubt: () => void;
  /** Such a write has brought back a key that was deleted. */
  readonly onStray: () => void;
  /** A put has found its key in use, and audits must find out when that ends. */
  readonly onYield: () => void;
  readonly counters: { puts: number; deletes: number; audits: number; repairs: number };
}

export interface Put {
  readonly key: string;
  readonly record: DesiredRecord;
  readonly leaseId: bigint;
}

export class PublishedKeys {
  readonly #options: PublishedKeysOptions;
  readonly #known: Map<string, Publication>;
  /** The keys of each subject, the latest last. It has two while it moves, and a predecessor may leave both. */
  readonly #keysOfSubject = new Map<string | undefined, readonly string[]>();
  /** Why keys will be deleted. */
  readonly #reasons = new Map<string, ChangeNote>();
  /** The wanted keys that the user of this process may not write. */
  readonly #denied = new Set<string>();
  /** Keys with a put that has failed. A frozen member may apply it at any later time. */
  readonly #doubtful = new Set<string>();
  readonly #shared: SharedRecords;
  readonly #drains: InstanceDrains;
  readonly #putter: RecordPutter;

  constructor(options: PublishedKeysOptions) {
    this.#options = options;
    this.#known = options.known ?? new Map();
    for (const [key, known] of this.#known) {
      if (known.kind === 'held') this.#place(known.subject, key, true);
    }
    this.#putter = recordPutter(options.service, options.clock);
    this.#drains = new InstanceDrains(options);
    this.#shared = new SharedRecords(options);
  }

  get all(): Publications {
    return this.#known;
  }

  /** Those of the wanted keys whose last put was refused for lack of a permission. */
  denied(wanted: ReadonlyMap<string, unknown>): readonly string[] {
    for (const key of this.#denied) if (!wanted.has(key)) this.#denied.delete(key);
    return [...this.#denied];
  }

  isDenied(key: string): boolean {
    return this.#denied.has(key);
  }

  forget(keys: readonly string[]): void {
    for (const key of keys) {
      const known = this.#known.get(key);
      if (known?.kind === 'held') this.#place(known.subject, key, false);
      this.#known.delete(key);
      this.#shared.forget(key);
    }
  }

  close(): void {
    this.#shared.close();
  }

  /** Says who causes the next deletion of this key, and why, for the journal of the registry. */
  explainDeletion(key: string, note: ChangeNote): void {
    this.#reasons.set(key, note);
    dropOldest(this.#reasons, reasonsMax);
  }

  async put(put: Put): Promise<void> {
    const { key, record } = put;
    const isNew = !this.#known.has(key);
    const { claim } = this.#options;
    if (isNew && claim?.isLacking && (await this.#yields(put, claim))) return;
    if (isNew && this.#doubtful.has(key) && !this.#shared.has(key)) this.#shared.forget(key);
    const outcome = await this.#put(put).catch((error: unknown) => {
      const isDenied = isApiError(error, 'permissionDenied');
      const mayArrive = isOutage({ code: codeOf(error) }) && !(error instanceof TransportError && error.notSent);
      if (mayArrive && this.#doubtful.size < doubtfulMax) this.#doubtful.add(key);
      if (isDenied) this.#denied.add(key);
      // It was never written, so there is nothing to delete or repair.
      if (isDenied && isNew) this.forget([key]);
      throw withAdvice(error, key);
    });
    this.#denied.delete(key);
    if (key === claim?.key) claim.set(true);
    this.#options.written.at(outcome.modRevision, key);
    if (isNew) this.#logClaim(put, record, outcome);
  }

  /** While another machine has the name of this node, it keeps each key for as long as its lease lives. */
  async #yields({ key, leaseId }: Put, claim: NameClaim): Promise<boolean> {
    const { onYield, retired, service } = this.#options;
    const isForeign = (id: bigint): boolean => id !== 0n && id !== leaseId && !retired.has(id);
    await claim.settle(isForeign);
    const found = claim.isLacking ? (await readKeys(service, [key])).get(key) : undefined;
    if (found === undefined || !isForeign(found.leaseId)) return false;
    this.#yield(key, found.leaseId);
    onYield();
    return true;
  }

  #yield(key: string, leaseId: bigint): void {
    this.#known.set(key, { kind: 'yielded', leaseId });
    if (key === this.#options.claim?.key) this.#options.claim.set(false);
    const message = `another agent or process registered this key; leaving it alone until it is deleted${adviceFor(key)}`;
    this.#options.log.warn(message, { key, lease: leaseId.toString(16) });
  }

  /**
   * Puts the record of the lease, which those who read the registry do not see. Resolves with false
   * if the permissions of this agent are older than these records: registering is more important.
   */
  async putLeaseRecord(put: Put): Promise<boolean> {
    try {
      await this.#put(put);
      return true;
    } catch (error) {
      if (!isApiError(error, 'permissionDenied')) throw error;
      this.#known.delete(put.key);
      return false;
    }
  }

  /** See `seemsIntact`. */
  seemIntact(): Promise<boolean> {
    return seemsIntact(this.#options.service, this.#known, this.#options.retired.all());
  }

  async #put({ key, record, leaseId }: Put): Promise<PutOutcome> {
    const { clock, counters, retired, service } = this.#options;
    const putAtMs = clock.monotonicMs();
    const known = this.#known.get(key);
    const isFirst = known?.kind !== 'held' || known.modRevision === 0;
    // Remember the key before the call: a put that times out may still take effect, and must then
    // be found and removed.
    this.#known.set(key, { kind: 'held', ...record, ...unknownValue, leaseId, putAtMs });
    const plain = { key, value: record.value, leaseId };
    const formerKey = this.#keysOfSubject.get(record.subject)?.at(-1);
    let moved: PutOutcome | undefined;
    if (formerKey === undefined && isFirst) moved = await this.#write(this.#putFirst(plain, record));
    else if (formerKey !== undefined && formerKey !== key)
      moved = await this.#write(putSuccessor(service, plain, formerKey));
    const outcome = record.isShared
      ? await this.#write(this.#shared.put(key, record, leaseId))
      : { record, ...(moved ?? (await this.#write(this.#putter.put(plain)))) };
    this.#place(record.subject, key, true);
    counters.puts++;
    const { clusterId, modRevision } = outcome;
    this.#known.set(key, { kind: 'held', ...outcome.record, leaseId, modRevision, putAtMs });
    retired.clusterIs(clusterId);
    return outcome;
  }

  /** The instance may have been drained under another key. Undefined if the record is still to be put. */
  async #putFirst(put: RecordPut, { isShared }: DesiredRecord): Promise<PutOutcome | undefined> {
    const marks = this.#drains.marksToInherit(put.key);
    if (marks === undefined) return undefined;
    const undrained = isShared ? undefined : await this.#putter.putUnless(put, marks);
    if (undrained !== undefined) return undrained;
    const drainedKey = await this.#drains.drainedKeyOf(put.key, marks);
    // A shared record that exists already must be read before it is written.
    if (drainedKey === undefined || (isShared && drainedKey === put.key)) return undefined;
    return putSuccessor(this.#options.service, put, drainedKey);
  }

  #place(subject: string | undefined, key: string, isThere: boolean): void {
    if (subject === undefined) return;
    const keys = (this.#keysOfSubject.get(subject) ?? []).filter((other) => other !== key);
    if (isThere) keys.push(key);
    if (keys.length === 0) this.#keysOfSubject.delete(subject);
    else this.#keysOfSubject.set(subject, keys);
  }

  async #write<Result>(call: Promise<Result>): Promise<Result> {
    try {
      return await call;
    } catch (error) {
      if (!isApiError(error, 'permissionDenied')) this.#options.onDoubt();
      throw error;
    }
  }

  #logClaim({ key, leaseId }: Put, { value }: DesiredRecord, { previousLeaseId, previousValue }: PutOutcome): void {
    const { log, retired } = this.#options;
    if (previousLeaseId === 0n || previousLeaseId === leaseId || retired.has(previousLeaseId)) {
      log.info('registered', { key });
    } else if (!isSameNode(key, [previousValue, value])) {
      const lease = previousLeaseId.toString(16);
      log.warn(`replaced the registration of another agent or process${adviceFor(key)}`, { key, lease });
    }
  }

  async delete(key: string, leaseId: bigint): Promise<void> {
    const { counters, log, service, written } = this.#options;
    const keepsDrain = await this.#keepsDrain(key);
    const revision = await this.#write(deleteOwned(service, key, { leaseId, note: this.#noteFor(key, keepsDrain) }));
    this.#drains.deleted(key, { keepsDrain });
    written.at(revision, key);
    this.#reasons.delete(key);
    counters.deletes++;
    this.forget([key]);
    // The revision is 0 if the key was absent, and a watch from 0 begins now.
    if (this.#doubtful.has(key)) this.#shared.watch(key, revision && revision + 1, () => this.#options.onStray());
    log.info('deregistered', { key });
  }

  /** Before a lease is revoked: deletes the instances whose drains would otherwise end with it, although they must go on. */
  async keepDrains(leaseId: bigint): Promise<void> {
    for (const key of [...this.#known.keys()]) if (await this.#keepsDrain(key)) await this.delete(key, leaseId);
  }

  async #keepsDrain(key: string): Promise<boolean> {
    return this.#reasons.get(key)?.keepsDrain ?? this.#drains.outlastsRemoval(key);
  }

  #noteFor(key: string, keepsDrain: boolean): RequestOp | undefined {
    const { holder } = this.#options;
    if (holder === undefined) return undefined;
    const by = holderText({ node: holder.node, holder: holder.name });
    return noteOperation(holder.node, {
      by,
      why: keepsDrain ? 'its machine is shutting down' : 'no longer defined there',
      ...this.#reasons.get(key),
      keepsDrain,
    });
  }

  /**
   * Compares the known state with the cluster and corrects it; the following plan does the rest.
   * Resolves with whether somebody else has taken a key since the last audit.
   */
  async audit(): Promise<boolean> {
    const { counters, log, retired, service } = this.#options;
    const { damaged: found, rewritten, taken } = await auditKeys(service, this.#known, () => retired.all());
    const changed = found.filter((key) => !this.#options.claim?.isCopy || this.#known.get(key)?.kind !== 'yielded');
    counters.audits++;
    // Others may change shared keys, and a failed put may have left its key as it was.
    const isUnconfirmed = (known?: Publication): boolean => known?.kind === 'held' && known.modRevision === 0;
    const damaged = changed.filter((key) => !this.#shared.has(key) && !isUnconfirmed(this.#known.get(key)));
    for (const key of changed) {
      const known = this.#known.get(key);
      // Only its value is unknown: it must still be deleted if it is not wanted.
      if (known?.kind === 'held' && rewritten.has(key)) this.#known.set(key, { ...known, ...unknownValue });
      else this.#known.delete(key);
    }
    for (const [key, leaseId] of taken) this.#yield(key, leaseId);
    if (damaged.length > 0) {
      counters.repairs += damaged.length;
      const keys = damaged.slice(0, keysLoggedMax).join(' ');
      log.warn('registrations were missing or changed; putting them again', { count: damaged.length, keys });
    }
    return taken.size > 0;
  }

  /**
   * Deletes the keys under this lease that are neither known nor wanted, which this process would
   * keep alive for ever. A put that arrives after the deletion of its key leaves one, and so does a
   * restored snapshot. The former key of an instance that is about to be put is left to the plan,
   * which carries its drain over before it deletes the key.
   */
  async deleteStrays(leaseId: bigint, wanted: () => DesiredRecords): Promise<void> {
    const { clock, log, service } = this.#options;
    const keys = await keysOfLease(service, leaseId);
    const strays = keys.filter((key) => !this.#known.has(key) && !wanted().has(key) && !isReaderRecord(key));
    if (strays.length === 0) return;
    log.warn('the cluster has old registrations again, from a snapshot or a late write; removing them', {
      count: strays.length,
      keys: strays.slice(0, keysLoggedMax).join(' '),
    });
    const missing = [...wanted()].filter(([key]) => !this.#known.has(key));
    const subjects = new Map(missing.map(([key, { subject }]) => [identityOfKey(key) ?? key, subject]));
    for (const key of strays) {
      const subject = subjects.get(identityOfKey(key) ?? key);
      if (subject === undefined) {
        await this.delete(key, leaseId);
        continue;
      }
      this.#known.set(key, { kind: 'held', subject, ...unknownValue, leaseId, putAtMs: clock.monotonicMs() });
      this.#place(subject, key, true);
    }
  }
}

/**
 * Log texts for when two processes want the same key. Instances always have keys of their own, but the key of a node
 * record has only the node's name: if two hosts have the same name, `<name>.node` leads to the one that started first.
 * Whether both values are records of a node at the same address, as after a new installation.
 */
function isSameNode(key: string, values: readonly [string, string]): boolean {
  const parsed = parseKey(key);
  if (parsed.kind !== 'node') return false;
  const [one, other] = values.map((value) => parseNodeValue(value, parsed.name));
  return 'node' in one! && 'node' in other! && one.node.address === other.node.address;
}

/** The end of a log line; empty if the operator need not do anything. */
function adviceFor(key: string): string {
  const parsed = parseKey(key);
  if (parsed.kind !== 'node') return '';
  const name = JSON.stringify(parsed.name);
  return `: another agent has the same node name ${name}. Services are not affected, but set a different --node on each host; "rollcall doctor" says how`;
}
