// The keeper's duty of listing the services that have lost all their instances, of raising the alarm for
// those that have callers, and of ending retirements. DESIGN.md has the rules.

import { isDenied } from '../../common/client/is-denied.ts';
import type { FollowedKeys } from '../../common/client/watch/follow-keys.ts';
import { Task } from '../../common/runtime/tasks/task.ts';
import { EventEventType, type RequestOp } from '../../common/wire/api/generated/messages.ts';
import { eitherOr, isAbsent, isUnchanged, onlyIf, put, remove } from '../../common/wire/api/txn.ts';
import type { ChangeBatch, Duty } from '../keeper/duty.ts';
import { eachBelow, keeperCall, type TermContext } from '../keeper/keeper-calls.ts';
import { callsOf } from '../records/call-limits.ts';
import { serviceNameRecords } from '../records/keeper/service-labels.ts';
import { labelOfService } from '../records/names/dns-label.ts';
import {
  type EmptyService,
  emptyServiceRecords,
  emptyServicesMax,
  type Retirement,
  retirementRecords,
} from '../records/reports/empty-services.ts';
import { aliasRecords, type ServiceAlias } from '../records/routing/service-alias.ts';
import { VacancyCallers } from './vacancy-callers.ts';
import type { Alarms } from './vacancy-entries.ts';
import { hostsText } from './vacant-services.ts';

/** The restart of a single instance raises no alarm. */
const settleMs = 5_000;
/** The restart of a caller ends none. */
const quietMs = 60_000;
/** Each has a series in the metrics, and entries in the journal. */
const alarmsMax = 1_000;
const gatherMs = 500;
/** A new keeper has more urgent work than looking for losses that no keeper has listed. */
const searchAfterMs = 20_000;
/** The sweep deletes old vacancies. */
const rereadMs = 3_600_000;
const silenceMs = 60_000;

type Vacancies = ReadonlyMap<string, EmptyService>;

export interface VacancyListener {
  readonly onAlarms: (alarms: Alarms) => void;
  /** Gets the names of the services whose alarm is on, and none when the term ends. */
  readonly onVacant?: ((names: readonly string[]) => void) | undefined;
}

/** All maps are by label. */
export class ListVacancies implements Duty {
  readonly name = 'list the services without instances';
  readonly isFollowUp = true;
  readonly #context: TermContext;
  readonly #listener: VacancyListener;
  readonly #task: Task;
  readonly #retired: FollowedKeys<Retirement>;
  /** A name that has become an alias counts as retired. */
  readonly #aliases: FollowedKeys<ServiceAlias>;
  readonly #callers: VacancyCallers;
  /** The directory of names, and the revision at which it was read. */
  #present = new Map<string, Set<string>>();
  #loaded = 0;
  #hasAllNames = false;
  /** The names of the services that may have lost their last instance since the last run. */
  readonly #left = new Map<string, string>();
  /** The revision at which the newest known instance was registered. */
  readonly #registered = new Map<string, number>();
  /** The slots of retired services whose leases have expired. They are no new instances when they return. */
  readonly #silent = new Map<string, Set<string>>();
  /** Undefined until it is read, and after a write that may have failed. */
  #stored: Vacancies | undefined;
  #readMs = 0;
  /** On the monotonic clock: since when an alarm has had no callers. */
  #quietSince = new Map<string, number>();
  #searchMs: number;
  #revision = 0;
  /** That of the last run. */
  #error: unknown;

  constructor(context: TermContext, listener: VacancyListener) {
    const onChange = (): void => this.#task.want(gatherMs);
    this.#context = context;
    this.#listener = listener;
    this.#searchMs = context.clock.monotonicMs() + searchAfterMs;
    const retry = { minMs: 500, maxMs: 60_000 };
    this.#task = new Task(context, { name: this.name, retry, isPatient: true, run: () => this.#run() });
    this.#callers = new VacancyCallers(context, onChange);
    this.#aliases = aliasRecords
      .under(context.prefix)
      .follow({ ...context, silenceMs, deniedPauseMs: silenceMs, onChange });
    this.#retired = retirementRecords
      .under(context.prefix)
      .follow({ ...context, silenceMs, deniedPauseMs: silenceMs, onChange }, ({ modRevision, record }) => ({
        ...record,
        revision: modRevision,
      }));
  }

  get #isDenied(): boolean {
    return isDenied(this.#error);
  }

  close(): void {
    void this.#task.stop();
    this.#retired.close();
    this.#aliases.close();
    this.#callers.close();
    this.#listener.onVacant?.([]);
  }

