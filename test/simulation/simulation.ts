// One run: a world derived from a seed, with clients and faults for a number of events, then no
// more faults and a cluster that has to recover. Throws `SimulationFailure` at the first violated
// rule, with the last events.

import { seededRandom } from '../../common/runtime/random.ts';
import { Administrator, userOfClient } from './administrator.ts';
import { Caller, call } from './caller.ts';
import { SimClient } from './client.ts';
import { SimCluster } from './cluster.ts';
import { Credentials } from './credentials.ts';
import { Crowd } from './crowd.ts';
import type { ExcuseCounts } from './excuse-counts.ts';
import { Faults } from './faults.ts';
import { GreedyClients } from './greedy-clients.ts';
import { Healing } from './healing.ts';
import { History } from './history.ts';
import { Journal } from './journal.ts';
import { LeaseBook } from './lease-book.ts';
import { Operator } from './operator.ts';
import { noFaults, type WorldOptions, type WorldOverrides, worldOf } from './options.ts';
import { SimProxy } from './proxy.ts';
import { Timeline } from './timeline.ts';
import { WatchClient } from './watch-client.ts';

export const defaultSteps = 6_000;

export interface RunOptions {
  readonly seed: number;
  /** Number of events before the faults end. */
  readonly steps?: number;
  readonly world?: WorldOverrides;
}

/** What happened during a run, to show that it was not idle. */
export interface RunOutcome {
  readonly seed: number;
  /** Hash of all events. */
  readonly hash: string;
  readonly world: WorldOptions;
  readonly events: number;
  readonly simulatedMs: number;
  readonly acknowledged: number;
  readonly watchEvents: number;
  readonly elections: number;
  readonly crashes: number;
  readonly snapshots: number;
  readonly memberChanges: number;
  readonly leaseExpiries: number;
  /** Number of alarms raised for lack of space. */
  readonly spaceAlarms: number;
  readonly leaseCheckpoints: number;
  /** Number of reads that the proxy answered itself. */
  readonly cachedReads: number;
  /** Changes of users, roles and permissions. */
  readonly userChanges: number;
  /** Number of writes that were refused for lack of permission only when they were applied. */
  readonly lateRefusals: number;
  /** Number of answers that a modest client got beside greedy ones. */
  readonly modestAnswers: number;
  /** Number of times that a host of the crowd got all its watches back. */
  readonly resumedHosts: number;
  readonly excuses: ExcuseCounts;
}

export class SimulationFailure extends Error {
  override readonly name = 'SimulationFailure';
  readonly last: readonly string[];

  constructor(options: RunOptions, cause: Error, last: readonly string[]) {
    super(`seed ${options.seed}: ${cause.message}`, { cause });
    this.last = last;
  }
}

/** Resolves with the rule that a run has broken, if any. Other errors reject. */
export function failureOf(run: Promise<unknown>): Promise<string | undefined> {
  return run.then(
    () => undefined,
    (error: Error) => (error instanceof SimulationFailure ? error.message : Promise.reject(error)),
  );
}

export async function simulate(options: RunOptions): Promise<RunOutcome> {
  const run = new Run(options);
  const onRejection = (reason: unknown): void => run.fail(reason instanceof Error ? reason : new Error(String(reason)));
  process.on('unhandledRejection', onRejection);
  try {
    return await run.play();
  } catch (error) {
    throw new SimulationFailure(options, error as Error, run.journal.last);
  } finally {
    process.off('unhandledRejection', onRejection);
    run.close();
  }
}

class Run {
  readonly journal: Journal;
  private readonly options: RunOptions;
  private readonly world: WorldOptions;
  private readonly timeline = new Timeline();
  private readonly cluster: SimCluster;
  private readonly history: History;
  private readonly caller: Caller;
  private readonly faults: Faults;
  private readonly operator: Operator;
  private readonly proxy: SimProxy | undefined;
  private readonly administrator: Administrator | undefined;
  private readonly clients: readonly SimClient[];
  private readonly watchers: readonly WatchClient[];
  private readonly greedy: GreedyClients | undefined;
  private readonly crowd: Crowd | undefined;

