// Keeps the keys of one host below `guard/` as the host wants them. They have no lease, so its report
// lists the names under which the others are. Each transaction compares and writes the report, so one
// that arrives late changes nothing.

import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import { Task, type TaskEnvironment } from '../../common/runtime/tasks/task.ts';
import { isApiError } from '../../common/wire/api/errors.ts';
import {
  type KeyValue,
  type RequestOp,
  TxnRequest,
  type TxnResponse,
} from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { get, isOlder, isUnchanged, onlyIf, put, remove } from '../../common/wire/api/txn.ts';
import {
  callerKey,
  deniedStepMs,
  type GuardReport,
  guardEndpointRecords,
  guardReportRecords,
} from '../../registry/records/intentions/guard-records.ts';
import { intentionRecords } from '../../registry/records/intentions/intention.ts';
import { distinct } from './callers.ts';

const timeoutMs = 5_000;
/** Within etcd's limit for the operations of a transaction. */
const batchMax = 50;
const restMs = 100;
const retry = { minMs: 200, maxMs: 5_000 } as const;

export interface WantedRecord {
  readonly key: string;
  readonly value: string;
  /** If present, it is not written while any intention has a later revision. */
  readonly asOf?: number | undefined;
}

export interface WantedRecords {
  readonly records: readonly WantedRecord[];
  readonly report: Omit<GuardReport, 'owns'>;
}

export interface OwnRecordsOptions extends TaskEnvironment {
  readonly service: Service;
  readonly node: string;
  /** Gets the right to the report, and to the records of these names. */
  readonly askForRights: (names: readonly string[]) => Promise<unknown>;
  /** Undefined leaves the records as they are. */
  readonly wanted: () => WantedRecords | undefined;
  /** Called once, with the report of the last process. */
  readonly onFormer: (report: GuardReport) => void;
}

export class OwnRecords {
  readonly #options: OwnRecordsOptions;
  readonly #task: Task;
  #essence = '';
  #hasRead = false;
  /** A write may still be on its way. */
  #isInDoubt = true;
  /** A record waits for newer intentions. */
  #isHeldBack = false;

  constructor(options: OwnRecordsOptions) {
    this.#options = options;
    this.#task = new Task(options, { name: 'publish callers and guarded ports', retry, run: () => this.#write() });
  }

  /** `wanted` may have another result. Newer times of sightings wait for the next audit. */
  changed(): void {
    const isLeftOut = (name: string): boolean => name === 'lastMs' || (name === 'asOf' && !this.#isHeldBack);
    const wanted = this.#options.wanted();
    if (wanted === undefined) return;
    const essence = JSON.stringify(wanted, (name, value) => (isLeftOut(name) ? undefined : value));
    if (essence !== this.#essence) this.#task.want();
    this.#essence = essence;
  }

  /** The cluster is back, perhaps from a backup. */
  audit(): void {
    if (this.#essence !== '') this.#task.hurry();
  }

  close(): void {
    void this.#task.stop();
  }

  async #write(): Promise<number | undefined> {
    const { node, onFormer, wanted } = this.#options;
    const key = guardReportRecords.key(node);
    const [stored] = await this.#read([get(key)]);
    const former = guardReportRecords.parse(stored?.value);
    if (!this.#hasRead) onFormer(former);
    this.#hasRead = true;
    const rangesOf = (name: string) => [
      get(callerKey(name, node)),
      get(prefixRange(`${guardEndpointRecords.prefix}${name}/${node}~`)),
    ];
    const found = await this.#read(former.owns.flatMap(rangesOf));
    const { records, report } = wanted() ?? {};
    if (records === undefined || report === undefined) {
      this.#essence = '';
      return undefined;
    }
    const changes = changesOf(found, records);
    const [batch, isLast] = [changes.slice(0, batchMax), changes.length <= batchMax];
    const owns = distinct([...records.map((record) => nameOf(record.key)), ...(isLast ? [] : former.owns)]);
    const isEmpty = report.guard === 'none' && owns.length + report.seen.length === 0;
    const value = isEmpty ? undefined : JSON.stringify({ ...report, owns });
    if (batch.length > 0 || value !== stored?.value.toString() || (this.#isInDoubt && !isEmpty)) {
      const success = [value === undefined ? remove(key) : put(key, value), ...batch.map(({ operation }) => operation)];
      const names = distinct(batch.map(({ name }) => name));
      if (!(await this.#commit({ compare: [isUnchanged(key, stored?.modRevision ?? 0)], success }, names))) return 0;
    }
    if (!isLast && !this.#isHeldBack) return 0;
    return isEmpty ? undefined : deniedStepMs;
  }

  async #commit(request: Partial<TxnRequest>, names: readonly string[]): Promise<boolean> {
    this.#isInDoubt = true;
    const { responses, succeeded } = await this.#txn(request).catch(async (error: unknown) => {
      if (!isApiError(error, 'permissionDenied')) throw error;
      await this.#options.askForRights(names);
      return this.#txn(request);
    });
    this.#isInDoubt = !succeeded;
    this.#isHeldBack = responses.some(({ responseTxn }) => responseTxn?.succeeded === false);
    this.#task.rest(restMs);
    this.changed();
    return succeeded;
  }

  async #read(reads: readonly RequestOp[]): Promise<KeyValue[]> {
    const found: KeyValue[] = [];
    for (let at = 0; at < reads.length; at += batchMax) {
      const { responses } = await this.#txn({ success: reads.slice(at, at + batchMax) });
      found.push(...responses.flatMap(({ responseRange }) => responseRange?.kvs ?? []));
    }
    return found;
  }

  async #txn(request: Partial<TxnRequest>): Promise<TxnResponse> {
    return this.#options.service.txn(TxnRequest.create(request), outgoingCall({ timeoutMs }));
  }
}

function changesOf(
  found: readonly KeyValue[],
  records: readonly WantedRecord[],
): { name: string; operation: RequestOp }[] {
  const stored = new Map(found.map(({ key, value }) => [key.toString(), value.toString()]));
  const wanted = new Set(records.map(({ key }) => key));
  const write = ({ asOf, key, value }: WantedRecord): RequestOp =>
    asOf === undefined ? put(key, value) : onlyIf([isOlder(intentionRecords.range, asOf + 1)], put(key, value));
  return [
    ...[...stored.keys()].flatMap((key) => (wanted.has(key) ? [] : { name: nameOf(key), operation: remove(key) })),
    ...records.flatMap((it) => (stored.get(it.key) === it.value ? [] : { name: nameOf(it.key), operation: write(it) })),
  ];
}

function nameOf(key: string): string {
  return key.split('/').at(-2)!;
}
