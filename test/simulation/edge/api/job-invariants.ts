// Judges the jobs that run under locks and semaphores: how many run at once, when they must stop, and
// when they must not. `#whyOverlapping` has every reason for which one too many may run.

import { dataKey, lockedKey, lockRecords, sessionKey } from '../../../../registry/records/kv/kv-records.ts';
import type { ExcuseName } from '../../excuse-counts.ts';
import type { ApiHost } from './api-host.ts';
import { noticeExcuses, overlapExcuses, sessionExcuses, stopExcuses } from './excuses.ts';
import { apiRules, checkAfterTroubleMs, noticeMs, promptMs, recoveryMs } from './rules.ts';
import type { StoreChange } from './store-log.ts';
import type { World } from './world.ts';

/** A lock has the limit 1. */
export interface Resource {
  readonly name: string;
  readonly limit: number;
}

/** One session of a contender, with the job that it may get to run. */
export interface Job {
  readonly host: ApiHost;
  readonly resource: Resource;
  readonly session: string;
  /** The key that the session locks. */
  readonly key: string;
  readonly createdMs: number;
  /** The check to which the session is bound. */
  readonly check: { readonly id: string; readonly externalNode: string | undefined } | undefined;
  /** Whether its successor must wait for Consul's default LockDelay. */
  readonly hasDelay: boolean;
  /** Somebody has tried to destroy its session, or to fail its check. */
  isEndedOnPurpose: boolean;
  /** Its client has given up renewing the session. */
  isAbandoned: boolean;
}

export class JobInvariants {
  started = 0;
  /** Jobs that stopped before they were done. */
  interrupted = 0;
  /** With the time at which each began. */
  readonly running = new Map<Job, number>();
  readonly #world: World;
  /** When keys were deleted from the store. */
  readonly #deletedMs = new Map<string, number>();
  /** By key in the store: the session that has last locked it. */
  readonly #holders = new Map<string, string>();
  /** The keys in the store that the operator is deleting. */
  readonly #orderedDeletions = new Set<{ readonly key: string }>();
  /** By session: when the operator deleted the key that it held at that moment. */
  readonly #deprivedMs = new Map<string, number>();
  /** When the failure of their checks was acknowledged. */
  readonly #failedMs = new Map<Job, number>();
  /** Their sessions may expire although their hosts have been in contact with a leader. */
  readonly #unrenewed = new WeakSet<Job>();
  readonly #lastRunMs = new Map<Resource, number>();

