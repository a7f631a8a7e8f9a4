// One run of the edge, from a seed: agents and readers on a simulated core, with changes and faults
// for a while, then time to heal, then time in which nothing may happen. With two sites, each has
// all that, and the first has a host whose services fail over to the second.

import { PutRequest } from '../../../common/api/generated/messages.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import { Catalog } from '../../../registry/catalog/catalog.ts';
import { rollcallLayout } from '../../../registry/model/key-layout.ts';
import { call } from '../caller.ts';
import { demand, Journal } from '../journal.ts';
import { SimulationFailure } from '../simulation.ts';
import { Timeline } from '../timeline.ts';
import { BorderHost, siteRules } from './border-host.ts';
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
/** In both sites, in the first, and in the second. */
const sharedServices = ['web', 'db', 'only-1', 'only-11'];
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
  readonly failovers: number;
}

/** Throws `SimulationFailure` at the first broken rule. */
export async function simulateEdge(
  seed: number,
  onlyFaults?: readonly string[],
  sites: 1 | 2 = 1,
): Promise<EdgeOutcome> {
  const run = new EdgeRun(seed, sites);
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

/** A cluster with its machines. */
interface Fleet {
  readonly site: Site;
  readonly hosts: readonly SimHost[];
  readonly readers: readonly SimReader[];
}

class EdgeRun {
  /** The first one. All have the same timeline, journal and random numbers. */
  readonly site: Site;
  readonly #fleets: readonly Fleet[];
  readonly #border: BorderHost | undefined;
  #failure: Error | undefined;

  constructor(seed: number, sites: 1 | 2) {
    const timeline = new Timeline();
    const shared = { timeline, journal: new Journal(() => timeline.nowMs, linesMax), random: seededRandom(seed) };
    this.#fleets = Array.from({ length: sites }, (_, index) => this.#fleet(shared, 10 * index));
    const [own, other] = this.#fleets.map(({ site }) => site);
    this.site = own!;
    this.#border = other && new BorderHost([own!, other], sharedServices, (error) => this.fail(error));
  }

  fail(error: Error): void {
    this.#failure ??= error;
  }

  async play(only: readonly string[] | undefined): Promise<EdgeOutcome> {
    const { journal, timeline } = this.site;
    const [fleets, border] = [this.#fleets, this.#border];
    const machinesOf = ({ hosts, readers, site }: Fleet) => [
      ...hosts,
      ...readers,
      ...(border !== undefined && site === this.site ? [border] : []),
    ];
    await this.#runUntil(() => fleets.every(({ site }) => site.core.isWhole));
    if (border !== undefined) await this.#outcomeOf(this.#addSecondSite());
    for (const machine of fleets.flatMap(machinesOf)) machine.start();
    await this.#runFor(startMs);
    const running = fleets.map((fleet) => {
      const invariants = new EdgeInvariants(fleet.site, fleet.hosts, fleet.readers);
      this.#watch(invariants, fleet);
      return { ...fleet, invariants, workload: new Workload({ ...fleet, invariants }) };
    });
    await this.#runFor(quietMs);
    const faults = running.map(
      (each) =>
        new EdgeFaults({ ...each, machines: machinesOf(each), only, provoke: (host) => each.workload.change(host) }),
    );
    if (border !== undefined) this.#cutBetweenSites(border, timeline.nowMs + faultsMs);
    await this.#runFor(faultsMs);
    for (const { workload } of running) workload.stop();
    for (const each of faults) each.stop();
    await this.#runFor(healMs);
    for (const { workload } of running) await this.#outcomeOf(workload.undoDrains());
    await this.#runFor(lateWritesMs);
    const revisions = fleets.map(({ site }) => site.core.revision);
    await this.#runFor(idleMs);
    for (const [index, { invariants, site }] of running.entries()) {
      await this.#checkIdle(site.core, revisions[index]!);
      await this.#outcomeOf(invariants.checkAgreement());
    }
    if (border !== undefined) await this.#checkBorder(border);
    return {
      hash: journal.digest(),
      events: timeline.happened,
      simulatedMs: Math.round(timeline.nowMs),
      acknowledged: fleets.flatMap(({ hosts }) => hosts).reduce((sum, { acknowledged }) => sum + acknowledged, 0),
      faults: faults.reduce((sum, { count }) => sum + count, 0),
      failovers: border?.failovers ?? 0,
    };
  }

  /** Its machines have the numbers after `base`. */
  #fleet(shared: Pick<Site, 'timeline' | 'journal' | 'random'>, base: number): Fleet {
    const { random } = shared;
    const core = new EdgeCore({ ...shared, size: random.below(5) === 0 ? 3 : 1, fail: (error) => this.fail(error) });
    const isListening = (address: string, port: number): boolean =>
      hosts.some((host) => host.address === address && host.isListening(port));
    const site = { ...shared, core, isListening };
    const hosts: SimHost[] = Array.from({ length: 1 + random.below(3) }, (_, at) => new SimHost(base + at + 1, site));
    const follows = ['all', 'all', 'used'] as const;
    return {
      site,
      hosts,
      readers: follows.map((follow, at) => new SimReader(`reader-${base + at + 1}`, site, follow)),
    };
  }

  async #addSecondSite(): Promise<void> {
    const rows = { 'datacenters/dc2': '{"urls":["m1:2379"]}', 'policies/*': '{"failover":["dc2"]}' };
    for (const [key, value] of Object.entries(rows)) {
      const request = PutRequest.create({ key: Buffer.from(`/rollcall/routing/${key}`), value: Buffer.from(value) });
      await this.site.core.leader!.node!.service.put(request, call);
    }
  }

  #cutBetweenSites({ gateway: { link } }: BorderHost, untilMs: number): void {
    const { journal, random, timeline } = this.site;
    const flip = (): void => {
      const isOver = timeline.nowMs >= untilMs;
      if (link.isPaused || isOver) link.resume();
      else link.pause();
      journal.note(`the link between the sites is ${link.isPaused ? 'cut' : 'whole'}`);
      if (!isOver) timeline.after(Math.min(random.below(25_000), untilMs + 1 - timeline.nowMs), flip);
    };
    timeline.after(random.below(faultsMs), flip);
  }

  async #checkIdle(core: EdgeCore, revision: number): Promise<void> {
    const written = await this.#outcomeOf(core.writtenAfter(revision));
    // Up to five minutes after the last change, the journal notes once how far it has read.
    const isNote = written.length === 1 && written[0]!.endsWith('"entries":[]}');
    demand(
      core.revision === revision + Number(isNote),
      () => `${rules.idle}: ${core.revision - revision} writes, to ${written}`,
    );
  }

  async #checkBorder(border: BorderHost): Promise<void> {
    const catalogs: Catalog[] = [];
    for (const { site } of this.#fleets) {
      const catalog = new Catalog([rollcallLayout()]);
      catalog.load(catalog.layouts[0]!, await this.#outcomeOf(site.core.registry()), site.core.revision);
      catalogs.push(catalog);
    }
    for (const service of sharedServices) {
      const serving = catalogs.map((catalog) => catalog.service(service)?.whole().serving ?? []);
      const wanted = (serving.find(({ length }) => length > 0) ?? []).map(({ instance }) => instance.slot).sort();
      const answer = border.answer(service);
      demand(String(answer) === String(wanted), () => `${siteRules.agree}: ${service} is ${answer}, not ${wanted}`);
    }
  }

  #watch(invariants: EdgeInvariants, { readers }: Fleet): void {
    const look = (): void => {
      invariants.look();
      this.site.timeline.after(lookMs, look);
    };
    look();
    for (const reader of readers) {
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
      demand(
        timeline.happened < eventsMax * this.#fleets.length && (await timeline.step()),
        () => 'the run makes no progress',
      );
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