  constructor(options: RunOptions) {
    this.options = options;
    const world = worldOf(options.seed, options.world);
    this.world = world;
    const root = seededRandom(options.seed ^ 0x5bd1e995);
    const draw = () => seededRandom(root.below(2 ** 31));
    const { timeline } = this;
    const nowMs = (): number => timeline.nowMs;
    const journal = new Journal(nowMs);
    this.journal = journal;
    journal.note(`the world: ${JSON.stringify(world)}`);
    const caller = new Caller(timeline, draw());
    this.caller = caller;
    const leases = new LeaseBook(() => this.cluster.truth, world.faults.drift);
    const cluster = new SimCluster({
      world,
      timeline,
      journal,
      random: draw(),
      onEnded: (member, process) => {
        caller.ended(process);
        this.faults.ended(member);
      },
      onLeaseEnd: (id, end) => leases.ended(id, end),
    });
    this.cluster = cluster;
    const { truth } = cluster;
    const history = new History(truth, nowMs);
    this.history = history;
    const proxyRandom = seededRandom(options.seed);
    this.proxy = world.proxied ? new SimProxy({ cluster, timeline, random: proxyRandom, journal, caller }) : undefined;
    /** Every second one uses the proxy, so that some see what others have done elsewhere. */
    const serversOf = (number: number) => {
      const { proxy } = this;
      const isProxied = proxy !== undefined && number % 2 === 0;
      return { isProxied, servers: isProxied ? () => [proxy] : () => cluster.present };
    };
    const draws = seededRandom(options.seed + 1);
    this.administrator = world.secured
      ? new Administrator({ world, cluster, timeline, random: draws, journal, caller, history })
      : undefined;
    const credentialsOf = (name: string, number: number): Credentials => {
      return new Credentials({ name, journal, caller, user: world.secured ? userOfClient(number) : undefined });
    };
    const shared = { world, timeline, journal, caller, truth };
    this.faults = new Faults({ options: world.faults, cluster, timeline, random: draw(), journal });
    this.operator = new Operator({
      options: world.faults,
      cluster,
      timeline,
      random: draw(),
      journal,
      caller,
      call: () => this.administrator?.credentials.call ?? call,
    });
    this.clients = Array.from({ length: world.clients }, (_, i) => {
      return new SimClient({
        ...shared,
        ...serversOf(i),
        name: `c${i}`,
        random: draw(),
        history,
        leases,
        credentials: credentialsOf(`c${i}`, i),
      });
    });
    this.watchers = Array.from(
      { length: world.watchers },
      (_, i) =>
        new WatchClient({
          ...shared,
          ...serversOf(i),
          name: `w${i}`,
          random: draw(),
          credentials: credentialsOf(`w${i}`, i),
        }),
    );
    const isCalm = JSON.stringify(world.faults) === JSON.stringify({ ...world.faults, ...noFaults });
    const greedy = { count: world.greedyClients, isCalm, servers: serversOf(0).servers, cluster, caller, timeline };
    this.greedy =
      greedy.count > 0 ? new GreedyClients({ ...greedy, random: draw(), excuses: journal.excuses }) : undefined;
    this.crowd =
      world.crowd > 0 ? new Crowd({ size: world.crowd, cluster, caller, timeline, random: draw() }) : undefined;
  }

  async play(): Promise<RunOutcome> {
    const { timeline, caller, cluster, watchers, administrator } = this;
    const steps = this.options.steps ?? defaultSteps;
    while (timeline.happened < steps || this.crowd?.isOver === false) await this.step();
    for (const client of this.clients) client.stop();
    this.greedy?.stop();
    this.operator.stop();
    this.faults.stop();
    const step = () => this.step();
    await new Healing({ cluster, timeline, caller, watchers, administrator, step }).run();
    return this.outcome();
  }

  private async step(): Promise<void> {
    await this.timeline.step();
    this.cluster.check();
  }

  private outcome(): RunOutcome {
    const { cluster, timeline, watchers } = this;
    return {
      seed: this.options.seed,
      hash: this.journal.digest(),
      world: this.world,
      events: timeline.happened,
      simulatedMs: Math.round(timeline.nowMs),
      acknowledged: this.history.acknowledged,
      watchEvents: watchers.reduce((sum, { received }) => sum + received, 0),
      elections: cluster.invariants.elections,
      crashes: cluster.crashes,
      snapshots: cluster.snapshots,
      memberChanges: cluster.truth.memberChanges - this.world.members,
      leaseExpiries: cluster.truth.expiries,
      spaceAlarms: cluster.truth.alarms,
      leaseCheckpoints: cluster.truth.checkpoints,
      cachedReads: this.proxy?.metrics.cachedReads.value ?? 0,
      userChanges: cluster.truth.users.changes,
      lateRefusals: cluster.truth.refusals,
      modestAnswers: this.greedy?.modestAnswers ?? 0,
      resumedHosts: this.crowd?.resumed ?? 0,
      excuses: this.journal.excuses,
    };
  }

  /** Something failed where no caller was waiting for it. */
  fail(error: Error): void {
    this.cluster.fail(error);
  }

  close(): void {
    this.cluster.close();
  }
}
