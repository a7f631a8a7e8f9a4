// Deletes the keys of one kind that are due, and that no owner keeps.

import { eachKey } from '../../common/client/pages.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import { assert } from '../../common/runtime/assert.ts';
import type { TaskEnvironment } from '../../common/runtime/tasks/task.ts';
import type { Call } from '../../common/wire/api/call.ts';
import { unless } from '../../common/wire/api/errors.ts';
import { LeaseRevokeRequest, RangeRequest } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { get, hasLease, isAbsent, isUnchanged, onlyIf, remove } from '../../common/wire/api/txn.ts';
import { sendAll } from '../kv/kept-store.ts';
import { callsOf } from '../records/call-limits.ts';
import { defaultPrefix, type RecordKind } from '../records/declaration.ts';
import type { Calendar } from './calendar.ts';
import { dueKeys, keyReader, type SweptKey } from './due-keys.ts';
import { termsReaderOf } from './key-terms.ts';

/** Most values have 1 kB, but one may have hundreds. */
const valuesPerPage = 200;

export interface SweepAccess extends TaskEnvironment {
  readonly service: Pick<Service, 'leaseRevoke' | 'range' | 'txn'>;
  readonly call: () => Call;
  /** The prefix of the registry. */
  readonly prefix?: string;
}

export class KindSweep {
  readonly kind: RecordKind;
  readonly #options: SweepAccess;
  /** By key: since when every run has found no owner, on the monotonic clock. */
  #orphans: ReadonlyMap<string, number> = new Map();

  constructor(kind: RecordKind, options: SweepAccess) {
    this.kind = kind;
    this.#options = options;
  }

  /** This process has left out a run, in which an owner may have been there. */
  forgetOrphans(): void {
    this.#orphans = new Map();
  }

  /** Resolves with whether the kind had keys. */
  async run(calendar: Calendar, isStopped: () => boolean): Promise<boolean> {
    const { call, clock, log, prefix: root = defaultPrefix, service } = this.#options;
    const kind = this.kind;
    const rule = kind.lifetime.sweep!;
    const below = kind.prefix.replace(defaultPrefix, () => root);
    const [read, keys] = [keyReader(kind, below, root), [] as SweptKey[]];
    const page = termsReaderOf(kind).needsValue ? { limit: valuesPerPage } : { keysOnly: true };
    await eachKey(
      (request) => service.range(request, call()),
      { ...prefixRange(below), ...page },
      (kv) => {
        const key = read(kv);
        if (key !== undefined) keys.push(key);
      },
    );
    const [before, orphans] = [this.#orphans, new Map<string, number>()];
    let count = 0;
    for (const part of callsOf(dueKeys(keys, rule, calendar, clock.wallMs()))) {
      if (isStopped()) break;
      const ended = (await this.#ownerless(part)).filter(({ key }) => {
        if (rule.absentMs === undefined) return true;
        orphans.set(String(key), before?.get(String(key)) ?? clock.monotonicMs());
        return clock.monotonicMs() - orphans.get(String(key))! >= rule.absentMs;
      });
      await this.#end(ended);
      count += ended.length;
    }
    assert(orphans.size <= keys.length, 'only keys that exist are remembered');
    this.#orphans = orphans;
    if (count > 0) log.debug('deleted keys that have ended', { below, count });
    return keys.length > 0;
  }

  /** Those that neither an owner nor the store's history keeps. */
  async #ownerless(keys: readonly SweptKey[]): Promise<SweptKey[]> {
    const reads = keys.flatMap(({ owners }) => owners.map((owner) => get({ ...owner, countOnly: true })));
    const counts = (await sendAll(this.#options, reads)).map(({ responseRange }) => responseRange!.count);
    const ownerless: SweptKey[] = [];
    for (const key of keys) {
      const hasOwner = counts.splice(0, key.owners.length).some((count) => count > 0);
      if (!hasOwner && !(key.hidesHistory && (await this.#hasRevisionBefore(key)))) ownerless.push(key);
    }
    return ownerless;
  }

  async #hasRevisionBefore({ key, modRevision }: SweptKey): Promise<boolean> {
    const { call, service } = this.#options;
    const request = RangeRequest.create({ key, revision: modRevision - 1, countOnly: true });
    return (await unless(['compacted'], () => service.range(request, call()))) !== undefined;
  }

  async #end(keys: readonly SweptKey[]): Promise<void> {
    const { call, log, service } = this.#options;
    // etcd leaves the lease out of a read of keys alone.
    const deletions = keys.flatMap(({ key, lease, modRevision, owners }) =>
      lease === 0n
        ? onlyIf([isUnchanged(key, modRevision), hasLease(key, 0n), ...owners.map(isAbsent)], remove(key))
        : [],
    );
    await sendAll(this.#options, deletions);
    for (const { key, lease: id } of keys.filter(({ lease }) => lease !== 0n)) {
      log.info('ending the lease of a key whose owner is gone', { key: String(key) });
      await unless(['leaseNotFound'], () => service.leaseRevoke(LeaseRevokeRequest.create({ id }), call()));
    }
  }
}