  constructor(world: World) {
    this.#world = world;
    world.store.listeners.push((_, changes) => this.#see(changes));
  }

  begin(job: Job): void {
    this.#world.journal.note(`JOB ${nameOf(job)} begins`);
    this.running.set(job, this.#world.timeline.nowMs);
    this.started++;
    this.look();
  }

  /** `problem` is why the client has stopped the job before it was done. */
  end(job: Job, problem?: string): void {
    const { journal, judge } = this.#world;
    if (!this.running.delete(job)) return;
    journal.note(`JOB ${nameOf(job)} ends: ${problem ?? 'it is done'}`);
    const isExcused = journal.excuses.note(stopExcuses, problem !== undefined && this.#whyStopped(job));
    if (problem === undefined) return;
    this.interrupted++;
    judge(apiRules.steady, isExcused, () => `${nameOf(job)} has stopped: ${problem}`);
  }

  /** `request` resolves with whether it has succeeded. One that has failed may still take effect for a while. */
  async orderDeletion(key: string, request: () => Promise<boolean>): Promise<void> {
    const order = { key: dataKey(key) };
    const expire = (): void => void this.#orderedDeletions.delete(order);
    this.#orderedDeletions.add(order);
    if (await request()) expire();
    else this.#world.timeline.after(recoveryMs, expire);
  }

  checkFailed(job: Job): void {
    this.#failedMs.set(job, this.#world.timeline.nowMs);
  }

  /** Whether no session must end any more, and each resource has had a job after this time. */
  hasSettled(resources: readonly Resource[], sinceMs: number): boolean {
    return this.#failedMs.size === 0 && resources.every((it) => (this.#lastRunMs.get(it) ?? 0) > sinceMs);
  }

  look(): void {
    const { timeline } = this.#world;
    for (const [job, beganMs] of this.running) {
      const { host, resource } = job;
      if (host.isolation.calmMs > 0 && (job.isAbandoned || host.overload !== undefined)) this.#unrenewed.add(job);
      if (!this.#checkLoss(job, beganMs)) this.#lastRunMs.set(resource, timeline.nowMs);
    }
    for (const resource of new Set([...this.running.keys()].map((job) => job.resource))) this.#checkLimit(resource);
    for (const [job, failedMs] of this.#failedMs) this.#checkSession(job, failedMs);
  }

  #see(changes: readonly StoreChange[]): void {
    const { nowMs } = this.#world.timeline;
    for (const { key, value } of changes) if (value === undefined) this.#deletedMs.set(key, nowMs);
    for (const { key, value } of changes) {
      if (value !== undefined && key.startsWith(lockRecords.prefix))
        this.#holders.set(lockedKey(key), lockRecords.nameOf(key).split('/')[0]!);
      const order = [...this.#orderedDeletions].find((it) => it.key === key);
      if (value !== undefined || order === undefined) continue;
      this.#orderedDeletions.delete(order);
      const holder = this.#holders.get(key);
      if (holder !== undefined && !this.#deletedMs.has(sessionKey(holder))) this.#deprivedMs.set(holder, nowMs);
      this.#holders.delete(key);
    }
  }

  #checkLimit(resource: Resource): void {
    const { journal, judge } = this.#world;
    const jobs = [...this.running.keys()].filter((job) => job.resource === resource);
    const excuses = jobs.length > resource.limit ? jobs.map((job) => this.#whyOverlapping(job)) : [];
    const counted = jobs.filter((_, at) => excuses[at] === undefined);
    journal.excuses.note(overlapExcuses, excuses.find(Boolean));
    judge(apiRules.exclusive, counted.length <= resource.limit, () => counted.map(nameOf).join(' and '));
  }

  /**
   * Only a job that has lost its lock may run beside its successor, and `#checkLoss` limits for how long. A lock delay
   * protects a holder whose session ends at a time that its host cannot foresee.
   */
  #whyOverlapping(job: Job): ExcuseName<typeof overlapExcuses> | undefined {
    const { blindRestart, freeze, settings } = job.host;
    if (this.#deprivedMs.has(job.session)) return 'deletedKey';
    if (!this.#deletedMs.has(sessionKey(job.session))) return undefined;
    if (!job.hasDelay && job.isEndedOnPurpose) return 'endedWithoutDelay';
    if (freeze.calmMs < noticeMs) return 'frozen';
    // Such a restart takes the time of the lock delay, so the time until the session expires must come on top.
    const hasBoth = job.hasDelay && !settings.sessionsEndWithNode && !job.isEndedOnPurpose;
    if (blindRestart.calmMs < noticeMs && !hasBoth) return 'blindRestart';
    return !job.hasDelay && this.#unrenewed.has(job) ? 'unrenewed' : undefined;
  }

  #whyStopped({ createdMs, host, isEndedOnPurpose, session }: Job): ExcuseName<typeof stopExcuses> | undefined {
    const hasEnded = this.#deletedMs.has(sessionKey(session));
    if (this.#deprivedMs.has(session) || (isEndedOnPurpose && hasEnded)) return 'endedOnPurpose';
    // A session may end long after the trouble that has kept it from being renewed. Errors end with the recovery.
    const withinMs = recoveryMs + (hasEnded ? this.#world.timeline.nowMs - createdMs : 0);
    return host.trouble.calmMs < withinMs ? 'troubled' : undefined;
  }

  /** Returns whether the job has lost its lock. */
  #checkLoss(job: Job, beganMs: number): boolean {
    const { journal, judge, timeline } = this.#world;
    const keyLostMs = this.#deletedMs.get(dataKey(job.key)) ?? 0;
    const lostMs =
      this.#deprivedMs.get(job.session) ??
      this.#deletedMs.get(sessionKey(job.session)) ??
      (keyLostMs > beganMs ? keyLostMs : undefined);
    if (lostMs === undefined) return false;
    const { blindRestart, freeze, isCalm } = job.host;
    const limitMs = isCalm ? promptMs : noticeMs;
    const isLate = timeline.nowMs - Math.max(lostMs, beganMs) >= limitMs;
    const excuse = freeze.calmMs < limitMs ? 'frozen' : blindRestart.calmMs < limitMs && 'blindRestart';
    const isExcused = journal.excuses.note(noticeExcuses, isLate && excuse);
    judge(apiRules.learns, !isLate || isExcused, () => `${nameOf(job)} has lost its lock at ${lostMs.toFixed(0)}`);
    return true;
  }

  #checkSession(job: Job, failedMs: number): void {
    const { core, hosts, journal, judge, timeline } = this.#world;
    const isForgotten = job.check?.externalNode === undefined && job.host.startedMs > failedMs;
    const hasEnded = this.#deletedMs.has(sessionKey(job.session));
    if (isForgotten || hasEnded) {
      journal.excuses.note(sessionExcuses, !hasEnded && 'forgotten');
      this.#failedMs.delete(job);
      return;
    }
    const calmMs = Math.min(core.trouble.calmMs, ...hosts.map(({ trouble }) => trouble.calmMs));
    const isLate = timeline.nowMs - failedMs > recoveryMs && calmMs > checkAfterTroubleMs;
    judge(apiRules.checks, !isLate, () => `the check of ${nameOf(job)} has failed at ${failedMs.toFixed(0)}`);
  }
}

function nameOf({ host, resource, session }: Job): string {
  return `${resource.name} on ${host.name} (${session.slice(0, 8)})`;
}
