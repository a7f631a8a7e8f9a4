// The keeper's duty of writing the summary of all instances (instance-summary.ts). An old summary is still true,
// so a new one is only written when it saves commands a good deal of reading.

import type { Task } from '../../common/runtime/tasks/task.ts';
import { EventEventType, type KeyValue } from '../../common/wire/api/generated/messages.ts';
import { put } from '../../common/wire/api/txn.ts';
import { instanceRecords } from '../records/instances/instance-value.ts';
import { othersMax, readSummary, summaryRecord, vouching } from '../records/keeper/instance-summary.ts';
import { nodeOfSlot } from '../records/layouts/instance-slot.ts';
import { hasPrefix, parseInstance } from '../records/layouts/key-layout.ts';
import type { ChangeBatch, Duty } from './duty.ts';
import { eachBelow, keeperCall, keeperTask, type TermContext } from './keeper-calls.ts';

const changesMin = 100;
const delayMs = 1_000;

export class SumUpInstances implements Duty {
  readonly name = 'follow the instances for their summary';
  readonly isFollowUp = true;
  readonly #context: TermContext;
  readonly #task: Task;
  readonly #records: typeof instanceRecords;
  #cluster = '';
  /** The instances that were not plain at the revision `#through`, which is 0 before the first read. */
  #others = new Set<string>();
  #through = 0;
  /** How many writes of instances the stored summary lacks. */
  #changes = 0;

  constructor(context: TermContext) {
    this.#context = context;
    this.#records = instanceRecords.under(context.prefix);
    this.#task = keeperTask(context, 'write the summary of the instances', () => this.#write());
  }

  close(): void {
    void this.#task.stop();
  }

  async handle({ events, followsGap, revision }: ChangeBatch): Promise<void> {
    if (this.#through === 0 || followsGap) await this.#load();
    const prefix = Buffer.from(this.#records.prefix);
    for (const { kv, type } of events) {
      if (kv === undefined || kv.modRevision <= this.#through || !hasPrefix(kv.key, prefix)) continue;
      const isPut = type === EventEventType.PUT;
      if (isPut && !this.#isPlain(kv)) this.#others.add(this.#records.nameOf(kv.key));
      else this.#others.delete(this.#records.nameOf(kv.key));
      if (isPut) this.#changes++;
    }
    this.#through = Math.max(this.#through, revision);
    if (this.#changes >= changesMin) this.#task.want(delayMs);
  }

  /** Parses only the instances that the stored summary does not vouch for. */
  async #load(): Promise<void> {
    const { prefix, service } = this.#context;
    const { cluster, summary } = await readSummary({ service, call: keeperCall }, prefix);
    const isVouched = vouching(summary);
    const others = new Set<string>();
    let changes = 0;
    const through = await eachBelow(service, { below: this.#records.prefix }, (kv) => {
      const name = this.#records.nameOf(kv.key);
      if (isVouched(name, kv.modRevision)) return;
      changes++;
      if (!this.#isPlain(kv)) others.add(name);
    });
    [this.#cluster, this.#others, this.#through, this.#changes] = [cluster, others, through, changes];
  }

  /** Whether its key says all that an overview needs: it passes, and it runs on the node of its slot. */
  #isPlain({ key, value }: KeyValue): boolean {
    const parsed = parseInstance(key, value, this.#context.prefix);
    if (!('instance' in parsed)) return false;
    const { node, slot, sourceNode, status } = parsed.instance;
    return status === 'passing' && sourceNode === undefined && node === nodeOfSlot(slot);
  }

  async #write(): Promise<void> {
    if (this.#others.size > othersMax) return;
    const [record, changes] = [summaryRecord.under(this.#context.prefix), this.#changes];
    const summary = { cluster: this.#cluster, through: this.#through, others: [...this.#others] };
    await this.#context.term.write([put(record.key(), record.format(summary))]);
    this.#changes -= changes;
  }
}
