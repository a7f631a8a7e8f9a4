// The one task that ends keys by their age or their owner, as their declarations say. It keeps the calendar,
// reads each kind, and deletes the keys that are due. DESIGN.md has the rules, and says who runs it.

import { eachKey } from '../../common/client/pages.ts';
import { type KeyRange, prefixRange } from '../../common/client/prefix-range.ts';
import { Task, type TaskEnvironment } from '../../common/runtime/tasks/task.ts';
import type { Call } from '../../common/wire/api/call.ts';
import { unless } from '../../common/wire/api/errors.ts';
import {
  type KeyValue,
  LeaseRevokeRequest,
  RangeRequest,
  TxnRequest,
} from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { get, hasLease, isAbsent, isUnchanged, onlyIf, put, remove } from '../../common/wire/api/txn.ts';
import { sendAll } from '../kv/kept-store.ts';
import { callsOf } from '../records/call-limits.ts';
import { defaultPrefix, kvPrefix, type RecordKind } from '../records/declaration.ts';
import { formatRecord, formatRefusal } from '../records/format-guard.ts';
import { calendarRecord } from '../records/keeper/keeper-keys.ts';
import { kvSweepRecord } from '../records/kv/history-records.ts';
import { dayMs, hourMs, type SweepRule } from '../records/lifetimes.ts';
import { recordKinds } from '../records/record-kinds.ts';
import { advanced, ageOf, type Calendar, formatCalendar, parseCalendar } from './calendar.ts';
import { type Terms, termsReaderOf } from './key-terms.ts';

/** A process that has just started, or has just been elected, has more urgent work. */
const firstMs = 60_000;
const retry = { minMs: 30_000, maxMs: 60_000 } as const;
/** Most values have 1 kB, but one may have hundreds. */
const valuesPerPage = 200;

/** Kinds without owners come first, because the end of one of their keys may end a key of another kind. */
const sweptKinds = recordKinds
  .filter(({ lifetime }) => lifetime.sweep)
  .sort((a, b) => Number(a.lifetime.sweep!.owners !== undefined) - Number(b.lifetime.sweep!.owners !== undefined));

export interface SweepOptions extends TaskEnvironment {
  readonly service: Pick<Service, 'leaseRevoke' | 'range' | 'txn'>;
  readonly call: () => Call;
  /** The prefix of the registry. */
  readonly prefix?: string;
  /** `core` sweeps all kinds, `keeper` those of the registry, and `kv` those of Consul's KV. */
  readonly role: 'core' | 'keeper' | 'kv';
  /** Default: always. */
  readonly isInCharge?: () => boolean;
}

const areas = { core: '/', keeper: defaultPrefix, kv: kvPrefix } as const;

export class Sweep {
  readonly name = 'delete the keys that have ended';
  readonly #options: SweepOptions;
  readonly #root: string;
  readonly #task: Task;
  /** The calendar had this revision at this time, on the monotonic clock. */
  #calendar: { readonly revision: number; readonly atMs: number };
  /** The revision of `kvSweepRecord` when this host last read it. If it has changed, another process sweeps. */
  #sweptRevision = 0;
  /** By kind and key: since when each sweep has found no owner, on the monotonic clock. */
  readonly #orphans = new Map<RecordKind, ReadonlyMap<string, number>>();

