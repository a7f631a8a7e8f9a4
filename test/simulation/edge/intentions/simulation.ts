// One run of intentions, from a seed: hosts with simulated guards on the core of the edge, with changes,
// the faults of the edge and those of guards. Then there is time to heal, and time in which nothing may happen.

import { type Random, seededRandom } from '../../../../common/runtime/random.ts';
import { lingerMs } from '../../../../network/intentions/port-claims.ts';
import { deniedStepMs } from '../../../../registry/records/intentions/guard-records.ts';
import type { ExcuseCounts } from '../../excuse-counts.ts';
import { demand, Journal } from '../../journal.ts';
import { SimulationFailure } from '../../simulation.ts';
import { pick } from '../api/world.ts';
import { EdgeCore } from '../core.ts';
import { EdgeFaults } from '../faults.ts';
import type { Site } from '../machine.ts';
import { QuickTimeline } from '../quick-timeline.ts';
import { lookMs } from '../trouble.ts';
import { checkFinalRecords } from './final-records.ts';
import { guardFaults } from './guard.ts';
import { GuardedHost } from './guarded-host.ts';
import { IntentionInvariants } from './invariants.ts';
import { IntentionOperator } from './operator.ts';
import { programsOn } from './path.ts';
import { guardedServices, intentionRules, recoverMs } from './rules.ts';
import { type ChangeKind, IntentionWorkload } from './workload.ts';

const startMs = 2_000;
/** The programs also try this often while nothing changes. */
const tryMs = 2_000;
const quietMs = 6_000;
const faultsMs = 80_000;
const healMs = recoverMs + 10_000;
/** Beyond the sum of the jumps that a clock makes in a run. */
const jumpsMsMax = 12 * 3_600_000;
/** The other seeds end without the two minutes that show whether anything is written. */
const seedsPerLongEnd = 4;
/** Several times as many as any run needs. */
const eventsMax = 600_000;
const linesMax = 3_000;

/** What happened during a run, to show that it was not idle. */
export type IntentionsOutcome = Readonly<IntentionInvariants['counts']> & {
  /** Hash of all events. */
  readonly hash: string;
  readonly events: number;
  readonly simulatedMs: number;
  readonly faults: number;
  /** The changes of intentions that were confirmed. */
  readonly acknowledged: number;
  readonly excuses: ExcuseCounts;
};

/** Narrows a run, so that a few seeds are enough to find a planted bug. */
export interface IntentionsFocus {
  readonly faults?: readonly string[];
  readonly changes?: readonly ChangeKind[];
}

/** Throws `SimulationFailure` at the first broken rule. */
export async function simulateIntentions(seed: number, focus: IntentionsFocus = {}): Promise<IntentionsOutcome> {
  const run = new IntentionsRun(seed);
  const onRejection = (reason: unknown): void => run.fail(reason instanceof Error ? reason : new Error(String(reason)));
  process.on('unhandledRejection', onRejection);
  try {
    return await run.play(focus, seed % seedsPerLongEnd === 0);
  } catch (error) {
    throw new SimulationFailure({ seed }, error as Error, run.site.journal.last);
  } finally {
    process.off('unhandledRejection', onRejection);
  }
}

class IntentionsRun {
  readonly site: Site;
  /** Draws the hosts, and the seeds of all other streams. The product never draws from it. */
  readonly #plan: Random;
  readonly #hosts: readonly GuardedHost[];
  readonly #operator: IntentionOperator;
  readonly #invariants: IntentionInvariants;
  #phase: 'changes' | 'healing' | 'idle' = 'changes';
  #failure: Error | undefined;

