// The keeper's duty of writing what partial readers watch (service-labels.ts): the names of each
// label, which it takes from the directory of names, and the fate of deleted instances. One write here
// spares every reader of the service a read.

import { prefixRange } from '../../common/client/prefix-range.ts';
import type { Task } from '../../common/runtime/tasks/task.ts';
import * as m from '../../common/wire/api/generated/messages.ts';
import { eitherOr, isAbsent, onlyIf, put, remove } from '../../common/wire/api/txn.ts';
import { callsOf } from '../records/call-limits.ts';
import { drainedPrefix } from '../records/drains/drained-instances.ts';
import { indexedKey } from '../records/keeper/keeper-keys.ts';
import {
  formatBucket,
  hashOfLabel,
  labelHashRecords,
  labelRecords,
  serviceNameRecords,
} from '../records/keeper/service-labels.ts';
import { heldPrefix } from '../records/leases/held-record.ts';
import { labelOfService } from '../records/names/dns-label.ts';
import type { ChangeBatch, Duty } from './duty.ts';
import { eachBelow, keeperTask, type TermContext } from './keeper-calls.ts';

/** With more conditions, which etcd limits, readers are told to ask. */
const conditionsMax = 60;

interface Label {
  readonly names: Set<string>;
  deleted: number;
}

/** It writes beside the stream of changes, so that one write covers many. */
export class ListLabels implements Duty {
  readonly name = 'list the labels of services';
  readonly isFollowUp = true;
  readonly #task: Task;
  readonly #context: TermContext;
  #labels = new Map<string, Label>();
  /** The labels that have names, by bucket. */
  #buckets = new Map<string, Set<string>>();
  /** The labels that must be written, each with the keys of its instances that were deleted. */
  readonly #changed = new Map<string, Set<string>>();
  readonly #changedBuckets = new Set<string>();
  /** The revision at which the names were read; 0 before that. */
  #loaded = 0;
  #decided = 0;
  #hasAllNames = false;
  #isMarked = false;
  /** The writes that were taken and have not succeeded yet. */
  #writes: readonly m.RequestOp[] = [];

  constructor(context: TermContext) {
    this.#context = context;
    this.#task = keeperTask(context, this.name, () => this.#writeAll());
  }

  close(): void {
    void this.#task.stop();
  }