  constructor(options: SweepOptions) {
    const { clock, prefix = defaultPrefix, random, role } = options;
    this.#options = options;
    this.#root = prefix;
    this.#calendar = { revision: 0, atMs: clock.monotonicMs() };
    // A host without the right to Consul's KV asks only once.
    const run = () => (role === 'kv' ? unless(['permissionDenied'], () => this.#runAsHost()) : this.#run());
    this.#task = new Task(options, { name: this.name, retry, run, isPatient: true });
    this.#task.want(role === 'kv' ? hourMs + random.next() * (dayMs - hourMs) : firstMs);
  }

  get isRunning(): boolean {
    return this.#task.isRunning;
  }

  close(): void {
    void this.#task.stop();
  }

  /** Costs one read a day while others sweep. */
  async #runAsHost(): Promise<number> {
    const [swept] = await sendAll(this.#options, [get(kvSweepRecord.key())]);
    const before = this.#sweptRevision;
    this.#sweptRevision = swept?.responseRange?.kvs[0]?.modRevision ?? 0;
    if (this.#sweptRevision === before) await this.#run();
    else this.#orphans.clear();
    return dayMs;
  }

  async #run(): Promise<number> {
    const { clock, isInCharge, role } = this.#options;
    const time = isInCharge?.() === false ? undefined : await this.#readCalendar();
    if (time === undefined) {
      this.#orphans.clear();
      return hourMs;
    }
    const found: RecordKind[] = [];
    for (const kind of sweptKinds.filter(({ prefix }) => prefix.startsWith(areas[role]))) {
      if (await unless(['permissionDenied'], () => this.#sweep(kind, time.calendar))) found.push(kind);
    }
    if (found.some(({ lifetime }) => lifetime.by === 'age')) await time.save();
    else this.#calendar = { ...this.#calendar, atMs: clock.monotonicMs() };
    if (found.some(({ area }) => area === kvPrefix))
      this.#sweptRevision = (await this.#write(kvSweepRecord.key(), String(clock.wallMs()))) ?? this.#sweptRevision;
    return hourMs;
  }

  /** The calendar, advanced by the time since it was last saved. Undefined if the keys have a newer format. */
  async #readCalendar(): Promise<{ calendar: Calendar; save(): Promise<void> } | undefined> {
    const { clock } = this.#options;
    const key = calendarRecord.under(this.#root).key();
    const askedMs = clock.monotonicMs();
    const [format, stored] = (await sendAll(this.#options, [get(formatRecord.under(this.#root).key()), get(key)])).map(
      ({ responseRange }) => responseRange!,
    );
    if (format!.kvs.some(formatRefusal)) return undefined;
    const revision = stored!.kvs[0]?.modRevision ?? 0;
    // Another process has advanced the calendar meanwhile, so counting starts again: no hour may count twice.
    if (revision !== this.#calendar.revision) this.#calendar = { revision, atMs: clock.monotonicMs() };
    const elapsedMs = askedMs - this.#calendar.atMs;
    const before = parseCalendar(stored!.kvs[0]);
    if (elapsedMs < hourMs / 2) return { calendar: before, save: async () => {} };
    const calendar = advanced(before, elapsedMs, stored!.header!.revision);
    const save = async (): Promise<void> => {
      const written = await this.#write(key, formatCalendar(calendar), revision);
      if (written !== undefined) this.#calendar = { revision: written, atMs: askedMs };
    };
    return { calendar, save };
  }

  /** Resolves with the revision of the write. Undefined if the key has changed, or the write is refused. */
  async #write(key: string, value: string, revision?: number): Promise<number | undefined> {
    const { call, service } = this.#options;
    const compare = revision === undefined ? [] : [isUnchanged(key, revision)];
    const request = TxnRequest.create({ compare, success: [put(key, value)] });
    const response = await unless(['noSpace', 'permissionDenied'], () => service.txn(request, call()));
    return response?.succeeded ? response.header!.revision : undefined;
  }

  /** Resolves with whether the kind had keys. */
  async #sweep(kind: RecordKind, calendar: Calendar): Promise<boolean> {
    const { call, clock, log, service } = this.#options;
    const rule = kind.lifetime.sweep!;
    const below = kind.prefix.replace(defaultPrefix, () => this.#root);
    const [read, keys] = [keyReader(kind, below, this.#root), [] as SweptKey[]];
    const page = termsReaderOf(kind).needsValue ? { limit: valuesPerPage } : { keysOnly: true };
    await eachKey(
      (request) => service.range(request, call()),
      { ...prefixRange(below), ...page },
      (kv) => {
        const key = read(kv);
        if (key !== undefined) keys.push(key);
      },
    );
    const [before, orphans] = [this.#orphans.get(kind), new Map<string, number>()];
    let count = 0;
    for (const part of callsOf(dueKeys(keys, rule, calendar, clock.wallMs()))) {
      if (this.#task.isStopped) break;
      const ended = (await this.#ownerless(part)).filter(({ key }) => {
        if (rule.absentMs === undefined) return true;
        orphans.set(String(key), before?.get(String(key)) ?? clock.monotonicMs());
        return clock.monotonicMs() - orphans.get(String(key))! >= rule.absentMs;
      });
      await this.#end(ended);
      count += ended.length;
    }
    this.#orphans.set(kind, orphans);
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

interface SweptKey extends Terms, Pick<KeyValue, 'key' | 'lease' | 'modRevision'> {
  /** The key stays while one of these ranges has a key. */
  readonly owners: readonly KeyRange[];
}

/**
 * Decides which keys of a kind are old enough to end, and which other keys would keep them. Its result is undefined
 * for a key that the sweep must leave alone. `root` is the prefix of the registry.
 */
export function keyReader(kind: RecordKind, below: string, root: string): (kv: KeyValue) => SweptKey | undefined {
  const form = new RegExp(`^${kind.rest.replace(/[A-Z]+/g, '(?<$&>[^/~]*)')}$`);
  const { read } = termsReaderOf(kind);
  return (kv) => {
    const words = form.exec(kv.key.toString().slice(below.length))?.groups;
    // A lease that its kind does not have is somebody else's decision.
    const terms = words !== undefined && (kv.lease !== 0n) === (kind.lifetime.by === 'lease') ? read(kv) : undefined;
    if (terms === undefined) return undefined;
    const owners = (kind.lifetime.sweep?.owners ?? []).map((pattern) => {
      const key = root + pattern.replace(/[A-Z]+/g, (word) => words![word]!);
      return pattern.endsWith('~') ? prefixRange(key) : { key: Buffer.from(key), rangeEnd: Buffer.alloc(0) };
    });
    return { ...terms, key: Buffer.from(kv.key), lease: kv.lease, modRevision: kv.modRevision, owners };
  };
}

/** `keys` are all of one kind, in their order. The owners of the result have yet to be looked for. */
export function dueKeys(keys: readonly SweptKey[], rule: SweepRule, calendar: Calendar, wallMs: number): SweptKey[] {
  const { ageMs = 0, countMax = keys.length, keepsLast } = rule;
  const surplus = new Set(keys.length > countMax ? outdatedKeys(keys).slice(0, keys.length - countMax) : []);
  const isOld = ({ extraMs = 0, modRevision, sinceRevision = modRevision, writtenMs }: SweptKey): boolean =>
    ageOf(calendar, sinceRevision, writtenMs && wallMs - writtenMs) >= ageMs + extraMs;
  return (keepsLast ? keys.slice(0, -1) : keys).filter((key) => isOld(key) || surplus.has(key));
}

/** Those that are not the latest evidence of anything, the oldest first. */
function outdatedKeys(keys: readonly SweptKey[]): SweptKey[] {
  const latest = new Map<string, { readonly key: SweptKey; readonly atMs: number }>();
  for (const key of keys) {
    for (const [subject, atMs] of key.evidence ?? [])
      if (atMs >= (latest.get(subject)?.atMs ?? 0)) latest.set(subject, { key, atMs });
  }
  const needed = new Set(Array.from(latest.values(), ({ key }) => key));
  return keys.filter((key) => !needed.has(key)).sort((a, b) => a.modRevision - b.modRevision);
}
