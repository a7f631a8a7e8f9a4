// One run of the hosts' HTTP API, from a seed: clients of keys, locks and the catalog on two or three
// hosts, with faults for a while, and then time to heal. It has a cluster of its own, because its hosts
// and faults would change what the fleet of ../simulation.ts must answer.

import { type Random, seededRandom } from '../../../../common/runtime/random.ts';
import type { ExcuseCounts } from '../../excuse-counts.ts';
import { Breach, demand, Journal } from '../../journal.ts';
import { SimulationFailure } from '../../simulation.ts';
import { Timeline } from '../../timeline.ts';
import { EdgeCore } from '../core.ts';
import { lookMs } from '../trouble.ts';
import { AgedReads } from './aged-reads.ts';
import { ApiHost } from './api-host.ts';
import { ApiFaults } from './faults.ts';
import { JobInvariants } from './job-invariants.ts';
import { Jobs, resources } from './jobs.ts';
import { KeyClient } from './key-client.ts';
import { KeyHistory } from './key-history.ts';
import { type ApiRule, apiRules, type Judge, promptMs } from './rules.ts';
import { StoreLog } from './store-log.ts';
import { pick, type World } from './world.ts';

const startMs = 1_000;
const quietMs = 4_000;
const faultsMs = 70_000;
/** For a session to expire, for its lock delay, and for the pauses of the next contender. */
const healMsMax = 75_000;
/** Several times as many as any run needs. */
const eventsMax = 200_000;
/** Enough for a whole run. */
const linesMax = 3_000;

/** What happened during a run, to show that it was not idle. */
export interface ApiOutcome {
  /** Hash of all events. */
  readonly hash: string;
  readonly events: number;
  readonly simulatedMs: number;
  readonly faults: number;
  readonly requests: number;
  /** Calls for keys whose outcome was checked. */
  readonly acknowledged: number;
  readonly jobs: number;
  readonly interruptedJobs: number;
  readonly oldAnswers: number;
  readonly excuses: ExcuseCounts;
}

/** Narrows a run, so that a few seeds are enough to find a planted bug. */
export interface ApiFocus {
  readonly faults?: readonly string[];
  /** The only rules that are judged. One bug may break several, and the first would hide the others. */
  readonly rules?: readonly ApiRule[];
}

/** Throws `SimulationFailure` at the first broken rule. */
export async function simulateApi(seed: number, focus: ApiFocus = {}): Promise<ApiOutcome> {
  const run = new ApiRun(seed, focus);
  const onRejection = (reason: unknown): void => run.fail(reason instanceof Error ? reason : new Error(String(reason)));
  process.on('unhandledRejection', onRejection);
  try {
    return await run.play();
  } catch (error) {
    throw new SimulationFailure({ seed }, error as Error, run.world.journal.last);
  } finally {
    process.off('unhandledRejection', onRejection);
  }
}

class ApiRun {
  readonly world: World;
  readonly #focus: ApiFocus;
  /** Draws the hosts, and the seeds of all other streams. The product never draws from it. */
  readonly #plan: Random;
  #failure: Error | undefined;

  constructor(seed: number, focus: ApiFocus) {
    const plan = seededRandom(seed);
    this.#focus = focus;
    this.#plan = plan;
    // Node's HTTP server and streams take several ticks, for which `QuickTimeline` does not wait.
    const timeline = new Timeline();
    const shared = { timeline, journal: new Journal(() => timeline.nowMs, linesMax), random: this.#stream() };
    const store = new StoreLog();
    const judge: Judge = (rule, isKept, what) => {
      if (!isKept && (focus.rules?.includes(rule) ?? true)) this.fail(new Breach(`${rule}: ${what()}`));
    };
    const core = new EdgeCore({
      ...shared,
      size: pick(plan, [1, 3, 3, 3]),
      hasInstantTurns: true,
      fail: (error) => this.fail(error),
      onOpened: (service) => store.follow(service),
    });
    const site = { ...shared, core, hasFallback: false, isListening: () => true };
    const hosts = Array.from({ length: pick(plan, [2, 2, 3]) }, (_, at) => {
      const settings = { follow: pick(plan, ['all', 'used'] as const), sessionsEndWithNode: plan.below(3) === 0 };
      return new ApiHost(at + 1, { site, judge, settings, isPortKept: plan.below(2) === 0 });
    });
    const sleep = (ms: number): Promise<void> => new Promise((resolve) => timeline.after(ms, resolve));
    this.world = { ...site, hosts, store, judge, sleep };
  }

  fail(error: Error): void {
    this.#failure ??= error;
  }

  async play(): Promise<ApiOutcome> {
    const { world } = this;
    const { core, hosts, journal, judge, timeline } = world;
    const [history, invariants] = [new KeyHistory(world), new JobInvariants(world)];
    const reads = new AgedReads(world, this.#stream());
    const jobs = new Jobs(world, invariants, this.#stream());
    await this.#runUntil(() => core.isWhole);
    for (const host of hosts) host.start();
    await this.#runFor(startMs);
    await this.#runTo(reads.prepare());
    reads.start();
    jobs.start();
    void new KeyClient(world, history, this.#stream()).run();
    const look = (): void => {
      invariants.look();
      timeline.after(lookMs, look);
    };
    look();
    await this.#runFor(quietMs);
    const faults = new ApiFaults({
      world,
      jobs,
      reads,
      invariants,
      only: this.#focus.faults,
      schedule: this.#stream(),
    });
    await this.#runFor(faultsMs);
    faults.stop();
    const stoppedMs = timeline.nowMs;
    const hasSettled = (): boolean => invariants.hasSettled(resources, stoppedMs + promptMs);
    await this.#runUntil(() => hasSettled() || timeline.nowMs > stoppedMs + healMsMax);
    judge(apiRules.resumes, hasSettled(), () => `${invariants.running.size} jobs run`);
    await this.#runFor(promptMs);
    return {
      hash: journal.digest(),
      events: timeline.happened,
      simulatedMs: Math.round(timeline.nowMs),
      faults: faults.count,
      requests: hosts.reduce((sum, { requests }) => sum + requests, 0),
      acknowledged: history.acknowledged,
      jobs: invariants.started,
      interruptedJobs: invariants.interrupted,
      oldAnswers: reads.oldAnswers,
      excuses: journal.excuses,
    };
  }

  #stream(): Random {
    return seededRandom(this.#plan.below(2 ** 31));
  }

  async #runUntil(isOver: () => boolean): Promise<void> {
    const { timeline } = this.world;
    await timeline.settle();
    while (this.#failure === undefined && !isOver()) {
      demand(timeline.happened < eventsMax && (await timeline.step()), () => 'the run makes no progress');
    }
    if (this.#failure !== undefined) throw this.#failure;
  }

  #runFor(ms: number): Promise<void> {
    return this.#runTo(this.world.sleep(ms));
  }

  #runTo(end: Promise<void>): Promise<void> {
    let isOver = false;
    void end.then(() => {
      isOver = true;
    });
    return this.#runUntil(() => isOver);
  }
}