  async handle({ changes, events, followsGap, revision }: ChangeBatch): Promise<void> {
    const { prefix } = this.#context;
    if (this.#loaded === 0 || followsGap) await this.#load();
    const [names, marks] = [serviceNameRecords.under(prefix).prefix, drainedPrefix(undefined, prefix)];
    for (const { type, kv } of events) {
      const [key, isPut] = [kv!.key.toString(), type === m.EventEventType.PUT];
      if (key.startsWith(names) && kv!.modRevision > this.#loaded) this.#setName(key.slice(names.length), isPut);
      else if (key.startsWith(marks) && !isPut) this.#touch(labelOfService(key.slice(marks.length).split('/')[0]!));
    }
    for (const change of changes) {
      const { after, before, subject } = change;
      if (subject.kind !== 'instance' || after !== undefined) continue;
      const label = labelOfService(subject.service);
      const known = this.#labels.get(label);
      if (known !== undefined) known.deleted = Math.max(known.deleted, change.revision);
      // Readers drop an instance without a lease by themselves.
      if (before?.lease !== 0n) this.#touch(label).add(before!.key.toString());
    }
    this.#decided = revision;
    this.#task.want();
  }

  async #load(): Promise<void> {
    const { prefix, service } = this.#context;
    const read = async (below: string): Promise<readonly [Map<string, Buffer>, number]> => {
      const values = new Map<string, Buffer>();
      const visit = ({ key, value }: m.KeyValue): void =>
        void values.set(key.toString().slice(below.length), Buffer.from(value));
      return [values, await eachBelow(service, { below }, visit)];
    };
    const [labels] = await read(labelRecords.under(prefix).prefix);
    const [buckets] = await read(labelHashRecords.under(prefix).prefix);
    const [names, revision] = await read(serviceNameRecords.under(prefix).prefix);
    const waiting = new Set(this.#changed.keys());
    this.#labels = new Map();
    this.#buckets = new Map();
    for (const name of names.keys()) this.#setName(name, true);
    for (const [label, value] of labels) {
      const [stored, known] = [labelRecords.parse(value), this.#labels.get(label)];
      if (known !== undefined) known.deleted = stored?.deleted ?? 0;
      const isRight = known !== undefined && String(stored?.names) === String([...known.names].sort());
      if (!isRight) this.#touch(label);
      else if (!waiting.has(label)) this.#changed.delete(label);
    }
    for (const [bucket, value] of buckets) {
      if (value.toString() === formatBucket(this.#buckets.get(bucket) ?? [])) this.#changedBuckets.delete(bucket);
      else this.#changedBuckets.add(bucket);
    }
    this.#loaded = revision;
  }

  /** The empty name says that the directory is complete. */
  #setName(name: string, isListed: boolean): void {
    if (name === '') {
      this.#hasAllNames = isListed;
      return;
    }
    const label = labelOfService(name);
    const known = this.#labels.get(label) ?? { names: new Set<string>(), deleted: 0 };
    if (isListed) known.names.add(name);
    else known.names.delete(name);
    this.#touch(label);
    const { bucket } = hashOfLabel(label);
    const inBucket = this.#buckets.get(bucket) ?? new Set<string>();
    if (inBucket.has(label) !== known.names.size > 0) this.#changedBuckets.add(bucket);
    if (known.names.size > 0) {
      this.#labels.set(label, known);
      this.#buckets.set(bucket, inBucket.add(label));
    } else {
      this.#labels.delete(label);
      inBucket.delete(label);
    }
  }

  #touch(label: string): Set<string> {
    if (!this.#changed.has(label)) this.#changed.set(label, new Set());
    return this.#changed.get(label)!;
  }

  async #writeAll(): Promise<void> {
    while (!this.#task.isStopped) {
      if (this.#writes.length === 0) this.#writes = this.#takeWrites();
      if (this.#writes.length === 0) return;
      await this.#context.term.write(this.#writes);
      this.#writes = [];
    }
  }

  /** Labels come first, because readers wait for them. The mark of a complete list comes last. */
  #takeWrites(): readonly m.RequestOp[] {
    const { prefix } = this.#context;
    const [labels] = callsOf(this.#changed.keys());
    if (labels !== undefined) return labels.map((label) => this.#takeLabel(label));
    const [buckets] = callsOf(this.#changedBuckets, (bucket) => 4 * (this.#buckets.get(bucket)?.size ?? 0));
    for (const bucket of buckets ?? []) this.#changedBuckets.delete(bucket);
    if (buckets !== undefined) {
      return buckets.map((bucket) => {
        const [key, value] = [
          labelHashRecords.under(prefix).key(bucket),
          formatBucket(this.#buckets.get(bucket) ?? []),
        ];
        return value === '' ? remove(key) : put(key, value);
      });
    }
    if (this.#isMarked || !this.#hasAllNames) return [];
    this.#isMarked = true;
    const mark = indexedKey('labels', prefix);
    return [onlyIf([isAbsent(mark)], put(mark, ''))];
  }

  #takeLabel(label: string): m.RequestOp {
    const { prefix } = this.#context;
    const [key, known, deletedKeys] = [
      labelRecords.under(prefix).key(label),
      this.#labels.get(label),
      this.#changed.get(label)!,
    ];
    this.#changed.delete(label);
    if (known === undefined) return remove(key);
    const record = { names: [...known.names].sort(), decided: this.#decided, deleted: known.deleted };
    const ask = put(key, labelRecords.format({ ...record, mustAsk: true }));
    if (record.names.length + deletedKeys.size > conditionsMax) return ask;
    const noHolds = record.names.map((name) => isAbsent(prefixRange(Buffer.from(heldPrefix(name, prefix)))));
    return eitherOr([...noHolds, ...Array.from(deletedKeys, isAbsent)], [put(key, labelRecords.format(record))], [ask]);
  }
}
