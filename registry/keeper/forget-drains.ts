// The keeper's duty of ending the drains of instances that somebody has removed: one that starts again at
// the same place must be returned. A mark stays if its instance is only absent, while it covers another
// instance, and if it was set after the removal, because it is for the next process then.
// It also renews the lease of a mark while its instance is there, and ends it with the last of its marks.

import { renewLeases } from '../../common/client/renew-leases.ts';
import { dropOldest } from '../../common/runtime/drop-oldest.ts';
import type { Task } from '../../common/runtime/tasks/task.ts';
import { isApiError, unless } from '../../common/wire/api/errors.ts';
import * as m from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { get, isOlder, onlyIf, remove } from '../../common/wire/api/txn.ts';
import { callsOf } from '../records/call-limits.ts';
import {
  covers,
  type DrainMark,
  drainedKey,
  drainedPrefix,
  drainedTtlSeconds,
  parseMark,
  processOf,
  processOfSlot,
} from '../records/drains/drained-instances.ts';
import type { Instance } from '../records/instances/instance.ts';
import { noteRecords } from '../records/journal/change-note.ts';
import type { RegistryChange } from '../records/journal/registry-change.ts';
import { instanceKey, parseInstance, servicePrefix } from '../records/layouts/key-layout.ts';
import { agentHolder, leaseRecords } from '../records/leases/lease-record.ts';
import { hourMs } from '../records/lifetimes.ts';
import { isSyncNode } from '../records/names/node-name.ts';
import type { ChangeBatch, Duty } from './duty.ts';
import type { Term } from './election.ts';
import { eachBelow, keeperCall, keeperTask, type TermContext } from './keeper-calls.ts';

/** The first renewal is early, so that short terms renew too, but leaves the start of a term to urgent work. */
const renewal = { firstMs: 60_000, everyMs: hourMs, timeoutMs: 5_000 } as const;
/** An agent revokes its lease just after it has deleted the record. */
const endingLeasesMax = 10_000;

export class ForgetDrains implements Duty {
  readonly name = 'remove the marks of drained instances';
  readonly isFollowUp = true;
  readonly #service: Service;
  readonly #prefix: string;
  /** All marks, by their keys; undefined until they have been read. */
  #marks: Map<string, DrainMark> | undefined;
  /** The leases that agents have given up. */
  readonly #endingLeases = new Set<bigint>();
  readonly #renewing: Task;

  constructor(context: TermContext) {
    this.#service = context.service;
    this.#prefix = context.prefix;
    this.#renewing = keeperTask(context, 'renew the marks of drained instances', () => this.#renew(context));
    this.#renewing.want(renewal.firstMs);
  }

  close(): void {
    void this.#renewing.stop();
  }