  async handle({ changes, events, followsGap, revision }: ChangeBatch): Promise<void> {
    const below = serviceNameRecords.under(this.#context.prefix).prefix;
    if (this.#loaded === 0 || followsGap) await this.#load(below);
    this.#revision = revision;
    for (const { kv, type } of events) {
      const [key, isPut] = [kv!.key.toString(), type === EventEventType.PUT];
      if (!key.startsWith(below)) continue;
      if (kv!.modRevision > this.#loaded) this.#setName(key.slice(below.length), isPut);
      if (!isPut && key !== below) this.#noteLoss(key.slice(below.length));
    }
    for (const { after, before, cause, subject } of changes) {
      if (subject.kind !== 'instance' || (after !== undefined && before !== undefined)) continue;
      // A deletion tells it too, in case an earlier keeper has missed the registration.
      const [label, created] = [labelOfService(subject.service), (after ?? before)!.createRevision];
      const silent = this.#silent.get(label) ?? new Set<string>();
      if (!silent.has(subject.id)) this.#registered.set(label, Math.max(created, this.#registered.get(label) ?? 0));
      if (cause === 'deregistered') silent.delete(subject.id);
      if (this.#retired.values.has(label)) {
        if (cause === 'expired') this.#silent.set(label, silent.add(subject.id));
        this.#task.want();
      }
      if (after === undefined) this.#noteLoss(subject.service);
    }
    if (this.#left.size === 0 || this.#isDenied) return;
    // Until this call succeeds, the next keeper gets the same changes.
    await this.#task.runNow();
    if (this.#left.size === 0 || !this.#hasAllNames || this.#isDenied) return;
    throw this.#error ?? new Error('a vacancy is not written yet');
  }

  async #load(below: string): Promise<void> {
    const names: string[] = [];
    const visit = ({ key }: { key: Buffer }): number => names.push(key.toString().slice(below.length));
    this.#loaded = await eachBelow(this.#context.service, { below, keysOnly: true }, visit);
    const before = this.#present;
    [this.#present, this.#hasAllNames] = [new Map(), false];
    for (const name of names) this.#setName(name, true);
    for (const [name] of before.values()) this.#noteLoss(name!);
  }

  #setName(name: string, isListed: boolean): void {
    const label = labelOfService(name);
    const names = this.#present.get(label) ?? new Set<string>();
    if (name === '') this.#hasAllNames = isListed;
    else if (isListed) this.#present.set(label, names.add(name));
    else if (names.delete(name) && names.size === 0) this.#present.delete(label);
    if (name === '' || this.#stored?.has(label)) this.#task.want();
  }

  #noteLoss(name: string): void {
    const label = labelOfService(name);
    if (!this.#present.has(label) && this.#left.size < emptyServicesMax) this.#left.set(label, name);
  }

  /** Resolves with the time until the next run. */
  async #run(): Promise<number | undefined> {
    if (!this.#hasAllNames) return undefined;
    try {
      const againMs = await this.#review();
      this.#error = undefined;
      return againMs;
    } catch (error) {
      this.#error = error;
      if (this.#isDenied) this.#registered.clear();
      throw error;
    }
  }

  async #review(): Promise<number | undefined> {
    const { clock } = this.#context;
    if (clock.monotonicMs() - this.#readMs >= rereadMs) this.#stored = undefined;
    const wanted = new Map(this.#stored ?? (await this.#read()));
    const left = [...this.#left];
    for (const [label, name] of left) wanted.set(label, wanted.get(label) ?? { name, sinceMs: clock.wallMs() });
    const listed = await this.#write(wanted);
    for (const [label] of left) this.#left.delete(label);
    if (this.#retired.revision === 0 || this.#task.isStopped) return undefined;
    const retired = new Set([...(await this.#endRetirements(listed)), ...this.#aliases.values.keys()]);
    if (this.#task.isStopped) return undefined;
    const isExempt = (label: string): boolean => this.#present.has(label) || retired.has(label);
    const isSearch = clock.monotonicMs() >= this.#searchMs;
    const counted = await this.#callers.count({ vacancies: listed, isExempt }, isSearch);
    if (counted === undefined || this.#task.isStopped) return undefined;
    if (isSearch) this.#searchMs = Number.POSITIVE_INFINITY;
    const { isWaiting, vacancies } = this.#decide(listed, counted.callers, retired);
    const on = [...(await this.#write(vacancies))].filter(([, { alarmMs }]) => alarmMs !== undefined);
    if (this.#task.isStopped) return undefined;
    const hostsOf = (label: string): string => hostsText(counted.callers.get(label) ?? new Set());
    this.#listener.onVacant?.(on.map(([, { name }]) => name));
    this.#listener.onAlarms({
      on: new Map(on.map(([label, { name }]) => [label, { name, hosts: hostsOf(label) }])),
      reasonOf: (label) => {
        if (this.#present.has(label)) return 'it has an instance again';
        if (this.#aliases.values.has(label)) return 'it is an alias now';
        return retired.has(label) ? 'it was retired' : 'no host asks for it any more';
      },
      atMs: clock.wallMs(),
      revision: this.#revision,
    });
    return Math.min(counted.againMs, isWaiting ? settleMs : rereadMs, this.#searchMs - clock.monotonicMs());
  }

  /** `isWaiting`: an alarm is about to begin or to end. */
  #decide(listed: Vacancies, callers: ReadonlyMap<string, unknown>, retired: ReadonlySet<string>) {
    const [nowMs, monotonicMs] = [this.#context.clock.wallMs(), this.#context.clock.monotonicMs()];
    const vacancies = new Map(listed);
    for (const label of callers.keys()) if (!listed.has(label)) vacancies.set(label, { name: label, sinceMs: nowMs });
    const quietSince = new Map<string, number>();
    let room = alarmsMax - [...listed.values()].filter(({ alarmMs }) => alarmMs !== undefined).length;
    let isWaiting = false;
    for (const [label, vacancy] of vacancies) {
      let alarmMs = retired.has(label) ? undefined : vacancy.alarmMs;
      if (callers.has(label) && alarmMs === undefined) {
        // The clock of the last keeper may have been ahead.
        if (Math.abs(nowMs - vacancy.sinceMs) < settleMs) isWaiting = true;
        else if (room-- > 0) alarmMs = nowMs;
      } else if (!callers.has(label) && alarmMs !== undefined) {
        const sinceMs = this.#quietSince.get(label) ?? monotonicMs;
        if (monotonicMs - sinceMs < quietMs) quietSince.set(label, sinceMs);
        else alarmMs = undefined;
      }
      const isRetired = retired.has(label) || undefined;
      if (alarmMs !== vacancy.alarmMs || isRetired !== vacancy.isRetired)
        vacancies.set(label, { ...vacancy, alarmMs, isRetired });
    }
    this.#quietSince = quietSince;
    return { vacancies, isWaiting: isWaiting || quietSince.size > 0 };
  }

  /** Resolves with the labels of the services that stay retired. */
  async #endRetirements(listed: Vacancies): Promise<ReadonlySet<string>> {
    const { prefix, term } = this.#context;
    const retired = new Set(this.#retired.values.keys());
    const ended = [...this.#retired.values].filter(
      ([label, { revision }]) => (this.#registered.get(label) ?? 0) > revision,
    );
    for (const label of this.#registered.keys())
      if (!this.#present.has(label) && !retired.has(label)) this.#registered.delete(label);
    for (const part of callsOf(ended)) {
      const keyOf = (label: string): string => retirementRecords.under(prefix).key(label);
      await term.write(
        part.map(([label, { revision }]) => onlyIf([isUnchanged(keyOf(label), revision)], remove(keyOf(label)))),
      );
    }
    for (const [label] of ended) retired.delete(label);
    for (const label of this.#silent.keys()) if (!retired.has(label) || listed.has(label)) this.#silent.delete(label);
    return retired;
  }

  async #read(): Promise<Vacancies> {
    const { prefix, service } = this.#context;
    const all = await emptyServiceRecords.under(prefix).list({ service, call: keeperCall });
    const stored = new Map(all.map(({ name, record }) => [name, record]));
    [this.#stored, this.#readMs] = [stored, this.#context.clock.monotonicMs()];
    return stored;
  }

  /** Stores these, without the services that have an instance, and without the oldest that exceed the limit. */
  async #write(vacancies: Vacancies): Promise<Vacancies> {
    const { prefix, term } = this.#context;
    const rank = ({ alarmMs, sinceMs }: EmptyService): number =>
      alarmMs === undefined ? sinceMs : Number.MAX_SAFE_INTEGER;
    const [before, after] = [this.#stored!, new Map(vacancies)];
    for (const label of vacancies.keys()) if (this.#present.has(label)) after.delete(label);
    const ranked = after.size > emptyServicesMax ? [...after].sort(([, a], [, b]) => rank(b) - rank(a)) : [];
    for (const [label] of ranked.slice(emptyServicesMax)) after.delete(label);
    const writes: RequestOp[] = [];
    for (const label of before.keys())
      if (!after.has(label)) writes.push(remove(emptyServiceRecords.under(prefix).key(label)));
    for (const [label, vacancy] of after) {
      if (vacancy === before.get(label)) continue;
      const write = put(emptyServiceRecords.under(prefix).key(label), emptyServiceRecords.format(vacancy));
      // Only an alarm brings back a vacancy that the sweep has just deleted.
      const isUpdate = before.has(label) && vacancy.alarmMs === undefined;
      writes.push(isUpdate ? eitherOr([isAbsent(emptyServiceRecords.under(prefix).key(label))], [], [write]) : write);
    }
    if (writes.length > 0) this.#stored = undefined;
    for (const part of callsOf(writes)) await term.write(part);
    this.#stored = after;
    // An instance may have come during the write.
    if (writes.length > 0 && [...after.keys()].some((label) => this.#present.has(label))) this.#task.want();
    return after;
  }
}
