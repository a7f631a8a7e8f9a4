// One run of the edge, from a seed: agents and readers on a simulated core, with changes and faults
// for a while, then time to heal, then time in which nothing may happen. Two in three runs also
// have both syncs. With two sites, each has
// all that, and the first has a host whose services fail over to the second.

import { type Random, seededRandom } from '../../../common/runtime/random.ts';
import { EventEventType, PutRequest } from '../../../common/wire/api/generated/messages.ts';
import { Catalog } from '../../../registry/catalog/catalog.ts';
import { rollcallLayout } from '../../../registry/records/layouts/key-layout.ts';
import { call } from '../caller.ts';
import type { ExcuseCounts } from '../excuse-counts.ts';
import { demand, Journal } from '../journal.ts';
import { SimulationFailure } from '../simulation.ts';
import { AclInvariants } from './acl-invariants.ts';
import { BorderHost, siteRules } from './border-host.ts';
import { CarelessApplication, smallQuotaBytes } from './careless-application.ts';
import { EdgeCore } from './core.ts';
import { idleExcuses } from './excuses.ts';
import { EdgeFaults } from './faults.ts';
import { SimHost } from './host.ts';
import { EdgeInvariants } from './invariants.ts';
import type { Site } from './machine.ts';
import { QuickTimeline } from './quick-timeline.ts';
import { SimReader } from './reader.ts';
import { readMs, rules } from './rules.ts';
import { Sources } from './sources.ts';
import { TrafficOperator } from './traffic-operator.ts';
import { lookMs } from './trouble.ts';
import { type ChangeKind, Workload } from './workload.ts';

const startMs = 3_000;
const quietMs = 9_000;
const faultsMs = 80_000;
const healMs = 25_000;
/** Together with `healMs`, longer than an agent delays a new text of a check. */
const lateWritesMs = 45_000;
/** The other seeds end as soon as nothing has been written for `idleMs`, which saves a sixth. */
const seedsPerLongEnd = 4;
/** Longer than the period of audits. */
const idleMs = 20_000;
/** Several times as many as any run needs. */
const eventsMax = 400_000;
const hostCounts = [1, 2, 3, 3];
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
  /** Writes of the careless application that have got NOSPACE. */
  readonly refusals: number;
  readonly excuses: ExcuseCounts;
}

/** Fixes what the seed would choose, so that most runs contain a situation that is otherwise rare. */
export interface EdgeWorld {
  readonly hosts?: number;
  readonly changes?: readonly ChangeKind[];
  readonly changeEveryMs?: number;
  readonly faultEveryMs?: number;
  readonly hasSyncs?: boolean;
  /** An application fills the store. Default: in every third seed. */
  readonly isCareless?: boolean;
  /** Instances have tags, and an operator sets traffic rules. Default: in odd seeds with one site. */
  readonly hasRules?: boolean;
}

/** Throws `SimulationFailure` at the first broken rule. */
export async function simulateEdge(
  seed: number,
  onlyFaults?: readonly string[],
  sites: 1 | 2 = 1,
  world: EdgeWorld = {},
): Promise<EdgeOutcome> {
  const run = new EdgeRun(seed, sites, world);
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
  readonly sources: Sources | undefined;
  readonly acls: AclInvariants;
  readonly streams: { readonly faults: Random; readonly changes: Random };
}

class EdgeRun {
  /** The first one. All have the same timeline and journal. */
  readonly site: Site;
  readonly #fleets: readonly Fleet[];
  readonly #seed: number;
  readonly #world: EdgeWorld;
  /**
   * Draws the fleets, and the seeds of all other streams. The product never draws from it, so a seed
   * keeps its fleets and its schedule of faults and changes when the product makes one more call.
   */
  readonly #plan: Random;
  readonly #border: BorderHost | undefined;
  readonly #onExpiry = new Map<Site, () => void>();
  #failure: Error | undefined;