  async handle({ changes, events, followsGap }: ChangeBatch, term: Term): Promise<void> {
    const marks = this.#marks === undefined || followsGap ? await this.#read() : this.#marks;
    if (term.isOver) return;
    this.#marks = marks;
    for (const { type, kv } of events) {
      if (type === m.EventEventType.PUT) this.#note(marks, kv!);
      else marks.delete(kv!.key.toString());
    }
    this.#noteEndingLeases(events);
    await this.#endLeases(events);
    const byProcess = new Map<string, DrainMark[]>();
    for (const mark of changes.length === 0 ? [] : marks.values()) {
      if (mark.process !== undefined) byProcess.set(mark.process, [...(byProcess.get(mark.process) ?? []), mark]);
    }
    /** The revision of the last deregistration, by the key of the mark. */
    const over = new Map<string, number>();
    for (const { before, revision, subject } of marks.size === 0 ? [] : this.#removals(changes, events)) {
      if (subject.kind !== 'instance') continue;
      const own = marks.get(drainedKey(subject.service, subject.id, this.#prefix));
      const gone = this.#parse(before);
      // Also the marks of its former keys, which it would inherit when it returns.
      const isOver = (it: DrainMark): boolean => covers(it, gone!) || (own !== undefined && it.service === own.service);
      const others = gone === undefined ? [] : (byProcess.get(processOf(gone)) ?? []).filter(isOver);
      for (const mark of new Set(own === undefined ? others : [own, ...others])) {
        if (!(await this.#isInUse(mark, revision)))
          over.set(drainedKey(mark.service, mark.slot, this.#prefix), revision);
      }
    }
    for (const part of callsOf(over)) {
      await term.write(part.map(([key, revision]) => onlyIf([isOlder(key, revision)], remove(key))));
    }
  }

  /** The deregistrations, without those of an agent that stops and those whose note says that the drain goes on. */
  #removals(changes: readonly RegistryChange[], events: readonly m.Event[]): readonly RegistryChange[] {
    const notes = noteRecords.under(this.#prefix).prefix;
    const deregistered = changes.filter(({ cause }) => cause === 'deregistered');
    const absences = new Set([
      // The last keeper may have seen the record of the lease go, but an agent that stops also takes its node with it.
      ...deregistered.flatMap(({ before, revision, subject }) =>
        subject.kind === 'node' && before?.lease !== 0n ? revision : [],
      ),
      ...events.flatMap(({ kv }) =>
        kv!.key.toString().startsWith(notes) && noteRecords.parse(kv!.value)?.keepsDrain ? kv!.modRevision : [],
      ),
    ]);
    return deregistered.filter(
      ({ before, revision }) => !absences.has(revision) && !this.#endingLeases.has(before!.lease),
    );
  }

  #noteEndingLeases(events: readonly m.Event[]): void {
    const below = leaseRecords.under(this.#prefix).prefix;
    for (const { kv, prevKv, type } of events) {
      if (!kv!.key.toString().startsWith(below)) continue;
      if (type === m.EventEventType.PUT) this.#endingLeases.delete(kv!.lease);
      else if (prevKv && leaseRecords.parse(prevKv.value)?.holder === agentHolder) this.#endingLeases.add(prevKv.lease);
      dropOldest(this.#endingLeases, endingLeasesMax);
    }
  }

  async #renew({ clock }: TermContext): Promise<number> {
    const marks = [...(await this.#read()).values()].filter(({ lease }) => lease !== 0n);
    const leases = new Set<bigint>();
    for (const mark of marks) {
      if (!leases.has(mark.lease) && (await this.#isInUse(mark, 0))) leases.add(mark.lease);
    }
    if (leases.size > 0 && !(await renewLeases(this.#service, [...leases], { clock, timeoutMs: renewal.timeoutMs })))
      throw new Error('the cluster has not renewed their leases');
    return renewal.everyMs;
  }

  async #endLeases(events: readonly m.Event[]): Promise<void> {
    const below = drainedPrefix(undefined, this.#prefix);
    const left = events.flatMap(({ kv, prevKv }) =>
      prevKv?.lease && prevKv.lease !== kv!.lease && prevKv.key.toString().startsWith(below) ? prevKv.lease : [],
    );
    for (const id of new Set(left)) {
      await unless(['leaseNotFound', 'permissionDenied'], async () => {
        const request = m.LeaseTimeToLiveRequest.create({ id, keys: true });
        const { grantedTtl, keys } = await this.#service.leaseTimeToLive(request, keeperCall());
        if (grantedTtl === drainedTtlSeconds && keys.length === 0)
          await this.#service.leaseRevoke(m.LeaseRevokeRequest.create({ id }), keeperCall());
      });
    }
  }

  /** Whether the mark covers an instance at this revision, or now if that is compacted. */
  async #isInUse(mark: DrainMark, revision: number): Promise<boolean> {
    const node = mark.process?.split('/')[0];
    const below = servicePrefix(mark.service, this.#prefix);
    const keys: string[] = [];
    try {
      const key = Buffer.from(instanceKey(mark.service, mark.slot, this.#prefix));
      const own = await this.#service.range(m.RangeRequest.create({ key, revision, countOnly: true }), keeperCall());
      if (own.count > 0 || node === undefined || isSyncNode(node)) return own.count > 0;
      await eachBelow(this.#service, { below, revision, keysOnly: true }, ({ key }) => {
        if (processOfSlot(key.toString().slice(below.length))?.startsWith(`${node}/`)) keys.push(key.toString());
      });
      for (const part of callsOf(keys)) {
        const request = m.TxnRequest.create({ success: part.map((key) => get({ key: Buffer.from(key), revision })) });
        const { responses } = await this.#service.txn(request, keeperCall());
        const instances = responses.flatMap(({ responseRange }) => this.#parse(responseRange?.kvs[0]) ?? []);
        if (instances.some((instance) => covers(mark, instance))) return true;
      }
      return false;
    } catch (error) {
      if (revision === 0 || !isApiError(error, 'compacted')) throw error;
      return this.#isInUse(mark, 0);
    }
  }

  #parse(kv: m.KeyValue | undefined): Instance | undefined {
    const parsed = kv && parseInstance(kv.key, kv.value, this.#prefix);
    return parsed !== undefined && 'instance' in parsed ? parsed.instance : undefined;
  }

  #note(marks: Map<string, DrainMark>, kv: m.KeyValue): void {
    const mark = parseMark(kv, this.#prefix);
    if (mark !== undefined) marks.set(kv.key.toString(), mark);
  }

  async #read(): Promise<Map<string, DrainMark>> {
    const marks = new Map<string, DrainMark>();
    await eachBelow(this.#service, { below: drainedPrefix(undefined, this.#prefix) }, (kv) => this.#note(marks, kv));
    return marks;
  }
}
