// One run of the edge, from a seed: agents and readers on a simulated core, with changes and faults
// for a while, then time to heal, then time in which nothing may happen.

import { seededRandom } from '../../../common/runtime/random.ts';
import { demand, Journal } from '../journal.ts';
import { SimulationFailure } from '../simulation.ts';
import { Timeline } from '../timeline.ts';
import { EdgeCore } from './core.ts';
import { EdgeFaults } from './faults.ts';
import { SimHost } from './host.ts';
import { EdgeInvariants, rules } from './invariants.ts';
import type { Site } from './machine.ts';
import { SimReader } from './reader.ts';
import { lookMs } from './trouble.ts';
import { Workload } from './workload.ts';

const startMs = 3_000;
const quietMs = 9_000;
const faultsMs = 80_000;
const healMs = 25_000;
/** Together with `healMs`, longer than an agent delays a new text of a check. */
const lateWritesMs = 45_000;
/** Longer than the period of audits. */
const idleMs = 20_000;
/** Several times as many as any run needs. */
const eventsMax = 200_000;
/** Enough for a whole run. */
const linesMax = 2_000;

/** What happened during a run, to show that it was not idle. */
export interface EdgeOutcome {
  /** Hash of all events. */
  readonly hash: string;
  readonly events: number;
  readonly simulatedMs: number;
  readonly acknowledged: number;
  readonly faults: number;
}

/** Throws `SimulationFailure` at the first broken rule. */
export async function simulateEdge(seed: number, onlyFaults?: readonly string[]): Promise<EdgeOutcome> {
  const run = new EdgeRun(seed);
  const onRejection = (reason: unknown): void => run.fail(reason instanceof Error ? reason : new Error(String(reason)));
  process.on('unhandledRejection', onRejection);
  try {
    return await run.play(onlyFaults);
  } catch (error) {
    throw new SimulationFailure({ seed }, error as Error, run.site.journal.last);
  } finally {
    process.off('unhandledRejection', onRejection);
  }
}

class EdgeRun {
  readonly site: Site;
  readonly #hosts: readonly SimHost[];
  readonly #readers: readonly SimReader[];
  #failure: Error | undefined;

  constructor(seed: number) {
    const timeline = new Timeline();
    const journal = new Journal(() => timeline.nowMs, linesMax);
    const random = seededRandom(seed);
    const size = random.below(5) === 0 ? 3 : 1;
    const core = new EdgeCore({ size, timeline, journal, random, fail: (error) => this.fail(error) });
    const isListening = (address: string, port: number): boolean =>
      this.#hosts.some((host) => host.address === address && host.isListening(port));
    const site = { timeline, journal, random, core, isListening };
    this.site = site;
    this.#hosts = Array.from({ length: 1 + random.below(3) }, (_, index) => new SimHost(index + 1, site));
    this.#readers = [
      new SimReader('reader-1', site),
      new SimReader('reader-2', site),
      new SimReader('reader-3', site, 'used'),
    ];
  }

  fail(error: Error): void {
    this.#failure ??= error;
  }

  async play(only: readonly string[] | undefined): Promise<EdgeOutcome> {
    const { site } = this;
    const { core, journal, timeline } = site;
    const [hosts, readers] = [this.#hosts, this.#readers];
    const machines = [...hosts, ...readers];
    await this.#runUntil(() => core.isWhole);
    for (const machine of machines) machine.start();
    await this.#runFor(startMs);
    const invariants = new EdgeInvariants(site, hosts, readers);
    this.#watch(invariants);
    const workload = new Workload({ site, hosts, readers, invariants });
    await this.#runFor(quietMs);
    const faults = new EdgeFaults({
      site,
      hosts,
      machines,
      invariants,
      only,
      provoke: (host) => workload.change(host),
    });
    await this.#runFor(faultsMs);
    workload.stop();
    faults.stop();
    await this.#runFor(healMs);
    await this.#outcomeOf(workload.undoDrains());
    await this.#runFor(lateWritesMs);
    const { revision } = core;
    await this.#runFor(idleMs);
    const written = await this.#outcomeOf(core.writtenAfter(revision));
    // Up to five minutes after the last change, the journal notes once how far it has read.
    const isNote = written.length === 1 && written[0]!.endsWith('"entries":[]}');
    demand(
      core.revision === revision + Number(isNote),
      () => `${rules.idle}: ${core.revision - revision} writes, to ${written}`,
    );
    await this.#outcomeOf(invariants.checkAgreement());
    return {
      hash: journal.digest(),
      events: timeline.happened,
      simulatedMs: Math.round(timeline.nowMs),
      acknowledged: hosts.reduce((sum, { acknowledged }) => sum + acknowledged, 0),
      faults: faults.count,
    };
  }

  #watch(invariants: EdgeInvariants): void {
    const look = (): void => {
      invariants.look();
      this.site.timeline.after(lookMs, look);
    };
    look();
    for (const reader of this.#readers) {
      reader.onChange = () => {
        // The reader must not see the error: it might handle it.
        try {
          invariants.update();
          invariants.checkReader(reader);
        } catch (error) {
          this.fail(error as Error);
        }
      };
    }
  }

  async #runUntil(isOver: () => boolean): Promise<void> {
    const { timeline } = this.site;
    await timeline.settle();
    while (!isOver()) {
      demand(timeline.happened < eventsMax && (await timeline.step()), () => 'the run makes no progress');
      if (this.#failure !== undefined) throw this.#failure;
    }
  }

  #runFor(ms: number): Promise<void> {
    const { timeline } = this.site;
    const endMs = timeline.nowMs + ms;
    return this.#runUntil(() => timeline.nowMs >= endMs);
  }

  async #outcomeOf<T>(promise: Promise<T>): Promise<T> {
    let isOver = false;
    const settled = (): void => {
      isOver = true;
    };
    promise.then(settled, settled);
    await this.#runUntil(() => isOver);
    return promise;
  }
}
