// The keeper's duty of removing the marks of drained processes that were deregistered: one that
// starts again at the same place must be returned. A mark stays while it covers another instance, and
// also if it was set after the deregistration, because it is for the next process then.
// It also ends the lease of a drain with the last of its marks.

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
import { parseInstance, servicePrefix } from '../records/layouts/key-layout.ts';
import { isSyncNode } from '../records/names/node-name.ts';
import type { ChangeBatch, Duty } from './duty.ts';
import type { Term } from './election.ts';
import { eachBelow, keeperCall } from './keeper-calls.ts';

export class ForgetDrains implements Duty {
  readonly name = 'remove the marks of drained instances';
  readonly isFollowUp = true;
  readonly #service: Service;
  readonly #prefix: string;
  /** All marks, by their keys; undefined until they have been read. */
  #marks: Map<string, DrainMark> | undefined;

  constructor({ service, prefix }: { readonly service: Service; readonly prefix: string }) {
    this.#service = service;
    this.#prefix = prefix;
  }

  async handle({ changes, events, followsGap }: ChangeBatch, term: Term): Promise<void> {
    const marks = this.#marks === undefined || followsGap ? await this.#read() : this.#marks;
    if (term.isOver) return;
    this.#marks = marks;
    for (const { type, kv } of events) {
      if (type === m.EventEventType.PUT) this.#note(marks, kv!);
      else marks.delete(kv!.key.toString());
    }
    await this.#endLeases(events);
    const byProcess = new Map<string, DrainMark[]>();
    for (const mark of changes.length === 0 ? [] : marks.values()) {
      if (mark.process !== undefined) byProcess.set(mark.process, [...(byProcess.get(mark.process) ?? []), mark]);
    }
    /** The revision of the last deregistration, by the key of the mark. */
    const over = new Map<string, number>();
    for (const { before, cause, revision, subject } of marks.size === 0 ? [] : changes) {
      if (cause !== 'deregistered' || subject.kind !== 'instance') continue;
      const own = marks.get(drainedKey(subject.service, subject.id, this.#prefix));
      const gone = this.#parse(before);
      const others = gone === undefined ? [] : (byProcess.get(processOf(gone)) ?? []).filter((it) => covers(it, gone));
      for (const mark of new Set(own === undefined ? others : [own, ...others])) {
        if (!(await this.#isInUse(mark, revision)))
          over.set(drainedKey(mark.service, mark.slot, this.#prefix), revision);
      }
    }
    for (const part of callsOf(over)) {
      await term.write(part.map(([key, revision]) => onlyIf([isOlder(key, revision)], remove(key))));
    }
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
    if (node === undefined || isSyncNode(node)) return false;
    const below = servicePrefix(mark.service, this.#prefix);
    const keys: string[] = [];
    try {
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
