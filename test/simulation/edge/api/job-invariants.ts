// Judges the jobs that run under locks and semaphores: how many run at once, when they must stop, and
// when they must not. `#mayOverlap` has every reason for which one too many may run.

import { dataKey, sessionKey } from '../../../../registry/model/kv-layout.ts';
import type { ApiHost } from './api-host.ts';
import { apiRules, checkAfterTroubleMs, noticeMs, promptMs, recoveryMs } from './rules.ts';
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
  hasDelay: boolean;
  /** Somebody has tried to destroy its session, to fail its check, or to delete its key. */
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
  /** When the failure of their checks was acknowledged. */
  readonly #failedMs = new Map<Job, number>();
  /** Their sessions may expire although their hosts have been in contact with a leader. */
  readonly #unrenewed = new WeakSet<Job>();
  readonly #lastRunMs = new Map<Resource, number>();

  constructor(world: World) {
    this.#world = world;
    world.store.listeners.push((_, changes) => {
      for (const { key, value } of changes) if (value === undefined) this.#deletedMs.set(key, world.timeline.nowMs);
    });
  }

  begin(job: Job): void {
    this.#world.journal.note(`JOB ${nameOf(job)} begins`);
    this.running.set(job, this.#world.timeline.nowMs);
    this.started++;
    this.look();
  }

  /** `problem` is why the client has stopped the job before it was done. */
  end(job: Job, problem?: string): void {
    const { journal, judge, timeline } = this.#world;
    if (!this.running.delete(job)) return;
    journal.note(`JOB ${nameOf(job)} ends: ${problem ?? 'it is done'}`);
    if (problem === undefined) return;
    this.interrupted++;
    const wasTroubled = job.host.trouble.calmMs < timeline.nowMs - job.createdMs + recoveryMs;
    judge(apiRules.steady, wasTroubled || job.isEndedOnPurpose, () => `${nameOf(job)} has stopped: ${problem}`);
  }

  checkFailed(job: Job): void {
    this.#failedMs.set(job, this.#world.timeline.nowMs);
  }

  /** Whether no session must end any more, and each resource has had a job after this time. */
  hasSettled(resources: readonly Resource[], sinceMs: number): boolean {
    return this.#failedMs.size === 0 && resources.every((it) => (this.#lastRunMs.get(it) ?? 0) > sinceMs);
  }

  look(): void {
    const { judge, timeline } = this.#world;
    for (const [job, beganMs] of this.running) {
      const { host, resource } = job;
      if (host.isolation.calmMs > 0 && (job.isAbandoned || host.overload !== undefined)) this.#unrenewed.add(job);
      if (!this.#checkLoss(job, beganMs)) this.#lastRunMs.set(resource, timeline.nowMs);
    }
    const counted = [...this.running.keys()].filter((job) => !this.#mayOverlap(job));
    for (const { resource } of counted) {
      const jobs = counted.filter((job) => job.resource === resource);
      judge(apiRules.exclusive, jobs.length <= resource.limit, () => jobs.map(nameOf).join(' and '));
    }
    for (const [job, failedMs] of this.#failedMs) this.#checkSession(job, failedMs);
  }

  /**
   * A frozen host cannot tell its client anything. Otherwise only a lock delay protects a holder whose
   * session ends at a time that its host cannot foresee, or whose host has restarted while it was cut off.
   */
  #mayOverlap(job: Job): boolean {
    const { blindRestart, freeze, settings } = job.host;
    if (freeze.calmMs < noticeMs) return true;
    // Such a restart takes the time of the lock delay, so the time until the session expires must come on top.
    const hasBoth = job.hasDelay && !settings.sessionsEndWithNode && !job.isEndedOnPurpose;
    if (blindRestart.calmMs < noticeMs && !hasBoth) return true;
    return !job.hasDelay && (job.isEndedOnPurpose || this.#unrenewed.has(job));
  }

  /** Returns whether the job has lost its lock. */
  #checkLoss(job: Job, beganMs: number): boolean {
    const { judge, timeline } = this.#world;
    const keyLostMs = this.#deletedMs.get(dataKey(job.key)) ?? 0;
    const lostMs = this.#deletedMs.get(sessionKey(job.session)) ?? (keyLostMs > beganMs ? keyLostMs : undefined);
    if (lostMs === undefined) return false;
    const { blindRestart, freeze } = job.host;
    const lateMs = Math.min(timeline.nowMs - Math.max(lostMs, beganMs), freeze.calmMs, blindRestart.calmMs);
    const isInTime = lateMs < (job.host.isCalm ? promptMs : noticeMs);
    judge(apiRules.learns, isInTime, () => `${nameOf(job)} has lost its lock at ${lostMs.toFixed(0)}`);
    return true;
  }

  #checkSession(job: Job, failedMs: number): void {
    const { core, hosts, judge, timeline } = this.#world;
    // An agent that is killed may forget the latest status of a check.
    const isForgotten = job.check?.externalNode === undefined && job.host.startedMs > failedMs;
    if (isForgotten || this.#deletedMs.has(sessionKey(job.session))) {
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