  constructor(seed: number) {
    const [plan, timeline] = [seededRandom(seed), new QuickTimeline()];
    this.#plan = plan;
    const shared = { timeline, journal: new Journal(() => timeline.nowMs, linesMax), random: this.#stream() };
    const size = pick(plan, [1, 1, 1, 1, 3]);
    const core = new EdgeCore({ ...shared, size, hasInstantTurns: true, fail: (error) => this.fail(error) });
    const isListening = (address: string, port: number): boolean =>
      this.#hosts.some(
        (it) => it.address === address && it.hasPower && [...it.registrations].some((own) => own.port === port),
      );
    this.site = { ...shared, core, hasFallback: false, isListening };
    this.#hosts = Array.from({ length: pick(plan, [2, 3, 3]) }, (_, at) => {
      const [hasGuard, isRouted] = [at < 2 || plan.below(2) === 0, plan.below(4) === 0];
      return new GuardedHost(at + 1, this.site, { hasGuard, isRouted, follow: pick(plan, ['all', 'used'] as const) });
    });
    this.#operator = new IntentionOperator('operator', this.site);
    const programs = programsOn(this.#hosts, plan.below(2) === 0);
    this.#invariants = new IntentionInvariants(this.site, this.#hosts, this.#operator, programs);
  }

  fail(error: Error): void {
    this.#failure ??= error;
  }

  async play({ changes, faults: only }: IntentionsFocus, hasLongEnd: boolean): Promise<IntentionsOutcome> {
    const [site, hosts, operator, invariants] = [this.site, this.#hosts, this.#operator, this.#invariants];
    const { core, journal, timeline } = site;
    const workload = new IntentionWorkload({ site, hosts, operator, invariants, kinds: changes }, this.#stream());
    await this.#runUntil(() => core.isWhole);
    for (const machine of [...hosts, operator]) machine.start();
    operator.process!.every(lookMs, () => invariants.noteTroubles());
    operator.process!.every(tryMs, () => invariants.look());
    await this.#runFor(startMs);
    for (const service of guardedServices) operator.change(this.#stream(), service);
    await this.#runFor(recoverMs);
    const provoke = (host: GuardedHost, random: Random): void => workload.change(host, random);
    this.#repeat(pick(this.#plan, [700, 2_000, 5_000]), provoke);
    await this.#runFor(quietMs);
    const parts = { site, hosts, invariants, only, provoke, readers: hosts, machines: hosts };
    const faults = new EdgeFaults({ ...parts, everyMs: undefined, schedule: this.#stream() });
    const { onRevision } = core.store;
    core.store.onRevision = (changed, events) => {
      onRevision(changed, events);
      if (changed.some(({ cause }) => cause === 'expired')) faults.expired();
    };
    this.#disturbGuards(only, timeline.nowMs + faultsMs);
    await this.#runFor(faultsMs);
    this.#phase = 'healing';
    faults.stop();
    await this.#runFor(healMs);
    for (const host of hosts) host.jumpClock(lingerMs + jumpsMsMax);
    await this.#runFor(quietMs);
    const records = (await this.#outcomeOf(operator.records()))!;
    checkFinalRecords({ hosts, operator, records, reporting: invariants.reporting });
    if (hasLongEnd) await this.#checkIdle();
    return {
      ...invariants.counts,
      hash: journal.digest(),
      events: timeline.happened,
      simulatedMs: Math.round(timeline.nowMs),
      faults: faults.count,
      acknowledged: operator.confirmations,
      excuses: journal.excuses,
    };
  }

  #disturbGuards(only: readonly string[] | undefined, untilMs: number): void {
    const { journal, timeline } = this.site;
    const kinds = guardFaults.filter((name) => only?.includes(name) ?? this.#plan.below(5) < 2);
    this.#repeat(pick(this.#plan, [5_000, 20_000]), ({ guard, name }, random) => {
      if (kinds.length === 0 || guard.fault !== undefined) return;
      guard.fault = pick(random, kinds);
      journal.note(`FAULT ${guard.fault} (${name})`);
      this.#invariants.look();
      timeline.at(Math.min(untilMs, timeline.nowMs + random.below(pick(random, [2_500, 25_000]))), () => {
        journal.note(`${name} has a sound guard`);
        guard.fault = undefined;
      });
    });
  }

  /** No program calls any more, because hosts report the time of the last refusal. */
  async #checkIdle(): Promise<void> {
    const { core } = this.site;
    this.#phase = 'idle';
    await this.#runFor(deniedStepMs + quietMs);
    const [{ revision }, plans] = [core, this.#hosts.map(({ guard }) => guard.plan)];
    await this.#runFor(deniedStepMs + quietMs);
    // The keeper's journal and the status reports have their own times, which the edge checks.
    const written = (await this.#outcomeOf(core.writtenAfter(revision))).filter((it) =>
      /^\/rollcall\/(guard|services)\//.test(it),
    );
    demand(written.length === 0, () => `${intentionRules.idle}: ${written}`);
    demand(
      this.#hosts.every(({ guard }, at) => guard.plan === plans[at]),
      () => `${intentionRules.idle}: a kernel got a plan`,
    );
  }

  /** Each call gets a host and a stream of its own, so the schedule does not depend on the state of the run. */
  #repeat(everyMs: number, task: (host: GuardedHost, random: Random) => void, schedule = this.#stream()): void {
    this.site.timeline.after(schedule.below(2 * everyMs), () => {
      if (this.#phase !== 'changes') return;
      task(pick(schedule, this.#hosts), seededRandom(schedule.below(2 ** 31)));
      this.#repeat(everyMs, task, schedule);
    });
  }

  #stream(): Random {
    return seededRandom(this.#plan.below(2 ** 31));
  }

  async #runUntil(isOver: () => boolean): Promise<void> {
    const { timeline } = this.site;
    await timeline.settle();
    while (!isOver()) {
      demand(timeline.happened < eventsMax && (await timeline.step()), () => 'the run makes no progress');
      if (this.#failure !== undefined) throw this.#failure;
      if (this.#invariants.isDue && this.#phase !== 'idle') this.#invariants.check();
    }
  }

  #runFor(ms: number): Promise<void> {
    return this.#outcomeOf(new Promise((resolve) => this.site.timeline.after(ms, resolve)));
  }

  async #outcomeOf<T>(promise: Promise<T>): Promise<T> {
    let isOver = false;
    void promise.finally(() => {
      isOver = true;
    });
    await this.#runUntil(() => isOver);
    return promise;
  }
}