  constructor(seed: number, sites: 1 | 2, world: EdgeWorld) {
    this.#seed = seed;
    this.#world = { isCareless: seed % 3 === 0, hasRules: sites === 1 && seed % 2 === 1, ...world };
    this.#plan = seededRandom(seed);
    const timeline = new QuickTimeline();
    const shared = { timeline, journal: new Journal(() => timeline.nowMs, linesMax), random: this.#stream() };
    this.#fleets = Array.from({ length: sites }, (_, index) =>
      this.#fleet({ ...shared, hasFallback: index + 1 < sites }, 10 * index),
    );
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
    const machinesOf = ({ hosts, readers, site, sources }: Fleet) => [
      ...hosts,
      ...readers,
      ...(sources?.machines ?? []),
      ...(border !== undefined && site === this.site ? [border] : []),
    ];
    await this.#runUntil(() => fleets.every(({ site }) => site.core.isWhole));
    if (border !== undefined) await this.#outcomeOf(this.#addSecondSite());
    for (const { acls } of fleets) {
      acls.operator.start();
      await this.#outcomeOf(acls.operator.enable());
    }
    for (const machine of fleets.flatMap(machinesOf)) machine.start();
    await this.#runFor(startMs);
    const traffic = this.site.hasRules ? this.#startTrafficOperator() : undefined;
    const { changeEveryMs, changes, faultEveryMs } = this.#world;
    const running = fleets.map((fleet) => {
      const invariants = new EdgeInvariants(fleet.site, { ...fleet, machines: machinesOf(fleet) });
      this.#watch(invariants, fleet);
      fleet.acls.keepChanging(this.#stream());
      return {
        ...fleet,
        invariants,
        workload: new Workload({
          ...fleet,
          invariants,
          schedule: fleet.streams.changes,
          changes,
          everyMs: changeEveryMs,
        }),
      };
    });
    const careless = this.#world.isCareless
      ? new CarelessApplication(this.site, seededRandom(-this.#seed >>> 0))
      : undefined;
    await this.#runFor(quietMs);
    const faults = running.map(
      (each) =>
        new EdgeFaults({
          ...each,
          machines: machinesOf(each),
          only,
          everyMs: faultEveryMs,
          schedule: each.streams.faults,
          provoke: (host, random) => each.workload.change(host, random),
        }),
    );
    for (const [index, { site }] of fleets.entries()) this.#onExpiry.set(site, () => faults[index]!.expired());
    if (border !== undefined) this.#cutBetweenSites(border, timeline.nowMs + faultsMs);
    await this.#runFor(faultsMs);
    for (const { acls, workload } of running) for (const each of [acls, workload]) each.stop();
    for (const each of faults) each.stop();
    careless?.stop();
    traffic?.kill();
    await this.#runFor(healMs);
    for (const { workload } of running) await this.#outcomeOf(workload.undoDrains());
    for (const { acls } of running) await this.#outcomeOf(acls.checkRestored());
    await this.#checkIdle();
    careless?.checkHealed();
    for (const { invariants } of running) await this.#outcomeOf(invariants.checkAgreement());
    if (border !== undefined) await this.#checkBorder(border);
    return {
      hash: journal.digest(),
      events: timeline.happened,
      simulatedMs: Math.round(timeline.nowMs),
      acknowledged: fleets.flatMap(({ hosts }) => hosts).reduce((sum, { acknowledged }) => sum + acknowledged, 0),
      faults: faults.reduce((sum, { count }) => sum + count, 0),
      failovers: border?.failovers ?? 0,
      refusals: careless?.refusals ?? 0,
      excuses: journal.excuses,
    };
  }

  /** Its machines have the numbers after `base`. */
  #fleet(shared: Omit<Site, 'core' | 'isListening'>, base: number): Fleet {
    const random = this.#plan;
    const core = new EdgeCore({
      ...shared,
      quotaBytes: this.#world.isCareless && base === 0 ? smallQuotaBytes : undefined,
      size: random.below(5) === 0 ? 3 : 1,
      fail: (error) => this.fail(error),
    });
    const isListening = (address: string, port: number): boolean =>
      hosts.some((host) => host.address === address && host.isListening(port));
    const site = { ...shared, core, isListening, hasRules: this.#world.hasRules === true };
    const hosts: SimHost[] = Array.from(
      { length: this.#world.hosts ?? hostCounts[random.below(hostCounts.length)]! },
      (_, at) => new SimHost(base + at + 1, site),
    );
    const hasSyncs = this.#world.hasSyncs ?? (base === 0 && !shared.hasFallback && random.below(3) > 0);
    const follows = ['all', 'all', 'used'] as const;
    return {
      site,
      hosts,
      readers: follows.map((follow, at) => new SimReader(`reader-${base + at + 1}`, site, follow, at !== 1)),
      acls: new AclInvariants(site),
      sources: hasSyncs ? new Sources(site, this.#stream(), (error) => this.fail(error)) : undefined,
      streams: { faults: this.#stream(), changes: this.#stream() },
    };
  }

  #stream(): Random {
    return seededRandom(this.#plan.below(2 ** 31));
  }

  /** Its stream is not drawn from the plan, so a seed has the same faults with rules and without. */
  #startTrafficOperator(): TrafficOperator {
    const operator = new TrafficOperator(this.site, seededRandom(~this.#seed >>> 0));
    for (const { offers } of this.#fleets[0]!.hosts) for (const offer of offers) offer.tags = operator.drawTags();
    operator.start();
    return operator;
  }

  async #addSecondSite(): Promise<void> {
    const rows = { 'datacenters/dc2': '{"urls":["m1:2379"]}', 'policies/*': '{"failover":["dc2"]}' };
    for (const [key, value] of Object.entries(rows)) {
      const request = PutRequest.create({ key: Buffer.from(`/rollcall/routing/${key}`), value: Buffer.from(value) });
      await this.site.core.leader!.node!.service.put(request, call);
    }
  }

  #cutBetweenSites({ gateway: { link } }: BorderHost, untilMs: number): void {
    const { journal, timeline } = this.site;
    const random = this.#stream();
    const flip = (): void => {
      const isOver = timeline.nowMs >= untilMs;
      if (link.isPaused || isOver) link.resume();
      else link.pause();
      journal.note(`the link between the sites is ${link.isPaused ? 'cut' : 'whole'}`);
      if (!isOver) timeline.after(Math.min(random.below(25_000), untilMs + 1 - timeline.nowMs), flip);
    };
    timeline.after(random.below(faultsMs), flip);
  }

  async #checkIdle(): Promise<void> {
    const cores = this.#fleets.map(({ site }) => site.core);
    const lateUntilMs = this.site.timeline.nowMs + lateWritesMs;
    await this.#runFor(this.#seed % seedsPerLongEnd === 0 ? lateWritesMs : readMs);
    for (;;) {
      const { nowMs } = this.site.timeline;
      const revisions = cores.map(({ revision }) => revision);
      const consul = this.#fleets[0]!.sources?.consul;
      const exports = consul?.writes;
      const isWritten = (): boolean =>
        cores.some(({ revision }, index) => revision !== revisions[index]) || consul?.writes !== exports;
      const isLate = nowMs >= lateUntilMs;
      await this.#runUntil(() => this.site.timeline.nowMs >= nowMs + idleMs || (!isLate && isWritten()));
      if (!isWritten()) return void this.site.journal.excuses.note(idleExcuses, undefined);
      if (!isLate) continue;
      demand(consul?.writes === exports, () => `${rules.idle}: the bridge writes to Consul`);
      for (const [index, core] of cores.entries()) await this.#checkWrites(core, revisions[index]!);
      return;
    }
  }

  async #checkWrites(core: EdgeCore, revision: number): Promise<void> {
    const written = await this.#outcomeOf(core.writtenAfter(revision));
    const isNote = written.length === 1 && written[0]!.endsWith('"entries":[]}');
    this.site.journal.excuses.note(idleExcuses, isNote && 'journalNote');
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

  #watch(invariants: EdgeInvariants, { readers, site }: Fleet): void {
    let compacted = 0;
    const look = (): void => {
      const { compactRevision = compacted } = site.core.leader?.node?.store ?? {};
      if (compactRevision > Math.max(compacted, site.core.store.progress) && this.#world.isCareless)
        invariants.compacted();
      compacted = compactRevision;
      invariants.look();
      if (site === this.site) this.#border?.checkWatchers();
      site.timeline.after(lookMs, look);
    };
    look();
    site.core.store.onRevision = (changes, events) => {
      const written = events.map(({ type, kv }) => `${type === EventEventType.PUT ? '+' : '-'}${kv!.key}`);
      site.journal.note(`revision ${site.core.store.revision}: ${written.join(' ').replaceAll('/rollcall/', '')}`);
      this.#guarded(() => invariants.see(changes));
      if (changes.some(({ cause }) => cause === 'expired')) this.#onExpiry.get(site)?.();
    };
    for (const reader of readers) reader.onChange = () => this.#guarded(() => invariants.checkReader(reader));
  }

  /** For checks that the product calls. It must not see their errors: it might handle them. */
  #guarded(check: () => void): void {
    try {
      check();
    } catch (error) {
      this.fail(error as Error);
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
